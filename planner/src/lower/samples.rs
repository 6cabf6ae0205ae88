//! The samples of variants: conditions on them, `ANY SAMPLE (GT = '0/1' AND DP >= 10)`.
//!
//! A condition becomes a lambda of the sample's name and its call. A name with a capital letter, or in quotes, is
//! then a field of the call; all others mean what they mean around the condition.

use datafusion::sql::sqlparser::ast as sql;
use genomdb_grammar::Span;
use genomdb_grammar::ast::{Argument, ArgumentValue, Expr, ExprKind, FunctionCall, Ident, Query};

use super::{Lower, Result, resolve::Frame, scope::unplanned, syntax::unnamed};
use crate::{bind::samples_in, functions::takes_condition};

/// The parameters of the lambda.
pub(super) const SAMPLE: &str = "sample";
const CALL: &str = "__call";

impl Lower<'_> {
    /// Returns the arguments of a function of samples; `None` for any other call.
    pub(super) fn sample_arguments(&self, call: &FunctionCall) -> Result<Option<Vec<sql::FunctionArg>>> {
        let span = call.name.at.0;
        let [name] = call.name.parts.as_slice() else { return Ok(None) };
        if !takes_condition(&name.folded()) {
            return Ok(None);
        }
        let plain = |argument: &Argument| argument.name.is_none();
        let (genotypes, condition) = match call.arguments.as_slice() {
            [Argument { value: ArgumentValue::Expr(condition), name: None, .. }] => {
                (self.column_named("genotypes", span), condition)
            }
            [genotypes, condition] if plain(genotypes) && plain(condition) => {
                match (&genotypes.value, &condition.value) {
                    (ArgumentValue::Expr(genotypes), ArgumentValue::Expr(condition)) => {
                        (self.expr(genotypes)?, condition)
                    }
                    _ => return Ok(None),
                }
            }
            _ => return Ok(None),
        };
        let condition = match &condition.kind {
            ExprKind::Lambda { .. } => self.expr(condition)?,
            _ => self.condition(condition)?,
        };
        Ok(Some([genotypes, condition].map(unnamed).into()))
    }

    /// Returns a condition as a lambda.
    fn condition(&self, condition: &Expr) -> Result<sql::Expr> {
        let span = condition.at.0;
        let outside = self.is_in_condition.replace(true);
        let body = self.within(|_| Ok(Frame::of_lambda(vec![SAMPLE.to_owned()])), || self.boxed(condition));
        self.is_in_condition.set(outside);
        Ok(self.lambda_of_calls(body?, span))
    }

    pub(super) fn lambda_of_calls(&self, body: Box<sql::Expr>, span: Span) -> sql::Expr {
        let parameter = |name| sql::LambdaFunctionParameter { name: self.made(name, span), data_type: None };
        sql::Expr::Lambda(sql::LambdaFunction {
            params: sql::OneOrManyWithParens::Many([SAMPLE, CALL].map(parameter).into()),
            body,
            syntax: sql::LambdaSyntax::Arrow,
        })
    }

    /// Returns the field of a call that a name means within a condition on samples.
    pub(super) fn field_of_call(&self, parts: &[Ident], span: Span) -> Option<sql::Expr> {
        let [name] = parts else { return None };
        let is_field = name.quote.is_some() || name.value.contains(|letter: char| letter.is_uppercase());
        (self.is_in_condition.get() && is_field).then(|| {
            let field = self.string(&name.value, span);
            self.call("get_field", vec![self.column_named(CALL, span), field], span)
        })
    }

    /// Lowers `sample IN (SELECT …)` within a condition on samples; `None` for any other test.
    pub(super) fn sample_in(&self, operand: &Expr, query: &Query) -> Result<Option<sql::Expr>> {
        let is_sample = matches!(&operand.kind, ExprKind::Column(parts) if matches!(&parts[..], [name] if name.is(SAMPLE)));
        let Some(scope) = self.scope.as_ref().filter(|_| is_sample && self.is_in_condition.get()) else {
            return Ok(None);
        };
        self.is_in_condition.set(false);
        let span = operand.at.0;
        let rows = self.rows_of(scope, || self.query(query), span);
        self.is_in_condition.set(true);
        let (samples, has_null) = samples_in(&rows?).map_err(unplanned(span))?;
        Ok(Some(self.call(&scope.binder().name_of(samples.test(has_null)), vec![self.expr(operand)?], span)))
    }
}

//! The samples of variants: conditions on them, `ANY SAMPLE (GT = '0/1' AND DP >= 10)`, and tables of some of them,
//! `FROM cohort SAMPLES ('a', 'b')`.
//!
//! A condition becomes a lambda of the sample's name and its call. A name with a capital letter, or in quotes, is
//! then a field of the call; all others mean what they mean around the condition.

use std::collections::BTreeSet;

use datafusion::sql::sqlparser::ast as sql;
use genomdb_grammar::ast::{
    Argument, ArgumentValue, Expr, ExprKind, FunctionCall, Ident, TableFactor, TableKind,
};
use genomdb_grammar::{Span, suggest};

use super::{
    Lower, LowerError, Result, column_name::all_columns, query::plain_query, scope::Scope,
    select::empty_select,
};
use crate::{ColumnMetadata, functions::takes_condition, pick_samples::PICK_SAMPLES};

/// The parameters of the lambda.
const SAMPLE: &str = "sample";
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
                (sql::Expr::Identifier(self.made("genotypes", span)), condition)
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
        let arguments = [genotypes, condition].map(sql::FunctionArgExpr::Expr).map(sql::FunctionArg::Unnamed);
        Ok(Some(arguments.into()))
    }

    /// Returns a condition as a lambda.
    fn condition(&self, condition: &Expr) -> Result<sql::Expr> {
        let span = condition.at.0;
        let outside = self.is_in_condition.replace(true);
        let body = self.boxed(condition);
        self.is_in_condition.set(outside);
        Ok(self.lambda_of_calls(body?, span))
    }

    fn lambda_of_calls(&self, body: Box<sql::Expr>, span: Span) -> sql::Expr {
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
            let field = sql::Expr::Value(self.text_value(&name.value, span));
            self.call("get_field", vec![sql::Expr::Identifier(self.made(CALL, span)), field], span)
        })
    }

    /// Lowers a table with SAMPLES: a query with these genotypes, or with only the rows of these samples.
    pub(super) fn of_samples(&self, factor: &TableFactor, scope: &Scope<'_>) -> Result<sql::TableFactor> {
        let span = factor.at.0;
        let table = self.factor(&TableFactor { samples: Vec::new(), alias: None, ..factor.clone() })?;

        let named = match (&table, &factor.kind) {
            (sql::TableFactor::Table { alias: Some(alias), .. }, _) => Some(alias.clone()),
            (_, TableKind::Table(name, _)) => name.last().map(|last| sql::TableAlias {
                explicit: true,
                name: self.ident(last),
                columns: Vec::new(),
                at: None,
            }),
            _ => None,
        };
        let samples = || {
            let names = factor.samples.iter();
            names.map(|sample| sql::Expr::Value(self.text_value(&sample.value, sample.at.0)))
        };
        let mut select = empty_select();
        select.from = vec![sql::TableWithJoins { relation: table, joins: Vec::new() }];
        let columns = self.columns_of(scope, all_columns(&select.from), span)?;
        let of_samples = columns.iter().find(|column| column.name == SAMPLE || column.name == "genotypes");
        let metadata = of_samples.and_then(|column| column.metadata.clone()).unwrap_or_default();
        check_names(factor, &metadata, scope)?;
        for column in &columns {
            let name = self.made(&column.name, span);
            let expr = sql::Expr::Identifier(name.clone());
            select.projection.push(match column.name.as_str() {
                "genotypes" => {
                    let arguments = std::iter::once(expr).chain(samples()).collect();
                    let expr = self.call(PICK_SAMPLES, arguments, span);
                    sql::SelectItem::ExprWithAlias { expr, alias: name }
                }
                _ => sql::SelectItem::UnnamedExpr(expr),
            });
        }
        if let Some(column) = columns.iter().find(|column| column.name == SAMPLE) {
            let expr = Box::new(sql::Expr::Identifier(self.made(&column.name, span)));
            select.selection = Some(sql::Expr::InList { expr, list: samples().collect(), negated: false });
        } else if !columns.iter().any(|column| column.name == "genotypes") {
            return Err(LowerError::unsupported("SAMPLES after a table without samples", span));
        } else if !has_only_their_records(factor, &metadata) {
            let genotypes = std::iter::once(sql::Expr::Identifier(self.made("genotypes", span)));
            let picked = self.call(PICK_SAMPLES, genotypes.chain(samples()).collect(), span);
            let any =
                self.lambda_of_calls(Box::new(sql::Expr::Value(sql::Value::Boolean(true).into())), span);
            select.selection = Some(self.call("any_sample", vec![picked, any], span));
        }
        let alias = factor.alias.as_ref().map(|alias| self.alias(alias)).transpose()?;
        Ok(sql::TableFactor::Derived {
            lateral: false,
            subquery: Box::new(plain_query(sql::SetExpr::Select(Box::new(select)))),
            alias: alias.or(named),
            sample: None,
        })
    }
}

/// Refuses a name in SAMPLES that the table does not have. A copied table may have more samples than it knows.
fn check_names(factor: &TableFactor, metadata: &ColumnMetadata, scope: &Scope<'_>) -> Result<()> {
    let Some(known) = metadata.sample_names() else { return Ok(()) };
    let Some(sample) = factor.samples.iter().find(|sample| !known.contains(sample.value.as_str())) else {
        return Ok(());
    };
    let (name, span) = (sample.value.clone(), sample.at.0);
    if metadata.is_complete {
        let suggestion = suggest(&name, known.iter().copied()).map(str::to_owned);
        return Err(LowerError::UnknownSample { name, suggestion, span });
    }
    let checked = scope.binder().check_samples(metadata, &[&name], scope.in_statement(span));
    checked.map(drop).map_err(|error| LowerError::Unplanned { error: error.into(), span })
}

/// Whether every source is known to have one of the samples in SAMPLES.
fn has_only_their_records(factor: &TableFactor, metadata: &ColumnMetadata) -> bool {
    let wanted: BTreeSet<&String> = factor.samples.iter().map(|sample| &sample.value).collect();
    let has_one = |names: &Vec<String>| names.iter().any(|name| wanted.contains(name));
    metadata.is_complete && metadata.samples.as_ref().is_some_and(|sources| sources.iter().all(has_one))
}

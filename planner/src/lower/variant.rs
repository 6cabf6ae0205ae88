//! Constructs that take a whole variant: `consequences(t)`, and `a.variant MATCHES b.variant` for records that change the sequence in the same way.
//!
//! Two such records touch, however they are written. So the interval join finds the pairs, and the function `matches`
//! compares their alleles.

use datafusion::sql::sqlparser::ast as sql;
use genomdb_grammar::{
    Span,
    ast::{Argument, ArgumentValue, Expr, ExprKind, FunctionCall, Ident},
};

use super::{
    Lower, LowerError, Result,
    syntax::{binary, nested},
};
use crate::{alleles::records::READ, bind::Site, functions::consequences::CONSEQUENCES};

impl Lower<'_> {
    /// Lowers `consequences(t)` and `consequences(t, 'ANN')`; `None` for any other call.
    pub(super) fn consequences(&self, call: &FunctionCall, span: Span) -> Result<Option<sql::Expr>> {
        if !matches!(call.name.parts.as_slice(), [name] if name.is(CONSEQUENCES)) {
            return Ok(None);
        }
        let mut arguments = call.arguments.iter().map(|argument| match &argument.value {
            ArgumentValue::Expr(expr) if argument.name.is_none() => Some(expr),
            _ => None,
        });
        let (Some(Some(Expr { kind: ExprKind::Column(table), .. })), field @ (None | Some(Some(_))), None) =
            (arguments.next(), arguments.next(), arguments.next())
        else {
            return Err(LowerError::unsupported(
                "`consequences` of anything but a table's name, and that of an INFO field,",
                span,
            ));
        };
        let column = |name| self.interval_column(table, name, span);
        let others = ["ref", "alt", "source"]
            .map(column)
            .into_iter()
            .chain(self.maybe(field.flatten())?.map(|field| *field));
        Ok(Some(self.mark_with(Site::Consequences, column("info"), others.collect(), span)))
    }

    /// Lowers `matches(a.variant, b.variant)`; `None` for any other call.
    pub(super) fn variants_match(&self, call: &FunctionCall, span: Span) -> Result<Option<sql::Expr>> {
        let ([name], [left, right]) = (call.name.parts.as_slice(), call.arguments.as_slice()) else {
            return Ok(None);
        };
        if !name.is("matches") {
            return Ok(None);
        }
        let table = |argument| {
            let table = variant_of(argument)?;
            self.require_interval(table, argument.at.0).map(|()| table)
        };
        let (left, right) = (table(left)?, table(right)?);
        let column = |table, name| self.interval_column(table, name, span);
        let touches =
            |first, second| binary(column(first, "start"), sql::BinaryOperator::LtEq, column(second, "end"));
        let columns = [left, right].into_iter().flat_map(|table| {
            let [start, end, reference, alt] = READ.map(|name| column(table, name));
            [start, end, reference, self.mark_with(Site::Alleles, alt, vec![column(table, "info")], span)]
        });
        let conditions = [
            self.mark(
                Site::SameContig,
                binary(column(left, "chrom"), sql::BinaryOperator::Eq, column(right, "chrom")),
                span,
            ),
            touches(left, right),
            touches(right, left),
            self.call("matches", columns.collect(), span),
        ];
        Ok(Some(nested(super::operator::balanced(conditions.into(), &sql::BinaryOperator::And))))
    }
}

/// Returns the table before `.variant`.
fn variant_of(argument: &Argument) -> Result<&[Ident]> {
    if let ArgumentValue::Expr(Expr { kind: ExprKind::Column(parts), .. }) = &argument.value
        && let Some((last, table)) = parts.split_last()
        && last.is("variant")
    {
        return Ok(table);
    }
    Err(LowerError::NotAVariant { span: argument.at.0 })
}

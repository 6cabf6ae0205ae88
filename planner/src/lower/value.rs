//! Literals, and the names that are not plain columns.

use datafusion::sql::sqlparser::ast as sql;
use genomdb_grammar::Span;
use genomdb_grammar::ast::{Expr, ExprKind, Ident, Literal, LiteralKind};

use super::{Lower, Result};

/// Columns whose fields keep their case: `tags.NM` is not `tags.nm`.
pub(super) const FIELD_COLUMNS: &[&str] = &["tags", "info", "format", "genotypes", "attributes"];

/// Whether fields after an expression keep their case: GT in `genotypes['NA12878'].GT`.
pub(super) fn keeps_case(base: &Expr) -> bool {
    matches!(&base.kind, ExprKind::Column(parts) if has_fields(parts))
}

/// Whether a name leads to such a column.
pub(super) fn has_fields(parts: &[Ident]) -> bool {
    parts.iter().any(|part| FIELD_COLUMNS.iter().any(|name| part.is(name)))
}

/// Functions of SQL that are called without parentheses.
const CALLS_WITHOUT_PARENTHESES: &[&str] =
    &["current_date", "current_time", "current_timestamp", "localtime", "localtimestamp"];

impl Lower<'_> {
    pub(super) fn literal(&self, literal: &Literal) -> sql::ValueWithSpan {
        let value = match &literal.kind {
            LiteralKind::Number(text) => match text.strip_prefix("0x").or_else(|| text.strip_prefix("0X")) {
                Some(digits) => sql::Value::HexStringLiteral(digits.to_owned()),
                None => sql::Value::Number(text.clone(), false),
            },
            LiteralKind::String(text) => sql::Value::SingleQuotedString(text.clone()),
            LiteralKind::EscapedString(text) => sql::Value::EscapedStringLiteral(text.clone()),
            LiteralKind::UnicodeString(text) => sql::Value::UnicodeStringLiteral(text.clone()),
            LiteralKind::DollarString(tag, text) => sql::Value::DollarQuotedString(sql::DollarQuotedString {
                value: text.clone(),
                tag: tag.clone(),
            }),
            LiteralKind::HexString(digits) => sql::Value::HexStringLiteral(digits.clone()),
            LiteralKind::Boolean(value) => sql::Value::Boolean(*value),
            LiteralKind::Null => sql::Value::Null,
        };
        sql::ValueWithSpan { value, span: self.span(literal.at.0) }
    }

    pub(super) fn text_value(&self, text: &str, span: Span) -> sql::ValueWithSpan {
        sql::ValueWithSpan { value: sql::Value::SingleQuotedString(text.to_owned()), span: self.span(span) }
    }

    /// A dotted name in an expression.
    pub(super) fn column(&self, parts: &[Ident], span: Span) -> Result<sql::Expr> {
        if let Some(field) = self.field_of_call(parts, span) {
            return Ok(field);
        }
        if let Some(table) = self.pseudo_interval(parts) {
            return Ok(self.call("region", self.interval_columns(table, span), span));
        }
        let ident = match self.column_and_fields(parts, span) {
            (root, access_chain) if !access_chain.is_empty() => {
                return Ok(sql::Expr::CompoundFieldAccess { root: Box::new(root), access_chain });
            }
            (sql::Expr::Identifier(ident), _) => ident,
            (column, _) => return Ok(column),
        };
        let called = ident.quote_style.is_none()
            && CALLS_WITHOUT_PARENTHESES.iter().any(|name| name.eq_ignore_ascii_case(&ident.value));
        if called {
            return Ok(sql::Expr::Function(sql::Function {
                name: sql::ObjectName::from(vec![ident]),
                uses_odbc_syntax: false,
                parameters: sql::FunctionArguments::None,
                args: sql::FunctionArguments::None,
                filter: None,
                null_treatment: None,
                over: None,
                within_group: Vec::new(),
            }));
        }
        Ok(self.merged_value(&ident).unwrap_or(sql::Expr::Identifier(ident)))
    }

    /// Divides `v.info.DP` into a column and subscripts: the planner has no dotted fields of outer columns.
    pub(super) fn column_and_fields(&self, parts: &[Ident], span: Span) -> (sql::Expr, Vec<sql::AccessExpr>) {
        let mut idents = self.column_idents(parts);
        let is_table = |part: &Ident| self.tables.borrow().contains(&part.folded());
        let column = self.column_with_fields(parts).filter(|_| self.scope.is_some());
        let column = column.filter(|&column| !parts.iter().skip(column).rev().skip(1).any(is_table));
        let fields = idents.split_off(column.map_or(idents.len(), |column| column + 1));
        let subscripts = fields.iter().map(|field| {
            let index = sql::Expr::Value(self.text_value(&field.value, span));
            sql::AccessExpr::Subscript(sql::Subscript::Index { index })
        });
        let column = <[_; 1]>::try_from(idents)
            .map_or_else(sql::Expr::CompoundIdentifier, |[only]| sql::Expr::Identifier(only));
        (column, subscripts.collect())
    }

    /// Returns the index of the part of a name that is `tags`, `info` or the like.
    fn column_with_fields(&self, parts: &[Ident]) -> Option<usize> {
        // `t.info.AF`; deeper down `info` is some field of another column.
        parts.iter().take(2).position(|part| {
            let is_known = FIELD_COLUMNS.iter().any(|name| part.is(name));
            self.names.has_consequences(&part.folded())
                || part.quote.is_none() && is_known && !self.names.has_table(&part.folded())
        })
    }

    /// The parts of a column's name: `stop` is `end`, and fields of tags keep their case.
    pub(super) fn column_idents(&self, parts: &[Ident]) -> Vec<sql::Ident> {
        let mut idents: Vec<sql::Ident> = parts.iter().map(|part| self.ident(part)).collect();
        if let Some(at) = self.column_with_fields(parts) {
            idents.iter_mut().skip(at + 1).filter(|ident| ident.quote_style.is_none()).for_each(|ident| {
                ident.quote_style = Some('"');
            });
        } else if let (Some(last), Some(ident)) = (parts.last(), idents.last_mut())
            && last.is("stop")
            && !self.names.has_column("stop")
        {
            ident.value = "end".to_owned();
        }
        idents
    }

    /// Returns the table before the pseudo-column `interval`: `t` for `t.interval`; `None` for any other
    /// column.
    pub(super) fn pseudo_interval<'p>(&self, parts: &'p [Ident]) -> Option<&'p [Ident]> {
        match parts.split_last() {
            Some((last, table)) if last.is("interval") && !self.names.has_column("interval") => Some(table),
            _ => None,
        }
    }

    /// The three columns that an interval is made of.
    pub(super) fn interval_columns(&self, table: &[Ident], span: Span) -> Vec<sql::Expr> {
        ["chrom", "start", "end"]
            .into_iter()
            .map(|column| self.interval_column(table, column, span))
            .collect()
    }

    pub(super) fn interval_column(&self, table: &[Ident], column: &str, span: Span) -> sql::Expr {
        let column = self.made(column, span);
        if table.is_empty() {
            return sql::Expr::Identifier(column);
        }
        let parts = table.iter().map(|part| self.ident(part)).chain(std::iter::once(column));
        sql::Expr::CompoundIdentifier(parts.collect())
    }
}

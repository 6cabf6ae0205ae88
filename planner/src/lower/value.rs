//! Literals, and the names that are not plain columns.

use datafusion::sql::sqlparser::ast as sql;
use genomdb_grammar::Span;
use genomdb_grammar::ast::{Expr, ExprKind, Ident, Literal, LiteralKind};

use super::{Lower, Result, resolve::dotted, syntax::plain_call};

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
            self.require_interval(table, span)?;
            return Ok(self.call("region", self.interval_columns(table, span), span));
        }
        if let [name] = parts
            && CALLS_WITHOUT_PARENTHESES.iter().any(|known| name.is(known))
        {
            return Ok(sql::Expr::Function(plain_call(self.ident(name), sql::FunctionArguments::None)));
        }
        let Some(scope) = &self.scope else { return Ok(dotted(self.column_idents(parts))) };
        Ok(match self.resolved(scope, parts, span)? {
            (value, fields) if fields.is_empty() => value,
            (root, access_chain) => sql::Expr::CompoundFieldAccess { root: Box::new(root), access_chain },
        })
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

    /// The parts of a name whose table is not known: `stop` is `end`, and fields of tags keep their case.
    pub(super) fn column_idents(&self, parts: &[Ident]) -> Vec<sql::Ident> {
        let named = self.column_with_fields(parts).map_or(parts.len(), |column| column + 1);
        parts.iter().take(named).for_each(|part| self.mention(&part.value));
        parts
            .iter()
            .zip(parts.iter().skip(1))
            .for_each(|(own, field)| self.mention_field(Some(own), &field.value));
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
            self.mention("end");
        }
        idents
    }

    /// Returns the table before the pseudo-column `interval`: `t` for `t.interval`; `None` for any other
    /// column.
    pub(super) fn pseudo_interval<'p>(&self, parts: &'p [Ident]) -> Option<&'p [Ident]> {
        let (last, table) = parts.split_last()?;
        (last.is("interval") && !self.is_column(parts, None)).then_some(table)
    }

    /// Refuses the interval of a table that is unknown, or has no contig.
    pub(super) fn require_interval(&self, table: &[Ident], span: Span) -> Result<()> {
        let Some(scope) = &self.scope else { return Ok(()) };
        self.resolved(scope, &[table, &[Ident::quoted("chrom", span)]].concat(), span).map(drop)
    }

    /// The three columns that an interval is made of.
    pub(super) fn interval_columns(&self, table: &[Ident], span: Span) -> Vec<sql::Expr> {
        ["chrom", "start", "end"]
            .into_iter()
            .map(|column| self.interval_column(table, column, span))
            .collect()
    }

    pub(super) fn interval_column(&self, table: &[Ident], column: &str, span: Span) -> sql::Expr {
        self.mention(column);
        dotted(table.iter().map(|part| self.ident(part)).chain([self.made(column, span)]).collect())
    }
}

//! Marks the expressions that the binder checks or rewrites (`bind.rs`).

use datafusion::sql::sqlparser::ast as sql;
use genomdb_grammar::{
    Span,
    ast::{BinaryOperator, Expr, ExprKind, FunctionCall, Ident, Query, QueryBody, UnaryOperator},
};

use super::{
    Lower, Scope,
    syntax::{null, number},
};
use crate::{
    Purpose, WarningCode,
    bind::{MARKER, Site},
    contigs::equality::is_contig_column,
};

/// Whether a call is that of an aggregate which takes only numbers.
pub(super) fn aggregates_numbers(call: &FunctionCall) -> bool {
    const NAMES: [&str; 9] =
        ["sum", "median", "avg", "mean", "stddev", "stddev_pop", "stddev_samp", "var_pop", "var_samp"];
    matches!(&call.name.parts[..], [name] if NAMES.contains(&&*name.value.to_lowercase()))
}

impl Lower<'_> {
    /// Wraps an expression in a marker, if the query is lowered to be planned.
    pub(super) fn mark(&self, site: Site, expr: sql::Expr, span: Span) -> sql::Expr {
        self.mark_with(site, expr, Vec::new(), span)
    }

    pub(super) fn mark_with(
        &self,
        site: Site,
        expr: sql::Expr,
        others: Vec<sql::Expr>,
        span: Span,
    ) -> sql::Expr {
        let Some(scope) = &self.scope else { return expr };
        let site = scope.binder().site(site, (scope.in_statement(span), self.location(span)));
        self.call(&format!("{MARKER}{site}"), [number(site), expr].into_iter().chain(others).collect(), span)
    }

    /// Lowers a count or a distance.
    pub(super) fn integer(&self, expr: &Expr) -> super::Result<sql::Expr> {
        Ok(self.mark(Site::Integer, self.expr(expr)?, expr.at.0))
    }

    /// Returns a column of a table that a function of reads takes. The blocks of features serve as a `cigar`.
    pub(super) fn read_column(&self, table: &[Ident], name: &str, span: Span) -> sql::Expr {
        let column = |name| self.interval_column(table, name, span);
        match name {
            "cigar" => self.mark_with(
                Site::Cigar,
                column(name),
                ["start", "end", "attributes"].map(column).into(),
                span,
            ),
            _ => column(name),
        }
    }

    /// Marks the cells of the rows that an `INSERT` lists. A single row needs no common type.
    pub(super) fn mark_cells(&self, query: &mut sql::Query, written: &Query) {
        if let Some(Purpose::Insert(columns)) = self.scope.as_ref().and_then(Scope::purpose)
            && let (sql::SetExpr::Values(values), QueryBody::Values(listed)) =
                (&mut *query.body, &written.body)
        {
            let rows = values.rows.iter_mut().zip(&listed.rows);
            for ((cell, value), column) in
                rows.flat_map(|(row, listed)| row.iter_mut().zip(listed).zip(columns))
            {
                let Some(column) = column.clone() else { continue };
                let exact = super::digits::for_decimal(value).filter(|_| column.data_type().is_decimal());
                if exact.is_some() || listed.rows.len() > 1 {
                    let lowered = std::mem::replace(cell, null());
                    *cell = self.mark(Site::Cell(column), exact.unwrap_or(lowered), written.at.0);
                }
            }
        }
    }

    /// Marks a lowered expression.
    pub(super) fn marked(&self, expr: &Expr, lowered: sql::Expr) -> sql::Expr {
        let lowered = self.marked_by_kind(expr, lowered);
        match (&expr.kind, self.scope.as_ref().and_then(Scope::purpose)) {
            (ExprKind::Column(_), Some(Purpose::Meanings)) => {
                self.mark(Site::Name(expr.to_string()), lowered, expr.at.0)
            }
            _ => lowered,
        }
    }

    fn marked_by_kind(&self, expr: &Expr, lowered: sql::Expr) -> sql::Expr {
        let span = expr.at.0;
        let site = match (&expr.kind, &lowered) {
            (ExprKind::Column(_), sql::Expr::Identifier(_) | sql::Expr::CompoundIdentifier(_)) => {
                return lowered;
            }
            (ExprKind::Column(_) | ExprKind::Access(..), _) => Site::Access,
            (
                ExprKind::Function(_)
                | ExprKind::Extract { .. }
                | ExprKind::Substring { .. }
                | ExprKind::Overlay { .. },
                _,
            ) => Site::Call { is_aggregated: self.is_aggregated.get() },
            (ExprKind::InList { operand, .. } | ExprKind::InQuery { operand, .. }, _) => {
                self.watch_contig_equality(operand, span);
                Site::Comparison
            }
            (
                _,
                sql::Expr::Between { .. }
                | sql::Expr::IsDistinctFrom(..)
                | sql::Expr::IsNotDistinctFrom(..)
                | sql::Expr::AnyOp { .. }
                | sql::Expr::AllOp { .. }
                | sql::Expr::Case { operand: Some(_), .. },
            ) => Site::Comparison,
            (ExprKind::Placeholder(name), _)
                if let Some(site) = self.scope.as_ref().and_then(|scope| scope.parameter(name)) =>
            {
                site
            }
            (_, sql::Expr::Cast { data_type, .. }) if data_type.to_string().contains("INT") => Site::Cast,
            (ExprKind::Chain { rest, .. }, _)
                if !matches!(rest.first(), Some((BinaryOperator::And | BinaryOperator::Or, _))) =>
            {
                Site::Operation
            }
            (ExprKind::Position { .. } | ExprKind::Trim { .. } | ExprKind::Rounding { .. }, _) => {
                Site::Operation
            }
            (ExprKind::Unary(UnaryOperator::Not, _), sql::Expr::UnaryOp { .. }) => Site::Negation,
            (ExprKind::Region { .. }, _) => {
                self.watch(WarningCode::ContigAlias, span);
                return lowered;
            }
            _ => return lowered,
        };
        self.mark(site, lowered, span)
    }

    /// Gives the span to the warnings of a code that are found later, and have none of their own.
    pub(super) fn watch(&self, code: WarningCode, span: Span) {
        if let Some(scope) = &self.scope {
            scope.binder().warnings.watch(code, "", scope.in_statement(span));
        }
    }

    pub(super) fn watch_contig_equality(&self, operand: &Expr, span: Span) {
        if let ExprKind::Column(parts) = &operand.kind
            && parts.last().is_some_and(|name| is_contig_column(&name.value))
        {
            self.watch(WarningCode::ContigNames, span);
            self.watch(WarningCode::ContigLengths, span);
        }
    }
}

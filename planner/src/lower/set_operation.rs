//! UNION, EXCEPT and INTERSECT.

use std::collections::{BTreeMap, HashSet};

use datafusion::sql::sqlparser::ast as sql;
use genomdb_grammar::{
    Span,
    ast::{SetOperator, SetOperatorKind},
};

use super::{
    Lower, LowerError, Result,
    scope::{Scope, unplanned},
    syntax::{all_of, derived, table_alias},
};
use crate::bind::scope_column::ScopeColumn;

/// The number of a row among those that are equal.
const NUMBER: &str = "__number";
/// The operand of a set operation.
const ROWS: &str = "__rows";

impl Lower<'_> {
    pub(super) fn set_operation(
        &self,
        left: sql::SetExpr,
        operator: SetOperator,
        right: sql::SetExpr,
        span: Span,
    ) -> Result<sql::SetExpr> {
        let is_union = operator.kind == SetOperatorKind::Union;
        if operator.by_name && !is_union {
            return Err(LowerError::unsupported("BY NAME after anything but UNION", span));
        }
        if operator.by_name {
            self.check_names_match([left.clone(), right.clone()], span)?;
        }
        match &self.scope {
            Some(scope) if operator.all == Some(true) && !is_union => {
                self.of_equal_rows(scope, left, operator.kind, right, span)
            }
            _ => Ok(operation(left, set_operator(operator.kind), set_quantifier(operator), right)),
        }
    }

    /// Gives the operands of a chain of UNION the same INFO and FORMAT fields.
    pub(super) fn unite_variants(
        &self,
        first: &mut sql::SetExpr,
        others: &mut [(SetOperator, sql::SetExpr)],
        span: Span,
    ) -> Result<()> {
        let is_union = others.iter().all(|(operator, _)| operator.kind == SetOperatorKind::Union);
        let Some(scope) = self.scope.as_ref().filter(|scope| is_union && scope.binder().may_unite_variants())
        else {
            return Ok(());
        };
        let by_name = others.iter().any(|(operator, _)| operator.by_name);
        let sides: Vec<_> = std::iter::once(first).chain(others.iter_mut().map(|(_, side)| side)).collect();
        let columns = sides.iter().map(|side| self.columns_of(scope, sql::SetExpr::clone(side), span));
        let columns = columns.collect::<Result<Vec<_>>>()?;
        if columns
            .iter()
            .any(|own| HashSet::<_>::from_iter(own.iter().map(|column| &column.name)).len() < own.len())
        {
            return Ok(());
        }
        let key = |index: usize, column: &ScopeColumn| {
            if by_name { column.name.clone() } else { index.to_string() }
        };
        let mut united = BTreeMap::<_, Vec<_>>::new();
        for (index, column) in columns.iter().flat_map(|own| own.iter().enumerate()) {
            united.entry(key(index, column)).or_default().push(column);
        }
        let functions = united.into_iter().map(|(key, own)| {
            Ok((key, scope.binder().conforming(&own).map_err(unplanned(span))?.into_iter()))
        });
        let mut functions = functions.collect::<Result<BTreeMap<_, _>>>()?;
        if functions.values().all(|names| names.len() == 0) {
            return Ok(());
        }
        for (side, own) in sides.into_iter().zip(&columns) {
            let items = own.iter().enumerate().map(|(index, column)| {
                let function = functions.get_mut(&key(index, column)).and_then(Iterator::next);
                let expr = function.iter().fold(self.column_named(&column.name, span), |value, name| {
                    self.call(name, vec![value], span)
                });
                self.item(expr, &column.name, span)
            });
            *side = self.select_from(items.collect(), side.clone(), &[], span);
        }
        Ok(())
    }

    /// EXCEPT ALL and INTERSECT ALL, which count equal rows: `{a, a, b} EXCEPT ALL {a}` is `{a, b}`. The planner's
    /// own ones do not, so the rows are numbered: `{a1, a2, b1} EXCEPT {a1}`.
    fn of_equal_rows(
        &self,
        scope: &Scope<'_>,
        left: sql::SetExpr,
        kind: SetOperatorKind,
        right: sql::SetExpr,
        span: Span,
    ) -> Result<sql::SetExpr> {
        let columns = self.columns_of(scope, left.clone(), span)?;
        let names: Vec<String> = (0..columns.len()).map(|position| format!("__{position}")).collect();
        let column = |name: &String| self.column_named(name, span);
        let numbered = |rows: sql::SetExpr| {
            let mut number = self.call("row_number", Vec::new(), span);
            if let sql::Expr::Function(function) = &mut number {
                function.over = Some(sql::WindowType::WindowSpec(sql::WindowSpec {
                    window_name: None,
                    partition_by: names.iter().map(column).collect(),
                    order_by: Vec::new(),
                    window_frame: None,
                }));
            }
            let number = self.item(number, NUMBER, span);
            let columns = names.iter().map(|name| sql::SelectItem::UnnamedExpr(column(name)));
            self.select_from(columns.chain([number]).collect(), rows, &names, span)
        };
        let rows = operation(numbered(left), set_operator(kind), sql::SetQuantifier::None, numbered(right));
        let named =
            names.iter().zip(&columns).map(|(name, known)| self.item(column(name), &known.name, span));
        Ok(self.select_from(named.collect(), rows, &[], span))
    }

    /// `SELECT items FROM (rows) AS __rows (names)`
    fn select_from(
        &self,
        items: Vec<sql::SelectItem>,
        rows: sql::SetExpr,
        names: &[String],
        span: Span,
    ) -> sql::SetExpr {
        let alias = table_alias(self.made(ROWS, span), names.iter().map(|name| self.made(name, span)));
        sql::SetExpr::Select(Box::new(sql::Select {
            projection: items,
            ..all_of(derived(rows, Some(alias)))
        }))
    }
}

fn operation(
    left: sql::SetExpr,
    op: sql::SetOperator,
    set_quantifier: sql::SetQuantifier,
    right: sql::SetExpr,
) -> sql::SetExpr {
    sql::SetExpr::SetOperation { left: Box::new(left), op, set_quantifier, right: Box::new(right) }
}

pub(super) fn set_operator(kind: SetOperatorKind) -> sql::SetOperator {
    match kind {
        SetOperatorKind::Union => sql::SetOperator::Union,
        SetOperatorKind::Except | SetOperatorKind::Minus => sql::SetOperator::Except,
        SetOperatorKind::Intersect => sql::SetOperator::Intersect,
    }
}

/// Returns the quantifier of a set operation; DISTINCT is its default.
pub(super) fn set_quantifier(operator: SetOperator) -> sql::SetQuantifier {
    match (operator.all, operator.by_name) {
        (None, false) => sql::SetQuantifier::None,
        (Some(true), false) => sql::SetQuantifier::All,
        (Some(false), false) => sql::SetQuantifier::Distinct,
        (None | Some(false), true) => sql::SetQuantifier::ByName,
        (Some(true), true) => sql::SetQuantifier::AllByName,
    }
}

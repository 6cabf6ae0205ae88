//! `COLUMNS('pattern')` and `COLUMNS(* EXCLUDE (a))`: an item of the select list for each of some columns.

use datafusion::sql::sqlparser::ast as sql;
use genomdb_grammar::{
    Span,
    ast::{Argument, ArgumentValue, Expr, FunctionCall, Ident, StarOptions},
};
use regex::Regex;

use super::{Lower, LowerError, Result, call::only_text, scope::unplanned, syntax::null};
use crate::PlanError;

/// The state of lowering one item.
#[derive(Default)]
pub(super) struct EachColumn {
    /// The call of COLUMNS that the item has.
    call: Option<FunctionCall>,
    /// The column for which the item is lowered.
    column: Option<sql::Expr>,
}

impl Lower<'_> {
    /// Lowers a call of COLUMNS.
    pub(super) fn each_column(&self, call: &FunctionCall, span: Span) -> Result<sql::Expr> {
        let mut items = self.items.borrow_mut();
        let Some(each) = &mut items.each else {
            return Err(LowerError::unsupported("COLUMNS(…) outside of a select list", span));
        };
        if each.call.get_or_insert_with(|| call.clone()) != call {
            return Err(LowerError::unsupported("an item with two different COLUMNS(…)", span));
        }
        Ok(each.column.clone().unwrap_or_else(null))
    }

    /// Lowers an item; one with COLUMNS for each column, under the column's name. Also returns whether it has COLUMNS.
    pub(super) fn for_each_column(
        &self,
        (expr, alias): (&Expr, Option<&Ident>),
        from: &[sql::TableWithJoins],
        lower: impl FnOnce() -> Result<sql::SelectItem>,
    ) -> Result<(Vec<sql::SelectItem>, bool)> {
        let with = |each| std::mem::replace(&mut self.items.borrow_mut().each, each);
        with(Some(EachColumn::default()));
        let (item, span) = (lower()?, expr.at.0);
        let (Some(call), Some(scope)) = (with(None).and_then(|each| each.call), &self.scope) else {
            return Ok((vec![item], false));
        };
        let (options, pattern) = match (call.arguments.as_slice(), only_text(&call)) {
            (_, Some(pattern)) => (&StarOptions::default(), pattern),
            ([Argument { value: ArgumentValue::Star, .. }], _) => (&StarOptions::default(), ""),
            ([Argument { value: ArgumentValue::StarWith(options), .. }], _) => (&**options, ""),
            _ => {
                return Err(LowerError::unsupported(
                    "COLUMNS of anything but a regular expression or a star",
                    span,
                ));
            }
        };
        let mistake = |message| unplanned(span)(PlanError::mistake(span, message).into());
        let pattern = Regex::new(pattern).map_err(|error| mistake(error.to_string()))?;
        let mut items = Vec::new();
        let with_source = self.from.borrow().with_source.clone();
        for column in self.aliased_star(scope, None, (options, &with_source), (from, span))? {
            let sql::SelectItem::ExprWithAlias { expr: column, alias: name } = column else { continue };
            if pattern.is_match(&name.value) {
                with(Some(EachColumn { call: Some(call.clone()), column: Some(column) }));
                let name = match alias.map(Ident::folded) {
                    Some(alias) if alias.contains("\\0") => alias.replace("\\0", &name.value),
                    Some(alias) => format!("{alias}_{}", name.value),
                    None => name.value,
                };
                items.push(self.item(self.expr(expr)?, &name, span));
            }
        }
        with(None);
        if items.is_empty() { Err(mistake("no column matches".to_owned())) } else { Ok((items, true)) }
    }
}

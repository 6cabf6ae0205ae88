//! Warns of `WHERE NOT (info.QD < 2)`, which drops the records without the field, where `bcftools view -e` keeps them.

use std::collections::BTreeSet;

use datafusion::{
    common::{
        Result,
        tree_node::{TreeNode as _, TreeNodeRecursion},
    },
    logical_expr::{Expr, LogicalPlan, Operator},
};

use super::{Binder, file_value::FileValue};
use crate::{Warning, WarningCode, expressions::is_ordering};

/// The columns whose fields a record may lack.
const OPTIONAL: [&str; 4] = ["info", "format", "genotypes", "tags"];

impl Binder {
    pub(super) fn check_negated_fields(&self, plan: &LogicalPlan) -> Result<()> {
        if !self.warnings.watches(WarningCode::NegatedField) {
            return Ok(());
        }
        let check = |node: &LogicalPlan| {
            if let LogicalPlan::Filter(filter) = node
                && let fields @ [_, ..] = &dropping_fields(&filter.predicate, node)?[..]
            {
                let message = format!(
                    "NOT also drops the rows that have no `{}`, because their condition is NULL",
                    fields.join("` or no `")
                );
                let hint = "write (…) IS NOT TRUE to keep them, as bcftools view -e does, or (…) IS FALSE to drop them";
                self.warnings.report(Warning::new(WarningCode::NegatedField, message).with_hint(hint))?;
            }
            if matches!(node, LogicalPlan::Filter(filter) if keeps_missing_calls(&filter.predicate)?) {
                let warning = Warning::new(
                    WarningCode::NegatedField,
                    "NOT is_hom_ref(…) is true for a missing call, too",
                );
                self.warnings
                    .report(warning.with_hint("write allele_count(…) > 0 for the carriers of an ALT"))?;
            }
            Ok(TreeNodeRecursion::Continue)
        };
        plan.apply_with_subqueries(check).map(drop)
    }
}

/// Whether a condition has `NOT is_hom_ref(…)`, and no `is_missing(…)`.
fn keeps_missing_calls(condition: &Expr) -> Result<bool> {
    let calls = |expr: &Expr, name: &str| matches!(expr, Expr::ScalarFunction(call) if call.name() == name);
    let is_negated =
        condition.exists(|expr| Ok(matches!(expr, Expr::Not(inner) if calls(inner, "is_hom_ref"))))?;
    Ok(is_negated && !condition.exists(|expr| Ok(calls(expr, "is_missing")))?)
}

/// Returns the fields that a condition compares under NOT, and never tests for NULL.
fn dropping_fields<'a>(condition: &'a Expr, node: &'a LogicalPlan) -> Result<Vec<&'a str>> {
    let mut tested = Vec::new();
    condition.apply(|expr| {
        if let Expr::IsNull(value) | Expr::IsNotNull(value) = expr {
            tested.extend(FileValue::from_expr(value, node));
        }
        Ok(TreeNodeRecursion::Continue)
    })?;
    let mut compared = Vec::new();
    add_negated(condition, false, &mut compared);
    let values = compared.into_iter().filter_map(|value| FileValue::from_expr(value, node));
    let may_lack = |value: &FileValue<'_>| OPTIONAL.contains(&value.column) && !value.path.is_empty();
    let names = values.filter(|value| may_lack(value) && !tested.contains(value)).map(|value| value.name());
    Ok(BTreeSet::from_iter(names).into_iter().collect())
}

/// Adds the operands of the comparisons that are under an odd number of NOTs.
fn add_negated<'a>(condition: &'a Expr, is_negated: bool, operands: &mut Vec<&'a Expr>) {
    match condition {
        Expr::Not(inner) => add_negated(inner, !is_negated, operands),
        Expr::BinaryExpr(own) if matches!(own.op, Operator::And | Operator::Or) => {
            [&own.left, &own.right].into_iter().for_each(|term| add_negated(term, is_negated, operands));
        }
        Expr::BinaryExpr(own)
            if is_negated && (is_ordering(own.op) || matches!(own.op, Operator::Eq | Operator::NotEq)) =>
        {
            operands.extend([&*own.left, &*own.right]);
        }
        Expr::Between(own) if is_negated => operands.push(&own.expr),
        Expr::InList(own) if is_negated => operands.push(&own.expr),
        _ => {}
    }
}

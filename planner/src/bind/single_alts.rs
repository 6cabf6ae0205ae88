//! Spares a query the warning of `is_snv` and its like if its conditions leave out the records with several ALTs.

use datafusion::{
    common::{
        Result, ScalarValue,
        tree_node::{TreeNode as _, TreeNodeRecursion},
    },
    logical_expr::{Expr, LogicalPlan, Operator, utils::split_conjunction},
};

use super::Binder;
use crate::{WarningCode, functions::SINGLE_ALTS, traversal::has_node};

impl Binder {
    /// Sets the watch if each such call is in a conjunction with `cardinality(alt) = 1`, or above that filter.
    pub(super) fn watch_single_alts(&self, plan: &LogicalPlan) -> Result<()> {
        let is_guard =
            |node: &LogicalPlan| matches!(node, LogicalPlan::Filter(own) if needs_one_alt(&own.predicate));
        let mut are_guarded = Vec::new();
        plan.apply_with_subqueries(|node| {
            node.apply_expressions(|expr| {
                if expr.exists(|part| Ok(reads_kind(part)))? {
                    are_guarded.push(is_guarded(expr)? || has_node(node, is_guard)?);
                }
                Ok(TreeNodeRecursion::Continue)
            })
        })?;
        if !are_guarded.is_empty() && !are_guarded.contains(&false) {
            self.warnings.watch(WarningCode::OtherAllele, SINGLE_ALTS, None);
        }
        Ok(())
    }
}

fn is_guarded(expr: &Expr) -> Result<bool> {
    let search = expr.apply(|part| {
        Ok(match part {
            _ if needs_one_alt(part) => TreeNodeRecursion::Jump,
            _ if reads_kind(part) => TreeNodeRecursion::Stop,
            _ => TreeNodeRecursion::Continue,
        })
    })?;
    Ok(search != TreeNodeRecursion::Stop)
}

fn reads_kind(expr: &Expr) -> bool {
    matches!(expr, Expr::ScalarFunction(call) if ["is_snv", "is_indel", "is_transition"].contains(&call.name()))
}

fn needs_one_alt(condition: &Expr) -> bool {
    split_conjunction(condition).into_iter().any(|test| {
        let Expr::BinaryExpr(test) = test else { return false };
        let most = match (test.op, test.right.as_literal()) {
            (Operator::Eq | Operator::LtEq, Some(ScalarValue::Int64(most))) => *most,
            (Operator::Lt, Some(ScalarValue::Int64(Some(2)))) => Some(1),
            _ => None,
        };
        let counts_alts = |part: &Expr| {
            let Expr::ScalarFunction(call) = part else { return Ok(false) };
            Ok(matches!(&call.args[..], [Expr::Column(column)] if column.name == "alt"))
        };
        most == Some(1) && test.left.exists(counts_alts).unwrap_or_default()
    })
}

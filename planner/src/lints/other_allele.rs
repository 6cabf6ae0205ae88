//! In a record with several ALTs, a value may belong to another ALT than the query assumes. `is_snv` and its like are
//! spared the warning if the query leaves such records out.
//!
//! ```sql
//! SELECT is_snv('C', alt), cardinality(alt) = 1 FROM (VALUES (['T']), (['CA', 'T'])) t (alt) -- at is_snv('C', alt)
//! SELECT is_snv('C', alt) AND cardinality(alt) = 1 FROM (VALUES (['T']), (['CA', 'T'])) t (alt)
//! SELECT is_snv('C', alt) FROM (VALUES (['T']), (['CA', 'T'])) t (alt) WHERE cardinality(alt) < 2
//! ```

use arrow::datatypes::DataType;
use datafusion::{
    common::{
        Result, ScalarValue,
        tree_node::{TreeNode as _, TreeNodeRecursion},
    },
    logical_expr::{Expr, LogicalPlan, Operator, utils::split_conjunction},
};

use super::BoundPlan;
use crate::{
    WarningCode,
    bind::Site,
    functions::{SINGLE_ALTS, VARIANT_KIND},
    traversal::has_node,
};

pub(super) fn check(bound: &BoundPlan<'_>) -> Result<()> {
    let watch = |subject, span| bound.binder.warnings.watch(WarningCode::OtherAllele, subject, span);
    for marked in &bound.record.marked {
        let reads_info_list = marked.fields().any(|(value, data_type, name)| {
            value.try_as_col().is_some_and(|column| column.name == "info")
                && matches!(data_type, DataType::Struct(own) if own.find(name).is_some_and(|own| own.1.data_type().is_list()))
        });
        if reads_info_list || matches!(marked.site, Site::Consequences) {
            watch("", marked.span);
        }
    }
    let Some(first) = bound.record.marked.iter().find(|marked| reads_kind(&marked.expr)) else {
        return Ok(());
    };
    watch(VARIANT_KIND, first.span);
    let is_guard =
        |node: &LogicalPlan| matches!(node, LogicalPlan::Filter(own) if needs_one_alt(&own.predicate));
    let mut are_guarded = true;
    bound.each_node(&mut |node| {
        for expr in node.expressions() {
            are_guarded &= is_guarded(&expr)? || has_node(node, is_guard)?;
        }
        Ok(())
    })?;
    if are_guarded {
        watch(SINGLE_ALTS, None);
    }
    Ok(())
}

/// Whether each such call is in a conjunction with `cardinality(alt) = 1`.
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

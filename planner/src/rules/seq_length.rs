//! Moves `length(seq)` from an aggregate to the scan below it, which knows the lengths without decoding the bases.

use std::sync::Arc;

use datafusion::{
    common::{
        Column, Result,
        tree_node::{Transformed, TreeNode as _},
    },
    functions::{expr_fn::character_length, unicode::character_length::CharacterLengthFunc},
    logical_expr::{Expr, LogicalPlan, Projection},
    optimizer::{ApplyOrder, OptimizerConfig, OptimizerRule},
};

use crate::{expressions::rewrite_named, traversal::Traversal as _};

const LENGTH: &str = "__seq_length";

/// Computes `length(seq)` in a projection of the scan.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct SeqLengthRule;

impl OptimizerRule for SeqLengthRule {
    fn name(&self) -> &str {
        "seq_length"
    }

    fn apply_order(&self) -> Option<ApplyOrder> {
        Some(ApplyOrder::BottomUp)
    }

    fn rewrite(&self, plan: LogicalPlan, _: &dyn OptimizerConfig) -> Result<Transformed<LogicalPlan>> {
        let LogicalPlan::Aggregate(aggregate) = &plan else { return Ok(Transformed::no(plan)) };
        let mut columns = aggregate.input.schema().columns();
        let seq = columns.iter().find(|column| column.name == "seq").filter(|_| is_scan(&aggregate.input));
        let Some(seq) = seq.cloned().map(Expr::Column) else { return Ok(Transformed::no(plan)) };
        let is_length = |expr: &Expr| {
            matches!(expr, Expr::ScalarFunction(call)
                if call.func.inner().is::<CharacterLengthFunc>() && call.args.first() == Some(&seq))
        };
        let replace = |expr| match is_length(&expr) {
            true => Ok(Transformed::yes(Expr::Column(Column::new_unqualified(LENGTH)))),
            false => Ok(Transformed::no(expr)),
        };
        let rewritten = rewrite_named(plan, |expr| expr.rewrite_up(&replace))?;
        if !rewritten.transformed {
            return Ok(rewritten);
        }
        let exprs = rewritten.data.expressions();
        columns.retain(|column| exprs.iter().any(|expr| expr.column_refs().contains(column)));
        let length = character_length(seq.clone()).alias(LENGTH);
        let shown = Vec::from_iter(columns.into_iter().map(Expr::Column).chain([length]));
        rewritten.data.map_children(|scan| {
            let projection = Projection::try_new(shown.clone(), Arc::new(scan))?;
            Ok(Transformed::yes(LogicalPlan::Projection(projection)))
        })
    }
}

fn is_scan(plan: &LogicalPlan) -> bool {
    match plan {
        LogicalPlan::SubqueryAlias(alias) => is_scan(&alias.input),
        other => matches!(other, LogicalPlan::TableScan(_)),
    }
}

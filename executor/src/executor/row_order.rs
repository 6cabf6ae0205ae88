//! The query of an `UPDATE`, `DELETE` or `ALTER TABLE`: one row for each row of a plain table, in the table's order.

use std::sync::Arc;

use datafusion::{
    common::{
        Column, Result, plan_err,
        tree_node::{TreeNode as _, TreeNodeRecursion},
    },
    datasource::{provider_as_source, source_as_provider},
    logical_expr::{Expr, Join, JoinType, LogicalPlan, LogicalPlanBuilder},
};
use genomdb_layout::catalog::Catalog;
use genomdb_planner::{Bound, Query};

use crate::{Executor, Prepared, TemporaryTable, columns::ROW_POSITION, relations::table::StoredTable};

impl Executor {
    /// Plans a query that adds columns to all rows of a plain table. The rows keep its order, and a further last
    /// column has numbers that grow with them. A LEFT JOIN may repeat a row, with its number.
    ///
    /// # Errors
    ///
    /// As [`Executor::plan`]; if the query may have other rows than the table.
    pub fn prepare_in_row_order(
        &self,
        catalog: &Arc<Catalog>,
        query: &Query,
        text: &str,
    ) -> Result<Prepared> {
        self.with_or_without_values(|executor| {
            let Bound { plan, warnings, .. } = executor.bind(catalog, query, text)?;
            let is_reordered = may_reorder(&plan)?;
            let mut plan = with_position(plan)?;
            if let Some(position) = position(&plan).filter(|_| is_reordered) {
                plan = LogicalPlanBuilder::from(plan).sort([position.sort(true, false)])?.build()?;
            }
            Ok(Prepared { warnings, ..executor.optimize(catalog, plan)? })
        })
    }
}

/// Whether a plan has a window, which sorts, a join, or a subquery, which may become one.
fn may_reorder(plan: &LogicalPlan) -> Result<bool> {
    plan.exists(|node| {
        let has_subquery = node.apply_subqueries(|_| Ok(TreeNodeRecursion::Stop))? == TreeNodeRecursion::Stop;
        Ok(has_subquery || matches!(node, LogicalPlan::Window(_) | LogicalPlan::Join(_)))
    })
}

fn position(plan: &LogicalPlan) -> Option<Expr> {
    let field = plan.schema().qualified_field_with_unqualified_name(ROW_POSITION).ok()?;
    Some(Column::from(field).into())
}

/// Carries the position of each row from the scan to the result.
fn with_position(plan: LogicalPlan) -> Result<LogicalPlan> {
    let above = |input| with_position(Arc::unwrap_or_clone(input)).map(LogicalPlanBuilder::from);
    match plan {
        LogicalPlan::TableScan(scan) => {
            let table = source_as_provider(&scan.source)?;
            let numbered = match (table.downcast_ref::<StoredTable>(), table.downcast_ref::<TemporaryTable>())
            {
                (Some(stored), _) => stored.numbered(),
                (_, Some(temporary)) => provider_as_source(Arc::new(temporary.numbered()?)),
                _ => return Ok(LogicalPlan::TableScan(scan)),
            };
            LogicalPlanBuilder::scan(scan.table_name, numbered, None)?.build()
        }
        LogicalPlan::Join(join) if join.join_type == JoinType::Left => {
            LogicalPlan::Join(Join { left: Arc::new(above(join.left)?.build()?), ..join }).recompute_schema()
        }
        LogicalPlan::SubqueryAlias(alias) => above(alias.input)?.alias(alias.alias)?.build(),
        LogicalPlan::Window(window) => above(window.input)?.window(window.window_expr)?.build(),
        LogicalPlan::Projection(projection) => {
            let input = above(projection.input)?;
            let position = position(input.plan());
            input.project(projection.expr.into_iter().chain(position))?.build()
        }
        _ => {
            plan_err!("a change computes one value for each row: unnest and aggregates belong in a subquery")
        }
    }
}

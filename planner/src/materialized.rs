//! Materialized queries: rows that are computed once, and then read by scans.

use std::sync::Arc;

use datafusion::{
    common::{
        Result,
        tree_node::{Transformed, TreeNode as _, TreeNodeRecursion},
    },
    logical_expr::{
        LogicalPlan, MaterializedCte, MaterializedCteId, MaterializedCtePlan, MaterializedCteScan,
    },
};

/// A query that is not yet part of a plan.
pub(crate) struct Materialized {
    pub(crate) scan: MaterializedCteScan,
    rows: Arc<LogicalPlan>,
}

impl Materialized {
    pub(crate) fn new(name: &str, rows: Arc<LogicalPlan>) -> Self {
        Self {
            scan: MaterializedCteScan::new(MaterializedCteId::next(), name, Arc::clone(rows.schema())),
            rows,
        }
    }

    /// Returns a plan that reads the rows.
    pub(crate) fn read(&self) -> LogicalPlan {
        LogicalPlan::MaterializedCte(MaterializedCtePlan::Scan(self.scan.clone()))
    }

    /// Returns the plan that computes the rows, and then runs their reader.
    pub(crate) fn before(&self, reader: LogicalPlan) -> Result<LogicalPlan> {
        let (name, rows) = (self.scan.name.clone(), Arc::clone(&self.rows));
        let with = MaterializedCte::try_new(self.scan.id, name, rows, Arc::new(reader))?;
        Ok(LogicalPlan::MaterializedCte(MaterializedCtePlan::Cte(with)))
    }
}

/// Puts each materialized query that is read only once in the place of its scan, so that it can get more columns.
pub(crate) fn inline_single_reads(plan: LogicalPlan) -> Result<LogicalPlan> {
    let inlined = plan.transform_up(|node| {
        let LogicalPlan::MaterializedCte(MaterializedCtePlan::Cte(with)) = &node else {
            return Ok(Transformed::no(node));
        };
        let is_scan = |node: &LogicalPlan| {
            matches!(node, LogicalPlan::MaterializedCte(MaterializedCtePlan::Scan(scan)) if scan.id == with.id)
        };
        let (reader, mut reads) = (&with.continuation, 0);
        reader.apply_with_subqueries(|node| {
            // A recursive query may read its input many times, and so may a subquery.
            reads += usize::from(is_scan(node) || matches!(node, LogicalPlan::RecursiveQuery(_)));
            Ok(TreeNodeRecursion::Continue)
        })?;
        if reads != 1 || !reader.exists(|node| Ok(is_scan(node)))? {
            return Ok(Transformed::no(node));
        }
        LogicalPlan::clone(reader).transform_up(|node| {
            Ok(if is_scan(&node) { Transformed::yes(LogicalPlan::clone(&with.cte)) } else { Transformed::no(node) })
        })
    });
    Ok(inlined?.data)
}

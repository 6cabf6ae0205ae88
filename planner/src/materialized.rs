//! Materialized queries: rows that are computed once, and then read by scans.

use std::sync::Arc;

use datafusion::{
    common::Result,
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

//! A query from its physical plan on: its estimated work, and its stream of record batches.

use std::{fmt, sync::Arc};

use datafusion::{
    common::Result,
    execution::{SendableRecordBatchStream, SessionState, TaskContext},
    logical_expr::{ExplainFormat, LogicalPlan},
    physical_plan::{
        ExecutionPlan,
        analyze::AnalyzeExec,
        execute_stream,
        joins::{CrossJoinExec, NestedLoopJoinExec},
        memory::LazyMemoryExec,
        recursive_query::RecursiveQueryExec,
        streaming::StreamingTableExec,
    },
};

use crate::{TableScanExec, explain, memory::QueryMemory, nulls_first};

/// A query with its physical plan, ready to start.
#[derive(Clone, Debug)]
pub struct Planned {
    pub(crate) plan: Arc<dyn ExecutionPlan>,
    pub(crate) context: Arc<TaskContext>,
    pub(crate) memory: Arc<QueryMemory>,
    /// The logical plan and the session of the run, from which it is planned for several nodes.
    pub(crate) logical: Arc<LogicalPlan>,
    pub(crate) state: Arc<SessionState>,
}

impl Planned {
    /// Returns the columns of the result.
    pub fn schema(&self) -> arrow::datatypes::SchemaRef {
        self.plan.schema()
    }

    /// Tells whether the rows come as their table has them: nothing joins, groups or sorts them.
    pub fn keeps_order(&self) -> bool {
        let mut plan = &self.plan;
        loop {
            if let Some(scan) = plan.downcast_ref::<TableScanExec>() {
                return scan.is_ordered();
            }
            match plan.children().as_slice() {
                [only] => plan = only,
                _ => return false,
            }
        }
    }

    /// Estimates the work of the query by the bytes of stored values that it reads, where each row counts as at
    /// least 16 bytes: a column may take less than one byte a row, and a join works on its rows all the same.
    /// `None` if the bytes say nothing: the query joins all rows of one side with all of another, repeats itself,
    /// or makes rows of its own, as `generate_series` does.
    pub fn bytes(&self) -> Option<u64> {
        bytes(&self.plan)
    }

    /// Starts the query.
    ///
    /// # Errors
    ///
    /// If the plan cannot begin.
    pub fn start(mut self) -> Result<Running> {
        if self.watches_nulls() {
            self.plan = nulls_first::watched(self.plan)?;
        }
        let stream = execute_stream(Arc::clone(&self.plan), self.context)?;
        let analysis = self.plan.downcast_ref::<AnalyzeExec>();
        let stream = match analysis.filter(|analysis| *analysis.format() == ExplainFormat::Indent) {
            Some(_) => explain::with_memory(stream, self.memory),
            None => stream,
        };
        Ok(Running { stream, plan: self.plan })
    }
}

fn bytes(plan: &Arc<dyn ExecutionPlan>) -> Option<u64> {
    let multiplies = plan.is::<NestedLoopJoinExec>() || plan.is::<CrossJoinExec>();
    if multiplies
        || plan.is::<RecursiveQueryExec>()
        || plan.is::<LazyMemoryExec>()
        || plan.is::<StreamingTableExec>()
    {
        return None;
    }
    let own = plan.downcast_ref::<TableScanExec>().map_or(Some(0), TableScanExec::work_bytes)?;
    plan.children().into_iter().try_fold(own, |sum, child| Some(sum.saturating_add(bytes(child)?)))
}

/// A running query: its batches and its plan.
pub struct Running {
    /// The batches; dropping the stream stops the query.
    pub stream: SendableRecordBatchStream,
    /// The plan, whose metrics grow while the stream is read.
    pub plan: Arc<dyn ExecutionPlan>,
}

impl fmt::Debug for Running {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Running").field("plan", &self.plan.name()).finish_non_exhaustive()
    }
}

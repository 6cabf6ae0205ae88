//! Subqueries whose rows the plan of their statement needs: lists of samples, and pedigrees.

use std::{collections::HashMap, sync::Arc, time::Duration};

use arrow::{array::RecordBatch, compute::concat_batches};
use datafusion::{
    common::{DataFusionError, Result, exec_datafusion_err, plan_err},
    logical_expr::LogicalPlan,
};
use futures::{TryStreamExt as _, future::BoxFuture};
use genomdb_layout::catalog::Catalog;
use genomdb_planner::LARGE_STACK_BYTES;
use parking_lot::Mutex;

use crate::{Executor, Files, Prepared, Priority, Usage, Used};

/// The most rows of such a subquery.
const ROWS_MAX: usize = 5_000_000;
/// The time between two looks at whether the statement was stopped.
const LOOK_EVERY: Duration = Duration::from_millis(20);
const STACK_BYTES: usize = 16 << 20;

/// Waits until a subquery may run that reads [so many bytes](crate::Planned::bytes); returns its permit.
pub type Admit =
    Arc<dyn Fn(Option<u64>, Priority) -> BoxFuture<'static, Result<Box<dyn Send>>> + Send + Sync>;

impl Executor {
    /// The same executor for statements whose subqueries wait for their turn, if they run while these are planned.
    #[must_use]
    pub fn with_admission(mut self, admit: Admit) -> Self {
        self.admit = Some(admit);
        self
    }

    /// The same executor for a statement whose usage includes what those subqueries read.
    #[must_use]
    pub fn with_usage(mut self, usage: Arc<Usage>) -> Self {
        self.usage = Some(usage);
        self
    }
}

/// Runs each such subquery of a statement once, however often the statement is planned.
pub(crate) struct EarlyRows<'a> {
    executor: &'a Executor,
    catalog: &'a Arc<Catalog>,
    known: Mutex<HashMap<String, RecordBatch>>,
}

impl<'a> EarlyRows<'a> {
    pub(crate) fn new(executor: &'a Executor, catalog: &'a Arc<Catalog>) -> Self {
        Self { executor, catalog, known: Mutex::default() }
    }

    /// Returns the rows of a plan. Blocks.
    pub(crate) fn of(&self, plan: LogicalPlan, files: &dyn Files) -> Result<RecordBatch> {
        let key = format!("{plan:?}");
        if let Some(rows) = self.known.lock().get(&key) {
            return Ok(rows.clone());
        }
        let prepared =
            self.executor.optimize(self.catalog, self.executor.parameters.bind_single_run(plan)?)?;
        let stack_bytes = if prepared.is_deep() { LARGE_STACK_BYTES } else { STACK_BYTES };
        let stopped = async {
            loop {
                tokio::time::sleep(LOOK_EVERY).await;
                if let Some(error) = files.interruption() {
                    return error;
                }
            }
        };
        let run = async {
            tokio::select! {
                rows = self.run(&prepared) => rows,
                error = stopped => Err(error),
            }
        };
        // The caller may be on a runtime that cannot wait for itself.
        let rows = std::thread::scope(|scope| {
            let thread = std::thread::Builder::new().stack_size(stack_bytes).spawn_scoped(scope, || {
                tokio::runtime::Builder::new_current_thread()
                    .thread_stack_size(stack_bytes)
                    .enable_time()
                    .build()?
                    .block_on(run)
            })?;
            thread.join().map_err(|_| exec_datafusion_err!("a subquery has panicked"))?
        })?;
        self.known.lock().insert(key, rows.clone());
        Ok(rows)
    }

    async fn run(&self, prepared: &Prepared) -> Result<RecordBatch> {
        let usage = Arc::new(self.executor.usage.as_deref().map(Usage::of_subquery).unwrap_or_default());
        let planned = self.executor.physical(prepared, None, Arc::clone(&usage)).await?;
        let _permit = match self.executor.admit.as_ref().filter(|_| planned.bytes() != Some(0)) {
            Some(admit) => Some(admit(planned.bytes(), self.executor.query_options().priority).await?),
            None => None,
        };
        let mut stream = planned.start()?.stream;
        let (mut batches, mut rows) = (Vec::new(), 0);
        while let Some(batch) = stream.try_next().await? {
            rows += batch.num_rows();
            if rows > ROWS_MAX {
                return plan_err!(
                    "a query of samples, or a pedigree, has more than {ROWS_MAX} rows; does it lack DISTINCT?"
                );
            }
            batches.push(batch);
        }
        if let Some(statement) = &self.executor.usage {
            statement.add_remote(&Used::default(), &Used { memory: 0, ..usage.now() })?;
        }
        self.executor.adopt(usage.warnings())?;
        concat_batches(&stream.schema(), &batches).map_err(DataFusionError::from)
    }
}

//! `cohort(t)`: walks along each contig, remembers each source's reference block, and makes a row of the records at a
//! position and the blocks over it.

mod grouping;
mod info;
mod input;
mod open_records;
mod parts;
mod ploidy;
mod provisional;
mod rows;
mod sites;
mod small_batches;
mod spans;
mod walk;

use std::sync::{
    Arc,
    atomic::{AtomicUsize, Ordering},
};

use arrow::{array::RecordBatch, datatypes::SchemaRef};
use datafusion::{
    common::{Result, exec_datafusion_err, runtime::SpawnedTask},
    execution::{TaskContext, memory_pool::MemoryConsumer},
    physical_plan::ExecutionPlan,
};
use futures::{Stream, StreamExt as _, TryStreamExt as _, stream};
use genomdb_genome::Karyotype;
use genomdb_planner::table_functions::CohortOptions;

use self::{
    input::Input,
    parts::{Divider, Source},
    ploidy::Ploidies,
    rows::Rows,
    sites::{Shared, Sites},
    walk::Walk,
};
use crate::{
    resources::{memory::limit_bytes, reactor::off_the_reactor, usage::Usage},
    scan::pieces::Pieces,
};

/// The memory that is assumed for a record until some have been read: that of a gVCF's record with all its fields.
const RECORD_BYTES: usize = 700;
/// The query's memory for each job that runs at a time, which is several times what a job takes.
const JOB_BYTES: usize = 128 << 20;
/// The records of a job take one part in so many of that memory.
const JOB_RECORD_PARTS: usize = 8;

/// The rows of one cohort, or of a task's pieces of it.
pub(crate) struct Cohort {
    pub(crate) options: Arc<CohortOptions>,
    /// Whether records with different ALTs may share a row.
    pub(crate) is_multiallelic: bool,
    pub(crate) karyotype: Arc<Karyotype>,
    /// Positions that get a row even without a record. Rows that overlap none need not be returned.
    pub(crate) positions: Option<Arc<dyn ExecutionPlan>>,
    /// The rows in genome order, with their coordinates first.
    pub(crate) input: Arc<dyn ExecutionPlan>,
    /// Whether these coordinates are those of a scan.
    pub(crate) is_scanned: bool,
    pub(crate) pieces: Option<Pieces>,
    pub(crate) schema: SchemaRef,
}

impl Cohort {
    /// Returns the sites.
    pub(crate) fn batches(self, context: Arc<TaskContext>) -> impl Stream<Item = Result<RecordBatch>> + Send {
        let cores = context.session_config().target_partitions();
        let ahead = (cores + 1).min(limit_bytes(context.memory_pool().as_ref()) / JOB_BYTES).max(1);
        let rows = stream::once(self.jobs(context)).map_ok(move |jobs| {
            let shared = Arc::clone(&jobs.shared);
            let warned = stream::once(async move { shared.warn_of_absent_calls().map(|()| Vec::new()) });
            stream::try_unfold(jobs, Jobs::next).try_buffered(ahead).chain(warned)
        });
        rows.try_flatten().map_ok(|rows| stream::iter(rows).map(Ok)).try_flatten()
    }

    async fn jobs(self, context: Arc<TaskContext>) -> Result<Jobs> {
        let mut positions = match &self.positions {
            Some(rows) => Some(crate::interval_operator::positions(
                &rows.execute(0, Arc::clone(&context))?.try_collect::<Vec<_>>().await?,
            )?),
            None => None,
        };
        let row_bytes = Arc::new(AtomicUsize::new(RECORD_BYTES));
        let (input, wanted) =
            Input::open(&self, positions.as_ref(), Arc::clone(&row_bytes), &context).await?;
        let memory = MemoryConsumer::new("cohort").register(context.memory_pool());
        let (options, warnings) =
            (Arc::clone(&self.options), Usage::from_context(&context).warnings().clone());
        let rows = off_the_reactor(|| Rows::new(&options, Arc::clone(&self.schema), warnings.clone()))?;
        positions.take_if(|_| options.has_blocks);
        let job_records =
            limit_bytes(context.memory_pool().as_ref()).min(JOB_BYTES) / JOB_RECORD_PARTS / RECORD_BYTES;
        let job_records = job_records.max(options.samples.len());
        let has_positions = positions.is_some();
        Ok(Jobs {
            input: Some(input),
            divider: Divider::new(&self, wanted, (memory, row_bytes), warnings.clone()),
            walk: Walk::new(positions, (rows.job_sites(), job_records), options.has_blocks),
            sources: Arc::default(),
            ploidies: (options.is_absent_reference == Some(true)).then(|| Ploidies::new(&self)),
            shared: Arc::new(Shared {
                options,
                is_multiallelic: self.is_multiallelic,
                warnings,
                rows,
                has_positions,
                has_absent: false.into(),
                has_blocks: false.into(),
            }),
        })
    }
}

/// Reads the records, and starts the jobs that turn them into rows.
struct Jobs {
    /// `None` after its last record.
    input: Option<Input>,
    divider: Divider,
    walk: Walk,
    sources: Arc<Vec<Source>>,
    ploidies: Option<Ploidies>,
    shared: Arc<Shared>,
}

impl Jobs {
    async fn next(mut self) -> Result<Option<(impl Future<Output = Result<Vec<RecordBatch>>>, Self)>> {
        let job = loop {
            if let Some(job) = self.walk.next(self.input.is_none(), &self.sources) {
                break job;
            }
            let Some(input) = &mut self.input else {
                self.shared.has_blocks.store(self.walk.has_met_blocks, Ordering::Relaxed);
                return Ok(None);
            };
            match input.next(self.ploidies.as_mut()).await? {
                Some((batch, start)) => {
                    self.walk.steps.extend(self.divider.steps(&batch, start, &mut self.sources)?)
                }
                None => self.input = None,
            }
        };
        let (known, shared) = (
            (Arc::clone(&self.sources), self.ploidies.as_ref().map(Ploidies::known)),
            Arc::clone(&self.shared),
        );
        let task = SpawnedTask::spawn_blocking(move || Sites::of_job(job, known, shared));
        Ok(Some((async { task.await.map_err(|error| exec_datafusion_err!("{error}"))? }, self)))
    }
}

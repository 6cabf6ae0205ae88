//! The resources that a query has used so far, and their limits.

use std::{
    any::Any,
    sync::{
        Arc, OnceLock,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    time::{Duration, Instant},
};

use datafusion::{
    common::{
        Result,
        config::{ConfigEntry, ConfigExtension, ConfigOptions, ExtensionOptions},
        config_err, exec_err, resources_err,
    },
    execution::{TaskContext, memory_pool::MemoryPool},
};
use genomdb_planner::Warnings;

use super::{
    cpu_time::{CpuClock, timed},
    phase::{Phase, Phases, WorkCounts},
};
use crate::SourcesRead;

/// The resources that a query has used so far; they can be read while the query runs, or after it.
///
/// One value belongs to one run of one query; every scan in it adds to the same numbers.
#[derive(Debug, Default)]
pub struct Usage {
    blocks_read: AtomicU64,
    blocks_planned: AtomicU64,
    blocks_known: AtomicU64,
    bytes_read: AtomicU64,
    rows_read: AtomicU64,
    memory_peak: AtomicU64,
    /// The most bytes that the query may read; 0 is no limit.
    bytes_max: AtomicU64,
    /// The most bytes that a quota lets the query read, with the message of its refusal.
    quota: parking_lot::Mutex<Option<(u64, String)>>,
    has_exceeded_quota: AtomicBool,
    has_ended: AtomicBool,
    warnings: Warnings,
    pool: OnceLock<Arc<dyn MemoryPool>>,
    /// The memory that the query holds on other nodes.
    remote_memory: AtomicU64,
    cpu: OnceLock<CpuClock>,
    pub(crate) phases: Arc<Phases>,
    reads: OnceLock<Arc<parking_lot::Mutex<Vec<SourcesRead>>>>,
}

/// The numbers of a [`Usage`] at one moment.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Used {
    /// Blocks whose rows were read.
    pub blocks_read: u64,
    /// Blocks that the scans of the plan name.
    pub blocks_planned: u64,
    /// Blocks that the tables have, of which the index kept `blocks_planned`.
    pub blocks_known: u64,
    /// Bytes of stored values that were read.
    pub bytes_read: u64,
    /// Rows that were read, before filters.
    pub rows_read: u64,
    /// Bytes of memory that the query holds now.
    pub memory: u64,
    /// The most bytes of memory that it was seen to hold.
    pub memory_peak: u64,
}

impl Used {
    /// Returns the number of blocks that need not be read, thanks to the index.
    pub const fn blocks_pruned(&self) -> u64 {
        self.blocks_known.saturating_sub(self.blocks_planned)
    }
}

impl Usage {
    /// Returns the warnings of the query.
    pub const fn warnings(&self) -> &Warnings {
        &self.warnings
    }

    /// Returns the usage of a subquery, whose CPU time and reads are those of this statement.
    pub(crate) fn of_subquery(&self) -> Self {
        Self { cpu: self.cpu.clone(), reads: self.reads.clone(), ..Self::default() }
    }

    /// Measures the CPU time from now on.
    pub fn measure_cpu_time(&self) {
        self.cpu.get_or_init(CpuClock::new);
    }

    /// Returns the CPU time on this node; `None` if it is not measured.
    pub fn cpu_time(&self) -> Option<Duration> {
        self.cpu.get().map(CpuClock::elapsed)
    }

    pub(crate) fn cpu_clock(&self) -> Option<&CpuClock> {
        self.cpu.get()
    }

    /// Counts work for the query in its CPU time.
    pub async fn timed<T>(&self, work: impl Future<Output = T>) -> T {
        timed(|| self.cpu.get(), work).await
    }

    /// Keeps from now on which sources the plans of the query read.
    pub fn keep_reads(&self) {
        self.reads.get_or_init(Arc::default);
    }

    /// Returns what was [kept](Self::keep_reads).
    pub fn reads(&self) -> Vec<SourcesRead> {
        self.reads.get().map(|reads| reads.lock().clone()).unwrap_or_default()
    }

    /// Notes a read, if reads are kept.
    pub fn note_read(&self, read: SourcesRead) {
        if let Some(mut reads) = self.reads.get().map(|reads| reads.lock())
            && !reads.contains(&read)
        {
            reads.push(read);
        }
    }

    pub(crate) fn keeps_reads(&self) -> bool {
        self.reads.get().is_some()
    }

    /// The numbers as they are now.
    pub fn now(&self) -> Used {
        let read = |counter: &AtomicU64| counter.load(Ordering::Relaxed);
        Used {
            blocks_read: read(&self.blocks_read),
            blocks_planned: read(&self.blocks_planned),
            blocks_known: read(&self.blocks_known),
            bytes_read: read(&self.bytes_read),
            rows_read: read(&self.rows_read),
            memory: self.note_memory(),
            memory_peak: read(&self.memory_peak),
        }
    }

    /// Returns the current phase of a long query; `None` if its end is unknown.
    pub fn phase(&self) -> Option<Phase> {
        self.phases.current(Instant::now())
    }

    /// Returns the work so far, for the node that coordinates the query.
    #[doc(hidden)]
    pub fn work(&self) -> WorkCounts {
        self.phases.counts()
    }

    /// Adds the work that a task on another node has done since its last report.
    #[doc(hidden)]
    pub fn add_remote_work(&self, before: &WorkCounts, now: &WorkCounts) {
        self.phases.add([before, now], Instant::now());
    }

    /// Notes how much memory the query holds; a peak between two looks is missed.
    fn note_memory(&self) -> u64 {
        let memory = self.pool.get().map_or(0, |pool| pool.reserved() as u64)
            + self.remote_memory.load(Ordering::Relaxed);
        self.memory_peak.fetch_max(memory, Ordering::Relaxed);
        memory
    }

    pub(crate) fn begin(&self, pool: Arc<dyn MemoryPool>, bytes_max: u64) {
        self.bytes_max.store(bytes_max, Ordering::Relaxed);
        // A second run with the same value would go on counting, with the memory of the first.
        let _first = self.pool.set(pool);
    }

    pub(crate) fn plan_blocks(&self, planned: u64, known: u64) {
        self.blocks_planned.fetch_add(planned, Ordering::Relaxed);
        self.blocks_known.fetch_add(known, Ordering::Relaxed);
    }

    pub(crate) fn read_blocks(&self, blocks: u64, rows: u64) {
        self.blocks_read.fetch_add(blocks, Ordering::Relaxed);
        self.rows_read.fetch_add(rows, Ordering::Relaxed);
    }

    /// Adds what a task on another node has used since its last report.
    ///
    /// # Errors
    ///
    /// If the query has read more bytes than it may.
    pub fn add_remote(&self, before: &Used, now: &Used) -> Result<()> {
        let more = |of: fn(&Used) -> u64| of(now).saturating_sub(of(before));
        self.plan_blocks(more(|used| used.blocks_planned), more(|used| used.blocks_known));
        self.read_blocks(more(|used| used.blocks_read), more(|used| used.rows_read));
        self.remote_memory.fetch_add(now.memory.wrapping_sub(before.memory), Ordering::Relaxed);
        self.read_bytes(more(|used| used.bytes_read))
    }

    /// Notes that nobody waits for the query any more, so that its long computations may stop.
    pub fn end(&self) {
        self.has_ended.store(true, Ordering::Relaxed);
    }

    /// Fails if nobody waits for the query any more.
    pub(crate) fn go_on(&self) -> Result<()> {
        if self.has_ended.load(Ordering::Relaxed) { exec_err!("the query has ended") } else { Ok(()) }
    }

    /// The memory of the query; `None` before it was planned.
    pub(crate) fn pool(&self) -> Option<&Arc<dyn MemoryPool>> {
        self.pool.get()
    }

    /// Lets the query read `bytes_max` in all; beyond these, it fails with `refusal`.
    pub fn set_quota(&self, bytes_max: u64, refusal: String) {
        *self.quota.lock() = Some((bytes_max, refusal));
    }

    /// Whether a quota has stopped the query.
    pub fn has_exceeded_quota(&self) -> bool {
        self.has_exceeded_quota.load(Ordering::Relaxed)
    }

    /// Counts the bytes of a source that is about to be copied without a scan; only a quota limits these.
    ///
    /// # Errors
    ///
    /// If the quota does not allow them.
    pub fn copy_bytes(&self, bytes: u64) -> Result<()> {
        self.check_quota(bytes)?;
        self.bytes_read.fetch_add(bytes, Ordering::Relaxed);
        Ok(())
    }

    fn check_quota(&self, bytes: u64) -> Result<()> {
        match &*self.quota.lock() {
            Some((bytes_max, refusal)) if bytes > *bytes_max => {
                self.has_exceeded_quota.store(true, Ordering::Relaxed);
                resources_err!("{refusal}")
            }
            _ => Ok(()),
        }
    }

    /// Counts bytes that were read.
    ///
    /// # Errors
    ///
    /// If the query has read more bytes than it may.
    pub(crate) fn read_bytes(&self, bytes: u64) -> Result<()> {
        let sum = self.bytes_read.fetch_add(bytes, Ordering::Relaxed).saturating_add(bytes);
        self.note_memory();
        let max = self.bytes_max.load(Ordering::Relaxed);
        if max != 0 && sum > max {
            return resources_err!(
                "the query has read {sum} bytes of stored values, and query.max_bytes_scanned is {max}"
            );
        }
        self.check_quota(sum)
    }

    /// Returns the usage of the run to which a scan belongs.
    pub(crate) fn from_context(context: &TaskContext) -> Arc<Self> {
        context.session_config().get_extension::<Self>().unwrap_or_default()
    }
}

/// Carries the [`Usage`] of a run to its functions, which see only the settings of the run.
#[derive(Clone, Debug)]
pub(crate) struct RunOptions(pub(crate) Arc<Usage>);

impl RunOptions {
    /// The run for which a function computes; `None` while a query is planned.
    pub(crate) fn usage(options: &ConfigOptions) -> Option<&Arc<Usage>> {
        options.extensions.get::<Self>().map(|options| &options.0)
    }
}

genomdb_planner::run_value!(RunOptions, "run");

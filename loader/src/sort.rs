//! External merge sort of records by position, ties in file order; memory stays within a limit.
//!
//! Records gather into runs. As long as all of them fit into one run, nothing touches the disk. Otherwise
//! each full run is sorted and spilled by a worker while the next one is being read, and the spilled runs
//! are merged, in several rounds if there are very many. Spill files have no name, so that the system
//! removes them whatever happens to the process.

pub(crate) mod batch;
mod merge;
pub(crate) mod records;
mod run;
mod spill;
mod two_runs;

use std::{
    collections::VecDeque,
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
        mpsc,
    },
    thread,
};

use genomdb_genome::ContigId;
use parking_lot::Mutex;

pub(crate) use self::two_runs::TwoRuns;
use self::{
    batch::{Batch, Pool, SortKey},
    merge::Merge,
    records::Sortable,
    run::Run,
    spill::Spill,
};
use crate::{CancelToken, LoadError};

/// The key by which records are sorted; ties stay in the order of their ordinals.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Order {
    /// Contig and start, as blocks have them.
    Position,
    /// The ordinal alone, as the file has them.
    Ordinal,
}

impl Order {
    fn key(self, contig: Option<ContigId>, start: i64, ordinal: u64) -> SortKey {
        match self {
            Self::Position => SortKey::new(contig, start),
            // No file has 2^63 records.
            Self::Ordinal => SortKey::new(None, ordinal.cast_signed()),
        }
    }
}

/// The order and the limits of a sort.
#[derive(Clone, Debug)]
pub(crate) struct SortConfig {
    pub(crate) order: Order,
    /// The directory for spilled runs; created when missing.
    pub(crate) directory: PathBuf,
    /// Bytes of records in memory, over all threads.
    pub(crate) memory_bytes: usize,
    /// Runs that are sorted at the same time.
    pub(crate) threads: usize,
    /// Bytes of records in a batch that the merge gives out.
    pub(crate) batch_bytes: usize,
}

impl SortConfig {
    /// Returns the bytes of a run: one run fills while each worker sorts another.
    fn run_bytes(&self) -> usize {
        self.memory_bytes.div_ceil(self.threads + 1).max(1)
    }

    /// Returns the number of runs merged at once: each holds a frame and its compressed form.
    fn fan_in(&self) -> usize {
        (self.memory_bytes / (2 * spill::FRAME_BYTES)).clamp(2, 512)
    }
}

/// Sorted records, batch by batch.
#[derive(Debug)]
pub(crate) enum Sorted<H> {
    /// Records that fitted into memory.
    Memory(run::Sorted<H>),
    /// Records that are merged from spilled runs.
    Spilled(Merge<H>),
}

impl<H: Sortable> Sorted<H> {
    /// Returns the next records in order, `None` at the end.
    pub(crate) fn next_batch(
        &mut self,
        batch_bytes: usize,
        pool: &Pool<H>,
    ) -> Result<Option<Batch<H>>, LoadError> {
        match self {
            Self::Memory(sorted) => Ok(sorted.next_batch(batch_bytes, pool)),
            Self::Spilled(merge) => merge.next_batch(batch_bytes, pool),
        }
    }
}

/// Reads `next` to its end and returns its records in order.
///
/// The memory of the batches that it takes goes back to `pool`. To sort by position, ordinals must rise from batch to
/// batch: ties within a run stay as they come.
pub(crate) fn sort<H: Sortable>(
    next: &mut dyn FnMut() -> Result<Option<Batch<H>>, LoadError>,
    (config, pool): (&SortConfig, &Pool<H>),
    cancel: &CancelToken,
) -> Result<Sorted<H>, LoadError> {
    // Records that fit into memory are one run; others are spilled in pieces, so that memory is free for more.
    let (mut runs, mut byte_count) = (Vec::new(), 0);
    while byte_count < config.memory_bytes {
        let run = Run::read(next, config.run_bytes(), pool)?;
        byte_count += run.byte_count();
        let is_last = run.byte_count() < config.run_bytes();
        runs.push(run);
        if is_last {
            return Ok(Sorted::Memory(Run::joined(runs).sort(config.order)));
        }
    }
    let spills = spill_runs(runs, next, (config, pool), cancel)?;
    reduce(spills, config, cancel).map(Sorted::Spilled)
}

/// Spills the runs that were read, and those that follow, in file order.
fn spill_runs<H: Sortable>(
    read: Vec<Run<H>>,
    next: &mut dyn FnMut() -> Result<Option<Batch<H>>, LoadError>,
    (config, pool): (&SortConfig, &Pool<H>),
    cancel: &CancelToken,
) -> Result<Vec<Spill<H>>, LoadError> {
    // Without room in the channel, a full run waits until a worker is free: that bounds the memory.
    let (runs, queue) = mpsc::sync_channel::<Run<H>>(0);
    let queue = Arc::new(Mutex::new(queue));
    let failed = &AtomicBool::new(false);
    // Runs may be spilled in any order: ordinals tell which of two equal records comes first.
    thread::scope(move |scope| {
        let spawn = |_| {
            let queue = queue.clone();
            scope.spawn(move || spill_worker(&queue, failed, config, cancel))
        };
        let workers: Vec<_> = (0..config.threads.max(1)).map(spawn).collect();
        // The workers alone hold the receiver: when all have failed, `send` must not wait for ever.
        drop(queue);
        let give = |run| {
            cancel.check()?;
            Ok(!failed.load(Ordering::Relaxed) && runs.send(run).is_ok())
        };
        let read = fill_runs(read, next, (config.run_bytes(), pool), give);
        drop(runs);
        let mut all = Vec::new();
        let mut fault = None;
        for worker in workers {
            match worker.join() {
                Ok(Ok(spills)) => all.extend(spills),
                Ok(Err(error)) => fault = Some(error),
                Err(panic) => std::panic::resume_unwind(panic),
            }
        }
        match fault {
            Some(error) => Err(error),
            None => read.map(|()| all),
        }
    })
}

/// Sorts and spills the runs that come, until no more can come.
fn spill_worker<H: Sortable>(
    queue: &Mutex<mpsc::Receiver<Run<H>>>,
    failed: &AtomicBool,
    config: &SortConfig,
    cancel: &CancelToken,
) -> Result<Vec<Spill<H>>, LoadError> {
    let work = || {
        let (mut spills, mut writer) = (Vec::new(), None);
        loop {
            let next = queue.lock().recv();
            let Ok(run) = next else { return Ok(spills) };
            let writer = match &mut writer {
                Some(writer) => writer,
                none => none.insert(spill::Writer::create(&config.directory)?),
            };
            spills.push(run.sort(config.order).spill(writer, cancel)?);
        }
    };
    let spills = work();
    if spills.is_err() {
        failed.store(true, Ordering::Relaxed);
    }
    spills
}

/// Gives the runs that were read to `full`, and those that follow, until the end or until `full` returns false.
fn fill_runs<H: Sortable>(
    read: Vec<Run<H>>,
    next: &mut dyn FnMut() -> Result<Option<Batch<H>>, LoadError>,
    (run_bytes, pool): (usize, &Pool<H>),
    mut full: impl FnMut(Run<H>) -> Result<bool, LoadError>,
) -> Result<(), LoadError> {
    for run in read {
        if !full(run)? {
            return Ok(());
        }
    }
    loop {
        let run = Run::read(next, run_bytes, pool)?;
        let is_last = run.byte_count() < run_bytes;
        if (run.byte_count() > 0 && !full(run)?) || is_last {
            return Ok(());
        }
    }
}

/// Merges runs until few enough are left for one last merge.
fn reduce<H: Sortable>(
    spills: Vec<Spill<H>>,
    config: &SortConfig,
    cancel: &CancelToken,
) -> Result<Merge<H>, LoadError> {
    let fan_in = config.fan_in();
    let mut spills = VecDeque::from(spills);
    while spills.len() > fan_in {
        let group = spills.drain(..fan_in).collect();
        let mut merge = Merge::open(group, config.order)?;
        let mut writer = spill::Writer::create(&config.directory)?;
        let pool = Pool::default();
        while let Some(batch) = merge.next_batch(config.batch_bytes, &pool)? {
            cancel.check()?;
            for index in 0..batch.records.len() {
                writer.push::<H>(&batch.records.get(index), batch.ordinals.get(index))?;
            }
            pool.put(Arc::new(batch));
        }
        spills.push_back(writer.finish()?);
    }
    Merge::open(spills.into(), config.order)
}

/// Names the directory in an error of a spill file.
fn spill_error(directory: &Path) -> impl FnOnce(std::io::Error) -> LoadError {
    let directory = directory.to_owned();
    move |source| LoadError::Spill { folder: directory, source }
}

#[cfg(test)]
mod tests;

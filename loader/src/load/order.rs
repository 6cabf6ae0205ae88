//! Writes the records of a file in the order of their positions, whatever order they come in.
//!
//! A load assumes that its file is sorted. At the first record out of order, a file is read again and sorted. A pipe
//! goes on instead: the blocks that are stored become the first run of a merge, and only the other records are sorted.

use genomdb_formats::Reader;

use super::{
    Job,
    collect::Written,
    intake::{Content, Intake},
    kind::Kind,
    pipeline::write_blocks,
    progress::Phase,
    reserve::reserve,
};
use crate::{
    LoadError,
    catalog::database_id,
    journal, leftovers,
    read::Blocks,
    sort::{
        self, Order, SortConfig, TwoRuns,
        batch::{Batch, Pool},
    },
    write::Stop,
};

/// The blocks of the records that came in order, and the batch after them if that has not.
type InOrder<H> = (Written, Option<Batch<H>>);

/// The beginning of a pipe whose order has broken.
struct Beginning<H> {
    /// The records that were in order.
    stored: Blocks<H>,
    /// The batch with the first record that was not.
    unsorted: Batch<H>,
}

impl<K: Kind> Job<'_, K> {
    /// Writes all blocks and the index; returns the summary of the file, and whether it had to be sorted.
    pub(super) fn write(&mut self, reader: Reader<K>) -> Result<(Written, Content, bool), LoadError> {
        let mut intake = Intake::new(reader, &self.input, &self.settings.config);
        match self.write_as_it_comes(&mut intake) {
            Ok((written, None)) => Ok((written, intake.finish(), false)),
            Ok((written, Some(unsorted))) => {
                let (written, content) = self.write_merged(intake, written, unsorted)?;
                Ok((written, content, true))
            }
            Err(Stop::Failed(error)) => Err(error),
            Err(Stop::OutOfOrder) => {
                drop(intake);
                let (written, content) = self.write_again()?;
                Ok((written, content, true))
            }
        }
    }

    /// Writes a file that is sorted, whatever its header states. At the first record out of order, it stops if the file can
    /// be read again. Otherwise it ends the source, and also returns the batch with that record.
    fn write_as_it_comes(&mut self, intake: &mut Intake<K>) -> Result<InOrder<K::Head>, Stop> {
        let (pool, mut unsorted) = (Pool::default(), None);
        let (target, config, to) =
            (&self.target, &self.settings.config, self.settings.destination::<K>(&self.target));
        let can_read_again = self.input.can_be_read_again();
        let mut next = || {
            let batch = intake.next_batch(&pool, (&target.database, to), &mut self.numbering)?;
            intake.report(Phase::Loading, &mut self.reporter);
            match batch {
                Some(batch) if intake.is_in_order(&batch) => return Ok(Some(batch)),
                Some(_) if can_read_again => return Err(Stop::OutOfOrder),
                last => unsorted = last,
            }
            target.set_entry(&self.numbering.entry(&self.header.text), &intake.line_ends());
            Ok(None)
        };
        let written = write_blocks::<K::Encoder>(&mut next, target, config, &pool, self.cancel)?;
        Ok((written, unsorted))
    }

    /// Deletes what was written, and sorts the file from its beginning.
    fn write_again(&mut self) -> Result<(Written, Content), LoadError> {
        let database = &self.target.database;
        journal::erase(database, database_id(database), [(self.target.table, self.target.source)])?;
        let reader = K::open(&self.input, &self.settings, true)?;
        if *reader.header() != self.header {
            return Err(LoadError::FileChanged { file: self.target.file.clone() });
        }
        self.write_sorted(Intake::new(reader, &self.input, &self.settings.config), None)
    }

    /// Writes a new source of the records that are `written` and of the rest of a pipe, and deletes the first one.
    fn write_merged(
        &mut self,
        intake: Intake<K>,
        written: Written,
        unsorted: Batch<K::Head>,
    ) -> Result<(Written, Content), LoadError> {
        let (database, to) = (self.target.database.clone(), self.settings.destination::<K>(&self.target));
        let entry = self.numbering.entry(&self.header.text);
        let contigs = entry.contigs_as_named(&self.numbering.merged.contigs);
        let decoder = K::DECODER.ok_or_else(|| LoadError::FileChanged { file: self.target.file.clone() })?;
        let decode = decoder(contigs, self.target.samples);
        let stored = database.source(self.target.table, self.target.source);
        let stored = Blocks::of_pages(stored, written.index.lines, decode, self.settings.config.threads);
        let (reservation, _) = reserve(&database, to, &self.numbering.named, None)?;
        self.target = self.target.with_numbers(reservation.table, reservation.source);
        let first = std::mem::replace(&mut self.reservation, reservation);
        let written = self.write_sorted(intake, Some(Beginning { stored, unsorted }));
        leftovers::remove(&database, first.table, first.source);
        written
    }

    fn write_sorted(
        &mut self,
        mut intake: Intake<K>,
        beginning: Option<Beginning<K::Head>>,
    ) -> Result<(Written, Content), LoadError> {
        let (stored, mut unsorted) =
            beginning.map(|beginning| (beginning.stored, beginning.unsorted)).unzip();
        let (target, config, to) =
            (&self.target, &self.settings.config, self.settings.destination::<K>(&self.target));
        let pool = Pool::default();
        let sort_config = SortConfig {
            order: Order::Position,
            directory: config.spill_folder.clone(),
            memory_bytes: config.memory_bytes,
            threads: config.threads,
            batch_bytes: config.batch_bytes,
        };
        let mut next = || {
            self.cancel.check()?;
            if unsorted.is_some() {
                return Ok(unsorted.take());
            }
            let batch = intake.next_batch(&pool, (&target.database, to), &mut self.numbering)?;
            intake.report(Phase::Sorting, &mut self.reporter);
            Ok(batch)
        };
        let mut sorted = sort::sort(&mut next, (&sort_config, &pool), self.cancel)?;
        target.set_entry(&self.numbering.entry(&self.header.text), &intake.line_ends());
        let content = intake.finish();
        let (mut stored, mut runs, mut merged) = (stored, TwoRuns::default(), 0);
        let mut next = || {
            let mut first = || stored.as_mut().map_or(Ok(None), Blocks::next);
            let mut second = || sorted.next_batch(config.batch_bytes, &pool);
            let batch = runs.next_batch([&mut first, &mut second], config.batch_bytes, &pool)?;
            merged += batch.as_ref().map_or(0, |batch| batch.records.len() as u64);
            self.reporter.report(content.progress(Phase::Merging, merged));
            Ok(batch)
        };
        match write_blocks::<K::Encoder>(&mut next, target, config, &pool, self.cancel) {
            Ok(written) => Ok((written, content)),
            Err(Stop::Failed(error)) => Err(error),
            Err(Stop::OutOfOrder) => unreachable!("what was sorted is not asked for its order"),
        }
    }
}

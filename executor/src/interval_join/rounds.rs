//! Joins whose collected side does not fit into memory: what found no room waits in files, and is joined in rounds.
//!
//! Each round has as many rows of the collected side as the first one had. Rows of the other side wait in a file for the
//! next round that overlaps them. If both sides come in coordinate order, most rows take part in one round.

use std::{collections::HashMap, sync::Arc};

use arrow::{
    array::{ArrayRef, AsArray, RecordBatch, RecordBatchOptions, UInt64Array},
    datatypes::{DataType, Field, Schema, SchemaRef, UInt64Type},
};
use datafusion::{
    common::Result,
    execution::{SendableRecordBatchStream, SpillFile},
    physical_plan::SpillManager,
};
use parking_lot::Mutex;

use super::keys::Keys;

/// By contig, the lowest start and the highest end of some rows.
#[derive(Clone, Debug, Default)]
pub(super) struct ContigExtents(HashMap<Box<[u8]>, (i64, i64)>);

impl ContigExtents {
    pub(super) fn add(&mut self, keys: &Keys) {
        for run in keys.runs() {
            let Some(name) = keys.contig(&run) else { continue };
            for (low, high) in run.rows.filter_map(|row| keys.interval(row)) {
                match self.0.get_mut(name) {
                    Some(extent) => *extent = (extent.0.min(low), extent.1.max(high)),
                    None => drop(self.0.insert(name.into(), (low, high))),
                }
            }
        }
    }

    /// Whether a row of one side may be a match of one of the other.
    fn meets(&self, other: &Self) -> bool {
        self.0.iter().any(|(name, (low, high))| {
            other.0.get(name).is_some_and(|(start, end)| low < end && start < high)
        })
    }

    fn join(&mut self, other: Self) {
        for (name, (low, high)) in other.0 {
            let extent = self.0.entry(name).or_insert((low, high));
            *extent = (extent.0.min(low), extent.1.max(high));
        }
    }

    pub(super) fn contigs(&self) -> impl Iterator<Item = (&[u8], (i64, i64))> {
        self.0.iter().map(|(name, extent)| (&**name, *extent))
    }
}

/// Rows of the collected side in a file.
pub(super) struct Stored {
    file: Arc<dyn SpillFile>,
    /// The memory that the rows take.
    bytes: usize,
    extent: ContigExtents,
}

/// Writes a file: takes batches, and at its end returns the file if it has rows.
type Writer = Box<dyn FnMut(Option<&RecordBatch>) -> Result<Option<Arc<dyn SpillFile>>> + Send>;

fn writer(files: &SpillManager) -> Result<Writer> {
    let mut file = files.create_in_progress_file("interval join")?;
    Ok(Box::new(move |batch| match batch {
        Some(batch) => file.append_batch(batch).map(|_| None),
        None => file.finish(),
    }))
}

/// Writes rows of the collected side that find no room.
pub(super) struct Store {
    manager: SpillManager,
    file: Option<Writer>,
    bytes: usize,
    bytes_max: usize,
    extent: ContigExtents,
    stored: Vec<Stored>,
}

impl Store {
    /// Begins with nothing; a file takes up to about `bytes_max` of memory when it is read.
    pub(super) fn new(manager: SpillManager, bytes_max: usize) -> Self {
        let (file, extent, stored) = (None, ContigExtents::default(), Vec::new());
        Self { manager, file, bytes: 0, bytes_max, extent, stored }
    }

    pub(super) fn push(&mut self, batch: &RecordBatch, bytes: usize, keys: &Keys) -> Result<()> {
        if self.bytes > 0 && self.bytes + bytes > self.bytes_max {
            self.end_file()?;
        }
        let file = match &mut self.file {
            Some(file) => file,
            file => file.insert(writer(&self.manager)?),
        };
        file(Some(batch))?;
        self.bytes += bytes;
        self.extent.add(keys);
        Ok(())
    }

    fn end_file(&mut self) -> Result<()> {
        let file = self.file.take().map(|mut file| file(None)).transpose()?.flatten();
        let (bytes, extent) = (std::mem::take(&mut self.bytes), std::mem::take(&mut self.extent));
        self.stored.extend(file.map(|file| Stored { file, bytes, extent }));
        Ok(())
    }

    pub(super) fn finish(mut self) -> Result<Vec<Stored>> {
        self.end_file()?;
        Ok(self.stored)
    }
}

/// A round: rows of both sides, in files.
struct Round {
    build: Vec<Stored>,
    extent: ContigExtents,
    probe: Mutex<Option<Writer>>,
}

/// The rounds after the first one.
pub(super) struct Rounds {
    rounds: Vec<Round>,
    build: SpillManager,
    probe: SpillManager,
}

/// The files of a round.
pub(super) struct RoundFiles {
    pub(super) build: Vec<SendableRecordBatchStream>,
    /// The memory that the rows of the collected side take.
    pub(super) bytes: usize,
    pub(super) probe: Option<SendableRecordBatchStream>,
}

impl Rounds {
    /// Divides what was stored into rounds of at most `bytes_max` of memory.
    pub(super) fn new(
        stored: Vec<Stored>,
        bytes_max: usize,
        (build, probe): (SpillManager, SpillManager),
    ) -> Self {
        let mut rounds: Vec<Round> = Vec::new();
        let mut bytes = 0;
        for stored in stored {
            bytes += stored.bytes;
            match rounds.last_mut() {
                Some(round) if bytes <= bytes_max => {
                    round.extent.join(stored.extent.clone());
                    round.build.push(stored);
                }
                _ => {
                    bytes = stored.bytes;
                    let extent = stored.extent.clone();
                    rounds.push(Round { build: vec![stored], extent, probe: Mutex::default() });
                }
            }
        }
        Self { rounds, build, probe }
    }

    /// Returns how far the rows of all rounds reach.
    pub(super) fn extents(&self) -> impl Iterator<Item = &ContigExtents> {
        self.rounds.iter().map(|round| &round.extent)
    }

    /// Puts a batch aside for the next round, from number `from` on, in which it may find matches; `match_counts` are those
    /// that it has found. Returns whether there is such a round.
    pub(super) fn keep(
        &self,
        batch: &RecordBatch,
        match_counts: &[u64],
        keys: &Keys,
        from: usize,
    ) -> Result<bool> {
        let later = self.rounds.get(from..).unwrap_or_default();
        if later.is_empty() {
            return Ok(false);
        }
        let mut extent = ContigExtents::default();
        extent.add(keys);
        let Some(round) = later.iter().find(|round| round.extent.meets(&extent)) else { return Ok(false) };
        let mut columns = batch.columns().to_vec();
        let mut match_counts = match_counts.to_vec();
        match_counts.resize(batch.num_rows(), 0);
        columns.push(Arc::new(UInt64Array::from(match_counts)) as ArrayRef);
        let batch = RecordBatch::try_new(Arc::clone(self.probe.schema()), columns)?;
        let mut file = round.probe.lock();
        let file = match &mut *file {
            Some(file) => file,
            file => file.insert(writer(&self.probe)?),
        };
        file(Some(&batch))?;
        Ok(true)
    }

    /// Opens the files of a round, to which no more rows are added; `None` after the last one.
    pub(super) fn open(&self, number: usize) -> Result<Option<RoundFiles>> {
        let Some(round) = self.rounds.get(number) else { return Ok(None) };
        let file = round.probe.lock().take().map(|mut file| file(None)).transpose()?.flatten();
        let read = |stored: &Stored| self.build.read_spill_as_stream(Arc::clone(&stored.file), None);
        Ok(Some(RoundFiles {
            build: round.build.iter().map(read).collect::<Result<_>>()?,
            bytes: round.build.iter().map(|stored| stored.bytes).sum(),
            probe: file.map(|file| self.probe.read_spill_as_stream(file, None)).transpose()?,
        }))
    }
}

/// Adds the column in which files keep how many matches each row has found.
pub(super) fn with_match_counts(schema: &Schema) -> SchemaRef {
    let match_counts = Arc::new(Field::new("partners", DataType::UInt64, false));
    Arc::new(Schema::new(schema.fields().iter().cloned().chain([match_counts]).collect::<Vec<_>>()))
}

/// Divides a batch from a file into rows and their numbers of matches.
pub(super) fn without_match_counts(
    batch: &RecordBatch,
    schema: SchemaRef,
) -> Result<(RecordBatch, Vec<u64>)> {
    let mut columns = batch.columns().to_vec();
    let match_counts =
        columns.pop().and_then(|column| Some(column.as_primitive_opt::<UInt64Type>()?.values().to_vec()));
    let options = RecordBatchOptions::new().with_row_count(Some(batch.num_rows()));
    Ok((RecordBatch::try_new_with_options(schema, columns, &options)?, match_counts.unwrap_or_default()))
}

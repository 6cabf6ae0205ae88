//! Reads a file batch by batch: numbers its contigs as the table does, adds up its checksum, watches its order.

use genomdb_formats::{FormatWarning, LineEnds, Reader, RecordLocation};

use crate::{
    Config, Database, LoadError,
    load::{
        checksum::ContentChecksum,
        input::Input,
        kind::Kind,
        numbering::Numbering,
        progress::{Phase, Progress, Reporter},
        rejected,
        reserve::Destination,
    },
    sort::batch::{Batch, Ordinals, Pool, SortKey},
};

/// A file that is being read.
pub(crate) struct Intake<K> {
    reader: Reader<K>,
    /// `None` for a file that this process writes, whose content is never compared.
    checksum: Option<ContentChecksum>,
    is_pipe: bool,
    records: u64,
    last: SortKey,
    batch_bytes: usize,
    rejected: rejected::Log,
}

impl<K: Kind> Intake<K> {
    pub(crate) fn new(reader: Reader<K>, input: &Input, config: &Config) -> Self {
        Self {
            checksum: (!input.is_own()).then(|| ContentChecksum::new(reader.header())),
            is_pipe: matches!(input, Input::Stream { is_own: false, .. }),
            reader,
            records: 0,
            last: SortKey::FIRST,
            batch_bytes: config.batch_bytes,
            rejected: rejected::Log::new(&config.spill_folder),
        }
    }

    /// Returns the next records, `None` at the end. Contigs that they are the first to name join the `numbering`.
    pub(crate) fn next_batch(
        &mut self,
        pool: &Pool<K::Head>,
        (database, to): (&Database, Destination<'_>),
        numbering: &mut Numbering,
    ) -> Result<Option<Batch<K::Head>>, LoadError> {
        let mut records = pool.take();
        let is_more = self.reader.read_batch(&mut records, self.batch_bytes)?;
        self.rejected.push(&self.reader.take_rejected())?;
        if !is_more {
            return Ok(None);
        }
        self.checksum.iter_mut().for_each(|checksum| checksum.update(&records));
        numbering.extend(database, to, self.reader.contigs())?;
        if !numbering.is_identity() {
            records.renumber_contigs(|id| numbering.merged.ids.get(id.0 as usize).copied().unwrap_or(id));
        }
        let ordinals = Ordinals::From(self.records);
        self.records += records.len() as u64;
        Ok(Some(Batch { records, ordinals }))
    }

    /// Tells whether the records of `batch`, which follows the last one looked at, are in order.
    pub(crate) fn is_in_order(&mut self, batch: &Batch<K::Head>) -> bool {
        (0..batch.records.len()).all(|index| {
            let position = SortKey::from_record(&batch.records, index);
            std::mem::replace(&mut self.last, position) <= position
        })
    }

    pub(crate) fn line_ends(&self) -> LineEnds {
        self.reader.line_ends()
    }

    pub(crate) fn report(&self, phase: Phase, reporter: &mut Reporter<'_>) {
        reporter.report(Progress {
            phase,
            records: self.records,
            records_total: None,
            bytes_read: self.reader.bytes_read(),
            bytes_total: self.reader.bytes_total(),
        });
    }

    /// Returns the summary of the file, once it was read to its end.
    pub(crate) fn finish(self) -> Content {
        // Editors save files without a last line end, but a program that writes to a pipe ends its lines.
        let cut_off = (self.is_pipe && self.reader.breaks_off()).then(|| FormatWarning {
            kind: "last line",
            first: RecordLocation::Record(self.records),
            reason: "the last line does not end, so the input may be cut off".to_owned(),
            count: 1,
        });
        Content {
            checksum: self.checksum.map_or(0, ContentChecksum::finish),
            records: self.records,
            bytes_read: self.reader.bytes_read(),
            bytes_total: self.reader.bytes_total(),
            warnings: self.reader.into_warnings().into_iter().chain(cut_off).collect(),
            rejected: self.rejected,
        }
    }
}

/// The summary of a file's content.
#[derive(Debug)]
pub(crate) struct Content {
    pub(crate) checksum: u128,
    pub(crate) records: u64,
    pub(crate) bytes_read: u64,
    pub(crate) bytes_total: Option<u64>,
    pub(crate) warnings: Vec<FormatWarning>,
    pub(crate) rejected: rejected::Log,
}

impl Content {
    pub(crate) fn progress(&self, phase: Phase, records: u64) -> Progress {
        Progress {
            phase,
            records,
            records_total: Some(self.records),
            bytes_read: self.bytes_read,
            bytes_total: self.bytes_total,
        }
    }
}

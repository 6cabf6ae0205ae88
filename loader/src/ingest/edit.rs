//! Divides the edited rows of a plain table among its sources.

use std::collections::VecDeque;

use arrow_array::{BooleanArray, RecordBatch};
use arrow_select::filter::filter_record_batch;
use genomdb_layout::catalog::{SourceSummary, TableEntry};

use super::{merged::MergedInserts, rewrite::Step};
use crate::{Database, LoadError};

/// The bytes of a source that are held back while none of its rows is chosen.
const HELD_BYTES_MAX: usize = 16 << 20;

/// Consecutive rows of a table, of which a statement has chosen some.
#[derive(Clone, Debug)]
pub struct EditedRows {
    rows: RecordBatch,
    chosen: BooleanArray,
    deletes: bool,
    changes_all: bool,
}

/// The edited rows, until `None`.
pub(super) type NextEdited<'a> = dyn FnMut() -> Result<Option<EditedRows>, LoadError> + 'a;

impl EditedRows {
    /// Returns rows of which the chosen ones have new values.
    pub const fn updated(rows: RecordBatch, chosen: BooleanArray) -> Self {
        Self { rows, chosen, deletes: false, changes_all: false }
    }

    /// Returns rows of which the chosen ones are deleted.
    pub const fn deleted(rows: RecordBatch, chosen: BooleanArray) -> Self {
        Self { rows, chosen, deletes: true, changes_all: false }
    }

    /// Returns rows of which all have new values, and the `gone` ones are deleted.
    pub const fn replaced(rows: RecordBatch, gone: BooleanArray) -> Self {
        Self { rows, chosen: gone, deletes: true, changes_all: true }
    }

    /// Counts the chosen rows.
    pub fn chosen(&self) -> u64 {
        self.chosen.true_count() as u64
    }

    /// Returns the rows that the table has afterwards.
    ///
    /// # Errors
    ///
    /// If the rows and their choices differ in number.
    pub fn remaining(&self) -> Result<RecordBatch, LoadError> {
        if !self.deletes {
            return Ok(self.rows.clone());
        }
        let stays = BooleanArray::new(!self.chosen.values(), None);
        filter_record_batch(&self.rows, &stays).map_err(|error| LoadError::refused(error.to_string()))
    }

    fn slice(&self, offset: usize, length: usize) -> Self {
        Self { rows: self.rows.slice(offset, length), chosen: self.chosen.slice(offset, length), ..*self }
    }
}

/// The steps of a rewrite, from the edited rows.
pub(super) struct Steps<'a, 'n> {
    database: &'a Database,
    table: &'a TableEntry,
    next: &'a mut NextEdited<'n>,
    /// The rows of the last batch that belong to later sources.
    rest: Option<EditedRows>,
    ready: VecDeque<Step>,
    source: Option<SourceEdit<'a>>,
}

/// The progress in one source.
struct SourceEdit<'a> {
    summary: &'a SourceSummary,
    rows_read: u64,
    is_changed: bool,
    held: Vec<RecordBatch>,
    bytes: usize,
    inserts: MergedInserts,
}

impl<'a, 'n> Steps<'a, 'n> {
    pub(super) const fn new(
        database: &'a Database,
        table: &'a TableEntry,
        next: &'a mut NextEdited<'n>,
    ) -> Self {
        Self { database, table, next, rest: None, ready: VecDeque::new(), source: None }
    }

    /// Returns the next step of a source; after its end, the next call is for another source.
    pub(super) fn next(&mut self, summary: &'a SourceSummary) -> Result<Step, LoadError> {
        loop {
            if let Some(step) = self.ready.pop_front() {
                return Ok(step);
            }
            let mut source = match self.source.take() {
                Some(source) => source,
                None => {
                    let inserts = MergedInserts::read(self.database, self.table, summary)?;
                    SourceEdit {
                        summary,
                        rows_read: 0,
                        is_changed: false,
                        held: Vec::new(),
                        bytes: 0,
                        inserts,
                    }
                }
            };
            if source.rows_read == source.summary.records {
                return Ok(if source.is_changed { Step::Changed(source.inserts) } else { Step::Unchanged });
            }
            self.advance(&mut source)?;
            self.source = Some(source);
        }
    }

    /// Checks that no row is left (EDIT-1).
    pub(super) fn finish(&mut self) -> Result<(), LoadError> {
        self.rows()?.map_or(Ok(()), |_| Err(self.other_count()))
    }

    fn advance(&mut self, source: &mut SourceEdit<'_>) -> Result<(), LoadError> {
        let edited = self.rows()?.ok_or_else(|| self.other_count())?;
        let all = edited.chosen.len();
        let own =
            usize::try_from(source.summary.records - source.rows_read).map_or(all, |left| left.min(all));
        self.rest = (own < all).then(|| edited.slice(own, all - own));
        let edited = edited.slice(0, own);
        if edited.deletes {
            source
                .inserts
                .delete(edited.chosen.values().set_indices().map(|row| source.rows_read + row as u64));
        }
        let remaining = edited.remaining()?;
        source.rows_read += own as u64;
        source.is_changed |= edited.changes_all || edited.chosen() > 0;
        source.bytes += remaining.get_array_memory_size();
        source.held.push(remaining);
        if source.is_changed || source.bytes > HELD_BYTES_MAX {
            self.ready.extend(source.held.drain(..).map(Step::Rows));
        }
        Ok(())
    }

    fn rows(&mut self) -> Result<Option<EditedRows>, LoadError> {
        loop {
            match self.rest.take().map_or_else(&mut *self.next, |rest| Ok(Some(rest)))? {
                Some(edited) if edited.chosen.is_empty() => {}
                edited => return Ok(edited),
            }
        }
    }

    fn other_count(&self) -> LoadError {
        LoadError::refused(format!("the change does not have one row for each row of `{}`", self.table.name))
    }
}

//! The steps that return the space of deleted values. `node/reclaim.rs` runs them in order.
//!
//! ```text
//! survey     a view lists the live values of some files; all other bytes of these files are dead for good
//! settle     a checkpoint, and the end of all older views: nothing can read the dead bytes any more (BLOB-2)
//! erase      the dead bytes become holes, or the whole file is deleted
//! record     the counts of the files change; a crash before this step only repeats the others
//! ```
//! To evacuate a file, its live values are first written again, like any others.

use std::{collections::BTreeMap, io, sync::atomic::Ordering};

use redb::{Durability, ReadableTable as _};

use super::{
    Blobs, OlderReaders, Reference,
    choice::{Files, Method},
    tables::{FileRow, Head},
};
use crate::{
    error::StorageError,
    kv::{Key, Value},
    range::Space,
    state::{
        fault::Fault,
        rewrite::Proceed,
        store::Store,
        tables::{SpaceTables, definition},
        view::View,
    },
};

/// The bytes of values that one transaction copies.
pub(crate) const STEP_BYTES: u64 = 4 << 20;

/// A file as a view saw it.
#[derive(Debug)]
pub(crate) struct Survey {
    number: u32,
    pub(crate) method: Method,
    row: FileRow,
    /// The live values in descending order of their offsets; with their keys, unless the method needs none.
    live: Vec<(Reference, Key)>,
}

/// Values that are on their way to the current file.
pub(crate) struct Moved(Vec<(Key, Reference, Value)>);

impl Survey {
    /// Returns whether the file can be deleted.
    pub(crate) const fn is_empty(&self) -> bool {
        self.live.is_empty() && !matches!(self.method, Method::Erase)
    }

    pub(crate) fn live_bytes(&self) -> u64 {
        self.row.live_bytes
    }

    /// Reads the next values to be moved, and takes them off the list.
    pub(crate) fn read_step(&mut self, blobs: &Blobs) -> Result<Moved, StorageError> {
        let (mut values, mut bytes) = (Vec::new(), 0);
        while let Some((reference, key)) = self.live.pop_if(|_| bytes < STEP_BYTES) {
            let value = blobs.read(&key, reference)?;
            bytes += value.len() as u64;
            values.push((key, reference, value));
        }
        Ok(Moved(values))
    }

    /// Erases the dead bytes of the file, or deletes it; not durably.
    fn erase(&self, blobs: &Blobs) -> io::Result<()> {
        if self.is_empty() {
            return blobs.files.remove(self.number);
        }
        let mut end = self.row.length;
        for (reference, _) in &self.live {
            let start = u64::from(reference.offset) + blobs.stored_bytes(*reference);
            blobs.files.erase(self.number, start..end)?;
            end = reference.offset.into();
        }
        blobs.files.erase(self.number, 0..end)
    }
}

impl View {
    /// Visits the references in all rows, in the order of their keys.
    pub(in crate::state) fn visit_references(
        &self,
        proceed: Proceed<'_>,
        mut visit: impl FnMut(&[u8], Reference),
    ) -> Result<(), Fault> {
        const CHECK_EVERY: usize = 4096;
        let values = self.transaction.open_table(definition(Space::User).data)?;
        let mut last = None::<redb::AccessGuard<'_, &[u8]>>;
        for (number, row) in values.iter()?.enumerate() {
            let near = |error| Fault::from(error).near(last.as_ref().map_or(&[], |key| key.value()));
            let (key, row) = row.map_err(near)?;
            if let Some(reference) = self.blobs().reference(row.value()) {
                visit(key.value(), reference);
            }
            if number % CHECK_EVERY == CHECK_EVERY - 1 {
                proceed()?;
            }
            last = Some(key);
        }
        Ok(())
    }

    /// Lists the live values of some files.
    pub(crate) fn survey(&self, files: &Files, proceed: Proceed<'_>) -> Result<Vec<Survey>, StorageError> {
        self.try_survey(files, proceed).map_err(|fault| self.error(fault))
    }

    fn try_survey(&self, files: &Files, proceed: Proceed<'_>) -> Result<Vec<Survey>, Fault> {
        let current = Head::read(&self.transaction)?.map(|head| head.current);
        let mut surveys = BTreeMap::new();
        for &(number, method) in files {
            assert!(method == Method::Erase || Some(number) != current, "BLOB-2");
            let row = FileRow::read(&self.transaction, number)?;
            surveys.extend(row.map(|row| (number, Survey { number, method, row, live: Vec::new() })));
        }
        if surveys.values().any(|survey| survey.row.needs_search()) {
            self.visit_references(proceed, |key, reference| {
                if let Some(Survey { method, live, .. }) = surveys.get_mut(&reference.file) {
                    let key = if *method == Method::Erase { Key::new() } else { Key::copy_from_slice(key) };
                    live.push((reference, key));
                }
            })?;
        }
        surveys.values_mut().for_each(|survey| survey.live.sort_unstable_by(|a, b| b.cmp(a)));
        Ok(surveys.into_values().collect())
    }
}

impl Store {
    /// Returns the views that are open now.
    pub(crate) fn older_readers(&self) -> OlderReaders {
        self.blobs.readers.advance()
    }

    /// Sends later values to a new file, if this one is still the current one.
    pub(crate) fn end_blob_file(&self, number: u32) -> Result<(), StorageError> {
        self.file().write_values(Durability::None, |_, writer| {
            if writer.head()?.current == number { writer.begin_file().map(drop) } else { Ok(()) }
        })
    }

    /// Appends values to the current file, unless their keys have changed meanwhile.
    pub(crate) fn move_values(&self, Moved(values): &Moved) -> Result<(), StorageError> {
        self.file().write_values(Durability::None, |transaction, writer| {
            writer.use_files();
            let mut tables = SpaceTables::open(transaction, Space::User, Some(writer))?;
            for (key, reference, value) in values {
                let row = tables.data.get(key.as_ref()).map_err(|error| Fault::from(error).near(key))?;
                if row.and_then(|row| self.blobs.reference(row.value())) == Some(*reference) {
                    tables.insert_sorted(&[(key, value)])?;
                }
            }
            Ok(())
        })
    }

    /// Erases the dead bytes of files, durably. The caller has settled the state since the surveys.
    pub(crate) fn erase(&self, surveys: &[Survey], proceed: Proceed<'_>) -> Result<(), StorageError> {
        for survey in surveys {
            proceed()?;
            let erased = survey.erase(&self.blobs);
            erased.map_err(|error| StorageError::io("erase", self.blobs.files.path(survey.number), error))?;
        }
        self.blobs.files.sync().map_err(|error| StorageError::io("sync", self.blobs.files.directory(), error))
    }

    /// Records that [`Store::erase`] has succeeded.
    pub(crate) fn record_erasure(&self, surveys: &[Survey]) -> Result<(), StorageError> {
        self.file().write(Durability::None, |transaction| {
            for survey @ Survey { number, row: seen, live, .. } in surveys {
                let Some(mut row) = FileRow::load(transaction, *number)?.filter(|_| !survey.is_empty())
                else {
                    FileRow::remove(transaction, *number)?;
                    continue;
                };
                let live_bytes: u64 = live.iter().map(|(value, _)| self.blobs.stored_bytes(*value)).sum();
                // The counts differ from the survey only after a repair.
                row.live_bytes = (row.live_bytes + live_bytes).saturating_sub(seen.live_bytes);
                row.live_values = (row.live_values + live.len() as u64).saturating_sub(seen.live_values);
                (row.erased_bytes, row.needs_recount) = (seen.length.saturating_sub(live_bytes), false);
                row.store(transaction, *number)?;
            }
            Ok(())
        })
    }

    /// Returns whether the state file may hold large values itself, although blob files are enabled.
    pub(crate) fn is_unconverted(&self) -> Result<bool, StorageError> {
        let view = self.view()?;
        let head = Head::read(&view.transaction).map_err(|fault| view.error(fault))?;
        Ok(self.blobs.file_bytes().is_some() && head.is_none_or(|head| head.unconverted.is_some()))
    }

    /// Moves the next large values from the state file to the current blob file.
    pub(crate) fn convert_step(&self) -> Result<(), StorageError> {
        const ROWS_MAX: usize = 16 << 10;
        self.file().write_values(Durability::None, |transaction, writer| {
            writer.use_files();
            let Some(from) = writer.head()?.unconverted.clone() else { return Ok(()) };
            let mut tables = SpaceTables::open(transaction, Space::User, Some(writer))?;
            let (mut large, mut bytes, mut next) = (Vec::new(), 0, None);
            for (count, row) in tables.data.range(from.as_ref()..)?.enumerate() {
                let (key, value) = row.map_err(|error| Fault::from(error).near(&from))?;
                if count == ROWS_MAX || bytes >= STEP_BYTES {
                    next = Some(Key::copy_from_slice(key.value()));
                    break;
                }
                if value.value().len() >= super::BLOB_BYTES_MIN {
                    bytes += value.value().len() as u64;
                    large.push((Key::copy_from_slice(key.value()), Value::copy_from_slice(value.value())));
                }
            }
            tables.insert_sorted(&Vec::from_iter(large.iter().map(|(key, value)| (key, value))))?;
            drop(tables);
            writer.head()?.unconverted = next;
            Ok(())
        })
    }

    /// Deletes the bytes that a crash has left after the last values of the state, before the first write.
    pub(crate) fn cut_blob_files(&self) -> Result<(), StorageError> {
        if self.is_cut.load(Ordering::Relaxed) {
            return Ok(());
        }
        let view = self.view()?;
        let end = || {
            let current = Head::read(&view.transaction)?.map_or(0, |head| head.current);
            Ok((current, FileRow::read(&view.transaction, current)?.map_or(0, |row| row.length)))
        };
        let (current, length) = end().map_err(|fault: Fault| view.error(fault))?;
        let cut = self.blobs.files.cut(current, length);
        cut.map_err(|error| StorageError::io("clear", self.blobs.files.directory(), error))?;
        self.is_cut.store(true, Ordering::Relaxed);
        Ok(())
    }
}

//! The changes that one transaction of the state makes to the blob files.

use std::{
    collections::{BTreeMap, btree_map::Entry},
    sync::atomic::Ordering,
};

use redb::WriteTransaction;

use super::{
    BLOB_BYTES_MIN, Blobs, REFERENCE_BYTES,
    files::Appended,
    tables::{FileRow, Head},
};
use crate::{
    error::StorageError,
    kv::{Key, Value},
    state::fault::Fault,
};

/// Collects the values that a transaction appends, and counts those that it deletes. Nothing reaches a file before
/// [`BlobWriter::finish`].
pub(in crate::state) struct BlobWriter<'t> {
    blobs: &'t Blobs,
    transaction: &'t WriteTransaction,
    /// The length at which a file is full; `None` if large values stay in the state file.
    file_bytes: Option<u64>,
    /// The head as it is stored and as it is now, once it was needed.
    head: Option<(Head, Head)>,
    changed_files: BTreeMap<u32, FileRow>,
    appended: Appended,
    has_deleted: bool,
}

impl<'t> BlobWriter<'t> {
    pub(in crate::state) fn new(blobs: &'t Blobs, transaction: &'t WriteTransaction) -> Self {
        let file_bytes = blobs.file_bytes().filter(|_| !blobs.is_disk_short.load(Ordering::Relaxed));
        let (head, changed_files, appended) = Default::default();
        Self { blobs, transaction, file_bytes, head, changed_files, appended, has_deleted: false }
    }

    /// Stores large values in files even if the disk is short of space, for a caller that has checked the space.
    pub(super) fn use_files(&mut self) {
        self.file_bytes = self.blobs.file_bytes();
    }

    pub(in crate::state) const fn blobs(&self) -> &'t Blobs {
        self.blobs
    }

    pub(super) fn head(&mut self) -> Result<&mut Head, Fault> {
        let heads = match self.head.take() {
            Some(heads) => heads,
            None => Head::load(self.transaction, self.blobs.marker()).map(|head| (head.clone(), head))?,
        };
        Ok(&mut self.head.insert(heads).1)
    }

    fn file(&mut self, number: u32) -> Result<&mut FileRow, Fault> {
        Ok(match self.changed_files.entry(number) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(new) => new.insert(FileRow::load(self.transaction, number)?.unwrap_or_default()),
        })
    }

    /// Returns the reference to store in place of a value; `None` if the row is to hold the value itself.
    pub(in crate::state) fn add(&mut self, value: &Value) -> Result<Option<[u8; REFERENCE_BYTES]>, Fault> {
        if value.len() < BLOB_BYTES_MIN {
            return Ok(None);
        }
        let Some(file_bytes) = self.file_bytes else {
            self.head()?.unconverted = Some(Key::new());
            return Ok(None);
        };
        let (blobs, key_id) = (self.blobs, self.blobs.key_id());
        let mut number = self.head()?.current;
        let current = *self.file(number)?;
        if current.length >= file_bytes || (current.length > 0 && current.key_id != key_id) {
            number = self.begin_file()?;
        }
        let row = self.file(number)?;
        let offset = row.length as u32;
        let (reference, stored) = (blobs.encode(value, number, offset))
            .map_err(|error| StorageError::io("encrypt a value for", blobs.files.path(number), error))?;
        row.key_id = key_id;
        row.length += stored.len() as u64;
        row.live_bytes += stored.len() as u64;
        row.live_values += 1;
        self.appended.insert((number, offset), stored);
        Ok(Some(reference.encode(blobs.marker())))
    }

    /// Ends the current file, and returns the number of the next one.
    pub(super) fn begin_file(&mut self) -> Result<u32, Fault> {
        let head = self.head()?;
        let next = head.current.checked_add(1);
        head.current = next.ok_or_else(|| Fault::Corrupt("no number is left for a blob file".to_owned()))?;
        Ok(head.current)
    }

    /// Counts a row as deleted, and returns the length of its value.
    pub(in crate::state) fn delete(&mut self, row: &[u8]) -> Result<usize, Fault> {
        let Some(reference) = self.blobs.reference(row) else { return Ok(row.len()) };
        let stored_bytes = self.blobs.stored_bytes(reference);
        let file = self.file(reference.file)?;
        let rest = file.live_bytes.checked_sub(stored_bytes).zip(file.live_values.checked_sub(1));
        let miscounted =
            || Fault::Corrupt(format!("blob file {:08x} has an uncounted value", reference.file));
        (file.live_bytes, file.live_values) = rest.ok_or_else(miscounted)?;
        self.has_deleted = true;
        Ok(reference.length as usize)
    }

    /// As [`Blobs::blob`], also for the values that this transaction has added.
    pub(in crate::state) fn blob(&self, key: &[u8], row: &[u8]) -> Result<Option<Value>, StorageError> {
        let own = self.blobs.reference(row).and_then(|reference| {
            self.blobs.decode(reference, self.appended.get(&(reference.file, reference.offset))?.to_vec())
        });
        if own.is_some() { Ok(own) } else { self.blobs.blob(key, row) }
    }

    /// Stores the counts and writes the values, just before the transaction commits. Returns whether it has
    /// deleted any.
    pub(in crate::state) fn finish(self) -> Result<bool, Fault> {
        // The marker is stored with the first reference.
        let is_first = |head: &Head| self.appended.contains_key(&(head.current, 0));
        if let Some((_, head)) = self.head.as_ref().filter(|(stored, head)| stored != head || is_first(head))
        {
            head.store(self.transaction)?;
        }
        self.changed_files.iter().try_for_each(|(number, row)| row.store(self.transaction, *number))?;
        if !self.appended.is_empty() {
            self.blobs.files.append(self.appended);
        }
        Ok(self.has_deleted)
    }
}

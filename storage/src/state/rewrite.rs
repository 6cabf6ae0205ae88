//! Copying the state into a new file, which has no free pages and no trace of deleted rows.
//!
//! ```text
//! new.redb, new.sums     the draft; a crash leaves the state as it was, and the next opening removes them
//! next.redb, next.sums   the complete copy: from here on it is the state, and the next opening renames it
//! 0.redb, 0.sums
//! ```
//! Ranges are copied while the state is in use. Those that changed meanwhile are copied again, the last time while
//! nothing else writes. A vacuum copies only the references to large values. A copy in another directory gets blob files
//! of its own.

use std::{
    collections::BTreeMap,
    ops::{Bound, ControlFlow},
    path::{Path, PathBuf},
    sync::Arc,
};

use bytes::BytesMut;
use redb::Durability;

use super::{
    blobs::{BlobWriter, Blobs, Head, copy_tables},
    fault::Fault,
    group::{Group, GroupRow, Phase},
    install::{clear_piece, decode_rows, write_rows},
    page_file::PageFile,
    rows::{self, Row, RowKey},
    state_file::StateFile,
    store::{Store, write_groups},
    tables::{GROUPS, SESSIONS, definition},
    view::View,
};
use crate::{
    disk::Disk,
    error::StorageError,
    kv::Key,
    range::{RangeDescriptor, RangeId},
};

const DRAFT: &str = "new.redb";
/// The name of a complete copy, which the next opening makes the state file.
pub(crate) const NEXT: &str = "next.redb";
/// Bytes of rows that one transaction copies.
const PIECE_BYTES: usize = 1 << 20;
/// A draft is written in the order of its keys, so a small cache is enough, and saves page faults. The pages of a piece
/// must fit into half of it, or redb writes them twice.
const CACHE_BYTES: u64 = 4 * PIECE_BYTES as u64;

/// A check before each piece of a copy, whose error ends it.
pub(crate) type Proceed<'a> = &'a (dyn Fn() -> Result<(), StorageError> + Sync);

/// A new state file that is being filled; dropped unfinished, it is removed.
#[derive(Debug)]
pub(crate) struct Rewrite {
    draft: StateFile,
    disk: Arc<dyn Disk>,
    /// The rows of the groups, as of their copies.
    copied: BTreeMap<RangeId, GroupRow>,
    blob_files: BlobFiles,
}

/// The blob files of a draft.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum BlobFiles {
    /// Those of the state that is copied.
    Shared,
    /// New ones, which are removed with the draft.
    Own,
    /// New ones, of a draft that may have been published.
    Published,
}

impl Rewrite {
    /// Creates an empty draft in a directory, with blob files of about this length.
    pub(crate) fn begin(
        directory: &Path,
        disk: Arc<dyn Disk>,
        file_bytes: u64,
    ) -> Result<Self, StorageError> {
        let path = directory.join(DRAFT);
        let blobs = Blobs::beside(&path, Arc::clone(&disk));
        blobs.files.cut(0, 0).map_err(|error| StorageError::io("clear", directory, error))?;
        blobs.enable(file_bytes);
        let rewrite = Self::create(path, disk, Arc::clone(&blobs), BlobFiles::Own)?;
        rewrite.write(Durability::None, |transaction| Head::empty(blobs.marker()).store(transaction))?;
        Ok(rewrite)
    }

    /// Creates an empty draft that is to replace the file of a state.
    pub(crate) fn begin_beside(store: &Store, disk: Arc<dyn Disk>) -> Result<Self, StorageError> {
        Self::create(
            store.pages().path().with_file_name(DRAFT),
            disk,
            Arc::clone(&store.blobs),
            BlobFiles::Shared,
        )
    }

    fn create(
        path: PathBuf,
        disk: Arc<dyn Disk>,
        blobs: Arc<Blobs>,
        blob_files: BlobFiles,
    ) -> Result<Self, StorageError> {
        let pages = Arc::new(PageFile::create(path, disk.as_ref(), blobs)?);
        let rewrite =
            Self { draft: StateFile::open(pages, CACHE_BYTES)?, disk, copied: BTreeMap::new(), blob_files };
        rewrite.write(Durability::None, |transaction| write_groups(transaction, &[]))?;
        Ok(rewrite)
    }

    /// Returns about how many bytes [`Rewrite::catch_up`] would copy.
    pub(crate) fn pending_bytes(&self, view: &View) -> Result<u64, StorageError> {
        let rows = view.group_rows()?;
        Ok(rows.iter().filter(|row| !self.has(row)).map(|row| row.bytes).sum())
    }

    /// Whether the copy of a group is current. The rows of a group that is not live change without an entry.
    fn has(&self, row: &GroupRow) -> bool {
        row.group.phase == Phase::Live && self.copied.get(&row.group.descriptor.id) == Some(row)
    }

    /// Makes the draft equal to a view of the state.
    pub(crate) fn catch_up(&mut self, view: &View, proceed: Proceed<'_>) -> Result<(), StorageError> {
        let (current, changed): (Vec<_>, Vec<_>) =
            view.group_rows()?.into_iter().partition(|row| self.has(row));
        let mut outdated = std::mem::take(&mut self.copied);
        self.copied.extend(current.iter().filter_map(|row| outdated.remove_entry(&row.group.descriptor.id)));
        // All of them go first: after a split, another group has some of their keys.
        for (range, GroupRow { group, .. }) in outdated {
            while !self
                .write_values(|transaction, blobs| clear_piece(transaction, blobs, &group.descriptor))?
            {
            }
            self.write(Durability::None, |transaction| {
                Ok(transaction.open_table(GROUPS)?.remove(range.0).map(drop)?)
            })?;
        }
        for row in changed {
            self.copy_rows(view, &row.group.descriptor, true, proceed)?;
            self.put_group(row)?;
        }
        Ok(())
    }

    /// Adds a group with the rows that a view has in its keys, without sessions.
    pub(crate) fn adopt(&mut self, group: Group, view: Option<&View>) -> Result<(), StorageError> {
        let copy = |view| self.copy_rows(view, &group.descriptor, false, &|| Ok(()));
        let bytes = view.map_or(Ok(0), copy)?;
        self.put_group(GroupRow { group, bytes })
    }

    fn put_group(&mut self, row: GroupRow) -> Result<(), StorageError> {
        let range = row.group.descriptor.id;
        self.write(Durability::None, |transaction| {
            Ok(transaction.open_table(GROUPS)?.insert(range.0, row.encode().as_ref()).map(drop)?)
        })?;
        self.copied.insert(range, row);
        Ok(())
    }

    /// Copies the rows of a range; returns the bytes of its keys and values, if the draft has its own blob files.
    fn copy_rows(
        &self,
        view: &View,
        range: &RangeDescriptor,
        with_sessions: bool,
        proceed: Proceed<'_>,
    ) -> Result<u64, StorageError> {
        let (mut after, mut bytes) = (None, 0_u64);
        if self.blob_files == BlobFiles::Shared {
            after = self.copy_stored_values(view, range, proceed)?.map(RowKey::Value);
        }
        loop {
            proceed()?;
            let (piece, last) = read_piece(view, range, after.as_ref()).map_err(|fault| view.error(fault))?;
            let rows = decode_rows(piece.freeze(), &range.keys);
            let mut rows = rows.map_err(|reason| StorageError::Snapshot { range: range.id, reason })?;
            rows.retain(|row| with_sessions || !matches!(row, Row::Session(..)));
            let growth =
                self.write_values(|transaction, blobs| write_rows(transaction, blobs, range, rows))?;
            bytes = bytes.saturating_add_signed(growth);
            after = last;
            if after.is_none() {
                return Ok(bytes);
            }
        }
    }

    /// Copies the values of a range as they are stored, references as references; returns the last key.
    fn copy_stored_values(
        &self,
        view: &View,
        range: &RangeDescriptor,
        proceed: Proceed<'_>,
    ) -> Result<Option<Key>, StorageError> {
        let unreadable = |fault: Fault| view.error(fault.near(&range.keys.start));
        let source = view.tables(range.space).map_err(unreadable)?.data;
        let mut rows =
            source.range::<&[u8]>(range.keys.bounds()).map_err(|error| unreadable(error.into()))?;
        let mut next = || rows.next().transpose().map_err(|error| unreadable(error.into()));
        let (mut row, mut last) = (next()?, None);
        while let Some((first, _)) = &row {
            proceed()?;
            let first = Key::copy_from_slice(first.value());
            self.write(Durability::None, |transaction| {
                let mut table = transaction.open_table(definition(range.space).data)?;
                let (mut cursor, mut bytes) = (table.lower_bound_mut(Bound::Included(first.as_ref()))?, 0);
                while let Some((key, value)) = row.take_if(|_| bytes < PIECE_BYTES) {
                    cursor.insert_before(key.value(), value.value())?;
                    bytes += key.value().len() + value.value().len();
                    (row, last) = (next()?, Some(key));
                }
                Ok(cursor.close()?)
            })?;
        }
        Ok(last.map(|key| Key::copy_from_slice(key.value())))
    }

    /// Writes to the draft; a write that the file did not take is an error.
    fn write<T>(
        &self,
        durability: Durability,
        change: impl FnOnce(&redb::WriteTransaction) -> Result<T, Fault>,
    ) -> Result<T, StorageError> {
        let done = self.draft.write(durability, change)?;
        self.check_attached().map(|()| done)
    }

    /// As [`Rewrite::write`], for rows of values.
    fn write_values<T>(
        &self,
        change: impl for<'t> FnOnce(&'t redb::WriteTransaction, Option<&mut BlobWriter<'t>>) -> Result<T, Fault>,
    ) -> Result<T, StorageError> {
        let has_own = self.blob_files != BlobFiles::Shared;
        let done = self.draft.write_values(Durability::None, |transaction, blobs| {
            change(transaction, has_own.then_some(blobs))
        })?;
        // Values that the disk did not take must not pile up in memory.
        if has_own && !self.draft.pages.blobs.files.is_writing() {
            self.sync()?;
        }
        self.check_attached().map(|()| done)
    }

    fn check_attached(&self) -> Result<(), StorageError> {
        let pages = &self.draft.pages;
        pages.detachment().map_or(Ok(()), |why| Err(why.into_error(pages.path())))
    }

    /// Makes the rows that were copied so far durable.
    pub(crate) fn sync(&self) -> Result<(), StorageError> {
        self.write(Durability::Immediate, |_| Ok(()))
    }

    fn close(&self) -> Result<(), StorageError> {
        self.sync()?;
        self.draft.close();
        self.check_attached()
    }

    /// Gives the complete file its name.
    pub(crate) fn publish(mut self, path: &Path) -> Result<(), StorageError> {
        self.close()?;
        self.blob_files = BlobFiles::Published;
        self.draft.pages.publish(path, self.disk.as_ref())
    }

    /// Copies the last changes and replaces the state file with the draft. Nothing else may write meanwhile.
    pub(crate) fn replace(mut self, store: &Store, proceed: Proceed<'_>) -> Result<(), StorageError> {
        let view = store.view()?;
        self.catch_up(&view, proceed)?;
        self.write(Durability::None, |transaction| copy_tables(&view.transaction, transaction))?;
        drop(view);
        self.close()?;
        let path = store.pages().path().to_owned();
        // STATE-4: once the copy may be the state, writes to the old file would be lost.
        let replaced = self.draft.pages.publish(&path.with_file_name(NEXT), self.disk.as_ref());
        replaced.and_then(|()| store.reopen()).inspect_err(|_| store.close())
    }
}

impl Drop for Rewrite {
    fn drop(&mut self) {
        self.draft.close();
        let path = self.draft.pages.path();
        for file in [path.to_owned(), path.with_extension("sums")] {
            // A finished draft has another name; the next opening removes any other.
            let _absent = self.disk.remove(&file);
        }
        if self.blob_files == BlobFiles::Own {
            // The next draft in this directory removes any that are left.
            let _left = self.draft.pages.blobs.files.cut(0, 0);
        }
    }
}

/// Encodes some rows of a range; returns the key of the last one if more may follow.
fn read_piece(
    view: &View,
    range: &RangeDescriptor,
    after: Option<&RowKey>,
) -> Result<(BytesMut, Option<RowKey>), Fault> {
    let tables = view.tables(range.space)?;
    let sessions = view.transaction.open_table(SESSIONS)?;
    let (mut piece, mut last) = (BytesMut::new(), None);
    let _ended = rows::visit(&tables, &sessions, range, after, &mut |row| {
        row.encode(&mut piece);
        if piece.len() < PIECE_BYTES {
            return ControlFlow::Continue(());
        }
        last = Some(row.row_key());
        ControlFlow::Break(())
    })?;
    Ok((piece, last))
}

/// Renames a complete copy to the state file at `path`, and removes a draft. Can be repeated after a crash.
pub(super) fn finish_interrupted(path: &Path, disk: &dyn Disk) -> Result<(), StorageError> {
    let directory = path.parent().map_or_else(|| PathBuf::from("."), Path::to_owned);
    let failed = |error| StorageError::io("replace", path, error);
    let names = disk.read_dir(&directory).map_err(failed)?;
    let exists = |file: &Path| names.iter().any(|name| directory.join(name) == file);
    let (draft, next) = (directory.join(DRAFT), directory.join(NEXT));
    if disk.is_read_only() {
        let reason = "a VACUUM is not finished; a process that may write to the directory has to open it";
        return if exists(&next) { Err(StorageError::corrupt(next, 0, reason)) } else { Ok(()) };
    }
    let mut obsolete = vec![draft.with_extension("sums"), draft];
    if !exists(&next) {
        obsolete.push(next.with_extension("sums"));
        return obsolete
            .iter()
            .filter(|file| exists(file))
            .try_for_each(|file| disk.remove(file))
            .map_err(failed);
    }
    // Held pages belong to the old file.
    obsolete.extend(["held", "held-new"].map(|extension| path.with_extension(extension)));
    let renamed = (|| {
        obsolete.iter().filter(|file| exists(file)).try_for_each(|file| disk.remove(file))?;
        if exists(&next.with_extension("sums")) {
            disk.rename(&next.with_extension("sums"), &path.with_extension("sums"))?;
        }
        disk.sync_dir(&directory)?;
        disk.rename(&next, path)?;
        disk.sync_dir(&directory)
    })();
    renamed.map_err(failed)
}

//! The state machine of a node: the data of all its ranges, in one redb file and its blob files.
//!
//! ```text
//! apply        entries of many groups → one redb transaction, not durable → responses
//! checkpoint   one durable commit → up to where each group's log may be purged
//! view         one redb read transaction: reads, locks, descriptors of one moment
//! snapshot     the same, as checked chunks;  installer   chunks → a range on another node
//! ```
//! A group's applied entry changes in one transaction with the data (STATE-1).

use std::{
    collections::BTreeMap,
    path::Path,
    path::PathBuf,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

use parking_lot::RwLock;
use redb::{Durability, ReadableTable as _, WriteTransaction};

use super::{
    blobs::{Blobs, Head, Totals},
    events::{Compacted, EventRings, Events},
    fault::Fault,
    group::{Group, GroupRow, Phase},
    page_file::PageFile,
    rewrite::finish_interrupted,
    state_file::StateFile,
    tables::{GROUPS, SESSIONS, SPACES, SpaceTables},
    view::View,
};
use crate::{disk::Disk, error::StorageError, kv::Key, range::RangeId};

/// The state of a node.
#[derive(Debug)]
pub(crate) struct Store {
    file: RwLock<Arc<StateFile>>,
    pub(crate) blobs: Arc<Blobs>,
    /// Whether the bytes that a crash has left in blob files need no more care.
    pub(super) is_cut: AtomicBool,
    disk: Arc<dyn Disk>,
    cache_bytes: u64,
    pub(super) events: EventRings,
    /// Whether versions of ranges are not checked; see [`Sabotage`](crate::config::Sabotage).
    pub(super) unchecked: AtomicBool,
}

impl Store {
    /// Creates the state file with these groups, live and empty, replacing a file with this name.
    ///
    /// A crash before the file is whole leaves none of that name.
    pub(crate) fn create(path: &Path, disk: Arc<dyn Disk>, groups: &[Group]) -> Result<(), StorageError> {
        const CACHE_BYTES: u64 = 1 << 20;
        let (blobs, disk) = (Blobs::beside(path, Arc::clone(&disk)), disk.as_ref());
        let pages = Arc::new(PageFile::create(path.with_file_name("new.redb"), disk, blobs)?);
        let file = StateFile::open(Arc::clone(&pages), CACHE_BYTES)?;
        file.write(Durability::Immediate, |transaction| {
            Head::empty(pages.blobs.marker()).store(transaction)?;
            write_groups(transaction, groups)
        })?;
        file.close();
        pages.detachment().map_or(Ok(()), |why| Err(why.into_error(path)))?;
        pages.publish(path, disk)
    }

    /// Opens the state file; `None` if there is none. Nothing is written to it before
    /// [`PageFile::attach`].
    ///
    /// A file of format 1 must be upgraded before anything else: [`Store::old_format`].
    pub(crate) fn open(
        path: PathBuf,
        disk: Arc<dyn Disk>,
        cache_bytes: u64,
    ) -> Result<Option<Self>, StorageError> {
        let blobs = Blobs::beside(&path, Arc::clone(&disk));
        let Some(file) = open_file(path, &disk, &blobs, cache_bytes)? else { return Ok(None) };
        let (is_cut, (events, unchecked)) = (AtomicBool::new(disk.is_read_only()), Default::default());
        Ok(Some(Self { file: RwLock::new(file), blobs, is_cut, disk, cache_bytes, events, unchecked }))
    }

    /// Goes on with the complete copy that a [`Rewrite`](super::Rewrite) has left.
    pub(super) fn reopen(&self) -> Result<(), StorageError> {
        let old = self.pages();
        let absent = || StorageError::corrupt(old.path(), 0, "the state file is missing");
        let file = open_file(old.path().to_owned(), &self.disk, &self.blobs, self.cache_bytes)?
            .ok_or_else(absent)?;
        old.retire();
        *self.file.write() = file;
        // On a full disk, the next checkpoint tries again.
        let _detached = self.attach();
        Ok(())
    }

    pub(super) fn file(&self) -> Arc<StateFile> {
        Arc::clone(&self.file.read())
    }

    /// Makes the store take requests for other versions of a range too; only to see that a test notices.
    pub(crate) fn check_no_versions(&self) {
        self.unchecked.store(true, Ordering::Relaxed);
    }

    /// Returns the state file under the database.
    pub(crate) fn pages(&self) -> Arc<PageFile> {
        Arc::clone(&self.file.read().pages)
    }

    /// Returns the bytes that the state file and the blob files take on the disk.
    pub(crate) fn allocated_bytes(&self) -> Result<u64, StorageError> {
        let view = self.view()?;
        let blobs = Totals::read(&view.transaction).map_err(|fault| view.error(fault))?;
        Ok(self.pages().allocated_bytes()? + blobs.allocated_bytes)
    }

    /// Returns the first damage that a read has met.
    pub(crate) fn damage(&self) -> Option<StorageError> {
        let page = self.pages().read_failure().filter(StorageError::is_damage);
        page.or_else(|| self.blobs.damage().map(|damage| damage.error.clone()))
    }

    /// Returns a key from which the damaged page of this store can be searched, if a read of keys has met it.
    pub(crate) fn damage_near(&self) -> Option<Key> {
        self.file().unreadable_near.get().cloned()
    }

    /// Returns whether a read of a page has failed, and its reader may still set [`Store::damage_near`].
    pub(crate) fn is_damage_being_located(&self) -> bool {
        let file = self.file();
        file.pages.read_failure().is_some() && file.failure_reported.get().is_none()
    }

    /// Returns the groups of this node, by range, as of the last applied entries.
    ///
    /// A group that is [`Phase::Installing`] after opening was left so by a crash and must be removed.
    pub(crate) fn groups(&self) -> Result<Vec<Group>, StorageError> {
        self.view()?.groups()
    }

    /// The group of a range, if this node has it.
    pub(crate) fn group(&self, range: RangeId) -> Result<Option<Group>, StorageError> {
        self.view()?.group(range)
    }

    /// Returns a view of the present state, to read.
    pub(crate) fn view(&self) -> Result<View, StorageError> {
        View::new(self.file())
    }

    /// Makes all applied entries durable; returns the groups, up to whose applied entries the logs may be
    /// purged.
    ///
    /// `None` if the file takes no writes; then no more entries are durable than before.
    pub(crate) fn checkpoint(&self) -> Result<Option<BTreeMap<RangeId, Group>>, StorageError> {
        // The disk may have space again. If not, redb must not take another commit for durable: it would
        // use the pages of the durable state again.
        match self.attach() {
            Err(error) if error.is_full() => return Ok(None),
            attached => attached?,
        }
        let (file, data_bytes) = (self.file(), self.view()?.state_data_bytes()?);
        let applied = file.write(Durability::Immediate, |transaction| {
            let groups = transaction.open_table(GROUPS)?;
            let mut applied = BTreeMap::new();
            for row in groups.iter()? {
                let (range, row) = row?;
                let GroupRow { group, .. } = GroupRow::decode(row.value()).map_err(Fault::row("groups"))?;
                if group.phase == Phase::Live {
                    applied.insert(RangeId(range.value()), group);
                }
            }
            file.peak.lock().unwrap_or_default().store(transaction, data_bytes)?;
            Ok(applied)
        })?;
        Ok(self.pages().detachment().is_none().then_some(applied))
    }

    /// Lets writes go to the file; see [`PageFile::attach`].
    ///
    /// # Errors
    ///
    /// The reason for which they still do not go there.
    pub(crate) fn attach(&self) -> Result<(), StorageError> {
        self.cut_blob_files()?;
        self.pages().attach().map_err(|why| why.into_error(self.pages().path()))
    }

    /// Makes the last durable commit reach the file, if a full disk held it back in memory.
    ///
    /// # Errors
    ///
    /// [`StorageError::is_full`] while the disk is full.
    pub(crate) fn durable(&self) -> Result<(), StorageError> {
        self.attach()
    }

    /// Returns the events of a live range after the entry `index`, from entries that this process applied.
    ///
    /// # Errors
    ///
    /// [`Compacted`] if `index` is too far back: read the state, then watch from its applied entry on.
    pub(crate) fn events_since(
        &self,
        range: RangeId,
        index: u64,
    ) -> Result<Result<Events, Compacted>, StorageError> {
        let group = self.view()?.group(range)?.filter(|group| group.phase == Phase::Live);
        let applied = group.ok_or(StorageError::RangeAbsent { range })?.applied;
        Ok(self.events.since(range, index, applied.index))
    }

    /// As [`Store::events_since`], for a range that this process has seen absorbed: where its watchers go on.
    pub(crate) fn events_after_merge(&self, range: RangeId, index: u64) -> Option<Result<Events, Compacted>> {
        self.events.after_merge(range, index)
    }

    /// Rewrites the file to be as small as possible. Waits for writers.
    ///
    /// # Errors
    ///
    /// While a view or snapshot exists, as redb's `TransactionInProgress`.
    pub(crate) fn compact(&self) -> Result<(), StorageError> {
        self.file().compact()
    }

    /// Closes the file; later calls return [`StorageError::Closed`]. Views made before go on.
    pub(crate) fn close(&self) {
        self.file().close();
    }
}

fn open_file(
    path: PathBuf,
    disk: &Arc<dyn Disk>,
    blobs: &Arc<Blobs>,
    cache_bytes: u64,
) -> Result<Option<Arc<StateFile>>, StorageError> {
    finish_interrupted(&path, disk.as_ref())?;
    let Some(pages) = PageFile::open(path, Arc::clone(disk), Arc::clone(blobs))? else { return Ok(None) };
    Ok(Some(Arc::new(StateFile::open(Arc::new(pages), cache_bytes)?)))
}

/// Creates all tables and writes rows for new groups.
pub(super) fn write_groups(transaction: &WriteTransaction, groups: &[Group]) -> Result<(), Fault> {
    for space in SPACES {
        SpaceTables::open(transaction, space, None)?;
    }
    transaction.open_table(SESSIONS)?;
    let mut table = transaction.open_table(GROUPS)?;
    for group in groups {
        let row = GroupRow { group: group.clone(), bytes: 0 };
        table.insert(group.descriptor.id.0, row.encode().as_ref())?;
    }
    Ok(())
}

//! Removing damaged leaves of the table of values from a state file, together with the ranges that had keys in them.
//!
//! redb cannot delete what it cannot read. So it is shown a substitute with one key for each damaged leaf, and deleting
//! that key frees the leaf. The pages that a lookup reads show which keys belong to a leaf. Any other damage is not
//! repaired here, except for values in blob files: these only cost their ranges.

use std::{
    cmp::Ordering,
    collections::{BTreeMap, BTreeSet},
    panic::{AssertUnwindSafe, catch_unwind},
    path::Path,
    sync::Arc,
};

use parking_lot::Mutex;
use redb::{Durability, ReadOnlyTable, WriteTransaction};

use super::{
    blobs::{Blobs, Damage, forget_counts},
    execute::find_group,
    fault::Fault,
    group::{Group, GroupRow, Phase},
    page_file::{Backend, PageFile},
    patched_file::{PatchedFile, Patches, UNPLACED},
    state_file::StateFile,
    store::Store,
    tables::{GROUPS, definition},
    view::View,
};
use crate::{
    disk::Disk,
    error::StorageError,
    kv::{Key, KeyRange},
    range::{RangeDescriptor, RangeId, Space},
};

/// The most leaves that are removed at once; a disk with more damage is not to be trusted.
const LEAVES_MAX: usize = 64;
/// The bytes that are searched beyond the range in which a read failed: it may have gone on to later ranges.
const BEYOND_BYTES: usize = 16 << 20;
/// The longest key that a store can have.
const KEY_BYTES_MAX: usize = 32 << 10;

/// The damaged leaves of a state file, and the ranges that are lost with them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Loss {
    /// The offset of each leaf, with a key that belongs to it.
    leaves: BTreeMap<u64, Key>,
    /// The ranges, each with its first key.
    pub(crate) ranges: BTreeMap<RangeId, Key>,
}

/// A state file as of its last checkpoint, opened for the removal of damaged leaves.
pub(crate) struct Excision {
    file: Arc<StateFile>,
    patches: Arc<Mutex<Patches>>,
}

/// The damage that a read has met.
enum Origin<'d> {
    /// A page of the state file, at or after this key.
    Leaf(Key),
    Blob(&'d Damage),
}

impl Excision {
    /// Finds the damage that a store has met, and tries its removal in memory. `replicas` are the first keys of all
    /// replicas of the node: those that were split off since the checkpoint are lost with their parents.
    ///
    /// Returns `None` if the damage is of another kind. Nothing else may write to the file.
    pub(crate) fn plan(
        store: &Store,
        disk: &Arc<dyn Disk>,
        replicas: &BTreeMap<RangeId, Key>,
    ) -> Option<Loss> {
        let origin = match store.pages().read_failure() {
            Some(_) => Origin::Leaf(store.damage_near()?),
            None => Origin::Blob(store.blobs.damage()?),
        };
        let plan = || {
            let excision = Self::open(store.pages().path(), disk)?;
            let Some(loss) = excision.search(&origin, replicas)? else { return Ok(None) };
            excision.remove(&loss).map(|()| Some(loss))
        };
        // A page that is no leaf of values may make redb panic at the substitute.
        match catch_unwind(AssertUnwindSafe(plan)) {
            Ok(Ok(loss)) => loss,
            Ok(Err(error)) => {
                tracing::warn!(%error, "the damage is not confined to some values");
                None
            }
            Err(_) => None,
        }
    }

    /// Removes the leaves and marks their ranges for removal, in one durable commit (HEAL-4).
    pub(crate) fn carry_out(path: &Path, disk: &Arc<dyn Disk>, loss: &Loss) -> Result<(), StorageError> {
        let excision = Self::open(path, disk)?;
        let attach = || excision.file.pages.attach().map_err(|why| why.into_error(path));
        attach()?;
        excision.remove(loss)?;
        attach()
    }

    fn open(path: &Path, disk: &Arc<dyn Disk>) -> Result<Self, StorageError> {
        let pages = PageFile::open(path.to_owned(), Arc::clone(disk), Blobs::beside(path, Arc::clone(disk)))?;
        let pages =
            Arc::new(pages.ok_or_else(|| StorageError::corrupt(path, 0, "the state file is missing"))?);
        let patches = Arc::<Mutex<Patches>>::default();
        let backend = PatchedFile { file: Backend(Arc::clone(&pages)), patches: Arc::clone(&patches) };
        // Without a cache, each lookup reads its whole path.
        Ok(Self { file: Arc::new(StateFile::open_through(backend, &pages, 0)?), patches })
    }

    fn search(
        &self,
        origin: &Origin<'_>,
        replicas: &BTreeMap<RangeId, Key>,
    ) -> Result<Option<Loss>, StorageError> {
        let view = View::new(Arc::clone(&self.file))?;
        let mut ranges: Vec<_> = view.groups()?.into_iter().map(|group| group.descriptor).collect();
        let stored: BTreeSet<RangeId> = ranges.iter().map(|range| range.id).collect();
        ranges.retain(|range| range.space == Space::User && !range.keys.is_empty());
        ranges.sort_by(|a, b| a.keys.start.cmp(&b.keys.start));
        let found = match origin {
            Origin::Leaf(near) => {
                let tree = Tree { values: view.reads(Space::User)?.data, patches: &self.patches };
                self.patches.lock().is_searching = true;
                let found = tree.damaged(&ranges, near);
                self.patches.lock().is_searching = false;
                found
            }
            Origin::Blob(damage) => damaged_blobs(&view, ranges, damage),
        };
        let found = found.map_err(|fault| view.error(fault));
        let Some((leaves, lost)) = found? else { return Ok(None) };
        let is_born_of_lost = |(id, start): &(&RangeId, &Key)| {
            !stored.contains(id) && lost.iter().any(|range| range.keys.contains(start))
        };
        let born = replicas.iter().filter(is_born_of_lost).map(|(id, start)| (*id, start.clone()));
        let ranges = lost.iter().map(|range| (range.id, range.keys.start.clone())).chain(born).collect();
        Ok(Some(Loss { leaves, ranges }))
    }

    fn remove(&self, loss: &Loss) -> Result<(), StorageError> {
        self.patches.lock().leaf_keys.clone_from(&loss.leaves);
        self.file.write(Durability::Immediate, |transaction| {
            let mut values = transaction.open_table(definition(Space::User).data)?;
            for (offset, key) in &loss.leaves {
                if values.remove(key.as_ref())?.is_none_or(|value| value.value() != offset.to_le_bytes()) {
                    return Err(Fault::Corrupt(format!("the damaged page at {offset} cannot be removed")));
                }
            }
            if !loss.leaves.is_empty() {
                forget_counts(transaction)?;
            }
            loss.ranges.iter().try_for_each(|(range, start)| condemn(transaction, *range, start))
        })
    }
}

/// Returns the ranges that have a damaged value in the same blob file as one that was met.
fn damaged_blobs(
    view: &View,
    mut ranges: Vec<RangeDescriptor>,
    damage: &Damage,
) -> Result<Option<Damaged>, Fault> {
    let mut keys = BTreeSet::from([damage.key.clone()]);
    view.visit_references(&|| Ok(()), |key, reference| {
        if reference.file == damage.file && view.blobs().read(key, reference).is_err() {
            keys.insert(Key::copy_from_slice(key));
        }
    })?;
    ranges.retain(|range| keys.range::<[u8], _>(range.keys.bounds()).next().is_some());
    Ok((!ranges.is_empty()).then(|| (BTreeMap::new(), ranges)))
}

/// Marks a group for removal. One that has only a log gets a row for that.
fn condemn(transaction: &WriteTransaction, id: RangeId, start: &Key) -> Result<(), Fault> {
    let mut groups = transaction.open_table(GROUPS)?;
    let mut row = find_group(&groups, id)?.unwrap_or_else(|| {
        let keys = KeyRange::new(start.clone(), start.clone());
        GroupRow {
            group: Group::empty(&RangeDescriptor { id, space: Space::User, keys, version: 0 }, 0),
            bytes: 0,
        }
    });
    row.group.phase = Phase::Removing;
    groups.insert(id.0, row.encode().as_ref())?;
    Ok(())
}

/// The table of values, with substitutes for its damaged pages.
struct Tree<'p> {
    values: ReadOnlyTable<&'static [u8], &'static [u8]>,
    patches: &'p Mutex<Patches>,
}

/// Damaged pages that follow each other, and a key before them or in the first.
struct Gap {
    after: Key,
    pages: Vec<u64>,
}

type Damaged = (BTreeMap<u64, Key>, Vec<RangeDescriptor>);

impl Tree<'_> {
    /// Returns the damaged leaves near a key and the ranges that overlap them; `ranges` are in the order of keys.
    fn damaged(&self, ranges: &[RangeDescriptor], near: &Key) -> Result<Option<Damaged>, Fault> {
        let after = ranges.partition_point(|range| range.keys.start <= near);
        // A change at the beginning of a range may read the leaf before it.
        let start =
            ranges.get(after.saturating_sub(2)).map_or_else(Key::new, |range| range.keys.start.clone());
        let end = ranges.get(after).map(|range| range.keys.start.clone());
        let (gaps, Some(intact)) = self.gaps(&KeyRange { start, end })? else { return Ok(None) };
        if !(1..=LEAVES_MAX).contains(&gaps.iter().map(|gap| gap.pages.len()).sum()) {
            return Ok(None);
        }
        let (depth, mut leaves, mut lost) = (self.path(&intact)?.len(), BTreeMap::new(), Vec::new());
        for gap in &gaps {
            for (index, page) in gap.pages.iter().enumerate() {
                let Some(key) = self.key_in(gap, index)? else { return Ok(None) };
                if self.path(&key)?.len() != depth {
                    // The page is a branch.
                    return Ok(None);
                }
                lost.extend(self.overlapping_ranges(*page, &key, ranges)?);
                leaves.insert(*page, key);
            }
        }
        Ok(Some((leaves, lost)))
    }

    /// Reads the keys of a span and some more; returns the gaps among them, and one of the keys.
    fn gaps(&self, keys: &KeyRange) -> Result<(Vec<Gap>, Option<Key>), Fault> {
        let (mut gaps, mut pages, mut last, mut beyond) = (Vec::new(), Vec::new(), None::<Key>, 0);
        for row in self.values.range(keys.start.as_ref()..)? {
            let (key, value) = row?;
            self.patches.lock().reads.clear();
            if key.value() == UNPLACED {
                pages.extend(value.value().first_chunk().copied().map(u64::from_le_bytes));
                continue;
            }
            let key = Key::copy_from_slice(key.value());
            beyond += if keys.contains(&key) { 0 } else { key.len() + value.value().len() };
            let after = last.replace(key).unwrap_or_else(|| keys.start.clone());
            if !pages.is_empty() {
                gaps.push(Gap { after, pages: std::mem::take(&mut pages) });
            }
            if beyond > BEYOND_BYTES {
                break;
            }
        }
        if !pages.is_empty() {
            gaps.push(Gap { after: last.clone().unwrap_or_else(|| keys.start.clone()), pages });
        }
        Ok((gaps, last))
    }

    /// Returns the pages that the lookup of a key reads, down to its leaf.
    fn path(&self, key: &[u8]) -> Result<Vec<u64>, Fault> {
        self.patches.lock().reads.clear();
        self.values.get(key)?;
        Ok(std::mem::take(&mut self.patches.lock().reads))
    }

    fn leaf(&self, key: &[u8]) -> Result<Option<u64>, Fault> {
        Ok(self.path(key)?.pop())
    }

    /// Searches for a key that belongs to the page at this index of a gap.
    ///
    /// Byte by byte, it builds the greatest key that belongs to an earlier leaf; with a zero after it, that is the first
    /// key of the page. Most searches meet the page sooner.
    fn key_in(&self, gap: &Gap, index: usize) -> Result<Option<Key>, Fault> {
        let first = self.leaf(&gap.after)?;
        let compare = |key: &[u8]| -> Result<Ordering, Fault> {
            if key < gap.after.as_ref() {
                return Ok(Ordering::Less);
            }
            let leaf = self.leaf(key)?;
            Ok(match gap.pages.iter().position(|page| Some(*page) == leaf) {
                Some(found) => found.cmp(&index),
                None if leaf == first => Ordering::Less,
                None => Ordering::Greater,
            })
        };
        if compare(&gap.after)? == Ordering::Equal {
            return Ok(Some(gap.after.clone()));
        }
        let mut earlier = Vec::new();
        while earlier.len() <= KEY_BYTES_MAX {
            let (mut low, mut high) = (0_u16, 256);
            while low < high {
                let byte = low.midpoint(high);
                let key = [earlier.as_slice(), &[byte as u8]].concat();
                match compare(&key)? {
                    Ordering::Less => low = byte + 1,
                    Ordering::Equal => return Ok(Some(key.into())),
                    Ordering::Greater => high = byte,
                }
            }
            let Some(byte) = low.checked_sub(1) else { break };
            earlier.push(byte as u8);
        }
        Ok(None)
    }

    /// Returns the ranges whose keys may be in a leaf, to which `key` belongs.
    fn overlapping_ranges(
        &self,
        leaf: u64,
        key: &Key,
        ranges: &[RangeDescriptor],
    ) -> Result<Vec<RangeDescriptor>, Fault> {
        let (left, right) = ranges.split_at(ranges.partition_point(|range| range.keys.start <= key));
        let mut found = Vec::new();
        for range in left.iter().rev() {
            match &range.keys.end {
                Some(end) if end <= key && self.leaf(end)? != Some(leaf) => break,
                _ => found.push(range.clone()),
            }
        }
        for range in right {
            if self.leaf(&range.keys.start)? != Some(leaf) {
                break;
            }
            found.push(range.clone());
        }
        Ok(found)
    }
}

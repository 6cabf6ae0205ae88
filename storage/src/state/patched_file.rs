//! The state file with substitutes for damaged leaves, so that redb can be asked where they are, and remove them.

use std::{collections::BTreeMap, io, sync::Arc};

use parking_lot::Mutex;
use redb::StorageBackend;

use super::page_file::Backend;
use crate::kv::Key;

/// The key of a substitute whose position is not known; keys of the store are not expected to sort after it.
pub(super) const UNPLACED: [u8; 64] = [0xff; 64];

/// The substitutes, and the reads that redb has made.
#[derive(Debug, Default)]
pub(super) struct Patches {
    /// Whether every damaged page is taken for a leaf of values, with the key [`UNPLACED`].
    pub(super) is_searching: bool,
    /// The offsets of damaged leaves, each with a key that redb looks for there.
    pub(super) leaf_keys: BTreeMap<u64, Key>,
    /// The offsets of the pages that were read.
    pub(super) reads: Vec<u64>,
}

/// A backend that serves the read of a damaged page with a leaf of one entry, whose value is the page's offset.
#[derive(Debug)]
pub(super) struct PatchedFile {
    pub(super) file: Backend,
    pub(super) patches: Arc<Mutex<Patches>>,
}

/// Fills a page with a leaf of redb's file format 3: type, padding, one entry, the ends of key and value, and these.
fn write_leaf(page: &mut [u8], key: &[u8], value: &[u8]) -> Option<()> {
    const HEAD: [u8; 4] = [1, 0, 1, 0];
    let key_end = HEAD.len() + 2 * size_of::<u32>() + key.len();
    let (key_end, value_end) = (u32::try_from(key_end).ok()?, u32::try_from(key_end + value.len()).ok()?);
    let leaf = [&HEAD, &key_end.to_le_bytes(), &value_end.to_le_bytes(), key, value].concat();
    page.fill(0);
    page.get_mut(..leaf.len())?.copy_from_slice(&leaf);
    Some(())
}

impl StorageBackend for PatchedFile {
    fn len(&self) -> io::Result<u64> {
        self.file.len()
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> io::Result<()> {
        let mut patches = self.patches.lock();
        patches.reads.push(offset);
        match self.file.read(offset, out) {
            Err(error) if error.kind() == io::ErrorKind::InvalidData => {
                let leaf_keys = patches.leaf_keys.get(&offset).map(Key::as_ref);
                let key = if patches.is_searching { Some(UNPLACED.as_slice()) } else { leaf_keys };
                key.and_then(|key| write_leaf(out, key, &offset.to_le_bytes())).ok_or(error)
            }
            read => read,
        }
    }

    fn set_len(&self, length: u64) -> io::Result<()> {
        self.file.set_len(length)
    }

    fn sync_data(&self) -> io::Result<()> {
        self.file.sync_data()
    }

    fn write(&self, offset: u64, data: &[u8]) -> io::Result<()> {
        self.file.write(offset, data)
    }
}

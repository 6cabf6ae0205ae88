//! Reading blocks from the store, or from the archive of their source.

use std::{collections::BTreeMap, sync::Arc};

use bytes::Bytes;
use genomdb_layout::{
    key::{Key, SourceId, TableId, archive_key},
    pack::ArchiveEntry,
};
use genomdb_storage::{StorageError, ValueStore};

use crate::{
    TieredStorage,
    archives::{directory_of, entries::unreadable, marker},
    mounts,
    packs::PackReader,
};

/// The most times that a source is looked for, while it moves between the store and an archive.
const ATTEMPTS: usize = 3;

impl ValueStore for TieredStorage {
    fn values(&self, keys: &[Bytes]) -> Result<Vec<Option<Bytes>>, StorageError> {
        match keys.iter().any(mounts::has_key) {
            true => mounts::values(&self.mounts, keys, |own| self.own_values(own)),
            false => self.own_values(keys),
        }
    }
}

impl TieredStorage {
    fn own_values(&self, keys: &[Bytes]) -> Result<Vec<Option<Bytes>>, StorageError> {
        let mut values = self.storage.values(keys)?;
        let mut missing: BTreeMap<_, (Vec<Bytes>, Vec<&mut Option<Bytes>>)> = BTreeMap::new();
        for (key, value) in keys.iter().zip(&mut values).filter(|(_, value)| value.is_none()) {
            if let Ok(block @ (Key::Block(_) | Key::Chunk(_))) = Key::from_bytes(key)
                && let Some(source) = block.source()
            {
                let (keys, values) = missing.entry(source).or_default();
                keys.push(key.clone());
                values.push(value);
            }
        }
        for (source, (keys, slots)) in missing {
            slots.into_iter().zip(self.read_source(source, &keys)?).for_each(|(slot, value)| *slot = value);
        }
        Ok(values)
    }

    fn read_source(
        &self,
        (table, source): (TableId, SourceId),
        keys: &[Bytes],
    ) -> Result<Vec<Option<Bytes>>, StorageError> {
        let key = [Bytes::from(archive_key(table, source))];
        let (mut found, mut before) = (Ok(Vec::new()), None);
        for _ in 0..ATTEMPTS {
            let stored = self.storage.values(&key)?.pop().flatten();
            if before.as_ref() == Some(&stored) {
                break;
            }
            let entry = stored.as_deref().map(ArchiveEntry::from_bytes).transpose().map_err(unreadable)?;
            found = match entry.filter(|entry| entry.state.needs_packs()) {
                Some(entry) => {
                    let (tiers, directory) = (Arc::clone(&self.tiers), directory_of(self, &entry)?);
                    let reader = PackReader { tiers, directory, manifest: entry.packs };
                    reader.values(keys).map_err(|error| marker::explained(&reader.directory.target, error))
                }
                None => self.storage.values(keys),
            };
            if found.as_ref().is_ok_and(|values| values.iter().all(Option::is_some)) {
                break;
            }
            before = Some(stored);
        }
        found
    }
}

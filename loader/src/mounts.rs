//! Gives the sources of other databases numbers of this process, and reads the values under the keys with these.
//!
//! ATTACH-1: a number stands for the same content as long as the store is open, since caches know sources by it.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    sync::Arc,
};

use bytes::Bytes;
use genomdb_layout::{
    catalog::{Attachment, Catalog, SourceSummary},
    key::{Key, SourceId, TableId, archive_key},
    pack::{PackManifest, Publication},
    value_index::IndexKey,
};
use genomdb_storage::{Storage, StorageError, ValueStore as _};
use parking_lot::RwLock;

use crate::packs::{PackDirectory, PackReader, Tiers, requested};

/// The first number of a mounted source; those of stored sources count up from 1.
const FIRST_SOURCE: u32 = 1 << 31;

type Values = Result<Vec<Option<Bytes>>, StorageError>;

/// The location of the values of a source.
#[derive(Debug)]
pub(crate) enum Origin {
    /// Its packs, and those of each index of values.
    Packs(PackReader, BTreeMap<u64, PackReader>),
    Directory {
        address: String,
        storage: Storage,
        table: TableId,
        source: SourceId,
    },
}

/// The address of a source, its number there, and numbers that tell it from others that had this number.
type Identity = (String, SourceId, Vec<u128>);

#[derive(Debug, Default)]
pub(super) struct Mounts {
    numbers: HashMap<Identity, SourceId>,
    origins: HashMap<SourceId, Arc<Origin>>,
}

impl Mounts {
    /// Forgets where the values of sources are. Their numbers are not given again.
    pub(super) fn unmount(&mut self, sources: &BTreeSet<SourceId>) {
        self.origins.retain(|source, _| !sources.contains(source));
    }
}

/// Returns a catalog with the numbers of its mounted sources. `origin` gives the last part of the identity, too.
pub(super) fn mount(
    mounts: &RwLock<Mounts>,
    address: &str,
    catalog: &Catalog,
    origin: impl Fn(TableId, &SourceSummary) -> (Vec<u128>, Origin),
) -> Catalog {
    let (mut mounts, mut mounted, mut indexes) = (mounts.write(), catalog.clone(), BTreeMap::new());
    for table in &mut mounted.tables {
        let ids = Vec::from_iter(table.sources.iter().map(|source| {
            let ((content, origin), next) =
                (origin(table.id, source), FIRST_SOURCE + mounts.numbers.len() as u32);
            let id =
                *mounts.numbers.entry((address.to_owned(), source.id, content)).or_insert(SourceId(next));
            mounts.origins.insert(id, Arc::new(origin));
            indexes.extend(catalog.indexes.get(&source.id).map(|summary| (id, *summary)));
            id
        }));
        Arc::make_mut(table).renumber_sources(&ids);
    }
    Catalog { indexes: Arc::new(indexes), ..mounted }
}

/// As [`mount`], for a publication whose packs are in a directory.
pub(crate) fn mount_packs(
    mounts: &RwLock<Mounts>,
    address: &str,
    publication: &Publication,
    (tiers, directory): (&Arc<Tiers>, &PackDirectory),
) -> Catalog {
    let reader = |packs: &PackManifest| PackReader {
        tiers: Arc::clone(tiers),
        directory: directory.clone(),
        manifest: packs.clone(),
    };
    mount(mounts, address, &publication.catalog, |_, source| {
        let packs = reader(&publication.packs.get(&source.id).cloned().unwrap_or_default());
        let indexes = publication.indexes.get(&source.id).into_iter().flatten();
        let content = packs.manifest.0.iter().map(|pack| pack.checksum).collect();
        (content, Origin::Packs(packs, indexes.map(|(index, packs)| (*index, reader(packs))).collect()))
    })
}

fn source_of(key: &[u8]) -> Option<(TableId, SourceId)> {
    let of_index = IndexKey::parse(key).map(|key| (key.table, key.source));
    of_index.or_else(|| Key::from_bytes(key).ok()?.source())
}

/// Whether a key is one of an attached table.
pub(crate) fn has_key(key: &Bytes) -> bool {
    source_of(key).is_some_and(|(table, _)| Attachment::has_table(table))
}

/// Returns the values of keys; `stored` reads those of the store's own tables.
pub(crate) fn values(
    mounts: &RwLock<Mounts>,
    keys: &[Bytes],
    stored: impl Fn(&[Bytes]) -> Values + Sync,
) -> Values {
    let mut groups = BTreeMap::<_, (Vec<usize>, Vec<Bytes>)>::new();
    for (position, key) in keys.iter().enumerate() {
        let source =
            source_of(key).filter(|(table, _)| Attachment::has_table(*table)).map(|(_, source)| source);
        // An index of values has packs of its own.
        let index = source.and_then(|_| IndexKey::parse(key)).map(|key| key.index);
        let (positions, keys) = groups.entry((source, index)).or_default();
        positions.push(position);
        keys.push(key.clone());
    }
    let origin = |source: SourceId| {
        let reason = "an attached data directory was replaced while it was read; run the statement again";
        mounts
            .read()
            .origins
            .get(&source)
            .cloned()
            .ok_or_else(|| StorageError::Refused { reason: reason.into() })
    };
    let groups =
        groups.into_iter().map(|((source, index), keys)| Ok((source.map(origin).transpose()?, index, keys)));
    let groups = groups.collect::<Result<Vec<_>, StorageError>>()?;
    let is_remote = |origin: &Origin| matches!(origin, Origin::Packs(packs, _) if !packs.tiers.is_local());
    let is_local = !groups.iter().any(|(origin, ..)| origin.as_deref().is_some_and(is_remote));
    let found = requested(&groups, is_local, |(origin, index, (_, keys))| match origin {
        Some(origin) => origin.values(*index, keys),
        None => stored(keys),
    })?;
    let positions = groups
        .iter()
        .zip(found)
        .flat_map(|((.., (positions, _)), found)| positions.iter().copied().zip(found));
    let mut found: HashMap<_, _> = positions.collect();
    Ok((0..keys.len()).map(|position| found.remove(&position).flatten()).collect())
}

impl Origin {
    fn values(&self, index: Option<u64>, keys: &[Bytes]) -> Values {
        let each = |own: &dyn Fn(&[u8]) -> Option<Vec<u8>>| {
            Vec::from_iter(keys.iter().map(|key| Bytes::from(own(key).unwrap_or_default())))
        };
        match (self, index) {
            (Self::Packs(packs, _), None) => packs.values(keys),
            (Self::Packs(_, indexes), Some(index)) => match indexes.get(&index) {
                Some(packs) => packs.values(&each(&|key| Some(IndexKey::parse(key)?.packed()?.to_bytes()))),
                None => Ok(vec![None; keys.len()]),
            },
            (Self::Directory { storage, table, source, .. }, Some(_)) => {
                storage.values(&each(&|key| Some(IndexKey::parse(key)?.of_source(*table, *source))))
            }
            (Self::Directory { address, storage, table, source }, None) => {
                let found = storage.values(&each(&|key| {
                    Some(Key::from_bytes(key).ok()?.of_source(*table, *source).to_bytes())
                }))?;
                if found.iter().all(Option::is_some) {
                    return Ok(found);
                }
                // The entry of an archive names a path, which a reader of this location may have no right to.
                let reason = match storage.values(&[archive_key(*table, *source).into()])?.pop().flatten() {
                    Some(_) => {
                        format!("{address} has archived a source of this table; attach a publication of it")
                    }
                    None => {
                        format!("{address} has erased a source while it was read; run the statement again")
                    }
                };
                Err(StorageError::Refused { reason: reason.into() })
            }
        }
    }
}

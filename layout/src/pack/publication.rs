//! The manifest of a publication or of a source file. Strangers write these, so nothing in it is a path.

use std::collections::{BTreeMap, HashSet};

use super::{
    PackManifest, PackSummary,
    backup::{put_by_source, read_by_source},
};
use crate::{
    LayoutError,
    catalog::{
        Attachment, Catalog,
        codec::{put_list, read_list, read_text},
    },
    cursor::{Cursor, put_bytes, put_varint},
    envelope,
    key::SourceId,
};

/// The most bytes of a pack, which has at least one whole block, and of its footer.
const PACK_BYTES_MAX: u64 = 16 << 30;
const FOOTER_BYTES_MAX: u32 = 256 << 20;
/// The most records, calls and bytes of all sources, so that no sum of them overflows.
const TOTAL_MAX: u64 = 1 << 60;

/// Some tables and views, with the packs that hold them.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Publication {
    /// The time at which it was written, in ms since 1970.
    pub time_ms: u64,
    /// The tables, the views and the definitions of their indexes.
    pub catalog: Catalog,
    /// The packs of each source.
    pub packs: BTreeMap<SourceId, PackManifest>,
    /// The packs of the indexes of values of each source, by the numbers of the indexes.
    pub indexes: BTreeMap<SourceId, BTreeMap<u64, PackManifest>>,
    /// The packs that only earlier versions need, by name, each with the time at which it was replaced.
    pub retired: BTreeMap<String, u64>,
}

impl Publication {
    /// The most bytes of a stored manifest.
    pub const BYTES_MAX: u64 = 256 << 20;

    /// Returns a publication without packs.
    pub const fn new(time_ms: u64, catalog: Catalog) -> Self {
        Self { time_ms, catalog, packs: BTreeMap::new(), indexes: BTreeMap::new(), retired: BTreeMap::new() }
    }

    /// Returns all packs of its sources and their indexes.
    pub fn all_packs(&self) -> impl Iterator<Item = &PackSummary> {
        self.packs.values().chain(self.indexes.values().flat_map(BTreeMap::values)).flat_map(|packs| &packs.0)
    }

    /// Returns the stored bytes.
    pub fn to_bytes(&self) -> Vec<u8> {
        let mut out = Vec::new();
        put_varint(&mut out, self.time_ms);
        put_bytes(&mut out, &self.catalog.to_bytes());
        put_by_source(&mut out, &self.packs, |out, packs| packs.put(out));
        put_by_source(&mut out, &self.indexes, |out, indexes| {
            put_list(out, &Vec::from_iter(indexes), |out, (index, packs)| {
                put_varint(out, **index);
                packs.put(out);
            });
        });
        put_list(&mut out, &Vec::from_iter(&self.retired), |out, (name, time_ms)| {
            put_bytes(out, name.as_bytes());
            put_varint(out, **time_ms);
        });
        envelope::seal_as(envelope::WITH_PUBLICATIONS, &out)
    }

    /// Reads a manifest back.
    ///
    /// # Errors
    ///
    /// If the bytes are damaged or of a later version, or contradict themselves.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, LayoutError> {
        let indexes = |cursor: &mut Cursor<'_>| {
            read_list(cursor, |cursor| Ok((cursor.varint()?, PackManifest::read(cursor)?)))
                .map(BTreeMap::from_iter)
        };
        envelope::read("publication", bytes, |cursor| {
            let own = Self {
                time_ms: cursor.varint()?,
                catalog: Catalog::from_bytes(cursor.bytes()?)?,
                packs: read_by_source(cursor, PackManifest::read)?,
                indexes: read_by_source(cursor, indexes)?,
                retired: read_list(cursor, |cursor| Ok((read_text(cursor)?, cursor.varint()?)))?
                    .into_iter()
                    .collect(),
            };
            own.fault().map_or(Ok(own), |reason| Err(cursor.corrupt(reason)))
        })
    }

    /// Returns what no publisher writes, and readers rely on not to meet.
    fn fault(&self) -> Option<&'static str> {
        let Catalog { tables, views, .. } = &self.catalog;
        let sources = || tables.iter().flat_map(|table| &table.sources);
        let names = tables.iter().map(|table| Attachment::name_of(&table.dataset, &table.name));
        let names = names.chain(views.iter().map(|view| Attachment::name_of(&view.dataset, &view.name)));
        let total = sources().fold(0_u64, |total, source| {
            let calls = source.records.saturating_mul(source.samples.len() as u64 + 1);
            total.saturating_add(calls).saturating_add(source.bytes)
        });
        let is_too_large =
            |pack: &PackSummary| pack.bytes > PACK_BYTES_MAX || pack.footer_bytes > FOOTER_BYTES_MAX;
        let faults = [
            (tables.len() > Attachment::TABLES_MAX, "it has too many tables"),
            (!is_distinct(names), "two objects have one name"),
            (!is_distinct(tables.iter().map(|table| table.id)), "two tables have one number"),
            (!is_distinct(sources().map(|source| source.id)), "two sources have one number"),
            (!sources().all(|source| self.packs.contains_key(&source.id)), "a source has no packs"),
            (sources().any(|source| source.is_linked()), "a source is a link"),
            (total > TOTAL_MAX, "its sources are too large"),
            (self.all_packs().any(is_too_large), "a pack is too large"),
            (!self.retired.keys().all(|name| PackSummary::is_name(name)), "a pack has an invalid name"),
        ];
        faults.into_iter().find_map(|(is_met, reason)| is_met.then_some(reason))
    }
}

fn is_distinct<T: Eq + std::hash::Hash>(mut items: impl Iterator<Item = T>) -> bool {
    let mut seen = HashSet::new();
    items.all(|item| seen.insert(item))
}

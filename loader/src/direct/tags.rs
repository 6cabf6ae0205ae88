//! The tags of a file of alignments. No header lists them, so its records are read for them.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, OnceLock},
};

use genomdb_formats::{AlignmentCodec, LongFields};
use genomdb_genome::{
    RegionSet,
    alignment::{
        Records,
        tag::{TagKey, TagType, tags},
    },
    schema::alignment::TagShape,
};
use genomdb_layout::{block::Field, catalog::TableEntry};
use parking_lot::Mutex;

use super::{
    Stopped,
    data_file::{DataFile, DirectKind as _},
    parts::check,
};
use crate::LoadError;

/// Tags with their exact types.
type Tags = Vec<(TagKey, TagType)>;

/// The tags that queries have found in a file so far.
#[derive(Default)]
pub(super) struct KnownTags {
    /// Those of the first records, if a query was planned with them.
    first: OnceLock<Tags>,
    /// All types of the tags that scans of the whole file have read since.
    scanned: Mutex<BTreeMap<TagKey, Tags>>,
    /// The table of a linked file, whose tags are those of the first records of its files.
    pub(super) table: Option<Arc<TableEntry>>,
    /// Whether the scan of a linked file reads the whole column `tags`, which lacks those that its table does not know.
    pub(super) shows_all: bool,
}

/// Collects tags.
pub(super) struct Collector {
    seen: Tags,
    /// The last tag with each hash of a key, which spares most tags a search.
    recent: Box<[Option<(TagKey, TagType)>; 1024]>,
}

impl Collector {
    fn new() -> Self {
        Self { seen: Vec::new(), recent: Box::new([None; 1024]) }
    }

    pub(super) fn add(&mut self, records: &Records) {
        let Self { seen, recent } = self;
        records.iter().flat_map(|record| tags(record.tags)).flatten().for_each(|tag| {
            let (own, hash) = ((tag.key, tag.kind), usize::from(u16::from_le_bytes(tag.key.0)) % 1021);
            if recent.get_mut(hash).and_then(|last| last.replace(own)) != Some(own) && !seen.contains(&own) {
                seen.push(own);
            }
        });
    }
}

impl KnownTags {
    /// Returns a collector for a scan of some regions, if it reads all records and their types may be asked for, or
    /// if it reads tags of a linked file.
    pub(super) fn collector(
        &self,
        fields: &BTreeSet<Field>,
        regions: Option<&RegionSet>,
    ) -> Option<Collector> {
        let is_checked = self.shows_all || self.table.is_some() && !Field::tag_keys(fields).is_empty();
        (is_checked || regions.is_none() && self.first.get().is_some()).then(Collector::new)
    }

    /// Compares the tags of a linked file with its table; returns the warnings of those that a scan does not show.
    pub(super) fn check(&self, fields: &BTreeSet<Field>, found: &Collector) -> Result<Vec<String>, String> {
        let (Some(table), mut warnings) = (&self.table, Vec::new()) else { return Ok(Vec::new()) };
        for (key, kind) in &found.seen {
            let is_known = |known: &TagType| TagShape::of(*known) == TagShape::of(*kind);
            match table.tags.iter().find(|(known, _)| known == key) {
                Some((_, kinds)) if fields.contains(&Field::Tag(*key)) && !kinds.iter().any(is_known) => {
                    return Err(format!("the tag {key} has another type than in the first records of the linked files; query or load this file itself"));
                }
                None if self.shows_all && !fields.contains(&Field::Tags) => warnings.push(format!(
                    "`tags` lacks {key}, which the first records of the linked files do not have; query this file itself to see it"
                )),
                _ => {}
            }
        }
        Ok(warnings)
    }

    /// Keeps what a scan of some `fields` has found in all records.
    pub(super) fn set(&self, fields: &BTreeSet<Field>, found: &Collector) {
        let own = |key| (key, found.seen.iter().copied().filter(|(own, _)| *own == key).collect());
        self.scanned.lock().extend(Field::tag_keys(fields).into_iter().map(own));
    }

    /// Returns all types of some tags, if scans have found them.
    pub(super) fn scanned(&self, keys: &[TagKey]) -> Option<Tags> {
        let scanned = self.scanned.lock();
        Some(keys.iter().map(|key| scanned.get(key).cloned()).collect::<Option<Vec<_>>>()?.concat())
    }
}

impl DataFile {
    /// Returns the tags of the alignments that may be in `regions`, or of all.
    pub(super) fn tags(&self, regions: Option<&RegionSet>, stopped: &Stopped) -> Result<Tags, LoadError> {
        self.read_tags(regions, usize::MAX, stopped)
    }

    /// Returns the tags of the first alignments.
    pub(super) fn first_tags(&self, stopped: &Stopped) -> Result<Tags, LoadError> {
        if let Some(first) = self.tags.first.get() {
            return Ok(first.clone());
        }
        let first = self.read_tags(None, 2, stopped)?;
        Ok(self.tags.first.get_or_init(|| first).clone())
    }

    /// Reads the tags of at most so many `batches` of records.
    fn read_tags(
        &self,
        regions: Option<&RegionSet>,
        batches: usize,
        stopped: &Stopped,
    ) -> Result<Tags, LoadError> {
        let mut reader = AlignmentCodec::reader(self, self.source_to_read_twice(regions)?)?;
        reader.read_only(LongFields { name: false, bases: false, tags: true });
        let (mut records, mut found) = (Records::default(), Collector::new());
        for _ in 0..batches {
            if !reader.read_batch(&mut records, self.settings.config.batch_bytes)? {
                break;
            }
            found.add(&records);
            records.clear();
            check(stopped)?;
        }
        Ok(found.seen)
    }
}

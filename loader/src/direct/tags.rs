//! The tags of a file of alignments. No header lists them, so its records are read for them.

use std::{collections::BTreeSet, sync::OnceLock};

use genomdb_formats::{AlignmentCodec, LongFields};
use genomdb_genome::{
    RegionSet,
    alignment::{
        Records,
        tag::{TagKey, TagType, tags},
    },
};
use genomdb_layout::block::Field;

use super::{
    Stopped,
    data_file::{DataFile, DirectKind as _},
    parts::check,
};
use crate::LoadError;

/// Tags with their exact types.
type Tags = Vec<(TagKey, TagType)>;

/// What is known of the tags of a file.
#[derive(Default)]
pub(super) struct KnownTags {
    /// Those of the first records, if a query was planned with them.
    first: OnceLock<Tags>,
    all: OnceLock<Tags>,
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
    /// Returns a collector if a scan sees all tags, and these will be asked for.
    pub(super) fn collector(
        &self,
        fields: &BTreeSet<Field>,
        regions: Option<&RegionSet>,
    ) -> Option<Collector> {
        let sees_all = regions.is_none() && fields.iter().any(|field| matches!(field, Field::Tag(_)));
        (sees_all && self.first.get().is_some() && self.all.get().is_none()).then(Collector::new)
    }

    /// Keeps the tags of all records.
    pub(super) fn set(&self, all: Collector) {
        self.all.get_or_init(|| all.seen);
    }
}

impl DataFile {
    /// Returns the tags of the alignments that may lie in `regions`, or of all.
    pub(super) fn tags(&self, regions: Option<&RegionSet>, stopped: &Stopped) -> Result<Tags, LoadError> {
        match self.tags.all.get().filter(|_| regions.is_none()) {
            Some(all) => Ok(all.clone()),
            None => self.read_tags(regions, usize::MAX, stopped),
        }
    }

    /// Returns the tags of the first alignments.
    pub(super) fn first_tags(&self, stopped: &Stopped) -> Result<Tags, LoadError> {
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

//! The references of a store, against which the reads of a CRAM may be packed.

use std::{
    ops::Range,
    path::Path,
    sync::{Arc, OnceLock},
};

use genomdb_formats::{KnownSequence, KnownSequences};
use genomdb_genome::{ContigId, Interval, RegionSet};
use genomdb_layout::{
    block::RowRanges,
    catalog::{SourceSummary, TableEntry, TableKind},
    index::{IndexRoot, overlap},
};

use crate::{Database, LoadError, catalog::read_catalog, stored::Stored};

/// Returns the references of a store.
pub fn known_references(database: &Database) -> Arc<dyn KnownSequences> {
    Arc::new(StoredReferences(database.clone(), None))
}

/// Decides whether a file that a header names may be opened.
pub type PathCheck = Arc<dyn Fn(&Path) -> bool + Send + Sync>;

/// The references of a store, and the check of those that a header names.
#[derive(derive_more::Debug)]
#[debug("StoredReferences")]
pub(crate) struct StoredReferences(pub(crate) Database, pub(crate) Option<PathCheck>);

impl KnownSequences for StoredReferences {
    fn may_open(&self, path: &Path) -> Option<bool> {
        self.1.as_ref().map(|check| check(path))
    }

    fn find(&self, md5: &str) -> Option<Arc<dyn KnownSequence>> {
        // A catalog that cannot be read is an error of the load soon enough.
        let catalog = read_catalog(&self.0).ok()?;
        let references = catalog.tables.iter().filter(|table| table.kind == TableKind::Sequences);
        let mut contigs =
            references.flat_map(|table| (0..).zip(table.contigs.iter()).map(move |row| (table, row)));
        let (table, (number, contig)) =
            contigs.find(|(_, (_, contig))| contig.md5.as_deref() == Some(md5))?;
        let summary = table.sources.first()?.clone();
        let stored = self.0.source(table.id, summary.id);
        let (length, contig) = (contig.length?, ContigId(number));
        Some(Arc::new(StoredSequence { stored, summary, contig, length, root: OnceLock::new() }))
    }
}

/// A sequence of a reference.
#[derive(Debug)]
pub(crate) struct StoredSequence {
    stored: Stored,
    summary: SourceSummary,
    contig: ContigId,
    length: u64,
    root: OnceLock<IndexRoot>,
}

impl StoredSequence {
    /// Finds a sequence of a reference.
    pub(crate) fn named(
        stored: &Stored,
        table: &TableEntry,
        summary: &SourceSummary,
        name: &str,
    ) -> Option<Self> {
        let contig = table.contigs.id(name)?;
        let length = table.contigs.get(contig)?.length?;
        let (stored, summary) = (stored.clone(), summary.clone());
        Some(Self { stored, summary, contig, length, root: OnceLock::new() })
    }

    /// Reads some bases.
    pub(crate) fn read(&self, range: &Range<u64>) -> Result<String, LoadError> {
        let root = match self.root.get() {
            Some(root) => root,
            None => {
                let root = self.stored.root(&self.summary)?;
                self.root.get_or_init(|| root)
            }
        };
        let Ok(interval) = Interval::new(range.start, range.end) else { return Ok(String::new()) };
        let regions = RegionSet::from_iter([(self.contig, interval)]);
        let mut found = String::new();
        for line in root.lines.iter().filter(|line| line.overlaps(&regions)) {
            let page = self.stored.page(line)?;
            for entry in overlap(&page, &regions).into_iter().filter_map(|block| page.entry(block)) {
                let start = u64::try_from(entry.start).unwrap_or_default();
                let reader = self.stored.block(entry)?;
                let bases: String =
                    reader.masked_bases(0, &RowRanges::all(reader.rows()))?.iter().flatten().collect();
                let offset = |offset: u64| {
                    let offset = offset.saturating_sub(start).min(bases.len() as u64);
                    usize::try_from(offset).unwrap_or(bases.len())
                };
                found.push_str(bases.get(offset(range.start)..offset(range.end)).unwrap_or_default());
            }
        }
        Ok(found)
    }
}

impl KnownSequence for StoredSequence {
    fn length(&self) -> u64 {
        self.length
    }

    fn letters(&self, range: Range<u64>) -> Result<String, String> {
        self.read(&range).map_err(|error| error.to_string())
    }
}

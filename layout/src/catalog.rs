//! What exists: datasets, tables, views and sources. Readers see one version of it for a whole query.
//!
//! The [`Catalog`] is written with a compare-and-set on its root ([`StoredCatalog`]). What is large and rarely
//! read of a source (its header) is stored separately, in a [`SourceEntry`]; what an unfinished load has written is
//! listed in [`JournalEntry`]s until the catalog names the source.

mod attachment;
pub(crate) mod codec;
mod defaults;
mod keys;
mod lease;
mod lifecycle;
mod link;
mod merge;
mod page;
#[doc(hidden)]
pub mod people;
mod source;
mod stored;
mod token;

pub use attachment::Attachment;
pub use defaults::{column_default, set_column_default};
pub use keys::{primary_key, unique_keys, with_unique_key};
pub use lease::LeaseEntry;
pub use lifecycle::{ArchiveRule, Lifecycle, SnapshotEntry};
pub use link::Link;
pub use merge::{ContigConflict, MergedContigs, merge_contigs};
pub use source::{JournalEntry, SourceEntry};
pub use stored::{CatalogChange, CatalogReader, StoredCatalog};
pub use token::TokenEntry;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use arrow_schema::{Schema, SchemaRef};
use genomdb_genome::{
    Contigs,
    alignment::tag::{TagKey, TagType},
    pseudonyms::Pseudonyms,
    schema::{
        self,
        alignment::{self, TagShape},
        feature, sequence, variant,
    },
    variant::VariantField,
};

use crate::{
    index::IndexSummary,
    key::{SourceId, TableId},
    value_index::ValueIndex,
};

/// The prefix of the keys under which the schema of a plain table stores the genomic metadata of its columns.
pub const COLUMN_METADATA_PREFIX: &str = "genomdb.column.";

/// Everything that exists, at one version.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Catalog {
    /// Grows by one with each change.
    pub version: u64,
    /// The number that the next table gets.
    pub next_table: u32,
    /// The number that the next source gets.
    pub next_source: u32,
    /// The names of the datasets, in order of their creation.
    pub datasets: Vec<String>,
    /// The tables, in order of their creation. Versions of the catalog share those that are equal.
    pub tables: Vec<Arc<TableEntry>>,
    /// The views and macros, in order of their creation.
    pub views: Vec<ViewEntry>,
    /// The summaries of the sources' indexes. A source may lack one; its root is then read instead.
    pub indexes: Arc<BTreeMap<SourceId, IndexSummary>>,
    /// The history that is retained, the snapshots, and the rules for archiving and indexing.
    pub lifecycle: Lifecycle,
    /// The whole catalog, if this one has only what a user may see. Only shared views read it; it is never stored.
    pub unrestricted: Option<Arc<Catalog>>,
}

/// A table.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TableEntry {
    /// Its number.
    pub id: TableId,
    /// The dataset to which it belongs.
    pub dataset: String,
    /// Its name, unique in the dataset.
    pub name: String,
    /// What its rows are.
    pub kind: TableKind,
    /// The contigs of its positions; a contig never changes its number.
    pub contigs: Contigs,
    /// Every tag that a load saw, ascending; each with its exact types, in the order in which the table met them.
    pub tags: Vec<(TagKey, Vec<TagType>)>,
    /// The loaded files, in order of their loads.
    pub sources: Vec<SourceSummary>,
    /// The columns of a table of rows, as they were brought; of variants, the fields of INFO and FORMAT that their
    /// files have; empty for other kinds.
    pub schema: SchemaRef,
    /// The reference that the table names, whose contigs it has, under all their names.
    pub reference: Option<TableId>,
}

/// What the rows of a table are.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TableKind {
    /// Alignment records: SAM, BAM, CRAM.
    Alignments,
    /// Variant records: VCF, BCF.
    Variants,
    /// Features: BED, GFF3, GTF.
    Features,
    /// Pieces of the sequences of a reference: FASTA.
    Sequences,
    /// Rows of any columns: sample sheets, results.
    Rows,
}

/// A named query, or a macro.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ViewEntry {
    /// The dataset to which it belongs.
    pub dataset: String,
    /// Its name, unique among the tables and views of the dataset.
    pub name: String,
    /// The query's text, or the statement that creates the macro.
    pub text: String,
}

impl ViewEntry {
    /// Ends the text of a view or macro that a restricted user wrote. As a comment, it passes through history and backups.
    pub const UNTRUSTED: &str = "\n-- SECURITY INVOKER";

    /// Whether the author may read all data, so that the text may run with more rights than its reader has.
    pub fn is_trusted(&self) -> bool {
        !self.text.ends_with(Self::UNTRUSTED)
    }

    /// Whether a restricted reader gets the rows of this entry, and neither its text nor its tables.
    pub fn is_shared(&self) -> bool {
        self.is_trusted() && !Self::defines_macro(&self.text)
    }

    /// Returns the name of the entry of a macro.
    pub fn name_of_macro(name: &str) -> String {
        format!("{name}()")
    }

    /// Whether the text of an entry is that of a macro; no query begins so.
    pub fn defines_macro(text: &str) -> bool {
        text.starts_with("CREATE ")
    }
}

/// A loaded file, as queries and plans need it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SourceSummary {
    /// Its number.
    pub id: SourceId,
    /// The name of the file.
    pub name: String,
    /// The format of the file, as `BAM`.
    pub format: String,
    /// The number of its records.
    pub records: u64,
    /// The bytes that it takes: the pages of its blocks.
    pub bytes: u64,
    /// When it was loaded, in milliseconds since 1970, UTC.
    pub loaded_at_ms: u64,
    /// xxh3-128 of its content: the same in a table means the same file. 0 for records that a query wrote.
    pub checksum: u128,
    /// The bytes of its index root, or of the chunk index of rows; [`SourceSummary::index_root_keys`] returns their keys.
    pub index_root_bytes: u32,
    /// The bytes of its [`SourceEntry`]; [`SourceSummary::entry_keys`] returns their keys.
    pub entry_bytes: u32,
    /// The samples, each once, in order of the header.
    pub samples: Vec<String>,
    /// The read groups, in order of the header.
    pub read_groups: Vec<ReadGroupEntry>,
}

/// A read group of a source: an `@RG` line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReadGroupEntry {
    /// `ID`.
    pub id: String,
    /// `SM`.
    pub sample: Option<String>,
}

impl SourceSummary {
    /// Returns the present names of the samples that the stored header of the source names.
    #[doc(hidden)]
    pub fn pseudonyms<'a>(&'a self, kind: TableKind, header: &'a [u8]) -> Pseudonyms<'a> {
        match kind {
            TableKind::Variants => Pseudonyms::of_variants(header, &self.samples),
            TableKind::Alignments => Pseudonyms::of_reads(header, |id| {
                self.read_groups.iter().find(|group| group.id == id)?.sample.as_deref()
            }),
            TableKind::Features | TableKind::Sequences | TableKind::Rows => Pseudonyms::default(),
        }
    }
}

impl Default for Catalog {
    /// The catalog of an empty data directory: the dataset `main`.
    fn default() -> Self {
        Self {
            version: 0,
            next_table: 1,
            next_source: 1,
            datasets: vec!["main".to_owned()],
            tables: Vec::new(),
            views: Vec::new(),
            indexes: Arc::default(),
            lifecycle: Lifecycle::default(),
            unrestricted: None,
        }
    }
}

impl Catalog {
    /// Returns a table by dataset and exact name.
    pub fn table(&self, dataset: &str, name: &str) -> Option<&TableEntry> {
        self.tables.iter().map(|table| &**table).find(|table| table.dataset == dataset && table.name == name)
    }

    /// Returns the table of variants whose calls are seen as `name`: `cohort` for `cohort_calls`.
    pub fn table_of_calls(&self, dataset: &str, name: &str) -> Option<&TableEntry> {
        let table = self.table(dataset, name.strip_suffix("_calls")?);
        table.filter(|table| table.kind == TableKind::Variants)
    }

    /// Returns a table by dataset and exact name, to change it.
    pub fn table_mut(&mut self, dataset: &str, name: &str) -> Option<&mut TableEntry> {
        let table = self.tables.iter_mut().find(|table| table.dataset == dataset && table.name == name);
        table.map(Arc::make_mut)
    }

    /// Returns a view by dataset and exact name.
    pub fn view(&self, dataset: &str, name: &str) -> Option<&ViewEntry> {
        self.views.iter().find(|view| view.dataset == dataset && view.name == name)
    }

    /// Whether this is the catalog of a user, who gets the rows of this view without access to its tables.
    pub fn is_shared_view(&self, dataset: &str, name: &str) -> bool {
        self.unrestricted.is_some() && self.view(dataset, name).is_some_and(ViewEntry::is_shared)
    }

    /// Whether a table or a view has this name.
    pub fn has_name(&self, dataset: &str, name: &str) -> bool {
        self.table(dataset, name).is_some() || self.view(dataset, name).is_some()
    }

    /// Returns the views, without the macros.
    pub fn named_queries(&self) -> impl Iterator<Item = &ViewEntry> {
        self.views.iter().filter(|view| !ViewEntry::defines_macro(&view.text))
    }

    /// Returns the reference that a table names, if it was not dropped.
    pub fn reference_of(&self, table: &TableEntry) -> Option<&Arc<TableEntry>> {
        self.tables.iter().find(|known| Some(known.id) == table.reference)
    }

    /// Returns the indexes of `CREATE INDEX` with their tables, without those of dropped tables.
    pub fn value_indexes(&self) -> impl Iterator<Item = (&Arc<TableEntry>, &ValueIndex)> {
        let indexes = self.lifecycle.value_indexes.iter();
        indexes.filter_map(|index| Some((self.tables.iter().find(|table| table.id == index.table)?, index)))
    }

    /// Adds an empty table; its number was never given before.
    ///
    /// Whether the name is free is for the caller to check.
    pub fn add_table(&mut self, dataset: &str, name: &str, kind: TableKind) -> &mut TableEntry {
        let id = TableId(self.next_table);
        self.next_table += 1;
        self.tables.push(Arc::new(TableEntry::new(id, dataset, name, kind)));
        Arc::make_mut(self.tables.last_mut().expect("a table was pushed"))
    }

    /// Adds a dataset, unless it exists.
    pub fn add_dataset(&mut self, name: &str) {
        if !self.datasets.iter().any(|known| known == name) {
            self.datasets.push(name.to_owned());
        }
    }

    /// Notes the summary of a source's index.
    pub fn note_index(&mut self, source: SourceId, summary: IndexSummary) {
        Arc::make_mut(&mut self.indexes).insert(source, summary);
    }

    /// Gives out the number of the next source.
    pub fn take_source_id(&mut self) -> SourceId {
        self.next_source += 1;
        SourceId(self.next_source - 1)
    }
}

impl TableEntry {
    /// An empty table.
    pub fn new(id: TableId, dataset: &str, name: &str, kind: TableKind) -> Self {
        Self {
            id,
            dataset: dataset.to_owned(),
            name: name.to_owned(),
            kind,
            contigs: Contigs::default(),
            tags: Vec::new(),
            sources: Vec::new(),
            schema: SchemaRef::new(Schema::empty()),
            reference: None,
        }
    }

    /// Returns the same table without sources.
    #[must_use]
    pub fn without_sources(&self) -> Self {
        let (contigs, tags, schema) = (self.contigs.clone(), self.tags.clone(), Arc::clone(&self.schema));
        Self {
            contigs,
            tags,
            schema,
            reference: self.reference,
            ..Self::new(self.id, &self.dataset, &self.name, self.kind)
        }
    }

    /// Gives the sources other numbers, in their order.
    pub fn renumber_sources(&mut self, ids: &[SourceId]) {
        let pairs = self.sources.iter_mut().zip(ids);
        let numbers = pairs.map(|(source, new)| (std::mem::replace(&mut source.id, *new).0, new.0)).collect();
        if self.kind == TableKind::Variants {
            self.schema = SchemaRef::new(variant::renumbered(&self.schema, &numbers));
        }
    }

    /// Returns the columns that a query sees. `is_raw` adds those from which files are written again: the tags of
    /// alignments as BAM has them, and the line of a variant or feature in its file.
    pub fn columns(&self, is_raw: bool) -> SchemaRef {
        let schema = match self.kind {
            TableKind::Alignments => alignment::schema(&self.tags, is_raw),
            TableKind::Features => feature::schema(),
            TableKind::Variants => variant::schema(&self.schema, false),
            TableKind::Sequences => return SchemaRef::new(sequence::schema()),
            TableKind::Rows => {
                let mut schema = Schema::clone(&self.schema);
                schema.metadata.retain(|key, _| !key.starts_with(COLUMN_METADATA_PREFIX));
                return SchemaRef::new(schema);
            }
        };
        SchemaRef::new(match is_raw {
            true => schema::with_export_columns(&schema, self.kind != TableKind::Alignments),
            false => schema,
        })
    }

    /// Returns the number of records of every source.
    pub fn records(&self) -> u64 {
        self.sources.iter().map(|source| source.records).sum()
    }

    /// Returns the columns of the calls of variants, which a query sees as a table of its own; `None` for other
    /// tables.
    pub fn call_columns(&self) -> Option<SchemaRef> {
        (self.kind == TableKind::Variants).then(|| SchemaRef::new(variant::schema(&self.schema, true)))
    }

    /// Adds the fields of a file of variants.
    pub fn merge_fields<'a>(&mut self, fields: impl IntoIterator<Item = &'a VariantField>) {
        self.schema = SchemaRef::new(variant::merged(&self.schema, fields));
    }

    /// Adds the fields of a source of variants, so that [`TableEntry::remove_source`] can restore their types.
    pub fn merge_fields_of(&mut self, source: SourceId, fields: &[VariantField]) {
        if self.sources.is_empty() {
            self.schema = SchemaRef::new(Schema::empty());
        }
        self.schema = SchemaRef::new(variant::with_source(&self.schema, source.0, fields));
    }

    /// Whether OR REPLACE may drop the table's sources: it is a plain table, or queries wrote all of its records.
    pub fn is_replaceable(&self) -> bool {
        self.kind == TableKind::Rows
            || (!self.sources.is_empty() && self.sources.iter().all(|source| source.checksum == 0))
    }

    /// Removes a source; returns whether the table had it.
    pub fn remove_source(&mut self, source: SourceId) -> bool {
        self.remove_sources(&[source].into()) > 0
    }

    /// Removes some sources; returns how many of them the table had.
    pub fn remove_sources(&mut self, sources: &BTreeSet<SourceId>) -> usize {
        let before = self.sources.len();
        self.sources.retain(|known| !sources.contains(&known.id));
        if self.kind == TableKind::Variants {
            let remaining: Vec<u32> = self.sources.iter().map(|known| known.id.0).collect();
            for source in sources {
                self.schema = SchemaRef::new(variant::without_source(&self.schema, source.0, &remaining));
            }
        }
        before - self.sources.len()
    }

    /// Adds the tags that a load saw: types that are new to the table come after those that it knows.
    pub fn merge_tags(&mut self, seen: impl IntoIterator<Item = (TagKey, TagType)>) {
        let mut seen: Vec<_> = seen.into_iter().collect();
        // Which of a load's records came first, nobody can say of a file that is sorted.
        seen.sort_by_key(|&(key, kind)| (key, TagShape::of(kind), kind));
        seen.into_iter().for_each(|(key, kind)| self.add_tag(key, kind));
    }

    /// Adds a type of a tag after those that are known.
    fn add_tag(&mut self, key: TagKey, kind: TagType) {
        let index = match self.tags.binary_search_by_key(&key, |(known, _)| *known) {
            Ok(index) => index,
            Err(index) => {
                self.tags.insert(index, (key, Vec::new()));
                index
            }
        };
        if let Some((_, kinds)) = self.tags.get_mut(index)
            && !kinds.contains(&kind)
        {
            kinds.push(kind);
        }
    }
}

impl TableKind {
    /// Every kind, in the order of the stored numbers.
    pub(crate) const ALL: [Self; 5] =
        [Self::Alignments, Self::Variants, Self::Features, Self::Sequences, Self::Rows];

    /// Returns the name that GQL uses.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Alignments => "alignments",
            Self::Variants => "variants",
            Self::Features => "features",
            Self::Sequences => "sequences",
            Self::Rows => "rows",
        }
    }

    /// Returns the table in which records of the kind are stored unless somebody names another.
    pub const fn usual_table(self) -> &'static str {
        match self {
            Self::Alignments => "reads",
            kind => kind.name(),
        }
    }
}

#[cfg(test)]
mod tests;

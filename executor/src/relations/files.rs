//! Files that a query reads directly.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    sync::Arc,
};

use datafusion::{
    common::{
        Result, plan_err,
        tree_node::{TreeNode as _, TreeNodeRecursion},
    },
    datasource::source_as_provider,
    logical_expr::{LogicalPlan, TableScan},
};
use genomdb_genome::{
    Interval, RegionSet,
    alignment::tag::{TagKey, TagType},
};
use genomdb_layout::catalog::TableEntry;
use genomdb_planner::table_functions::IntervalNode;
use parking_lot::Mutex;

use super::{assumed_tags::AssumedTags, table::StoredTable};
use crate::dataset::files::FileTable;

/// Opens files for queries.
pub trait Files: fmt::Debug + Send + Sync {
    /// Opens the file, or the files, of an address as one table. Blocks.
    ///
    /// # Errors
    ///
    /// If they cannot be read, or the user may not read them.
    fn open(&self, address: &str) -> Result<Arc<dyn FileTable>>;

    /// Opens a FASTA whose sequences are read in part. Blocks.
    ///
    /// # Errors
    ///
    /// If it cannot be read, or the user may not read it.
    fn sequences(&self, address: &str) -> Result<Arc<dyn Sequences>>;

    /// Returns the error of a statement that was stopped while it is planned.
    fn interruption(&self) -> Option<datafusion::common::DataFusionError> {
        None
    }
}

/// The sequences of a file. All methods may block.
pub trait Sequences: fmt::Debug + Send + Sync {
    /// Returns the name of a sequence, if there is one of this name.
    fn named(&self, name: &str) -> Option<&str>;

    /// Returns the bases of a sequence in an interval, as far as it goes.
    ///
    /// # Errors
    ///
    /// If there is no such sequence, or the file cannot be read.
    fn letters(&self, name: &str, interval: Interval) -> Result<String>;
}

/// Refuses every file.
#[derive(Debug)]
pub(crate) struct NoFiles;

impl Files for NoFiles {
    fn open(&self, address: &str) -> Result<Arc<dyn FileTable>> {
        plan_err!("`{address}`: files cannot be queried here")
    }

    fn sequences(&self, address: &str) -> Result<Arc<dyn Sequences>> {
        plan_err!("`{address}`: files cannot be queried here")
    }
}

/// The files of a restricted user: none, as those of the server may hold what the grants hide.
#[derive(Debug)]
pub(crate) struct ForbiddenFiles(pub(crate) Arc<dyn Files>);

impl Files for ForbiddenFiles {
    fn open(&self, address: &str) -> Result<Arc<dyn FileTable>> {
        plan_err!("`{address}`: a restricted user cannot query files; upload the file into a table")
    }

    fn sequences(&self, address: &str) -> Result<Arc<dyn Sequences>> {
        plan_err!("unknown reference `{address}`")
    }

    fn interruption(&self) -> Option<datafusion::common::DataFusionError> {
        self.0.interruption()
    }
}

/// The files that one query names.
#[derive(Debug)]
pub(crate) struct QueryFiles {
    pub(crate) files: Arc<dyn Files>,
    /// The tags that the query and its views name; `None` if they cannot read any.
    named_tags: Mutex<Option<BTreeSet<TagKey>>>,
    opened: Mutex<BTreeMap<String, OpenedFile>>,
}

/// Files that a query names, with the table as far as it is known.
#[derive(Clone, Debug)]
pub(crate) struct OpenedFile {
    pub(crate) table: Arc<dyn FileTable>,
    pub(crate) entry: Arc<TableEntry>,
    /// Whether the tags are only those that the query names, in types that are guessed.
    is_guess: bool,
}

impl OpenedFile {
    /// Whether a table has all tags of the guess, which are those that the query names.
    pub(super) fn names_only_tags_of(&self, table: &TableEntry) -> bool {
        self.entry.tags.iter().all(|(key, _)| table.tags.iter().any(|(own, _)| own == key))
    }

    /// Adds tags to those that a search has `found`, until the query's tags are among them. A tag that only other files or
    /// regions have is NULL, not unknown.
    fn with_tags_elsewhere(
        &self,
        mut found: Arc<TableEntry>,
        searched: &Searched,
    ) -> Result<Arc<TableEntry>> {
        let (count, regions) = (found.sources.len(), searched.regions.as_ref());
        let mut search = |further: &dyn Fn() -> Result<Arc<TableEntry>>| -> Result<()> {
            if !self.names_only_tags_of(&found) {
                let more = further()?;
                let tags = more.tags.iter().flat_map(|(key, kinds)| kinds.iter().map(|kind| (*key, *kind)));
                Arc::make_mut(&mut found).merge_tags(tags);
            }
            Ok(())
        };
        if let Some(sources) = &searched.sources {
            let others = Vec::from_iter((0..count).filter(|own| sources.binary_search(own).is_err()));
            self.table.searching(&others).map_or(Ok(()), |others| search(&|| others.surveyed(regions)))?;
        }
        // Beyond the regions, only the first alignments are read: a misspelled tag must not cost the whole file.
        if regions.is_some() {
            search(&|| self.table.with_first_tags())?;
        }
        Ok(found)
    }
}

impl QueryFiles {
    pub(crate) fn new(files: Arc<dyn Files>) -> Self {
        Self { files, named_tags: Mutex::default(), opened: Mutex::default() }
    }

    pub(crate) fn expect_tags(&self, names: &BTreeSet<String>) {
        let keys = names.iter().filter_map(|name| name.as_bytes().first_chunk::<2>());
        let keys = keys.filter(|key| key.iter().all(u8::is_ascii_alphanumeric)).map(|key| TagKey(*key));
        self.named_tags.lock().get_or_insert_default().extend(keys);
    }

    /// Whether the query may read tags, so that a wrong guess can make it invalid.
    pub(crate) fn expects_tags(&self) -> bool {
        self.named_tags.lock().is_some()
    }

    /// Opens files, unless the query has named them before.
    pub(crate) fn open(&self, address: &str) -> Result<OpenedFile> {
        if let Some(opened) = self.opened.lock().get(address) {
            return Ok(opened.clone());
        }
        let table = self.files.open(address)?;
        let (mut entry, is_known) = table.entry();
        if !is_known {
            let named = self.named_tags.lock().clone().unwrap_or_default();
            Arc::make_mut(&mut entry)
                .merge_tags(named.into_iter().map(|key| (key, TagType::Single(usual_type(key)))));
        }
        let opened = OpenedFile { table, entry, is_guess: !is_known };
        self.opened.lock().insert(address.to_owned(), opened.clone());
        Ok(opened)
    }

    /// Tells whether a plan may lack tags of alignments.
    pub(crate) fn has_guesses(&self) -> bool {
        self.opened.lock().values().any(|opened| opened.is_guess)
    }

    /// Finds the tags of the alignments whose tags a query reads; returns whether it must be planned anew. `plan` is
    /// its optimised plan, if the guessed tags allow one.
    ///
    /// `has_raw_tags` tells that all tags are read as they appear in the file, whatever they are. With `assumed`, the
    /// first alignments may stand for all.
    pub(crate) fn survey(
        &self,
        plan: Option<&LogicalPlan>,
        has_raw_tags: bool,
        assumed: Option<&AssumedTags>,
    ) -> Result<bool> {
        let mut wanted: BTreeMap<String, Searched> = BTreeMap::new();
        let mut opened = self.opened.lock();
        let mut implied = plan.map(implied_tags).transpose()?.unwrap_or_default();
        implied.retain(|(address, _)| opened.get(address).is_some_and(|opened| opened.is_guess));
        match plan {
            None => wanted.extend(opened.keys().map(|address| (address.clone(), Searched::default()))),
            Some(plan) => {
                plan.apply_with_subqueries(|node| {
                    if let LogicalPlan::TableScan(scan) = node
                        && let Some((address, part)) = tags_read_by(scan)?
                    {
                        // Of several scans of a file, one may need the tags that another does not.
                        let part = if wanted.contains_key(&address) { Searched::default() } else { part };
                        wanted.insert(address, part);
                    }
                    Ok(TreeNodeRecursion::Continue)
                })?;
            }
        }
        let mut is_new = false;
        for (address, opened) in opened.iter_mut().filter(|(_, opened)| opened.is_guess) {
            opened.is_guess = false;
            let is_enough = plan.is_some() && has_raw_tags && opened.entry.tags.is_empty();
            let Some(searched @ Searched { regions, sources }) = wanted.get(address).filter(|_| !is_enough)
            else {
                continue;
            };
            let narrow = sources.as_ref().and_then(|sources| opened.table.searching(sources));
            let chosen =
                OpenedFile { table: narrow.unwrap_or_else(|| Arc::clone(&opened.table)), ..opened.clone() };
            let first = match plan.zip(assumed).filter(|_| regions.is_none()) {
                Some((plan, assumed)) => assumed.assume(plan, &chosen)?,
                None => None,
            };
            let found = first.map_or_else(|| chosen.table.surveyed(regions.as_ref()), Ok)?;
            opened.entry = opened.with_tags_elsewhere(found, searched)?;
            is_new = true;
        }
        for (address, key) in implied {
            let lacks = |opened: &&mut OpenedFile| opened.entry.tags.iter().all(|(own, _)| *own != key);
            if let Some(opened) = opened.get_mut(&address).filter(lacks) {
                Arc::make_mut(&mut opened.entry).merge_tags([(key, TagType::Single(b'i'))]);
                is_new = true;
            }
        }
        Ok(is_new)
    }
}

/// The part of some files whose tags a query needs; by default all.
#[derive(Default)]
struct Searched {
    regions: Option<RegionSet>,
    sources: Option<Vec<usize>>,
}

/// Returns the address of the files that a scan reads, and its part of them, if it reads tags of alignments there.
fn tags_read_by(scan: &TableScan) -> Result<Option<(String, Searched)>> {
    let provider = source_as_provider(&scan.source)?;
    let Some((address, table)) = provider.downcast_ref::<StoredTable>().and_then(StoredTable::files) else {
        return Ok(None);
    };
    let is_tags = |index: usize| scan.source.schema().field(index).name() == "tags";
    let of_output = match &scan.projection {
        Some(columns) => columns.iter().any(|index| is_tags(*index)),
        None => true,
    };
    let of_filter = || {
        let columns = scan.filters.iter().flat_map(|filter| filter.column_refs());
        columns.into_iter().any(|column| column.name == "tags")
    };
    if !of_output && !of_filter() {
        return Ok(None);
    }
    let (regions, sources) = (table.pruning(&scan.filters)?.regions, table.passing_sources(&scan.filters)?);
    Ok(Some((address.to_owned(), Searched { regions, sources })))
}

/// Returns the tags that table functions read, with the addresses of their files. Their type is known, so no file is
/// searched for them.
fn implied_tags(plan: &LogicalPlan) -> Result<Vec<(String, TagKey)>> {
    let mut found = Vec::new();
    plan.apply_with_subqueries(|node| {
        let LogicalPlan::Extension(extension) = node else { return Ok(TreeNodeRecursion::Continue) };
        let tags =
            extension.node.as_any().downcast_ref::<IntervalNode>().map_or(&[][..], |own| own.spec().tags);
        let Some(reads) = node.inputs().first().copied().filter(|_| !tags.is_empty()) else {
            return Ok(TreeNodeRecursion::Continue);
        };
        reads.apply(|below| {
            if let LogicalPlan::TableScan(scan) = below
                && let Some((address, _)) =
                    source_as_provider(&scan.source)?.downcast_ref().and_then(StoredTable::files)
            {
                found
                    .extend(tags.iter().filter_map(|key| {
                        Some((address.to_owned(), TagKey(*key.as_bytes().first_chunk()?)))
                    }));
            }
            Ok(TreeNodeRecursion::Continue)
        })
    })?;
    Ok(found)
}

/// Returns the type that the specification of tags gives one, as far as a query can tell it from a number.
const fn usual_type(key: TagKey) -> u8 {
    match &key.0 {
        b"BC" | b"BQ" | b"BZ" | b"CB" | b"CC" | b"CO" | b"CQ" | b"CR" | b"CS" | b"CT" | b"CY" | b"E2"
        | b"FS" | b"LB" | b"MC" | b"MD" | b"MI" | b"MM" | b"OA" | b"OC" | b"OQ" | b"OX" | b"PG" | b"PT"
        | b"PU" | b"Q2" | b"QT" | b"QX" | b"R2" | b"RG" | b"RX" | b"SA" | b"U2" | b"UB" | b"UR" | b"UY"
        | b"XA" => b'Z',
        _ => b'i',
    }
}

//! Files as tables. The crates above open them; a scan treats them as any table.

use std::{collections::BTreeSet, fmt, sync::Arc};

use arrow::array::StringArray;
use datafusion::common::{Result, plan_err};
use genomdb_genome::{RegionSet, alignment::tag::TagKey};
use genomdb_layout::{
    block::{BlockReader, Field, PartRows, RowRanges},
    catalog::{SourceSummary, TableEntry},
    rows::KeepBlocks,
};
use genomdb_planner::Warnings;

/// A function that makes the rows of a part of a file, on any thread.
pub type FilePart = Box<dyn FnOnce() -> Result<PartRows> + Send>;

/// The parts of files in their order, each with the index of its file.
pub type FileParts = Box<dyn Iterator<Item = Result<(usize, FilePart)>> + Send>;

/// Files as a table. All methods may block.
pub trait FileTable: fmt::Debug + Send + Sync {
    /// Returns the table that a load of the files would make, and whether all of its columns are known: the tags of
    /// alignments may not be.
    fn entry(&self) -> (Arc<TableEntry>, bool);

    /// Returns the headers of the files.
    fn headers(&self) -> Vec<Vec<u8>>;

    /// Returns the table with the tags of its alignments in `regions`, or of all.
    ///
    /// # Errors
    ///
    /// If a file cannot be read.
    fn surveyed(&self, regions: Option<&RegionSet>) -> Result<Arc<TableEntry>>;

    /// Returns the table with the tags of at least its first alignments.
    ///
    /// # Errors
    ///
    /// If a file cannot be read.
    fn with_first_tags(&self) -> Result<Arc<TableEntry>> {
        self.surveyed(None)
    }

    /// Returns the same table, but one that searches only some of its files for tags, if it can.
    fn searching(&self, _: &[usize]) -> Option<Arc<dyn FileTable>> {
        None
    }

    /// Returns the table with all types of some tags, if a scan after [`FileTable::with_first_tags`] has found these.
    fn with_scanned_tags(&self, _: &[TagKey]) -> Option<Arc<TableEntry>> {
        None
    }

    /// Returns the same table, but one that reports the bytes of its files as they are read, if it can.
    #[doc(hidden)]
    fn reporting(&self, _: Arc<dyn Fn(u64) + Send + Sync>) -> Option<Arc<dyn FileTable>> {
        None
    }

    /// Says how the files are read for rows in `regions`.
    fn access(&self, regions: Option<&RegionSet>) -> String;

    /// Whether each file has a current index, and so is sorted.
    fn is_indexed(&self) -> bool {
        false
    }

    /// Reads the rows that may be in `regions`, or all. Those with coordinates have the `fields` only.
    fn read(&self, fields: &BTreeSet<Field>, regions: Option<&RegionSet>) -> FileParts;

    /// Reads as [`FileTable::read`] does, and reports where the files depart from their specification. Row groups
    /// that are not to be kept need not be read.
    fn read_with_warnings(
        &self,
        fields: &BTreeSet<Field>,
        (regions, _): (Option<&RegionSet>, Option<KeepBlocks>),
        _: Warnings,
    ) -> FileParts {
        self.read(fields, regions)
    }

    /// As [`FileTable::read_with_warnings`], for the files at some positions, which ascend. With the fields comes
    /// whether the column `tags` is read as a whole.
    fn read_sources(
        &self,
        sources: Vec<usize>,
        (fields, _): (&BTreeSet<Field>, bool),
        wanted: (Option<&RegionSet>, Option<KeepBlocks>),
        warnings: Warnings,
    ) -> FileParts {
        let parts = self.read_with_warnings(fields, wanted, warnings);
        Box::new(
            parts
                .filter(move |part| !part.as_ref().is_ok_and(|(own, _)| sources.binary_search(own).is_err())),
        )
    }
}

type OpenTable = dyn Fn(Arc<TableEntry>) -> Arc<dyn FileTable> + Send + Sync;

/// A function that returns the files of a linked table, without opening them.
#[derive(Clone, derive_more::Debug)]
#[debug("OpenLinked")]
pub struct OpenLinked(pub(crate) Arc<OpenTable>);

impl OpenLinked {
    /// Wraps the function.
    pub fn new(open: impl Fn(Arc<TableEntry>) -> Arc<dyn FileTable> + Send + Sync + 'static) -> Self {
        Self(Arc::new(open))
    }
}

/// A function that returns rows of a block, which are variants or features, as the lines of their file.
pub type LinesOf = fn(&TableEntry, &SourceSummary, &BlockReader, &RowRanges) -> Result<StringArray>;

/// Refuses every block.
pub(crate) fn no_lines(
    _: &TableEntry,
    source: &SourceSummary,
    _: &BlockReader,
    _: &RowRanges,
) -> Result<StringArray> {
    plan_err!("records of `{}` cannot be written here", source.name)
}

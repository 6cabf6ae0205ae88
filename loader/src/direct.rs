//! Files that queries read directly. Their records go the way of a load up to its blocks, which have only the
//! columns that the query reads and are never stored, so that a file gives the same results as its table.

mod data_file;
mod first_bytes;
mod index;
mod link;
mod linked;
mod location;
mod parts;
mod remote;
mod tags;

use std::{
    collections::{BTreeSet, HashMap},
    sync::{Arc, OnceLock},
};

use arrow_array::{RecordBatch, StringArray};
use arrow_schema::{DataType, FieldRef, Schema};
use genomdb_formats::{Format, ReadOptions};
use genomdb_genome::{RegionSet, alignment::tag::TagKey};
use genomdb_layout::{
    block::{Field, PartRows},
    catalog::{SourceSummary, TableEntry, TableKind},
    key::TableId,
    rows::KeepBlocks,
};

use crate::{Config, Database, LoadError, PathCheck, load::LoadSettings};
use data_file::DataFile;
pub use link::{LinkRequest, Linked, link};
pub use linked::{FindFile, LinkedTable};
pub use location::{Fetch, FileLocation, RemoteFile};
pub use parts::{FilePart, FileParts};

/// Tells whether the query for which files are read was stopped.
pub type Stopped = Arc<dyn Fn() -> bool + Send + Sync>;

/// Receives the warnings of a file that a query reads; the same one may come several times.
pub type OnWarning = Arc<dyn Fn(String) + Send + Sync>;

/// Receives the number of further bytes that a query has read of its files.
#[doc(hidden)]
pub type OnBytes = Arc<dyn Fn(u64) + Send + Sync>;

/// The options for opening files as a table.
#[derive(Clone, Default)]
#[non_exhaustive]
pub struct FileOptions {
    /// The properties of the files that are given, and not detected.
    pub read: ReadOptions,
    /// Whether tabular files get a last column `source`, with the name of each file.
    pub has_source: bool,
    /// Decides which files the headers of local ones may name; by default any.
    pub check: Option<PathCheck>,
}

impl FileOptions {
    /// Returns the settings with which a file is read. The header of a remote one may name no local file.
    fn settings(&self, database: &Database, config: &Config, location: &FileLocation) -> LoadSettings {
        let check = matches!(location, FileLocation::Here(_))
            .then(|| self.check.clone().unwrap_or_else(|| Arc::new(|_| true)));
        LoadSettings::to_read(database, config, self.read.clone(), check)
    }
}

/// Files of one kind as a table.
#[derive(derive_more::Debug)]
pub struct FileTable {
    /// The table that a load of the files would make, with its tags unless these are alignments.
    entry: Arc<TableEntry>,
    /// The same with the tags of all alignments, once they were looked for.
    surveyed: OnceLock<Arc<TableEntry>>,
    files: Vec<Arc<DataFile>>,
    /// Those that are searched for tags.
    searched: Vec<Arc<DataFile>>,
    /// The column that is added to those of tabular files.
    source: Option<FieldRef>,
    #[debug(skip)]
    on_bytes: OnBytes,
}

impl FileTable {
    /// Opens files as the table `name`. Those whose headers do not tell their contigs or columns are read once for
    /// these.
    ///
    /// # Errors
    ///
    /// If a file cannot be read or is damaged, or they are of several kinds or do not fit together.
    #[doc(hidden)]
    pub fn open_files(
        name: &str,
        locations: Vec<FileLocation>,
        database: &Database,
        config: &Config,
        stopped: &Stopped,
        options: &FileOptions,
    ) -> Result<Self, LoadError> {
        let (mut table, mut files) = (None::<TableEntry>, Vec::with_capacity(locations.len()));
        for location in locations {
            let schema = table.as_ref().filter(|table| table.kind == TableKind::Rows);
            let settings = options.settings(database, config, &location);
            let mut file =
                DataFile::open(location, settings, stopped, schema.map(|table| table.schema.clone()))?;
            let entry = table.get_or_insert_with(|| TableEntry::new(TableId(0), "", name, file.kind()));
            if entry.kind != file.kind() {
                let first = files.first().map(DataFile::name).unwrap_or_default();
                return Err(LoadError::SeveralKinds {
                    files: [first, file.name()],
                    kinds: [entry.kind, file.kind()],
                });
            }
            file.join(entry)?;
            files.push(file);
        }
        let mut entry = table.ok_or_else(|| LoadError::NoFile { name: name.to_owned() })?;
        // A column for which no tabular file has a value is one of strings.
        if files
            .first()
            .is_some_and(|first| !matches!(first.format, Format::Parquet | Format::Arrow | Format::Json))
            && entry.kind == TableKind::Rows
        {
            let fields = entry.schema.fields().iter().map(|field| match field.data_type() {
                DataType::Null => Arc::new(field.as_ref().clone().with_data_type(DataType::Utf8)),
                _ => Arc::clone(field),
            });
            entry.schema = Arc::new(Schema::new(fields.collect::<Vec<_>>()));
        }
        files.iter_mut().for_each(|file| file.adopt(&entry.schema));
        let names = distinct_names(&files.iter().map(DataFile::name).collect::<Vec<_>>());
        entry.sources.iter_mut().zip(names).for_each(|(source, name)| source.name = name);
        let files = Vec::from_iter(files.into_iter().map(Arc::new));
        let lacks_source = entry.kind == TableKind::Rows && entry.schema.index_of("source").is_err();
        let source = (options.has_source && lacks_source)
            .then(|| Arc::new(arrow_schema::Field::new("source", DataType::Utf8, false)));
        if let Some(source) = &source {
            entry.schema = Arc::new(with_field(&entry.schema, source));
        }
        let (entry, on_bytes) = (Arc::new(entry), Arc::new(drop));
        Ok(Self { entry, surveyed: OnceLock::new(), searched: files.clone(), files, source, on_bytes })
    }

    /// Returns the same table, but one that searches only the files at some positions for tags.
    #[must_use]
    pub fn searching(&self, sources: &[usize]) -> Self {
        let searched = sources.iter().filter_map(|source| self.files.get(*source).cloned()).collect();
        Self { surveyed: OnceLock::new(), searched, ..self.reporting(Arc::clone(&self.on_bytes)) }
    }

    /// Returns the same table, but one that reports the bytes which it reads.
    #[doc(hidden)]
    #[must_use]
    pub fn reporting(&self, on_bytes: OnBytes) -> Self {
        Self {
            entry: Arc::clone(&self.entry),
            surveyed: self.surveyed.clone(),
            files: self.files.clone(),
            searched: self.searched.clone(),
            source: self.source.clone(),
            on_bytes,
        }
    }

    /// Returns the table, and whether all of its columns are known: the tags of alignments appear in no header.
    pub fn entry(&self) -> (&Arc<TableEntry>, bool) {
        match self.surveyed.get() {
            Some(entry) => (entry, true),
            None => (&self.entry, self.entry.kind != TableKind::Alignments),
        }
    }

    /// Whether a file has got an index since it was opened. Blocks.
    pub fn has_new_index(&self) -> bool {
        self.files.iter().any(|file| file.has_new_index())
    }

    /// Returns the headers as they appear in the files.
    pub fn headers(&self) -> Vec<Vec<u8>> {
        self.files.iter().map(|file| file.header.text.clone()).collect()
    }

    /// Returns the table with the tags of its alignments in `regions`, or of all, for which they are read.
    ///
    /// # Errors
    ///
    /// If a file cannot be read or is damaged, or the query was stopped.
    pub fn surveyed(
        &self,
        regions: Option<&RegionSet>,
        stopped: &Stopped,
    ) -> Result<Arc<TableEntry>, LoadError> {
        if let (entry, true) = self.entry() {
            return Ok(Arc::clone(entry));
        }
        let mut entry = TableEntry::clone(&self.entry);
        for file in &self.searched {
            entry.merge_tags(file.tags(regions, stopped)?);
        }
        let entry = Arc::new(entry);
        Ok(match regions {
            None => Arc::clone(self.surveyed.get_or_init(|| entry)),
            Some(_) => entry,
        })
    }

    /// Returns the table with the tags of the first alignments of each file. Scans that follow note the types of the tags
    /// that they read, for [`FileTable::with_scanned_tags`].
    ///
    /// # Errors
    ///
    /// As [`FileTable::surveyed`].
    pub fn with_first_tags(&self, stopped: &Stopped) -> Result<Arc<TableEntry>, LoadError> {
        let mut entry = TableEntry::clone(&self.entry);
        for file in &self.searched {
            entry.merge_tags(file.first_tags(stopped)?);
        }
        Ok(Arc::new(entry))
    }

    /// Returns the table with all types of some tags, if scans have found these.
    pub fn with_scanned_tags(&self, keys: &[TagKey]) -> Option<Arc<TableEntry>> {
        let mut entry = TableEntry::clone(&self.entry);
        for file in &self.searched {
            entry.merge_tags(file.tags.scanned(keys)?);
        }
        Some(Arc::new(entry))
    }

    /// Describes how each file is read for rows in `regions`: by its index, or as a whole.
    pub fn access(&self, regions: Option<&RegionSet>) -> String {
        let mut found: Vec<String> = self.files.iter().map(|file| file.access(regions)).collect();
        found.dedup();
        match found.as_slice() {
            [] | [_] => found.concat(),
            [first, others @ ..] => format!("{first} and {} more", others.len()),
        }
    }

    /// Whether each file has an index that is not older than it.
    pub fn is_indexed(&self) -> bool {
        self.files.iter().all(|file| file.is_indexed())
    }

    /// Reads the records that may be in `regions`, or all, in the order of the files; blocks of them have the columns
    /// that `fields` need.
    pub fn read(&self, fields: &BTreeSet<Field>, regions: Option<&RegionSet>) -> FileParts {
        self.read_with_warnings(fields, (regions, None), Arc::new(drop))
    }

    /// Reads as [`FileTable::read`] does, and reports what a load of the same records would warn of. Of a
    /// Parquet file, only the row groups to `keep` are read.
    pub fn read_with_warnings(
        &self,
        fields: &BTreeSet<Field>,
        wanted: (Option<&RegionSet>, Option<KeepBlocks>),
        warn: OnWarning,
    ) -> FileParts {
        self.read_sources((0..self.files.len()).collect(), fields, wanted, warn)
    }

    /// As [`FileTable::read_with_warnings`], for the files at some positions.
    pub fn read_sources(
        &self,
        sources: Vec<usize>,
        fields: &BTreeSet<Field>,
        (regions, keep): (Option<&RegionSet>, Option<KeepBlocks>),
        warn: OnWarning,
    ) -> FileParts {
        let files =
            sources.into_iter().filter_map(|source| Some((source, Arc::clone(self.files.get(source)?))));
        let (files, fields, regions) = (Vec::from_iter(files), fields.clone(), regions.cloned());
        let (entry, column, reports) =
            (Arc::clone(&self.entry), self.source.clone(), (warn, Arc::clone(&self.on_bytes)));
        let parts = files.into_iter().flat_map(move |(source, file)| {
            let parts = parts::open(&file, &fields, (regions.as_ref(), keep.as_ref()), reports.clone());
            let parts = parts.unwrap_or_else(|error| Box::new(std::iter::once(Err(error))));
            let named = column
                .clone()
                .zip(entry.sources.get(source).map(|source: &SourceSummary| source.name.clone()));
            parts.map(move |part| match named.clone() {
                Some((column, name)) => Ok((source, with_source(part?, column, name))),
                None => Ok((source, part?)),
            })
        });
        Box::new(parts)
    }
}

fn with_field(schema: &Schema, field: &FieldRef) -> Schema {
    let fields: Vec<_> = schema.fields().iter().chain([field]).cloned().collect();
    Schema::new_with_metadata(fields, schema.metadata().clone())
}

/// Adds a column with the name of their file to some rows.
fn with_source(part: FilePart, column: FieldRef, name: String) -> FilePart {
    Box::new(move || match part()? {
        PartRows::Batch(batch) => {
            let mut columns = batch.columns().to_vec();
            columns.push(Arc::new(StringArray::new_repeated(name, batch.num_rows())));
            let batch = RecordBatch::try_new(Arc::new(with_field(&batch.schema(), &column)), columns);
            Ok(PartRows::Batch(
                batch.expect("the new column has the type of its field, and a value for each row"),
            ))
        }
        blocks @ PartRows::Blocks(_) => Ok(blocks),
    })
}

/// Returns the names of files as sources: each with as many directories as tell it from the others.
fn distinct_names(paths: &[String]) -> Vec<String> {
    fn last(path: &str, segments: usize) -> &str {
        let slash = path.rmatch_indices('/').nth(segments - 1);
        slash.and_then(|(offset, _)| path.get(offset + 1..)).unwrap_or(path)
    }
    let mut names: Vec<Option<&str>> = vec![None; paths.len()];
    for segments in 1..=paths.iter().map(|path| path.matches('/').count() + 1).max().unwrap_or(0) {
        let mut counts: HashMap<&str, usize> = HashMap::new();
        paths.iter().for_each(|path| *counts.entry(last(path, segments)).or_default() += 1);
        for (name, path) in names.iter_mut().zip(paths) {
            *name = name.or_else(|| Some(last(path, segments)).filter(|name| counts.get(name) == Some(&1)));
        }
    }
    names.into_iter().zip(paths).map(|(name, path)| name.unwrap_or(path).to_owned()).collect()
}

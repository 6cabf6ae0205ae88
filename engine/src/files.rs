//! Files that statements name: who may read which, and those that are open.

mod bucket;
mod client;
mod credentials;
mod download;
mod linked;
mod listing;
mod objects;
mod pipes;
mod refusal;
mod remote_url;
mod request;
#[cfg(feature = "distributed")]
pub(crate) mod sent;
mod store;
mod transport;
mod upload;
mod variables;
mod web_client;

use std::{
    collections::HashMap,
    io,
    path::{Path, PathBuf},
    sync::Arc,
    time::SystemTime,
};

use arrow::array::StringArray;
use datafusion::error::{DataFusionError, Result};
use genomdb_executor::{FileParts, FileTable, Files, Sequences};
use genomdb_formats::{FastaFile, FormatError, Source};
use genomdb_genome::{Interval, RegionSet};
use genomdb_layout::{
    block::{BlockReader, Field, RowRanges},
    catalog::{SourceSummary, TableEntry},
    rows::KeepBlocks,
};
use genomdb_loader::{Database, FileLocation, FileOptions, LoadError, PathCheck, Stopped};
use genomdb_planner::{FileCall, Warning, WarningCode, Warnings};
use parking_lot::Mutex;

use crate::{Interruption, QueryError};
pub(crate) use bucket::{open_bucket, open_location};
pub(crate) use genomdb_loader::{is_url, redacted};
use remote_url::RemoteUrl;
pub(crate) use remote_url::escaped;
pub(crate) use request::Request;
pub(crate) use upload::Upload;
use web_client::AllowList;

/// The most tables of files that stay open.
const TABLES_MAX: usize = 64;

/// The files that queries may read, on this machine and on others.
#[derive(Clone, derive_more::Debug)]
#[debug("DataFiles {{ allowed: {allowed:?}, .. }}")]
pub(crate) struct DataFiles {
    database: Database,
    config: genomdb_loader::Config,
    allowed: AllowList,
    /// On a worker: the files that came with its query.
    sent: Arc<[FileLocation]>,
    opened: Arc<Mutex<HashMap<Key, Arc<genomdb_loader::FileTable>>>>,
    pipes: pipes::Pipes,
    /// Why the query was stopped for which files are opened, if it was.
    interruption: Arc<dyn Fn() -> Option<Interruption> + Send + Sync>,
}

/// Identifies open files: their name in the query, the allow-list under which they were opened, and their versions.
type Key = (String, AllowList, Vec<Stamp>);

/// A file as it was when it was opened.
#[derive(PartialEq, Eq, Hash)]
struct Stamp {
    location: String,
    size: u64,
    changed: Option<SystemTime>,
    version: Option<String>,
}

impl Stamp {
    /// Returns `None` if a change of the file could go unnoticed.
    fn new(file: &FileLocation) -> Option<Self> {
        let (changed, version) = (file.changed(), file.version().map(str::to_owned));
        (changed.is_some() || version.is_some()).then(|| Self {
            location: file.address(),
            size: file.size(),
            changed,
            version,
        })
    }
}

impl DataFiles {
    pub(crate) fn new(database: Database, config: genomdb_loader::Config) -> Self {
        Self {
            database,
            config,
            allowed: None,
            sent: Arc::default(),
            opened: Arc::default(),
            pipes: pipes::Pipes::default(),
            interruption: Arc::new(|| None),
        }
    }

    /// The files of some directories.
    #[must_use]
    pub(crate) fn within(&self, folders: &[PathBuf]) -> Self {
        Self { allowed: Some(folders.into()), ..self.clone() }
    }

    /// The same files for a query, which can be stopped while they are opened.
    #[must_use]
    pub(crate) fn until(&self, interruption: Arc<dyn Fn() -> Option<Interruption> + Send + Sync>) -> Self {
        Self { interruption, ..self.clone() }
    }

    /// Returns the error of reading files for a query.
    fn failed(&self, error: LoadError) -> DataFusionError {
        (self.interruption)().map_or_else(|| external(error), Into::into)
    }

    fn stopped(&self) -> Stopped {
        let interruption = Arc::clone(&self.interruption);
        Arc::new(move || interruption().is_some())
    }

    /// Returns the files that an address names, in the order of their names. Blocks.
    fn find(&self, address: &str) -> Result<Vec<FileLocation>> {
        if let Some(file) = self.sent.iter().find(|file| file.address() == address) {
            return Ok(vec![file.clone()]);
        }
        let unreadable = |source| external(FormatError::Io { file: redacted(address).into(), source });
        if is_url(address) {
            if !self.allows_url(address) {
                return Err(external(denied(address)));
            }
            return RemoteUrl::parse(address)
                .and_then(|url| objects::find(url, &self.allowed))
                .map_err(unreadable);
        }
        if self.allowed.is_none()
            && let Some(copy) = self.pipes.find(address, &self.stopped()).map_err(unreadable)?
        {
            return Ok(vec![copy]);
        }
        let path = Path::new(address);
        if self.allowed.is_none() && looks_like_region(address) && !path.try_exists().unwrap_or(true) {
            let advice = "no such file; write region => '…', or a query with WHERE interval INTERSECTS '…'";
            return Err(unreadable(io::Error::new(io::ErrorKind::NotFound, advice)));
        }
        let mut paths = vec![path.to_owned()];
        if !path.try_exists().unwrap_or(false) && address.contains(['*', '?', '[']) {
            let found = glob::glob(address).map_err(|error| unreadable(io::Error::other(error)))?;
            paths = found.filter_map(std::result::Result::ok).filter(|path| path.is_file()).collect();
        }
        // The error does not tell whether a file exists outside of the allowed directories.
        let paths: Option<Vec<_>> =
            paths.iter().map(|path| readable(&self.allowed, path).map(FileLocation::Here)).collect();
        paths
            .filter(|paths| self.allowed.is_none() || !paths.is_empty())
            .ok_or_else(|| external(denied(address)))
    }

    /// Checks the path of a local file that an option names.
    pub(crate) fn check(&self, path: &str) -> std::result::Result<PathBuf, QueryError> {
        readable(&self.allowed, Path::new(path)).ok_or_else(|| denied(path))
    }

    /// Checks the directory or the URL of an attachment. Blocks.
    pub(crate) fn check_location(&self, address: &str) -> std::result::Result<(), QueryError> {
        let is_within = |folders: &Arc<[PathBuf]>| {
            let (path, mut folders) =
                (Path::new(address).canonicalize(), folders.iter().flat_map(|own| own.canonicalize()));
            path.is_ok_and(|path| folders.any(|directory| path.starts_with(directory)))
        };
        let is_allowed = match is_url(address) {
            true => self.allows_url(&format!("{}/publication", address.split('?').next().unwrap_or(address))),
            false => self.allowed.as_ref().is_none_or(is_within),
        };
        is_allowed.then_some(()).ok_or_else(|| {
            QueryError::denied(format!("`{}` is not in a directory that queries may read", redacted(address)))
        })
    }

    /// Returns the check for the paths that the headers of local files name.
    pub(crate) fn path_check(&self) -> PathCheck {
        let allowed = self.allowed.clone();
        Arc::new(move |path| readable(&allowed, path).is_some())
    }

    /// As [`DataFiles::source`], if the file may be read.
    pub(crate) fn allowed_source(&self, path: PathBuf) -> std::result::Result<Source, QueryError> {
        let address = path.to_string_lossy().into_owned();
        if is_url(&address) && !self.allows_url(&address) {
            return Err(denied(&address));
        }
        let path = if is_url(&address) { path } else { self.check(&address)? };
        Ok(self.source(path).map_err(LoadError::from)?)
    }

    fn allows_url(&self, address: &str) -> bool {
        self.allowed
            .as_ref()
            .is_none_or(|allowed| RemoteUrl::parse(address).is_ok_and(|url| url.is_below(allowed)))
    }

    /// Returns the bytes of a file that is loaded, local or remote. Blocks.
    pub(crate) fn source(&self, path: PathBuf) -> std::result::Result<Source, FormatError> {
        let Some(address) = path.to_str().filter(|path| is_url(path)) else {
            return Ok(Source::Path(path));
        };
        let found = RemoteUrl::parse(address).and_then(|url| objects::find(url, &self.allowed));
        let found = found.and_then(|found| match <[FileLocation; 1]>::try_from(found) {
            Ok([file]) => Ok(file.source()),
            Err(found) => Err(io::Error::other(format!("{} files match; load one at a time", found.len()))),
        });
        found.map_err(|source| FormatError::Io { file: redacted(address).into(), source })
    }
}

/// Returns the path under which a local file may be read. Every path that a statement or a header names passes here.
fn readable(allowed: &AllowList, path: &Path) -> Option<PathBuf> {
    allowed.as_ref().map_or_else(|| Some(path.to_owned()), |directories| file_within(directories, path))
}

fn looks_like_region(address: &str) -> bool {
    let positions = address.rsplit_once(':').map_or("", |(_, positions)| positions);
    positions.contains('-') && positions.bytes().all(|byte| byte.is_ascii_digit() || b",-".contains(&byte))
}

fn denied(address: &str) -> QueryError {
    QueryError::denied(format!("`{}` is not a file in a directory that queries may read", redacted(address)))
}

fn external(error: impl std::error::Error + Send + Sync + 'static) -> DataFusionError {
    DataFusionError::External(Box::new(error))
}

/// Returns the regular file at `path`, with links and dots resolved, if it is in one of the directories.
pub fn file_within(folders: &[PathBuf], path: &Path) -> Option<PathBuf> {
    if !path.is_absolute() {
        return None;
    }
    let path = path.canonicalize().ok()?;
    let mut allowed = folders.iter().filter_map(|directory| directory.canonicalize().ok());
    (allowed.any(|directory| path.starts_with(directory)) && path.metadata().ok()?.is_file()).then_some(path)
}

impl Files for DataFiles {
    fn interruption(&self) -> Option<DataFusionError> {
        (self.interruption)().map(Into::into)
    }

    fn open(&self, name: &str) -> Result<Arc<dyn FileTable>> {
        let call = FileCall::of_table(name);
        let (address, mut options) = (call.address.as_str(), FileOptions::default());
        options.check = Some(self.path_check());
        for (option, value) in &call.options {
            match option.as_str() {
                FileCall::SOURCE => options.has_source = value.eq_ignore_ascii_case("true"),
                _ => {
                    options.read.set(option, value).map_err(|reason| external(QueryError::invalid(reason)))?
                }
            }
        }
        let places = self.find(address)?;
        if places.is_empty() {
            return Err(external(LoadError::NoFile { name: redacted(address) }));
        }
        let stamps: Option<Vec<Stamp>> = places.iter().map(Stamp::new).collect();
        let key = stamps.map(|stamps| (name.to_owned(), self.allowed.clone(), stamps));
        let known = key.as_ref().and_then(|key| self.opened.lock().get(key).cloned());
        if let Some(table) = known.filter(|table| !table.has_new_index()) {
            return Ok(Arc::new(DirectFiles(table, self.clone())));
        }
        let (database, config) = (&self.database, &self.config);
        let table =
            genomdb_loader::FileTable::open_files(name, places, database, config, &self.stopped(), &options);
        let table = Arc::new(table.map_err(|error| self.failed(error))?);
        let mut opened = self.opened.lock();
        if opened.len() >= TABLES_MAX {
            opened.clear();
        }
        opened.extend(key.map(|key| (key, Arc::clone(&table))));
        Ok(Arc::new(DirectFiles(table, self.clone())))
    }

    fn sequences(&self, address: &str) -> Result<Arc<dyn Sequences>> {
        let unreadable = |reason| external(QueryError::invalid(reason));
        let path = match self.find(address)?.as_slice() {
            [FileLocation::Here(path)] => path.clone(),
            [] => return Err(external(LoadError::NoFile { name: redacted(address) })),
            _ => return Err(unreadable(format!("`{}` is not a local FASTA file", redacted(address)))),
        };
        FastaFile::open(&path).map(|file| Arc::new(Fasta(file)) as _).map_err(unreadable)
    }
}

/// Returns rows of a block, which are variants or features, as the lines of their file.
pub(crate) fn lines_of(
    table: &TableEntry,
    source: &SourceSummary,
    block: &BlockReader,
    rows: &RowRanges,
) -> Result<StringArray> {
    genomdb_loader::lines_of(table, source, block, rows).map_err(external)
}

/// As [`lines_of`], for the encoder of a file.
pub(crate) fn packed_lines_of(
    table: &TableEntry,
    source: &SourceSummary,
    block: &BlockReader,
    rows: &RowRanges,
) -> Result<StringArray> {
    genomdb_loader::packed_lines_of(table, source, block, rows).map_err(external)
}

/// As [`lines_of`], for an encoder that takes no calls from the lines.
pub(crate) fn sites_of(
    table: &TableEntry,
    source: &SourceSummary,
    block: &BlockReader,
    rows: &RowRanges,
) -> Result<StringArray> {
    genomdb_loader::sites_of(table, source, block, rows).map_err(external)
}

/// A FASTA that is read in part.
#[derive(Debug)]
struct Fasta(FastaFile);

impl Sequences for Fasta {
    fn named(&self, name: &str) -> Option<&str> {
        self.0.named(name)
    }

    fn letters(&self, name: &str, stretch: Interval) -> Result<String> {
        self.0
            .bases(name, stretch.start()..stretch.end())
            .map_err(|reason| external(QueryError::invalid(reason)))
    }
}

/// Files of the loader as a table of the executor.
#[derive(Debug)]
struct DirectFiles(Arc<genomdb_loader::FileTable>, DataFiles);

impl FileTable for DirectFiles {
    fn entry(&self) -> (Arc<TableEntry>, bool) {
        let (entry, is_whole) = self.0.entry();
        (Arc::clone(entry), is_whole)
    }

    fn headers(&self) -> Vec<Vec<u8>> {
        self.0.headers()
    }

    fn surveyed(&self, regions: Option<&RegionSet>) -> Result<Arc<TableEntry>> {
        self.0.surveyed(regions, &self.1.stopped()).map_err(|error| self.1.failed(error))
    }

    fn with_first_tags(&self) -> Result<Arc<TableEntry>> {
        self.0.with_first_tags(&self.1.stopped()).map_err(|error| self.1.failed(error))
    }

    fn searching(&self, sources: &[usize]) -> Option<Arc<dyn FileTable>> {
        Some(Arc::new(Self(Arc::new(self.0.searching(sources)), self.1.clone())))
    }

    fn with_scanned_tags(&self, keys: &[genomdb_genome::alignment::tag::TagKey]) -> Option<Arc<TableEntry>> {
        self.0.with_scanned_tags(keys)
    }

    fn reporting(&self, on_bytes: genomdb_loader::OnBytes) -> Option<Arc<dyn FileTable>> {
        Some(Arc::new(Self(Arc::new(self.0.reporting(on_bytes)), self.1.clone())))
    }

    fn access(&self, regions: Option<&RegionSet>) -> String {
        self.0.access(regions)
    }

    fn is_indexed(&self) -> bool {
        self.0.is_indexed()
    }

    fn read(&self, fields: &std::collections::BTreeSet<Field>, regions: Option<&RegionSet>) -> FileParts {
        self.read_with_warnings(fields, (regions, None), Warnings::default())
    }

    fn read_with_warnings(
        &self,
        fields: &std::collections::BTreeSet<Field>,
        wanted: (Option<&RegionSet>, Option<KeepBlocks>),
        warnings: Warnings,
    ) -> FileParts {
        with_warnings(warnings, |warn| self.0.read_with_warnings(fields, wanted, warn))
    }

    fn read_sources(
        &self,
        sources: Vec<usize>,
        (fields, _): (&std::collections::BTreeSet<Field>, bool),
        wanted: (Option<&RegionSet>, Option<KeepBlocks>),
        warnings: Warnings,
    ) -> FileParts {
        with_warnings(warnings, |warn| self.0.read_sources(sources, fields, wanted, warn))
    }
}

/// Returns the parts that the loader reads, and reports its warnings.
fn with_warnings(
    warnings: Warnings,
    read: impl FnOnce(genomdb_loader::OnWarning) -> genomdb_loader::FileParts,
) -> FileParts {
    let (sender, messages) = std::sync::mpsc::channel();
    let mut parts = read(Arc::new(move |message| drop(sender.send(message)))).map(|part| {
        let (source, part) = part.map_err(external)?;
        Ok((source, Box::new(move || part().map_err(external)) as genomdb_executor::FilePart))
    });
    Box::new(std::iter::from_fn(move || {
        let part = parts.next();
        let report = |message| warnings.report(Warning::new(WarningCode::FileFormat, message));
        messages.try_iter().try_for_each(report).err().map(Err).or(part)
    }))
}

#[cfg(test)]
mod tests {
    use std::{fs, os::unix::fs::symlink};

    use super::*;

    #[test]
    fn links_and_dots_lead_nowhere_else() {
        let directory = tempfile::tempdir().unwrap();
        let (open, secret) = (directory.path().join("open"), directory.path().join("openly"));
        for made in [&open, &secret] {
            fs::create_dir(made).unwrap();
        }
        fs::write(open.join("a.sam"), "").unwrap();
        fs::write(secret.join("b.sam"), "").unwrap();
        symlink(secret.join("b.sam"), open.join("link.sam")).unwrap();
        symlink(open.join("a.sam"), secret.join("in.sam")).unwrap();
        symlink(&secret, open.join("folder")).unwrap();
        let allowed = [open.clone()];
        let found = |path: &Path| file_within(&allowed, path);
        let file = open.join("a.sam").canonicalize().unwrap();
        assert_eq!(found(&open.join("a.sam")), Some(file.clone()));
        assert_eq!(found(&open.join("../open/./a.sam")), Some(file.clone()));
        assert_eq!(found(&secret.join("in.sam")), Some(file), "it is what it leads to");
        for path in ["link.sam", "folder/b.sam", "../openly/b.sam", "absent.sam", "", "../open"] {
            assert_eq!(found(&open.join(path)), None, "{path}");
        }
        assert_eq!(found(Path::new("a.sam")), None);
        assert_eq!(file_within(&[], &open.join("a.sam")), None);
    }
}

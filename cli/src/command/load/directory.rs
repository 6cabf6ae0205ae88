//! `genomdb load --follow DIR`: loads the files of a directory as they appear.
//!
//! A file is known by its content. If it begins with the bytes of a source, it replaces that source, so loading it twice
//! changes nothing. The note of the source is written before the load, so that a kill leaves no source without one.

use std::{
    collections::BTreeMap,
    fs::{self, File},
    io,
    os::unix::fs::MetadataExt as _,
    path::{Path, PathBuf},
    process::ExitCode,
    time::Duration,
};

use genomdb_engine::{LoadError, LoadRequest};

use super::{
    Loader, failed,
    notes::{Content, Note, Notes},
};
use crate::exit;

/// A file is loaded when it is the same in two listings.
const LIST_EVERY: Duration = Duration::from_secs(1);
const USUAL_SUFFIXES: [&str; 7] = [".fastq", ".fq", ".sam", ".bam", ".cram", ".vcf", ".bcf"];

/// Files, each with its size and the time of its last change.
type Listing = BTreeMap<PathBuf, String>;

pub(super) async fn follow(loader: &Loader<'_>, directory: &Path) -> Result<(), ExitCode> {
    let mut loader = Loader { options: loader.options.clone(), cancel: loader.cancel.clone(), ..*loader };
    loader.options.replace = true;
    let directory = directory.canonicalize().map_err(failed)?;
    let mut follower = Follower { notes: Notes::read(&loader).await?, loader: &loader };
    let noted = follower.notes.by_source.values();
    let mut handled: Listing =
        noted.filter_map(|note| Some((note.path.clone().into(), note.loaded.clone()?.0))).collect();
    let (mut previous, mut waiting) = (Listing::new(), Listing::new());
    loop {
        let mut current = Listing::new();
        list(&directory, &loader.arguments.suffix, &mut current).map_err(failed)?;
        let mut unclear = Listing::new();
        for (path, stamp) in current.iter().filter(|(path, stamp)| previous.get(*path) == Some(stamp)) {
            if handled.get(path) != Some(stamp) {
                let list = if follower.handle(path, stamp).await? { &mut handled } else { &mut unclear };
                list.insert(path.clone(), stamp.clone());
            }
        }
        for path in unclear.keys().filter(|path| !waiting.contains_key(*path)) {
            if let Some(source) = follower.source_at(&text_of(path)).await? {
                eprintln!(
                    "warning: {} is not loaded: it has other content than source '{source}', which came from that path. \
                     Rename a new file; for a corrected one, DROP SOURCE removes the old version",
                    path.display()
                );
            }
        }
        (previous, waiting) = (current, unclear);
        if tokio::time::timeout(LIST_EVERY, loader.cancel.cancelled()).await.is_ok() {
            return Err(ExitCode::from(exit::INTERRUPTED));
        }
    }
}

fn text_of(path: &Path) -> String {
    path.to_str()
        .map_or_else(|| path.as_os_str().as_encoded_bytes().escape_ascii().to_string(), str::to_owned)
}

struct Follower<'a> {
    loader: &'a Loader<'a>,
    notes: Notes,
}

impl Follower<'_> {
    /// Returns the source of the table whose file was last seen at a path.
    async fn source_at(&self, path: &str) -> Result<Option<String>, ExitCode> {
        let (request, catalog) = (self.loader.request(), self.loader.node.catalog().await.map_err(failed)?);
        let sources =
            catalog.table(&request.dataset, &request.table).into_iter().flat_map(|table| &table.sources);
        let is_here = |name: &&String| self.notes.by_source.get(*name).is_some_and(|note| note.path == path);
        Ok(sources.map(|source| &source.name).find(is_here).cloned())
    }

    /// Loads a file if it has new records; returns false if it may be a new file or a corrected one.
    async fn handle(&mut self, path: &Path, stamp: &str) -> Result<bool, ExitCode> {
        let here = text_of(path);
        let unread = |error: io::Error| {
            eprintln!("warning: {here} is not loaded until it changes: {error}");
            Ok(true)
        };
        let file = match File::open(path) {
            Ok(file) => file,
            Err(error) => return unread(error),
        };
        // The beginning of this file may also be all of another one, which is still in its place.
        let is_this = |note: &Note| {
            note.content.begins(&file)
                && (note.path == here
                    || !File::open(&note.path).is_ok_and(|other| note.content.begins(&other)))
        };
        let known = self.notes.by_source.iter().filter(|(_, note)| is_this(note));
        let known = known.max_by_key(|(_, note)| (note.content.bytes, note.path == here));
        if known.is_none() && self.source_at(&here).await?.is_some() {
            return Ok(false);
        }
        let content = match Content::of(&file) {
            Ok(content) => content,
            Err(error) => return unread(error),
        };
        let is_loaded =
            known.is_some_and(|(_, note)| note.loaded.is_some() && note.content.bytes == content.bytes);
        let source = known.map_or_else(|| self.free_name(&here), |(source, _)| source.clone());
        let mut note =
            Note { path: here, content: known.map_or(content, |(_, note)| note.content), loaded: None };
        if !is_loaded {
            self.notes.put(&source, &note).await?;
            if !self.load(path, &source).await? {
                if self.source_at(&note.path).await?.is_none() {
                    self.notes.remove(&source).await?;
                }
                return Ok(true);
            }
        }
        let (request, catalog) = (self.loader.request(), self.loader.node.catalog().await.map_err(failed)?);
        let table = catalog.table(&request.dataset, &request.table).map(|table| table.id.0);
        (note.content, note.loaded) = (content, Some((stamp.to_owned(), table)));
        self.notes.put(&source, &note).await.map(|()| true)
    }

    /// Returns the path, with a number if the file that had it has moved.
    fn free_name(&self, path: &str) -> String {
        let mut names = [path.to_owned()].into_iter().chain((2..).map(|number| format!("{path}#{number}")));
        names
            .find(|name| self.notes.by_source.get(name).is_none_or(|note| note.path == path))
            .unwrap_or_default()
    }

    /// Returns whether the file became the source.
    async fn load(&self, path: &Path, source: &str) -> Result<bool, ExitCode> {
        let (loader, shown) = (self.loader, path.display());
        let request =
            LoadRequest { path: Some(path.to_owned()), name: Some(source.to_owned()), ..loader.request() };
        match loader.load(request, None).await {
            Ok(()) => return Ok(true),
            Err(LoadError::Duplicate { existing, .. }) => {
                eprintln!("{shown}: the table has its records, from {existing}")
            }
            // Its writer may not have finished, or has renamed it.
            Err(error) if is_of_content(&error) && !loader.cancel.is_cancelled() => {
                eprintln!("warning: {shown} is not loaded until it changes: {}", exit::chain(&error));
            }
            Err(error) => {
                eprintln!("stopped at {shown}; --suffix chooses the files of a directory with several kinds");
                return Err(loader.fail(&error));
            }
        }
        Ok(false)
    }
}

fn is_of_content(error: &LoadError) -> bool {
    use LoadError::{FileChanged, Format, NoFile, Record, Row, Rows};
    matches!(error, Format(_) | Rows(_) | Record { .. } | Row { .. } | FileChanged { .. } | NoFile { .. })
}

/// Adds the files below a directory that are not empty, hidden, or in a directory `tmp`.
fn list(directory: &Path, suffixes: &[String], files: &mut Listing) -> io::Result<()> {
    let named = |error: io::Error| {
        io::Error::new(error.kind(), format!("cannot list `{}`: {error}", directory.display()))
    };
    for entry in fs::read_dir(directory).map_err(named)? {
        let entry = entry.map_err(named)?;
        let (path, name) = (entry.path(), entry.file_name().to_string_lossy().into_owned());
        let added = if name.starts_with('.') || name == "tmp" {
            Ok(())
        } else if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
            list(&path, suffixes, files)
        } else if is_wanted(&name, suffixes) {
            fs::metadata(&path).map(|file| {
                let stamp = format!("{} {}.{:09}", file.len(), file.mtime(), file.mtime_nsec());
                files.extend((file.is_file() && file.len() > 0).then_some((path, stamp)));
            })
        } else {
            Ok(())
        };
        added.or_else(|error| if error.kind() == io::ErrorKind::NotFound { Ok(()) } else { Err(error) })?;
    }
    Ok(())
}

fn is_wanted(name: &str, suffixes: &[String]) -> bool {
    if suffixes.is_empty() {
        let name = name.to_ascii_lowercase();
        return USUAL_SUFFIXES.iter().any(|suffix| name.trim_end_matches(".gz").ends_with(suffix));
    }
    suffixes.iter().any(|suffix| name.ends_with(suffix))
}

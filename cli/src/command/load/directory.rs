//! `genomdb load --follow DIR`: loads the files of a directory as they appear.
//!
//! A file is known by its content. If it begins with the bytes of a source, it replaces that source, so loading it twice
//! changes nothing. The note of the source is written before the load, so that a kill leaves no source without one.

use std::{
    collections::{BTreeMap, HashMap},
    path::{Path, PathBuf},
    process::ExitCode,
    time::Duration,
};

use genomdb_engine::{FileLoad, LoadError};
use xxhash_rust::xxh3::xxh3_64;

use super::{
    Loader,
    content::{Match, Scan},
    failed,
    listing::{Listing, has_suffix, list, may_be_converted},
    notes::{LoadedSource, Note, Notes},
};
use crate::exit;

/// A file is loaded when it is the same in two listings.
const LIST_EVERY: Duration = Duration::from_secs(1);

pub(super) async fn follow(loader: &Loader<'_>, directory: &Path) -> Result<(), ExitCode> {
    let mut loader = Loader { template: loader.template.clone(), cancel: loader.cancel.clone(), ..*loader };
    loader.template.replace = true;
    let directory = directory.canonicalize().map_err(failed)?;
    let mut follower = Follower { notes: Notes::read(&loader).await?, loader: &loader };
    let noted = follower.notes.by_source.values();
    let mut handled: Listing =
        noted.filter_map(|note| Some((note.path.clone().into(), note.loaded.clone()?.0))).collect();
    let (mut previous, mut waiting) = (Listing::new(), BTreeMap::<PathBuf, Waiting>::new());
    loop {
        let mut current = Listing::new();
        list(&directory, &loader.arguments.suffix, &mut current).map_err(failed)?;
        waiting.retain(|path, _| current.contains_key(path));
        let has_removal = previous.keys().any(|path| !current.contains_key(path));
        for (path, stamp) in current.iter().filter(|(path, stamp)| previous.get(*path) == Some(stamp)) {
            if handled.get(path) == Some(stamp) {
                continue;
            }
            if let Some(file) = waiting.get(path).filter(|file| file.stamp == *stamp && file.attempts > 1)
                && !has_removal
                && follower.has_source(&file.source).await? == file.had_source
            {
                continue;
            }
            let attempts = waiting.remove(path).map_or(1, |file| file.attempts + 1);
            let Some(SuspectedDuplicate { source, reason }) = follower.handle(path, stamp).await? else {
                handled.insert(path.clone(), stamp.clone());
                continue;
            };
            // A later file of the same listing may end the doubt, so only the second attempt warns.
            if attempts == 2 {
                eprintln!("warning: {} is not loaded: {reason}", path.display());
            }
            let had_source = follower.has_source(&source).await?;
            waiting.insert(path.clone(), Waiting { stamp: stamp.clone(), source, had_source, attempts });
        }
        previous = current;
        if tokio::time::timeout(LIST_EVERY, loader.cancel.cancelled()).await.is_ok() {
            return Err(ExitCode::from(exit::INTERRUPTED));
        }
    }
}

fn text_of(path: &Path) -> String {
    path.to_str()
        .map_or_else(|| path.as_os_str().as_encoded_bytes().escape_ascii().to_string(), str::to_owned)
}

/// A file that may repeat records of a source.
struct SuspectedDuplicate {
    source: String,
    reason: String,
}

/// A file with a [`SuspectedDuplicate`]. It is read again when it changes, another file goes, or the source is dropped.
struct Waiting {
    stamp: String,
    source: String,
    had_source: bool,
    attempts: u64,
}

/// The table as it is now.
struct Table {
    id: Option<u32>,
    sources: HashMap<String, LoadedSource>,
}

struct Follower<'a> {
    loader: &'a Loader<'a>,
    notes: Notes,
}

impl Follower<'_> {
    async fn table(&self) -> Result<Table, ExitCode> {
        let (request, catalog) = (self.loader.request(), self.loader.node.catalog().await.map_err(failed)?);
        let table = catalog.table(&request.dataset, &request.table);
        let sources = table.into_iter().flat_map(|table| &table.sources).map(|source| {
            let samples = xxh3_64(source.samples.join("\t").as_bytes());
            (source.name.clone(), LoadedSource { records: source.records, bytes: source.bytes, samples })
        });
        Ok(Table { id: table.map(|table| table.id.0), sources: sources.collect() })
    }

    async fn has_source(&self, name: &str) -> Result<bool, ExitCode> {
        let (request, catalog) = (self.loader.request(), self.loader.node.catalog().await.map_err(failed)?);
        let table = catalog.table(&request.dataset, &request.table);
        Ok(table.is_some_and(|table| table.sources.iter().any(|source| source.name == name)))
    }

    /// Loads a file if it has new records, unless there is a doubt.
    async fn handle(&mut self, path: &Path, stamp: &str) -> Result<Option<SuspectedDuplicate>, ExitCode> {
        let (here, table) = (text_of(path), self.table().await?);
        let scan =
            match Scan::read(path, &Vec::from_iter(self.notes.by_source.values().map(|note| note.content))) {
                Ok(scan) => scan,
                Err(error) => {
                    eprintln!("warning: {here} is not loaded until it changes: {error}");
                    return Ok(None);
                }
            };
        let known = self.known(&here, &scan, &table);
        if known.as_ref().is_none_or(|(.., matched)| *matched == Match::Longer)
            && let Some(doubt) = self.concatenation(&scan, known.as_ref().map(|(source, ..)| source))
        {
            return Ok(Some(doubt));
        }
        let Some((source, note, matched)) = known else {
            let doubt = self.doubt(&here, &scan, &table);
            if doubt.is_none() && has_suffix(&here, &self.loader.arguments.suffix) {
                let note = Note { path: here.clone(), content: scan.content, loaded: None, source: None };
                self.load(path, (&self.free_name(&here), note), (&scan, stamp)).await?;
            }
            return Ok(doubt);
        };
        let current = table.sources.get(&source);
        if note.path != here && is_at_noted_path(&note) {
            if matched == Match::Equal && note.loaded.is_some() {
                eprintln!("{here}: it has the same records as {}", note.path);
                return Ok(None);
            }
            let reason = format!(
                "it begins with the records of {}; delete that file if this one continues it",
                note.path
            );
            return Ok(Some(SuspectedDuplicate { source, reason }));
        }
        let is_changed = note.loaded.is_some() && note.source.is_some() && note.source.as_ref() != current;
        let is_withdrawn = is_changed || note.was_loaded() && current.is_none();
        let note = Note { path: here, ..note };
        if !is_withdrawn && (matched == Match::Longer || note.loaded.is_none()) {
            return self.load(path, (&source, note), (&scan, stamp)).await.map(|()| None);
        }
        if matched == Match::Longer {
            let what = if current.is_some() { "changed" } else { "dropped" };
            eprintln!(
                "warning: {} has grown, but is not loaded again: its source '{source}' was {what}",
                note.path
            );
        }
        let note = Note { content: scan.content, loaded: Some((stamp.to_owned(), table.id)), ..note };
        self.notes.put(&source, &note).await.map(|()| None)
    }

    /// Returns the source with the longest content that a file begins with.
    fn known(&self, here: &str, scan: &Scan, table: &Table) -> Option<(String, Note, Match)> {
        let matches = self.notes.by_source.iter().filter_map(|(source, note)| {
            let matched = scan.compare(&note.content)?;
            // Many files begin with the same header.
            let loaded = table.sources.get(source).or(note.source.as_ref());
            let has_records = loaded.map_or(note.was_loaded(), |loaded| loaded.records > 0);
            (has_records || note.path == here || !is_at_noted_path(note)).then_some((source, note, matched))
        });
        let (source, note, matched) =
            matches.max_by_key(|(_, note, matched)| (*matched, note.content.bytes, note.path == here))?;
        Some((source.clone(), note.clone(), matched))
    }

    /// Returns a source, also a dropped one, whose records a file has after others.
    fn concatenation(&self, scan: &Scan, own: Option<&String>) -> Option<SuspectedDuplicate> {
        let mut others =
            self.notes.by_source.iter().filter(|(source, note)| Some(*source) != own && note.was_loaded());
        let (source, _) = others.find(|(_, note)| scan.has_later(&note.content))?;
        let reason = format!("it also has records of source '{source}'. Load a new file without --follow");
        Some(SuspectedDuplicate { source: source.clone(), reason })
    }

    /// Returns a source whose records a file may repeat, although it does not begin with them.
    fn doubt(&self, here: &str, scan: &Scan, table: &Table) -> Option<SuspectedDuplicate> {
        let mut present =
            self.notes.by_source.iter().filter(|(source, _)| table.sources.contains_key(*source));
        present.find_map(|(source, note)| {
            let reason = if note.path == here {
                format!("it has other content than source '{source}', which came from that path. Rename a new file")
            } else if may_be_converted(&note.path, here) {
                format!("it may be another form of the file of source '{source}'. Rename a new file")
            } else if scan.content.first_record.is_some_and(|first| Some(first) == note.content.first_record) {
                format!("it has the same first record as source '{source}'. Load a new file without --follow")
            } else {
                return None;
            };
            let reason = format!("{reason}; for a corrected one, DROP SOURCE removes the old version");
            Some(SuspectedDuplicate { source: source.clone(), reason })
        })
    }

    /// Returns the path, with a number if the file that had it has moved.
    fn free_name(&self, path: &str) -> String {
        let mut names = [path.to_owned()].into_iter().chain((2..).map(|number| format!("{path}#{number}")));
        names
            .find(|name| self.notes.by_source.get(name).is_none_or(|note| note.path == path))
            .unwrap_or_default()
    }

    /// Loads a file as a source, and notes it.
    async fn load(
        &mut self,
        path: &Path,
        (source, note): (&str, Note),
        (scan, stamp): (&Scan, &str),
    ) -> Result<(), ExitCode> {
        let before = self.notes.by_source.get(source).cloned();
        self.notes.put(source, &Note { loaded: None, ..note.clone() }).await?;
        let is_loaded = self.try_load(path, source).await?;
        let mut table = self.table().await?;
        let current = table.sources.remove(source);
        if is_loaded {
            let loaded = Some((stamp.to_owned(), table.id));
            return self
                .notes
                .put(source, &Note { content: scan.content, loaded, source: current, ..note })
                .await;
        }
        match before.filter(|before| before.was_loaded() || current.is_some()) {
            Some(before) => self.notes.put(source, &Note { path: note.path, ..before }).await,
            None => self.notes.remove(source).await,
        }
    }

    /// Returns whether the file became the source.
    async fn try_load(&self, path: &Path, source: &str) -> Result<bool, ExitCode> {
        let (loader, shown) = (self.loader, path.display());
        let request =
            FileLoad { path: Some(path.to_owned()), name: Some(source.to_owned()), ..loader.request() };
        match loader.load(request, None).await {
            Ok(()) => return Ok(true),
            Err(LoadError::Duplicate { existing, .. }) => {
                eprintln!("{shown}: the table has its records, from {existing}")
            }
            Err(error) if error.is_of_erased_file() => eprintln!("warning: {error}"),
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

/// Whether the file of a note is still where it was seen.
fn is_at_noted_path(note: &Note) -> bool {
    Scan::read(Path::new(&note.path), &[note.content]).is_ok_and(|scan| scan.compare(&note.content).is_some())
}

fn is_of_content(error: &LoadError) -> bool {
    use LoadError::{FileChanged, Format, NoFile, Record, Row, Rows};
    matches!(error, Format(_) | Rows(_) | Record { .. } | Row { .. } | FileChanged { .. } | NoFile { .. })
}

//! `genomdb load --follow DIR`: loads the files of a directory as they appear.
//!
//! A file replaces the source that has its path as its name, so loading it twice changes nothing, and one that has grown
//! is loaded whole. A key then notes its size and time; it only saves the next process from loading it again.

use std::{
    collections::BTreeMap,
    fs, io,
    os::unix::fs::MetadataExt as _,
    path::{Path, PathBuf},
    process::ExitCode,
    time::Duration,
};

use genomdb_engine::{
    LoadError, LoadRequest,
    kv::{KeyValues, Transaction},
};

use super::{Loader, failed};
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
    let (mut previous, mut handled) = (Listing::new(), Listing::new());
    loop {
        let mut current = Listing::new();
        list(&directory, &loader.arguments.suffix, &mut current).map_err(failed)?;
        for (path, stamp) in &current {
            if previous.get(path) == Some(stamp) && handled.get(path) != Some(stamp) {
                load(&loader, path, stamp).await?;
                handled.insert(path.clone(), stamp.clone());
            }
        }
        previous = current;
        if tokio::time::timeout(LIST_EVERY, loader.cancel.cancelled()).await.is_ok() {
            return Err(ExitCode::from(exit::INTERRUPTED));
        }
    }
}

async fn load(loader: &Loader<'_>, path: &Path, stamp: &str) -> Result<(), ExitCode> {
    let name = path
        .to_str()
        .map_or_else(|| path.as_os_str().as_encoded_bytes().escape_ascii().to_string(), str::to_owned);
    let (request, kv) = (loader.request(), KeyValues::new(loader.node.storage().clone()));
    // With the number of the table, a new table of the same name gets all files.
    let key = async || {
        let catalog = loader.node.catalog().await.map_err(failed)?;
        let table = catalog.table(&request.dataset, &request.table);
        Ok::<_, ExitCode>(table.map(|table| format!("genomdb/follow/{}{name}", table.id.0)))
    };
    if let Some(key) = key().await?
        && kv.get(key.as_bytes()).await.map_err(failed)?.is_some_and(|noted| noted == stamp)
    {
        return Ok(());
    }
    match loader
        .load(LoadRequest { path: Some(path.to_owned()), name: Some(name.clone()), ..request.clone() }, None)
        .await
    {
        Ok(()) => {}
        Err(LoadError::Duplicate { existing, .. }) => {
            eprintln!("{name}: the table has its records, from {existing}")
        }
        // Its writer may not have finished, or has renamed it.
        Err(error) if is_of_content(&error) && !loader.cancel.is_cancelled() => {
            eprintln!("warning: {}; the file is not loaded until it changes", exit::chain(&error));
            return Ok(());
        }
        Err(error) => return Err(loader.fail(&error)),
    }
    let Some(key) = key().await? else { return Ok(()) };
    let mut note = Transaction::default();
    note.batch.put(kv.key(key.as_bytes()).map_err(failed)?, stamp.to_owned());
    kv.change(note, None).await.map(drop).map_err(failed)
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

//! Sources written as compressed files with their index, as `COPY … TO` writes them, and the queries that both the
//! field's tools and these files answer.

use std::{
    fs::{self, File},
    io::Write as _,
    path::{Path, PathBuf},
    process::Command,
};

use genomdb_formats::BgzfWriter;
use genomdb_loader::{
    CancelToken, Config, Database, Export, Recipient, catalog::read_catalog, read::export::write_with_notes,
};

/// Writes the only source of a table as a file, and its index under another name than that of the tools. Returns the
/// path of the index; `None` if the records are in an order that allows none.
pub(crate) fn export(
    (database, table): (&Database, &str),
    export: Export,
    path: &Path,
) -> Result<Option<PathBuf>, String> {
    let catalog = read_catalog(database).unwrap();
    let source = &catalog.table("main", table).unwrap().sources[0].name;
    let (config, cancel) = (Config::default(), CancelToken::new());
    let export = Export { has_index: true, ..export };
    let mut file = BgzfWriter::new(File::create(path).unwrap());
    let place = ("main", table, source.as_str());
    let written = write_with_notes(
        database,
        &catalog,
        place,
        (&export, Recipient::User),
        (&config, &cancel),
        &mut file,
    );
    let index = written.map_err(|error| error.to_string())?.index.ok_or("it has no index")?;
    file.flush().unwrap();
    let beside = path.with_extension(format!("ours.{}", index.extension()));
    let is_there = index.fault().is_none();
    if is_there {
        fs::write(&beside, index.into_bytes(file.blocks()).unwrap()).unwrap();
    }
    file.finish().unwrap();
    Ok(is_there.then_some(beside))
}

/// Returns what an installed tool prints.
pub(crate) fn printed(command: &mut Command) -> Result<Vec<u8>, String> {
    // Without a path, samtools asks a server for what it misses.
    let nowhere = std::env::temp_dir().join("no-references");
    let output = command.env("REF_PATH", &nowhere).env("REF_CACHE", &nowhere).output().unwrap();
    match output.status.success() {
        true => Ok(output.stdout),
        false => Err(format!("{command:?} fails: {}", String::from_utf8_lossy(&output.stderr).trim())),
    }
}

//! Source files: one encoded source in one file, which a job writes and a database adopts.
//!
//! ```text
//! its packs, in their order · a publication of its table · the bytes of that, u64 little-endian · MAGIC
//! ```

mod adopt;

use std::{
    collections::HashMap,
    fs::File,
    io::{self, Write as _},
    path::Path,
    sync::Arc,
};

use bytes::Bytes;
use genomdb_layout::{
    catalog::{Attachment, Catalog, TableEntry},
    key::TableId,
    pack::Publication,
};
use genomdb_storage::{Disk as _, LocalDisk, StorageError};

use crate::{
    CancelToken, Database, LoadError,
    backup::{contents::Packed, publish::only_objects},
    catalog::read_catalog,
    clock::now_ms,
    mounts::mount_packs,
    packs::{
        DRAFT_PREFIX, PackDirectory, Packer, Tiers,
        read_only::{read_only, read_range},
        split,
    },
};

pub use adopt::{Adopted, adopt};

const MAGIC: &[u8; 8] = b"GDBSRC\0\x01";
const TRAILER_BYTES: u64 = 16;

fn failed(operation: &'static str, path: &Path, source: io::Error) -> StorageError {
    StorageError::Io { operation, path: path.to_owned(), source: Arc::new(source) }
}

/// Writes a table of one source as a source file, whole or not at all; returns its bytes. Blocks.
///
/// # Errors
///
/// If the table has not exactly one source, or the storage or the file fails.
pub fn write_source_file(
    database: &Database,
    table: TableId,
    path: &Path,
    cancel: &CancelToken,
) -> Result<u64, LoadError> {
    let mut catalog = Catalog::clone(&*read_catalog(database)?);
    catalog.tables.retain(|own| own.id == table);
    let Some((table, [source])) = catalog.tables.first().map(|table| (table, table.sources.as_slice()))
    else {
        return Err(LoadError::refused("a source file holds exactly one source"));
    };
    // A file of any other kind may be an input that replaced the output.
    if path.metadata().is_ok_and(|known| known.len() > 0) && matches!(manifest(path), Ok(None)) {
        return Err(LoadError::refused(format!(
            "{} exists, and is no source file; delete it to replace it",
            path.display()
        )));
    }
    let (failed, parent) =
        (|error| failed("write", path, error), path.parent().filter(|parent| *parent != Path::new("")));
    let parent = parent.unwrap_or(Path::new("."));
    LocalDisk.create_dir(parent).map_err(failed)?;
    // The permissions follow the umask.
    let draft = tempfile::Builder::new().prefix(DRAFT_PREFIX).make_in(parent, |path| File::create_new(path));
    let (draft, mut packer) = (draft.map_err(failed)?, Packer::default());
    let append = |bytes: &[u8]| draft.as_file().write_all(bytes).map_err(failed);
    Packed::whole(table, source).each_value(database, &mut |key, value| {
        cancel.check()?;
        Ok(packer.push(key, value).map_or(Ok(()), |(_, pack)| append(&pack))?)
    })?;
    packer.end_pack().map_or(Ok(()), |(_, pack)| append(&pack))?;
    let mut publication = Publication::new(now_ms(), only_objects(&catalog));
    let bytes = packer.manifest.bytes();
    publication.packs.insert(source.id, packer.manifest);
    let manifest = publication.to_bytes();
    append(&[&manifest[..], &(manifest.len() as u64).to_le_bytes(), MAGIC].concat())?;
    draft.as_file().sync_data().map_err(failed)?;
    draft.persist(path).map_err(|error| failed(error.error))?;
    LocalDisk.sync_dir(parent).map_err(failed)?;
    Ok(bytes + manifest.len() as u64 + TRAILER_BYTES)
}

/// Returns the table of a source file, whose one source the store then reads as an attached one.
fn open(database: &Database, path: &Path) -> Result<TableEntry, LoadError> {
    let refused = |reason: &str| LoadError::refused(format!("{}: {reason}", path.display()));
    let (start, manifest) = manifest(path)
        .map_err(|error| failed("read", path, error))?
        .ok_or_else(|| refused("it is not a complete source file; `genomdb pack` writes these"))?;
    let publication = Publication::from_bytes(&manifest).map_err(|error| refused(&error.to_string()))?;
    let (mut starts, mut end) = (HashMap::new(), 0);
    for pack in publication.all_packs() {
        starts.insert(pack.name(), end);
        end += pack.bytes;
    }
    if end != start || !matches!(publication.catalog.tables.as_slice(), [table] if table.sources.len() == 1) {
        return Err(refused("its content does not match its manifest"));
    }
    let (address, own) = (path.to_string_lossy(), path.to_owned());
    let target = read_only(&address, move |name, range| {
        let start = *starts.get(split(name).1).ok_or(io::ErrorKind::NotFound)?;
        read_range(&File::open(&own)?, start + range.start..start.saturating_add(range.end))
    });
    let (tiers, directory) =
        (Tiers::for_location("", None, None), PackDirectory { target, path: "pack".to_owned() });
    let table = mount_packs(&database.mounts, &address, &publication, (&tiers, &directory)).tables.pop();
    let table = table.map(Arc::unwrap_or_clone).ok_or_else(|| refused("it has no table"))?;
    Ok(TableEntry { id: Attachment::table_id(0, 0), ..table })
}

/// Returns the offset and the bytes of the manifest; `None` if the file does not end as a source file.
fn manifest(path: &Path) -> io::Result<Option<(u64, Bytes)>> {
    let file = File::open(path)?;
    let end = file.metadata()?.len().saturating_sub(TRAILER_BYTES);
    let trailer = read_range(&file, end..u64::MAX)?;
    let length =
        trailer.strip_suffix(MAGIC).and_then(|length| length.try_into().ok()).map(u64::from_le_bytes);
    let start =
        length.filter(|length| *length <= Publication::BYTES_MAX).and_then(|length| end.checked_sub(length));
    start.map(|start| Ok((start, read_range(&file, start..end)?))).transpose()
}

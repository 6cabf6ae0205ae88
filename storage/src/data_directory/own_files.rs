//! The names of the files that a data directory may delete or overwrite. Users keep others next to them.

use std::{io, path::Path};

use super::{keys, read_if_present};
use crate::{disk::Disk, error::StorageError, state::is_blob_file};

fn is_hex(text: &str, digits: usize) -> bool {
    text.len() == digits && text.bytes().all(|byte| byte.is_ascii_hexdigit())
}

fn is_number(text: &str) -> bool {
    text.parse::<u64>().is_ok()
}

/// Whether a file in `cache/` is a copy of a part of an archive, or the draft of one.
pub fn is_cache_file(name: &str) -> bool {
    let is_draft = name.strip_prefix(".tmp").is_some_and(|rest| rest.len() == 6);
    is_draft || name.split_once('-').is_some_and(|(pack, segment)| is_hex(pack, 32) && is_number(segment))
}

/// Whether a file in `incoming/` is a snapshot.
pub(crate) fn is_snapshot(name: &str) -> bool {
    let stem = name.strip_suffix(".snapshot").or_else(|| name.strip_suffix(".whole"));
    stem.and_then(|stem| stem.split_once('-'))
        .is_some_and(|(range, transfer)| is_number(range) && is_hex(transfer, 16))
}

/// Whether a file in `recovered/` is part of a state.
pub(super) fn is_recovered(name: &str) -> bool {
    ["0.redb", "0.sums", "new.redb", "new.sums", "NODE", "NODE.new"].contains(&name) || is_blob_file(name)
}

/// Whether a directory holds quarantined files.
pub(crate) fn is_quarantine(name: &str) -> bool {
    name.strip_prefix("damaged-").is_some_and(is_number)
}

/// Refuses to make a data directory of one whose `LOCK` or `KEYS` another program wrote.
pub(super) fn expect_no_foreign_files(directory: &Path, disk: &dyn Disk) -> Result<(), StorageError> {
    let names = disk.read_dir(directory).unwrap_or_default();
    if names.iter().any(|name| name == "FORMAT") {
        return Ok(());
    }
    // A process that is making the directory, or crashed meanwhile, has left its own.
    let is_own = |name: &str, text: &str| match name {
        "LOCK" => text.is_empty() || text.lines().take(2).filter(|line| is_number(line)).count() == 2,
        _ => text.lines().all(|line| is_hex(line, 16)),
    };
    for name in names.iter().filter(|name| ["LOCK", keys::NAME].contains(&name.as_str())) {
        // A crash may leave zeros, or a part.
        let text = read_if_present(&directory.join(name), disk)?.unwrap_or_default();
        if text.ends_with('\n') && !text.contains('\0') && !is_own(name, &text) {
            let reason = format!("it has a file `{name}` of another program; use an empty directory");
            return Err(StorageError::io("make a data directory of", directory, io::Error::other(reason)));
        }
    }
    Ok(())
}

//! Tells the backups of a target from other files in its directory `backups`.

use genomdb_layout::pack::Backup;
use genomdb_storage::StorageError;

use super::key;
use crate::{
    LoadError, Target,
    packs::{
        HEADER_BYTES, key_of,
        markers::{TIME, is_timestamp},
    },
};

pub(super) const BACKUPS: &str = "backups";

/// A file that is a backup.
#[derive(Debug)]
pub(super) struct Listed {
    pub(super) name: String,
    pub(super) bytes: u64,
    /// Whether a user has copied or renamed it. Such a backup is never pruned, and counts as older than the others.
    pub(super) is_renamed: bool,
}

pub(super) fn file(name: &str) -> String {
    format!("{BACKUPS}/{name}")
}

pub(super) fn read(target: &Target, name: &str) -> Result<Backup, StorageError> {
    target.decode(&file(name), Backup::from_bytes)
}

/// Lists the backups, oldest first.
pub(super) fn list(target: &Target) -> Result<Vec<Listed>, StorageError> {
    let files = target.list(BACKUPS)?;
    key::check(target)?;
    let mut found = Vec::new();
    for listed in files {
        let Some((_, name)) = listed.name.split_once('/').filter(|(_, name)| !name.starts_with('.')) else {
            continue;
        };
        let written_as = match is_timestamp(name) {
            true => Some(name.to_owned()),
            false => name_in_file(target, name, listed.bytes)?,
        };
        found.extend(written_as.map(|own| Listed {
            is_renamed: own != name,
            name: name.to_owned(),
            bytes: listed.bytes,
        }));
    }
    found.sort_by(|one, other| (!one.is_renamed, &one.name).cmp(&(!other.is_renamed, &other.name)));
    Ok(found)
}

/// Returns the name under which a file was written, if it is a backup. Programs that embed GenomDB choose any names.
fn name_in_file(target: &Target, name: &str, bytes: u64) -> Result<Option<String>, StorageError> {
    let first =
        (bytes >= HEADER_BYTES).then(|| target.get_raw(&file(name), Some(0..HEADER_BYTES)).ok()).flatten();
    if !first.is_some_and(|first| key_of(&first).is_some() || Backup::may_begin_with(&first)) {
        return Ok(None);
    }
    match read(target, name) {
        Ok(backup) => Ok(backup.name.or_else(|| Some(name.to_owned()))),
        Err(StorageError::Corrupt { .. }) => Ok(None),
        Err(error) => Err(error),
    }
}

/// Tells whether a target has backups. Blocks.
///
/// # Errors
///
/// If the target fails, or the key of its backups is not given.
pub fn has_backups(target: &Target) -> Result<bool, StorageError> {
    Ok(!list(target)?.is_empty())
}

/// As [`list`]; an error if there is none.
pub(super) fn some(target: &Target) -> Result<Vec<Listed>, LoadError> {
    let listed = Some(list(target)?).filter(|listed| !listed.is_empty());
    listed.ok_or_else(|| LoadError::refused(format!("{} has no backup", target.address())))
}

/// Returns the name of a backup: the given one if it exists, or else that of the newest.
pub(super) fn choose(target: &Target, listed: &[Listed], name: Option<&str>) -> Result<String, LoadError> {
    let found = listed.iter().rfind(|known| name.is_none_or(|name| name == known.name));
    found.map(|found| found.name.clone()).ok_or_else(|| {
        let (address, name) = (target.address(), name.unwrap_or_default());
        LoadError::refused(format!("{address} has no backup `{name}`; `genomdb backup list` lists them"))
    })
}

/// Returns the name of a new backup. If the clock is behind that of the last one, the time would hide it from restores.
pub(super) fn after(earlier: &[Listed], name: &str) -> String {
    let newest = earlier.iter().map(|listed| &listed.name).rfind(|known| is_timestamp(known));
    match newest.filter(|newest| is_timestamp(name) && newest.as_str() >= name) {
        Some(newest) => {
            let (time, count) = newest.split_at(TIME.len());
            format!("{time}-{:06}", count.trim_start_matches('-').parse().unwrap_or(0_u32) + 1)
        }
        None => name.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_name_sorts_last_whatever_the_clock_shows() {
        let mut listed = Vec::new();
        for time in [
            "2026-03-01T10-00-00.000Z",
            "2026-03-01T10-00-00.000Z",
            "2025-01-01T00-00-00.000Z",
            "2026-03-01T10-00-00.001Z",
        ] {
            listed.push(Listed { name: after(&listed, time), bytes: 0, is_renamed: false });
        }
        let ends: Vec<_> =
            listed.iter().map(|listed| listed.name.trim_start_matches("2026-03-01T10-00-00.")).collect();
        assert_eq!(ends, ["000Z", "000Z-000001", "000Z-000002", "001Z"]);
        assert!(ends.is_sorted() && listed.iter().all(|listed| is_timestamp(&listed.name)));
    }
}

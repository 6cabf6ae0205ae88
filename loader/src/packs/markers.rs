//! The files by which an archive, a backup and a publication are recognised in a target.

use genomdb_layout::pack::Publication;
use genomdb_storage::StorageError;

use super::is_absent;
use crate::Target;

/// The file that tells a target from the empty directory of a volume that is not mounted.
pub(crate) const MARKER: &str = "archive/GENOMDB";

pub(crate) const MANIFEST: &str = "publication";

pub(crate) const PACKS: &str = "published";

/// The form of the names that the programs give; a 0 stands for any digit.
pub(crate) const TIME: &str = "0000-00-00T00-00-00.000Z";

/// The form of what follows the time of a backup that was named while the clock was behind.
const COUNT: &str = "-000000";

pub(crate) fn is_timestamp(name: &str) -> bool {
    let form = name.replace(|letter: char| letter.is_ascii_digit(), "0");
    matches!(form.strip_prefix(TIME), Some("" | COUNT))
}

/// Tells whether a target has a publication. A file of that name may be somebody else's.
pub(crate) fn has_publication(target: &Target) -> Result<bool, StorageError> {
    match target.get_raw(MANIFEST, None) {
        Err(error) if is_absent(&error) => Ok(false),
        // The credentials of a backup may allow no reads.
        Err(_) if target.list(PACKS)?.is_empty() => Ok(false),
        found => Ok(Publication::from_bytes(&found?).is_ok()),
    }
}

/// Returns the reason for which backups or an archive must not be in the location of a publication.
pub(crate) fn exposure(address: &str, content: &str) -> String {
    format!("{address} has a publication, whose readers must not get {content}; use another directory")
}

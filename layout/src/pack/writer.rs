//! The identity under which a data directory writes to targets, which distinguishes it from its copies.

use super::FIRST_WITH_OWNERS;
use crate::{
    LayoutError,
    catalog::codec::{put_list, read_list, read_text},
    cursor::{Cursor, put_bytes, put_varint},
    envelope,
};

/// A data directory on a machine.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Location {
    /// The name of the machine; empty if it is unknown.
    pub host: String,
    /// The absolute path.
    pub path: String,
    /// The inode, which a rename keeps and a copy does not.
    pub inode: u64,
    /// The time at which the directory was created, in ns since 1970; 0 if the file system does not keep it.
    pub created_ns: u64,
}

/// A database as a writer of archives.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Writer {
    /// The random numbers under which it has registered in targets; the last is the current one.
    pub ids: Vec<u64>,
    /// The directory in which it was last opened; `None` for a cluster.
    pub location: Option<Location>,
    /// The archives that it shares with the database of which it is a copy.
    pub inherited: Vec<String>,
}

impl Location {
    /// Returns whether both are one directory, which may have been renamed, or mounted in another container.
    pub fn is_same_directory(&self, other: &Self) -> bool {
        (self.inode, self.created_ns) == (other.inode, other.created_ns)
            && (self.created_ns != 0 || self.host == other.host)
    }

    pub(super) fn put(out: &mut Vec<u8>, location: Option<&Self>) {
        put_list(out, location.as_slice(), |out, location| {
            put_bytes(out, location.host.as_bytes());
            put_bytes(out, location.path.as_bytes());
            put_varint(out, location.inode);
            put_varint(out, location.created_ns);
        });
    }

    pub(super) fn read(cursor: &mut Cursor<'_>) -> Result<Option<Self>, LayoutError> {
        let mut found = read_list(cursor, |cursor| {
            let (host, path) = (read_text(cursor)?, read_text(cursor)?);
            Ok(Self { host, path, inode: cursor.varint()?, created_ns: cursor.varint()? })
        })?;
        Ok(found.pop())
    }
}

impl Writer {
    /// Returns the stored bytes.
    pub fn to_bytes(&self) -> Vec<u8> {
        let mut out = Vec::new();
        put_list(&mut out, &self.ids, |out, id| put_varint(out, *id));
        Location::put(&mut out, self.location.as_ref());
        put_list(&mut out, &self.inherited, |out, target| put_bytes(out, target.as_bytes()));
        envelope::seal_as(FIRST_WITH_OWNERS, &out)
    }

    /// Reads a writer back.
    ///
    /// # Errors
    ///
    /// If the bytes are damaged or of a later version.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, LayoutError> {
        envelope::read("writer of archives", bytes, |cursor| {
            let (ids, location) = (read_list(cursor, Cursor::varint)?, Location::read(cursor)?);
            Ok(Self { ids, location, inherited: read_list(cursor, read_text)? })
        })
    }
}

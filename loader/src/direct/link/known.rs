//! Decides whether a file is new to a linked table, known, or the successor of one of its files.

use std::collections::{HashMap, HashSet};

use genomdb_layout::catalog::{Link, SourceSummary, TableEntry};
use genomdb_storage::Storage;

use super::{Described, LinkRequest};
use crate::{LoadError, read::stored::source_link, redacted};

/// The relation of a file to the linked ones.
pub(super) enum Met<'c> {
    First,
    Again,
    /// A changed or moved file, with the source that it replaces.
    Successor(OldSource<'c>),
}

/// A source, with the header that its file had.
pub(super) type OldSource<'c> = (&'c SourceSummary, Vec<u8>);

/// The files that are linked already, with their sources, or are about to be.
#[derive(Default)]
pub(super) struct Known<'c> {
    by_address: HashMap<String, (Link, u64, Option<OldSource<'c>>)>,
    /// The address of each size and fingerprint.
    by_content: HashMap<(u64, u64), String>,
    /// The address of each source by its name, and its samples.
    by_name: HashMap<&'c str, (String, &'c [String])>,
}

impl<'c> Known<'c> {
    /// Reads the links of those sources that some files may equal or replace.
    pub(super) fn of(
        storage: &Storage,
        table: Option<&'c TableEntry>,
        files: &[Described],
    ) -> Result<Self, LoadError> {
        let marks = |source: &SourceSummary| [source.address_hash(), source.data_bytes()];
        let (wanted, mut known) = (
            HashSet::<_>::from_iter(files.iter().flat_map(|file| [file.summary.address_hash(), file.bytes])),
            Self::default(),
        );
        let sources = table.iter().flat_map(|table| table.sources.iter().map(|source| (table.id, source)));
        let names = HashSet::<_>::from_iter(files.iter().map(|file| &file.summary.name));
        let is_wanted = |own: &SourceSummary| {
            names.contains(&own.name) || marks(own).iter().any(|mark| wanted.contains(mark))
        };
        for (table, source) in sources.filter(|own| is_wanted(own.1)) {
            let (entry, link) = source_link(storage, table, source)?;
            known.by_name.insert(&source.name, (link.address.clone(), &source.samples));
            known.insert(link, source.data_bytes(), Some((source, entry.header)));
        }
        Ok(known)
    }

    fn insert(&mut self, link: Link, bytes: u64, source: Option<OldSource<'c>>) {
        self.by_content.insert((bytes, link.fingerprint), link.address.clone());
        self.by_address.insert(link.address.clone(), (link, bytes, source));
    }

    /// Forgets a file; returns its source.
    fn remove(&mut self, address: &str) -> Option<OldSource<'c>> {
        let (link, bytes, source) = self.by_address.remove(address)?;
        let content = (bytes, link.fingerprint);
        if self.by_content.get(&content) == Some(&link.address) {
            self.by_content.remove(&content);
        }
        source
    }

    /// Returns the source that a file replaces by its name, since it has both moved and changed.
    fn namesake(&mut self, file: &Described, request: &LinkRequest) -> Result<Option<OldSource<'c>>, String> {
        let found = self.by_name.remove(&*file.summary.name).filter(|_| !request.force);
        let Some((address, samples)) = found else { return Ok(None) };
        let remedy = match (samples == file.summary.samples, request.replace) {
            (true, true) => return Ok(self.remove(&address)),
            (false, false) => return Ok(None),
            (true, false) => "and its samples; --replace links it in its place",
            (false, true) => "but other samples; DROP SOURCE removes that",
        };
        Err(format!("has the name of {}, {remedy}, and --force links both", redacted(&address)))
    }

    /// Adds a file, unless it would repeat records or replace them, and no option allows that.
    pub(super) fn meet(&mut self, file: &Described, request: &LinkRequest) -> Result<Met<'c>, LoadError> {
        let (link, bytes) = (&file.link, file.bytes);
        let refused = |fault: &str| LoadError::refused(format!("{} {fault}", redacted(&link.address)));
        let copy = |of: &str, remedy: &str| {
            refused(&format!("seems to be a copy of {}; {remedy}--force links both", redacted(of)))
        };
        let original = self.by_content.get(&(bytes, link.fingerprint));
        let original = original.filter(|other| !request.force && **other != link.address).cloned();
        let old = match (self.by_address.get(&link.address), original) {
            (Some((old, old_bytes, _)), _) if (old, *old_bytes) == (link, bytes) => return Ok(Met::Again),
            (None, None) => self.namesake(file, request).map_err(|fault| refused(&fault))?,
            // A copy that was forced once may be touched; a file that has become one is refused.
            (Some((old, old_bytes, _)), Some(original))
                if (old.fingerprint, *old_bytes) != (link.fingerprint, bytes) =>
            {
                return Err(copy(&original, ""));
            }
            (Some(_), _) => {
                Some(self.remove(&link.address).filter(|_| request.replace).ok_or_else(|| {
                    refused("or its reference has changed since it was linked; add --replace")
                })?)
            }
            (None, Some(original)) => Some(
                (self.remove(&original).filter(|_| request.replace))
                    .ok_or_else(|| copy(&original, "--replace links a moved file again, and "))?,
            ),
        };
        self.insert(link.clone(), bytes, None);
        Ok(old.map_or(Met::First, Met::Successor))
    }
}

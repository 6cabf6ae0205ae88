//! Decides whether a file is new to a linked table, known, or the successor of one of its files.

use std::collections::{HashMap, HashSet};

use genomdb_layout::catalog::{Link, SourceSummary, TableEntry};

use super::{FileDescription, LinkRequest};
use crate::{Database, LoadError, StoredHeader, redacted, stored::source_link};

/// The relation of a file to the linked ones.
pub(super) enum LinkStatus<'c> {
    First,
    Again,
    /// A changed or moved file, with the source that it replaces.
    Successor(OldSource<'c>),
}

/// A source, with the header that its file had.
pub(super) type OldSource<'c> = (&'c SourceSummary, Vec<u8>);

/// What two files may have in common, from the surest sign that they are one to the weakest.
#[derive(PartialEq, Eq, Hash)]
enum Mark {
    Address(String),
    /// The size and the fingerprint.
    Content(u64, u64),
    /// The name of a source.
    Name(String),
}

/// A file that is linked, with its source, or is about to be.
struct File<'c> {
    link: Link,
    bytes: u64,
    source: Option<OldSource<'c>>,
}

#[derive(Default)]
struct Known<'c> {
    /// The files; `None` for one that was replaced.
    files: Vec<Option<File<'c>>>,
    by_mark: HashMap<Mark, Vec<usize>>,
}

/// Returns the relation of each file to a table and to the others, unless one would repeat or replace records, and no
/// option allows that.
pub(super) fn meet_all<'c>(
    database: &Database,
    table: Option<&'c TableEntry>,
    files: &[FileDescription],
    request: &LinkRequest,
) -> Result<Vec<LinkStatus<'c>>, LoadError> {
    let mut known = Known::read(database, table, files)?;
    let mut order = Vec::from_iter(files.iter().enumerate());
    // Of two files that resemble one source, the closer one succeeds it.
    order.sort_by_cached_key(|(index, file)| match known.predecessor(file, request) {
        Some((Mark::Address(_), _)) => (0, *index),
        Some((Mark::Content(..), _)) => (1, *index),
        _ => (2, *index),
    });
    let met = order.into_iter().map(|(index, file)| Ok((index, known.meet(file, request)?)));
    let mut met = met.collect::<Result<Vec<_>, LoadError>>()?;
    met.sort_by_key(|(index, _)| *index);
    Ok(met.into_iter().map(|(_, met)| met).collect())
}

fn has_same_samples((old, header): &OldSource<'_>, file: &FileDescription) -> bool {
    StoredHeader::from_text(header.clone(), file.kind, old).has_samples(old, &file.summary.samples)
}

impl<'c> Known<'c> {
    /// Reads the links of those sources that some files may equal or replace.
    fn read(
        database: &Database,
        table: Option<&'c TableEntry>,
        files: &[FileDescription],
    ) -> Result<Self, LoadError> {
        let numbers = files.iter().flat_map(|file| [file.summary.address_hash(), file.bytes]);
        let (numbers, mut known) = (HashSet::<_>::from_iter(numbers), Self::default());
        let names = HashSet::<_>::from_iter(files.iter().map(|file| &file.summary.name));
        let is_wanted = |own: &SourceSummary| {
            names.contains(&own.name)
                || numbers.contains(&own.address_hash())
                || numbers.contains(&own.data_bytes())
        };
        let sources = table.iter().flat_map(|table| table.sources.iter().map(|source| (table.id, source)));
        for (table, source) in sources.filter(|own| is_wanted(own.1)) {
            let (entry, link) = source_link(database, table, source)?;
            known.insert(File { link, bytes: source.data_bytes(), source: Some((source, entry.header)) });
        }
        Ok(known)
    }

    fn insert(&mut self, file: File<'c>) {
        let marks =
            [Mark::Address(file.link.address.clone()), Mark::Content(file.bytes, file.link.fingerprint)];
        let name = file.source.as_ref().map(|(source, _)| Mark::Name(source.name.clone()));
        for mark in marks.into_iter().chain(name) {
            self.by_mark.entry(mark).or_default().push(self.files.len());
        }
        self.files.push(Some(file));
    }

    /// Returns a file with a mark, and its index.
    fn find(&self, mark: &Mark) -> Option<(usize, &File<'c>)> {
        self.by_mark.get(mark)?.iter().find_map(|index| Some((*index, self.files.get(*index)?.as_ref()?)))
    }

    /// Returns the file that resembles another most, and what they have in common.
    fn predecessor(
        &self,
        file: &FileDescription,
        request: &LinkRequest,
    ) -> Option<(Mark, (usize, &File<'c>))> {
        let marks = [
            Mark::Address(file.link.address.clone()),
            Mark::Content(file.bytes, file.link.fingerprint),
            Mark::Name(file.summary.name.clone()),
        ];
        let mut marks = marks.into_iter().take(if request.force { 1 } else { 3 });
        marks.find_map(|mark| self.find(&mark).map(|found| (mark, found)))
    }

    fn meet(&mut self, file: &FileDescription, request: &LinkRequest) -> Result<LinkStatus<'c>, LoadError> {
        let replaced = match self.predecessor(file, request) {
            Some((_, (_, old))) if (&old.link, old.bytes) == (&file.link, file.bytes) => {
                return Ok(LinkStatus::Again);
            }
            Some((mark, (index, old))) => self
                .replaces(file, (&mark, old), request)
                .map_err(|fault| LoadError::refused(format!("{} {fault}", redacted(&file.link.address))))?
                .then_some(index),
            None => None,
        };
        let old = replaced.and_then(|index| self.files.get_mut(index)?.take()?.source);
        self.insert(File { link: file.link.clone(), bytes: file.bytes, source: None });
        Ok(old.map_or(LinkStatus::First, LinkStatus::Successor))
    }

    /// Returns whether a file replaces its predecessor or stands beside it, or why it may do neither.
    fn replaces(
        &self,
        file: &FileDescription,
        (mark, old): (&Mark, &File<'_>),
        request: &LinkRequest,
    ) -> Result<bool, String> {
        let (other, may_replace) = (redacted(&old.link.address), request.replace && old.source.is_some());
        let fault = match mark {
            Mark::Address(_) => {
                // A copy that was forced once may be touched; a file that has become one is refused.
                let is_other = (old.bytes, old.link.fingerprint) != (file.bytes, file.link.fingerprint);
                let original = self.find(&Mark::Content(file.bytes, file.link.fingerprint));
                if let Some((_, original)) = original.filter(|_| is_other && !request.force) {
                    return Err(format!(
                        "seems to be a copy of {}; --force links both",
                        redacted(&original.link.address)
                    ));
                }
                "or its reference has changed since it was linked; add --replace".to_owned()
            }
            Mark::Content(..) => {
                format!(
                    "seems to be a copy of {other}; --replace links a moved file again, and --force links both"
                )
            }
            Mark::Name(_) if old.source.as_ref().is_some_and(|old| has_same_samples(old, file)) => {
                format!(
                    "has the name of {other}, and its samples; --replace links it in its place, and --force links both"
                )
            }
            Mark::Name(_) if request.replace => {
                return Err(format!(
                    "has the name of {other}, but other samples; DROP SOURCE removes that, and --force links both"
                ));
            }
            Mark::Name(_) => return Ok(false),
        };
        if may_replace { Ok(true) } else { Err(fault) }
    }
}

//! The pages of a catalog: parts that follow one another, under the checksum of their bytes.
//!
//! The numbers of the parts alone decide where a page ends. So a part that comes, goes or changes leaves all
//! pages but its own as they are, and the thousandth table or source costs what the first did.

use bytes::Bytes;
use xxhash_rust::xxh3::{xxh3_64, xxh3_128};

use super::{Catalog, codec::Part};
use crate::{
    LayoutError,
    block::pieces,
    cursor::{Cursor, put_varint},
    envelope,
    key::{Key, TableId},
};

/// A page ends after one part of so many.
const PARTS: u64 = 32;
/// A page ends when it has so many bytes.
const BYTES_MAX: usize = 64 << 10;
/// Contigs of a part.
const CONTIGS: usize = 1024;

/// The reference to a page, as the root names it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct PageRef {
    /// Of the page's bytes.
    pub(super) checksum: u128,
    /// The bytes of its envelope.
    pub(super) bytes: u32,
    /// The table of a page of layout 3, which held nothing else.
    pub(super) table: Option<TableId>,
}

impl PageRef {
    pub(super) fn put(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.checksum.to_le_bytes());
        put_varint(out, self.bytes.into());
    }

    pub(super) fn read(cursor: &mut Cursor<'_>) -> Result<Self, LayoutError> {
        let checksum = u128::from_le_bytes(cursor.array()?);
        Ok(Self { checksum, bytes: cursor.number(u32::MAX)?, table: None })
    }

    /// Returns the keys of the page's pieces.
    pub(super) fn keys(self) -> impl Iterator<Item = Key> {
        let Self { checksum, bytes, table } = self;
        pieces::numbered(bytes.into()).map(move |(piece, _)| match table {
            Some(table) => Key::CatalogTable { table, checksum, piece },
            None => Key::CatalogPage { checksum, piece },
        })
    }

    /// Opens the envelope of the page, and checks that it is this one.
    pub(super) fn open(self, what: &'static str, stored: &[u8]) -> Result<Bytes, LayoutError> {
        let page = envelope::open(what, stored)?;
        match xxh3_128(&page) == self.checksum {
            true => Ok(page.into()),
            false => Err(Cursor::new(what, &page).corrupt("a page has the checksum of another")),
        }
    }
}

/// Cuts a catalog into pages.
pub(super) fn pages(catalog: &Catalog) -> Vec<Vec<u8>> {
    let mut pages = Pages::default();
    for dataset in &catalog.datasets {
        pages.push(xxh3_64(dataset.as_bytes()), Part::Dataset(dataset));
    }
    for table in &catalog.tables {
        let number = u64::from(table.id.0) << 32;
        pages.push(number, Part::Table(table));
        for (count, contigs) in (1..).zip(table.contigs.as_slice().chunks(CONTIGS)) {
            pages.push(number + count, Part::Contigs(contigs));
        }
        for source in &table.sources {
            pages.push(source.id.0.into(), Part::Source(source, catalog.indexes.get(&source.id)));
        }
    }
    for view in &catalog.views {
        pages.push(xxh3_64(view.name.as_bytes()), Part::View(view));
    }
    for (number, part) in catalog.people().parts() {
        pages.push(number, Part::People(part));
    }
    pages.whole.extend(Some(pages.open).filter(|page| !page.is_empty()));
    pages.whole
}

#[derive(Default)]
struct Pages {
    whole: Vec<Vec<u8>>,
    open: Vec<u8>,
}

impl Pages {
    /// Adds a part; its number decides whether the page ends after it.
    fn push(&mut self, number: u64, part: Part<'_>) {
        part.put(&mut self.open);
        let is_last = xxh3_64(&number.to_le_bytes()).is_multiple_of(PARTS);
        if is_last || self.open.len() >= BYTES_MAX {
            self.whole.push(std::mem::take(&mut self.open));
        }
    }
}

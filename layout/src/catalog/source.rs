//! The header of a source and the journal of a load, which are stored separately from the catalog.

use std::{collections::HashMap, sync::Arc};

use genomdb_genome::{Contig, ContigId, Contigs};

use super::{
    Link, SourceSummary,
    codec::{put_list, read_list},
};
use crate::{
    LayoutError,
    block::pieces,
    cursor::{Cursor, put_bytes, put_varint},
    envelope,
    key::{Key, SourceId, TableId},
    page::integers::{self, Order},
};

/// Contigs that may accompany a header too short to name them: what a damaged count may allocate.
const CONTIGS_UNNAMED_MAX: usize = 1 << 22;

/// What an export needs of a source, and a query does not.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SourceEntry {
    /// The header as it appeared in the file, byte for byte.
    pub header: Vec<u8>,
    /// For each contig of the file, in the order of its header, the number in the table.
    pub contigs: Vec<ContigId>,
    /// The names in the file of contigs that the table calls otherwise.
    pub names: Vec<(ContigId, Arc<str>)>,
}

/// The beginnings of keys that a load has written and the catalog does not name yet.
///
/// A load writes one before, or with, each of its batches; whoever finds journal entries of a source that the
/// catalog does not know deletes what they name, and then them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct JournalEntry {
    /// The beginnings: [`crate::key::BlockKey::prefix`] of blocks, whole keys of the rest.
    pub prefixes: Vec<Vec<u8>>,
}

impl SourceSummary {
    /// Returns the keys of the pieces of the source's index root, ascending.
    pub fn index_root_keys(&self, table: TableId) -> Vec<Key> {
        let source = self.id;
        numbered(self.index_root_bytes, |piece| Key::IndexRoot { table, source, piece })
    }

    /// Returns the keys of the pieces of the source's [`SourceEntry`], ascending.
    pub fn entry_keys(&self, table: TableId) -> Vec<Key> {
        let source = self.id;
        numbered(self.entry_bytes, |piece| Key::Source { table, source, piece })
    }
}

fn numbered(bytes: u32, key: impl Fn(u16) -> Key) -> Vec<Key> {
    pieces::numbered(bytes.into()).map(|(piece, _)| key(piece)).collect()
}

impl SourceEntry {
    /// Returns the stored bytes; [`crate::block::cut`] makes values of them.
    pub fn to_bytes(&self) -> Vec<u8> {
        self.to_bytes_with(&[])
    }

    /// Returns the stored bytes of a text whose `line_ends`, in their stored form, are not all LF.
    pub fn to_bytes_with(&self, line_ends: &[u8]) -> Vec<u8> {
        let mut out = self.payload();
        if line_ends.is_empty() {
            return envelope::seal_released(&out);
        }
        put_bytes(&mut out, line_ends);
        envelope::seal(&out)
    }

    /// Returns the stored bytes of a linked source.
    pub fn to_bytes_of_link(&self, link: &Link) -> Vec<u8> {
        let mut out = self.payload();
        put_bytes(&mut out, &[]);
        link.put(&mut out);
        envelope::seal_as(envelope::WITH_PUBLICATIONS, &out)
    }

    fn payload(&self) -> Vec<u8> {
        let mut out = Vec::new();
        put_bytes(&mut out, &self.header);
        put_varint(&mut out, self.contigs.len() as u64);
        let contigs: Vec<i64> = self.contigs.iter().map(|contig| contig.0.into()).collect();
        integers::encode(&contigs, Order::Delta, &mut out);
        put_list(&mut out, &self.names, |out, (contig, name)| {
            put_varint(out, contig.0.into());
            put_bytes(out, name.as_bytes());
        });
        out
    }

    /// Reads an entry back.
    ///
    /// # Errors
    ///
    /// If the bytes are damaged or of a later version.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, LayoutError> {
        Self::with_line_ends(bytes).map(|(entry, _)| entry)
    }

    /// Reads an entry back, and the line terminators that [`SourceEntry::to_bytes_with`] has stored.
    ///
    /// # Errors
    ///
    /// As [`SourceEntry::from_bytes`].
    pub fn with_line_ends(bytes: &[u8]) -> Result<(Self, Vec<u8>), LayoutError> {
        Self::read(bytes).map(|(entry, line_ends, _)| (entry, line_ends))
    }

    /// Reads an entry back, and the link that [`SourceEntry::to_bytes_of_link`] has stored.
    ///
    /// # Errors
    ///
    /// As [`SourceEntry::from_bytes`].
    pub fn with_link(bytes: &[u8]) -> Result<(Self, Option<Link>), LayoutError> {
        Self::read(bytes).map(|(entry, _, link)| (entry, link))
    }

    fn read(bytes: &[u8]) -> Result<(Self, Vec<u8>, Option<Link>), LayoutError> {
        let payload = envelope::open("source entry", bytes)?;
        let mut cursor = Cursor::new("source entry", &payload);
        let header = cursor.bytes()?.to_vec();
        // An `@SQ` line has more than one byte, so a header names fewer contigs than it has bytes.
        let count = cursor.number(header.len().max(CONTIGS_UNNAMED_MAX))?;
        let contigs: Vec<u32> = integers::decode(&mut cursor, count)?;
        // Before version 8, a table called its contigs as all of its files did.
        let names = match cursor.is_empty() {
            true => Vec::new(),
            false => read_list(&mut cursor, |cursor| {
                Ok((ContigId(cursor.number(u32::MAX)?), Arc::from(cursor.text()?)))
            })?,
        };
        let line_ends = if cursor.is_empty() { Vec::new() } else { cursor.bytes()?.to_vec() };
        let link = (!cursor.is_empty()).then(|| Link::read(&mut cursor)).transpose()?;
        cursor.finish()?;
        Ok((Self { header, contigs: contigs.into_iter().map(ContigId).collect(), names }, line_ends, link))
    }

    /// Returns the contigs of a table with the names that they have in this source.
    pub fn contigs_as_named(&self, table: &Contigs) -> Contigs {
        let names: HashMap<u32, &Arc<str>> = self.names.iter().map(|(id, name)| (id.0, name)).collect();
        let contigs = (0..).zip(table.iter()).map(|(number, contig)| Contig {
            name: Arc::clone(names.get(&number).copied().unwrap_or(&contig.name)),
            ..contig.clone()
        });
        // Names that would appear twice are those of a damaged entry.
        if names.is_empty() { table.clone() } else { Contigs::new(contigs).unwrap_or_else(|_| table.clone()) }
    }
}

impl JournalEntry {
    /// Returns the key of part `part` of a load's journal.
    pub fn key(table: TableId, source: SourceId, part: u32) -> Key {
        Key::Journal { table, source, part }
    }

    /// Returns the stored bytes.
    pub fn to_bytes(&self) -> Vec<u8> {
        let mut out = Vec::new();
        put_varint(&mut out, self.prefixes.len() as u64);
        self.prefixes.iter().for_each(|prefix| put_bytes(&mut out, prefix));
        envelope::seal_released(&out)
    }

    /// Reads an entry back.
    ///
    /// # Errors
    ///
    /// If the bytes are damaged or of a later version.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, LayoutError> {
        let payload = envelope::open("journal entry", bytes)?;
        let mut cursor = Cursor::new("journal entry", &payload);
        let count = cursor.count(1)?;
        let prefixes = (0..count).map(|_| cursor.bytes().map(<[u8]>::to_vec)).collect::<Result<_, _>>()?;
        cursor.finish()?;
        Ok(Self { prefixes })
    }
}

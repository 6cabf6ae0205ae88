//! Many records of one kind in little memory: the form in which records travel from a file to the column blocks. No
//! field is allocated, and nothing is checked here: a codec does so before it pushes.

use std::fmt::Debug;

use crate::{ContigId, Lines};

/// The fixed fields of a record, and the lengths of its variable ones.
pub trait Head: Copy + Debug + Send + Sync + 'static {
    /// A borrowed record.
    type Record<'a>: Copy;

    /// Appends the variable fields of a record to `bytes`, and returns its head.
    fn push(record: &Self::Record<'_>, bytes: &mut Vec<u8>) -> Self;
    /// Returns the record whose variable fields are `bytes`.
    fn record<'a>(&self, bytes: &'a [u8]) -> Self::Record<'a>;
    /// Returns contig and start, by which records are sorted.
    fn place(&self) -> (Option<ContigId>, i64);
    /// Gives every contig another number.
    fn renumber_contigs(&mut self, number: &impl Fn(ContigId) -> ContigId);
}

/// Many records, in the order in which they were pushed.
#[derive(Clone, Debug)]
pub struct Arena<H> {
    /// Each head, with the offset of its variable fields in `bytes`.
    heads: Vec<(H, usize)>,
    bytes: Vec<u8>,
}

impl<H> Default for Arena<H> {
    fn default() -> Self {
        Self { heads: Vec::new(), bytes: Vec::new() }
    }
}

impl Lines {
    /// Lets `append` add to the text of the last line.
    pub fn extend_last(&mut self, append: impl FnOnce(&mut Vec<u8>)) {
        append(&mut self.bytes);
    }

    /// Returns the strings of all lines, one after the other.
    pub fn into_bytes(self) -> Vec<u8> {
        self.bytes
    }
}

impl<H: Head> Arena<H> {
    /// Returns the number of records.
    pub fn len(&self) -> usize {
        self.heads.len()
    }

    /// Tells whether there is no record.
    pub fn is_empty(&self) -> bool {
        self.heads.is_empty()
    }

    /// Returns the bytes that the records occupy in memory.
    pub fn byte_count(&self) -> usize {
        self.bytes.len() + self.heads.len() * size_of::<(H, usize)>()
    }

    /// Makes room for so many more bytes of variable fields.
    pub fn reserve(&mut self, bytes: usize) {
        self.bytes.reserve(bytes);
    }

    /// Removes every record and keeps the memory.
    pub fn clear(&mut self) {
        self.heads.clear();
        self.bytes.clear();
    }

    /// Appends a copy of a record.
    ///
    /// # Panics
    ///
    /// If a field is longer than the kind of record allows; codecs refuse such records.
    pub fn push(&mut self, record: &H::Record<'_>) {
        let offset = self.bytes.len();
        self.heads.push((H::push(record, &mut self.bytes), offset));
    }

    /// Appends copies of all records of another arena.
    pub fn append(&mut self, other: &Self) {
        let shift = self.bytes.len();
        self.heads.extend(other.heads.iter().map(|(head, offset)| (*head, offset + shift)));
        self.bytes.extend_from_slice(&other.bytes);
    }

    /// Returns the record at `index`, in push order.
    ///
    /// # Panics
    ///
    /// If `index` is not below [`Arena::len`].
    #[expect(clippy::indexing_slicing, reason = "the caller owes an index below the length")]
    #[inline]
    pub fn get(&self, index: usize) -> H::Record<'_> {
        self.heads[index].0.record(self.variable_bytes(index))
    }

    /// Returns contig and start of the record at `index`, which a sort needs, without the other fields.
    ///
    /// # Panics
    ///
    /// If `index` is not below [`Arena::len`].
    #[expect(clippy::indexing_slicing, reason = "the caller owes an index below the length")]
    pub fn position(&self, index: usize) -> (Option<ContigId>, i64) {
        self.heads[index].0.place()
    }

    /// Returns the variable fields of the record at `index` as one piece of memory.
    ///
    /// # Panics
    ///
    /// If `index` is not below [`Arena::len`].
    #[expect(
        clippy::indexing_slicing,
        reason = "the offsets were written by `push` and agree with the bytes"
    )]
    #[inline]
    pub fn variable_bytes(&self, index: usize) -> &[u8] {
        let start = self.heads[index].1;
        let end = self.heads.get(index + 1).map_or(self.bytes.len(), |(_, next)| *next);
        &self.bytes[start..end]
    }

    /// Gives every contig another number, as from a file's dictionary to a table's.
    pub fn renumber_contigs(&mut self, number: impl Fn(ContigId) -> ContigId) {
        self.heads.iter_mut().for_each(|(head, _)| head.renumber_contigs(&number));
    }

    /// Iterates over the records in push order.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = H::Record<'_>> {
        (0..self.len()).map(|index| self.get(index))
    }
}

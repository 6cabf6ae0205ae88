//! The data series of a slice, each in a block of its own (CRAM v3 § 8.4, § 13).

use std::io;

use super::{
    super::compression_header::{ARRAY_KEYS, Array, NUMBER_KEYS, Number},
    block::{put_itf8, put_length},
};

// Encodings.
const EXTERNAL: i32 = 1;
const HUFFMAN: i32 = 3;
const BYTE_ARRAY_LENGTH: i32 = 4;
const BYTE_ARRAY_STOP: i32 = 5;

/// The first content id of each group of blocks.
const NUMBERS_START: i32 = 1;
const ARRAYS_START: i32 = NUMBERS_START + NUMBER_KEYS.len() as i32;
const LENGTHS_START: i32 = ARRAYS_START + ARRAY_KEYS.len() as i32;

/// The content id of the reference that a slice brings with it.
pub(super) const REFERENCE_ID: i32 = LENGTHS_START + 1;
/// The content id of the names.
pub(super) const NAMES_ID: i32 = ARRAYS_START + Array::Names as i32;

/// The values of a series of numbers or bytes. A series whose values are all the same takes no block.
#[derive(Clone, Debug, Default)]
pub(super) struct Values {
    bytes: Vec<u8>,
    first: Option<i32>,
    varies: bool,
}

impl Values {
    /// Appends a number.
    #[inline]
    pub(super) fn push(&mut self, value: i32) {
        self.note(value);
        put_itf8(value, &mut self.bytes);
    }

    /// Appends a byte; the series has no other values.
    #[inline]
    pub(super) fn push_byte(&mut self, value: u8) {
        self.note(i32::from(value));
        self.bytes.push(value);
    }

    /// Appends bytes; the series has no other values.
    pub(super) fn extend(&mut self, values: &[u8]) {
        self.varies |= !values.is_empty();
        self.bytes.extend_from_slice(values);
    }

    #[inline]
    fn note(&mut self, value: i32) {
        self.varies |= *self.first.get_or_insert(value) != value;
    }

    /// Returns the bytes of the block, if there is one.
    pub(super) fn block(&self) -> Option<&[u8]> {
        self.varies.then_some(&self.bytes)
    }

    /// Appends the encoding, with the block `content_id` if it needs one.
    pub(super) fn put_encoding(&self, content_id: i32, out: &mut Vec<u8>) -> io::Result<()> {
        match self.first.filter(|_| !self.varies) {
            Some(constant) => put_constant(constant, out),
            None => put_external(content_id, out),
        }
    }
}

/// Appends the encoding of a value that never changes: a Huffman code of one symbol and no bits.
pub(super) fn put_constant(value: i32, out: &mut Vec<u8>) -> io::Result<()> {
    let mut parameters = Vec::new();
    [1, value, 1, 0].into_iter().for_each(|number| put_itf8(number, &mut parameters));
    put_encoding(HUFFMAN, &parameters, out)
}

fn put_external(content_id: i32, out: &mut Vec<u8>) -> io::Result<()> {
    let mut parameters = Vec::new();
    put_itf8(content_id, &mut parameters);
    put_encoding(EXTERNAL, &parameters, out)
}

/// Appends the encoding of arrays that each end in `stop`.
pub(super) fn put_with_stop(stop: u8, content_id: i32, out: &mut Vec<u8>) -> io::Result<()> {
    let mut parameters = vec![stop];
    put_itf8(content_id, &mut parameters);
    put_encoding(BYTE_ARRAY_STOP, &parameters, out)
}

/// Appends the encoding of arrays whose lengths are a series, with its block, and whose bytes are a block.
pub(super) fn put_with_lengths(
    (lengths, lengths_id): (&Values, i32),
    content_id: i32,
    out: &mut Vec<u8>,
) -> io::Result<()> {
    let mut parameters = Vec::new();
    lengths.put_encoding(lengths_id, &mut parameters)?;
    put_external(content_id, &mut parameters)?;
    put_encoding(BYTE_ARRAY_LENGTH, &parameters, out)
}

fn put_encoding(encoding: i32, parameters: &[u8], out: &mut Vec<u8>) -> io::Result<()> {
    put_itf8(encoding, out);
    put_length(parameters.len(), out)?;
    out.extend_from_slice(parameters);
    Ok(())
}

/// All series of a slice but its tags.
#[derive(Debug, Default)]
pub(super) struct Series {
    numbers: [Values; NUMBER_KEYS.len()],
    arrays: [Vec<u8>; ARRAY_KEYS.len()],
    /// The number of bases of each array of [`Array::Bases`]; the other arrays end in NUL.
    lengths: Values,
}

impl Series {
    /// Returns the values of a series.
    #[inline]
    #[expect(clippy::indexing_slicing, reason = "there is one series for each variant")]
    pub(super) fn values(&mut self, series: Number) -> &mut Values {
        &mut self.numbers[series as usize]
    }

    /// Appends an array; it has no NUL.
    #[expect(clippy::indexing_slicing, reason = "there is one series for each variant")]
    pub(super) fn push_array(&mut self, series: Array, bytes: &[u8]) -> io::Result<()> {
        let array = &mut self.arrays[series as usize];
        array.extend_from_slice(bytes);
        match series {
            Array::Bases => self.lengths.push(super::number(bytes.len(), "a read")?),
            _ => array.push(0),
        }
        Ok(())
    }

    /// Returns the blocks with their content ids.
    pub(super) fn blocks(&self) -> impl Iterator<Item = (i32, &[u8])> {
        let numbers = (NUMBERS_START..).zip(&self.numbers);
        let numbers = numbers.filter_map(|(id, values)| Some((id, values.block()?)));
        let arrays = (ARRAYS_START..).zip(&self.arrays).map(|(id, bytes)| (id, bytes.as_slice()));
        let lengths = self.lengths.block().map(|bytes| (LENGTHS_START, bytes));
        numbers.chain(arrays.filter(|(_, bytes)| !bytes.is_empty())).chain(lengths)
    }

    /// Returns the encodings of all series that have values, by their keys.
    pub(super) fn encodings(&self) -> io::Result<Vec<([u8; 2], Vec<u8>)>> {
        let mut encodings = Vec::new();
        for ((id, values), key) in (NUMBERS_START..).zip(&self.numbers).zip(NUMBER_KEYS) {
            if !values.bytes.is_empty() {
                let mut encoding = Vec::new();
                values.put_encoding(id, &mut encoding)?;
                encodings.push((*key, encoding));
            }
        }
        for ((id, bytes), key) in (ARRAYS_START..).zip(&self.arrays).zip(ARRAY_KEYS) {
            if !bytes.is_empty() {
                let mut encoding = Vec::new();
                match key {
                    b"BB" => put_with_lengths((&self.lengths, LENGTHS_START), id, &mut encoding)?,
                    _ => put_with_stop(0, id, &mut encoding)?,
                }
                encodings.push((*key, encoding));
            }
        }
        Ok(encodings)
    }
}

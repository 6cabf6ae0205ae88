//! The optional fields of a slice: a list of keys for each record, and a block for each key and type.

use std::{collections::HashMap, io};

use genomdb_genome::alignment::tag::value_width;

use super::{
    other,
    series::{Values, put_with_lengths, put_with_stop},
};

/// The byte that ends a text, after its NUL; no text of SAM has it.
const STOP: u8 = b'\t';
/// Marks the content id of the lengths of a tag's values.
const OF_LENGTHS: i32 = 1 << 24;

/// The tags of all records.
#[derive(Debug, Default)]
pub(super) struct Tags {
    /// The indexes of the tags in `series`, by the keys and types of a record.
    lists: HashMap<Vec<u8>, (i32, Vec<usize>)>,
    /// The lists as the compression header has them.
    list_bytes: Vec<u8>,
    series: Vec<TagSeries>,
    indexes: HashMap<[u8; 3], usize>,
}

/// The values of one tag of one type.
#[derive(Debug)]
struct TagSeries {
    key: [u8; 3],
    lengths: Values,
    bytes: Vec<u8>,
}

/// A tag of a record: its key and type, and its value as BAM stores it.
pub(super) type StoredTag<'a> = ([u8; 3], &'a [u8]);

impl Tags {
    /// Adds the tags of a record; returns the number of their list.
    pub(super) fn push(&mut self, tags: &[StoredTag<'_>], keys: &mut Vec<u8>) -> io::Result<i32> {
        keys.clear();
        tags.iter().for_each(|(key, _)| keys.extend_from_slice(key));
        if !self.lists.contains_key(keys) {
            self.add_list(tags, keys)?;
        }
        let Some((number, indexes)) = self.lists.get(keys) else { return Ok(0) };
        for ((key, value), &index) in tags.iter().zip(indexes) {
            let Some(series) = self.series.get_mut(index) else { continue };
            series.bytes.extend_from_slice(value);
            if !series.has_stop() {
                series.lengths.push(super::number(value.len(), "an optional field")?);
            } else if memchr::memchr(STOP, value).is_none() {
                series.bytes.push(STOP);
            } else {
                return Err(other(format!("the text of {} has a tab", key.escape_ascii())));
            }
        }
        Ok(*number)
    }

    #[cold]
    fn add_list(&mut self, tags: &[StoredTag<'_>], keys: &[u8]) -> io::Result<()> {
        let mut indexes = Vec::new();
        for (key, _) in tags {
            let next = self.series.len();
            let index = *self.indexes.entry(*key).or_insert(next);
            if index == next {
                self.series.push(TagSeries { key: *key, lengths: Values::default(), bytes: Vec::new() });
            }
            indexes.push(index);
        }
        let number = super::number(self.lists.len(), "the number of lists of tags")?;
        self.lists.insert(keys.to_vec(), (number, indexes));
        self.list_bytes.extend_from_slice(keys);
        self.list_bytes.push(0);
        Ok(())
    }

    /// Returns the lists of keys, each ended by NUL.
    pub(super) fn lists(&self) -> &[u8] {
        &self.list_bytes
    }

    /// Returns the blocks with their content ids.
    pub(super) fn blocks(&self) -> impl Iterator<Item = (i32, &[u8])> {
        self.with_ids().flat_map(|(id, series)| {
            let lengths = series.lengths.block().map(|bytes| (id | OF_LENGTHS, bytes));
            [Some((id, series.bytes.as_slice())), lengths].into_iter().flatten()
        })
    }

    /// Returns the encoding of each tag.
    pub(super) fn encodings(&self) -> io::Result<Vec<([u8; 3], Vec<u8>)>> {
        let encodings = self.with_ids().map(|(id, series)| {
            let mut encoding = Vec::new();
            match series.has_stop() {
                true => put_with_stop(STOP, id, &mut encoding)?,
                false => put_with_lengths((&series.lengths, id | OF_LENGTHS), id, &mut encoding)?,
            }
            Ok((series.key, encoding))
        });
        encodings.collect()
    }

    /// Returns the series with the content ids of their bytes, which are the same in every container.
    fn with_ids(&self) -> impl Iterator<Item = (i32, &TagSeries)> {
        self.series.iter().map(|series| {
            let [a, b, kind] = series.key;
            (i32::from_be_bytes([0, a, b, kind]), series)
        })
    }
}

impl TagSeries {
    fn has_stop(&self) -> bool {
        matches!(self.key, [_, _, b'Z' | b'H'])
    }
}

/// Splits the tags of a record; no codec lets malformed ones pass.
pub(super) fn split<'a>(mut bytes: &'a [u8], tags: &mut Vec<StoredTag<'a>>) -> io::Result<()> {
    tags.clear();
    while let Some((&key, rest)) = bytes.split_first_chunk::<3>() {
        let length = value_length(key, rest).filter(|&length| length <= rest.len());
        let length = length.ok_or_else(|| other(format!("{} is malformed", key.escape_ascii())))?;
        let (value, rest) = rest.split_at(length);
        tags.push((key, value));
        bytes = rest;
    }
    if bytes.is_empty() { Ok(()) } else { Err(other("the optional fields are truncated")) }
}

/// Returns the length of a value, with the NUL of a text, and the type and count of an array.
fn value_length([_, _, kind]: [u8; 3], bytes: &[u8]) -> Option<usize> {
    match kind {
        b'Z' | b'H' => memchr::memchr(0, bytes).map(|length| length + 1),
        b'B' => {
            let &[element, c0, c1, c2, c3] = bytes.first_chunk::<5>()?;
            let count = usize::try_from(u32::from_le_bytes([c0, c1, c2, c3])).ok()?;
            count.checked_mul(value_width(element)?)?.checked_add(5)
        }
        _ => value_width(kind),
    }
}

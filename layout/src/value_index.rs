//! The indexes of `CREATE INDEX`: for each source, the blocks that may hold a value.
//!
//! An index is derived from the blocks, and only decides what a query costs: a source whose root or bucket is missing is
//! scanned. The blocks of a source are divided into *segments*. Each has the hashes of its values with their blocks, in
//! *buckets* by the leading bits of the hash. The root is written last.

use xxhash_rust::xxh3::xxh3_64;

use crate::{
    LayoutError,
    cursor::{Cursor, put_varint},
    envelope,
    key::{ChunkKey, Key, SourceId, TableId, value_indexes_prefix},
};

const WHAT: &str = "index of values";
/// A segment ends at so many entries or blocks. They bound the memory of a build, and the size of a bucket.
const SEGMENT_ENTRIES: usize = 4 << 20;
const SEGMENT_BLOCKS: usize = 16 << 10;
/// The most entries of an average bucket.
const BUCKET_ENTRIES: usize = 1024;

/// Keys with their values.
pub type Puts = Vec<(Vec<u8>, Vec<u8>)>;

/// The definition of an index.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ValueIndex {
    /// Its table, which may have been dropped.
    pub table: TableId,
    /// Its name.
    pub name: String,
    /// The column.
    pub column: String,
    /// The tag, the field of INFO or the attribute within that column.
    pub field: Option<String>,
}

impl ValueIndex {
    /// Returns the key of its root for a source. The keys of the buckets begin with it.
    pub fn root_key(&self, source: SourceId) -> Vec<u8> {
        let field = self.field.iter().flat_map(|field| ["\0", field]);
        let id = xxh3_64(std::iter::once(self.column.as_str()).chain(field).collect::<String>().as_bytes());
        [value_indexes_prefix(self.table, source), id.to_be_bytes().to_vec()].concat()
    }

    /// Returns the indexed value as a query writes it.
    pub fn expression(&self) -> String {
        match &self.field {
            Some(field) => format!("{}['{}']", self.column, field.replace('\'', "''")),
            None => self.column.clone(),
        }
    }
}

/// The key of a root or of a bucket, taken apart.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct IndexKey<'k> {
    /// The table.
    pub table: TableId,
    /// The source.
    pub source: SourceId,
    /// The number of the index.
    pub index: u64,
    /// The bytes after the source.
    rest: &'k [u8],
}

impl<'k> IndexKey<'k> {
    /// Takes a key apart; `None` if it belongs to no index of values.
    pub fn parse(key: &'k [u8]) -> Option<Self> {
        let (table, rest) = key.get(1..)?.split_first_chunk()?;
        let (source, rest) = rest.split_first_chunk()?;
        let (table, source) = (TableId(u32::from_be_bytes(*table)), SourceId(u32::from_be_bytes(*source)));
        let index = u64::from_be_bytes(*rest.first_chunk()?);
        key.starts_with(&value_indexes_prefix(table, source)).then_some(Self { table, source, index, rest })
    }

    /// Returns the key of the same value in another source.
    pub fn of_source(self, table: TableId, source: SourceId) -> Vec<u8> {
        [&value_indexes_prefix(table, source), self.rest].concat()
    }

    /// Returns the key of the value in a pack: the root is chunk 0, and the buckets are the pieces of the next chunks.
    pub fn packed(self) -> Option<Key> {
        let (chunk, piece) = match self.rest.get(size_of::<u64>()..)?.split_first_chunk() {
            None => (0, 0),
            Some((segment, bucket)) => (
                u32::from_be_bytes(*segment).checked_add(1)?,
                u32::from_be_bytes(bucket.try_into().ok()?).try_into().ok()?,
            ),
        };
        Some(Key::Chunk(ChunkKey { table: self.table, source: self.source, chunk, piece }))
    }
}

/// Returns the hash under which a value is found.
pub fn hash(value: &[u8]) -> u32 {
    (xxh3_64(value) >> 32) as u32
}

fn bucket_of(hash: u32, bits: u8) -> u32 {
    (u64::from(hash) << bits >> 32) as u32
}

fn bucket_key(root_key: &[u8], segment: usize, bucket: u32) -> Vec<u8> {
    [root_key, &(segment as u32).to_be_bytes(), &bucket.to_be_bytes()].concat()
}

/// Builds the index of one source. The same blocks always give the same keys and values.
#[derive(Debug)]
pub struct Builder {
    root_key: Vec<u8>,
    /// The hash, above the block, of each value in the present segment.
    entries: Vec<u64>,
    blocks: usize,
    /// The bits that number the buckets of each finished segment.
    segments: Vec<u8>,
}

impl Builder {
    /// Begins an index.
    pub fn new(index: &ValueIndex, source: SourceId) -> Self {
        Self { root_key: index.root_key(source), entries: Vec::new(), blocks: 0, segments: Vec::new() }
    }

    /// Adds the distinct hashes of a block; returns the buckets of the segment that ends with it, if one does.
    pub fn push(&mut self, block: u32, hashes: &[u32]) -> Puts {
        self.entries.extend(hashes.iter().map(|hash| u64::from(*hash) << 32 | u64::from(block)));
        self.blocks += 1;
        let is_full = self.entries.len() >= SEGMENT_ENTRIES || self.blocks >= SEGMENT_BLOCKS;
        if is_full { self.end_segment() } else { Vec::new() }
    }

    /// Returns the last buckets, and the root, which must be written after all buckets.
    pub fn finish(mut self) -> [Puts; 2] {
        [self.end_segment(), vec![(self.root_key, envelope::seal(&self.segments))]]
    }

    fn end_segment(&mut self) -> Puts {
        self.blocks = 0;
        if self.entries.is_empty() {
            return Vec::new();
        }
        self.entries.sort_unstable();
        let bits = self.entries.len().div_ceil(BUCKET_ENTRIES).next_power_of_two().trailing_zeros() as u8;
        let mut entries = self.entries.drain(..).map(|entry| ((entry >> 32) as u32, entry as u32)).peekable();
        let buckets = (0..1 << bits).map(|bucket| {
            let (mut out, mut last) = (Vec::new(), (0, 0));
            while let Some((hash, block)) = entries.next_if(|(hash, _)| bucket_of(*hash, bits) == bucket) {
                put_varint(&mut out, (hash - last.0).into());
                put_varint(&mut out, (block - if hash == last.0 { last.1 } else { 0 }).into());
                last = (hash, block);
            }
            (bucket_key(&self.root_key, self.segments.len(), bucket), envelope::seal(&out))
        });
        let buckets = buckets.collect();
        self.segments.push(bits);
        buckets
    }
}

/// Returns the keys of the buckets that may have some ascending `hashes`, given a root with its key.
///
/// # Errors
///
/// If the root is damaged or of a later version.
pub fn bucket_keys((key, root): (&[u8], &[u8]), hashes: &[u32]) -> Result<Vec<Vec<u8>>, LayoutError> {
    let mut keys = Vec::new();
    for (segment, bits) in envelope::open(WHAT, root)?.into_iter().enumerate() {
        if bits > 32 {
            return Err(Cursor::new(WHAT, root).corrupt("it has too many buckets"));
        }
        keys.extend(hashes.iter().map(|hash| bucket_key(key, segment, bucket_of(*hash, bits))));
        keys.dedup();
    }
    Ok(keys)
}

/// Returns the blocks that a bucket has for some ascending `hashes`.
///
/// # Errors
///
/// If the bucket is damaged or of a later version.
pub fn blocks(bucket: &[u8], hashes: &[u32]) -> Result<Vec<u32>, LayoutError> {
    envelope::read(WHAT, bucket, |cursor| {
        let (mut found, mut hash, mut block) = (Vec::new(), 0, 0);
        while !cursor.is_empty() {
            let gap = cursor.number(u32::MAX - hash)?;
            (hash, block) = (hash + gap, if gap == 0 { block } else { 0 });
            block += cursor.number(u32::MAX - block)?;
            found.extend(hashes.binary_search(&hash).ok().map(|_| block));
        }
        Ok(found)
    })
}

#[cfg(test)]
pub(crate) mod tests {
    use std::collections::HashMap;

    use proptest::prelude::*;

    use super::*;

    pub(crate) fn index() -> ValueIndex {
        ValueIndex {
            table: TableId(1),
            name: "cells".into(),
            column: "tags".into(),
            field: Some("CB".into()),
        }
    }

    pub(crate) fn built(blocks: &[Vec<u32>]) -> HashMap<Vec<u8>, Vec<u8>> {
        let mut builder = Builder::new(&index(), SourceId(1));
        let mut values: HashMap<_, _> =
            (0..).zip(blocks).flat_map(|(block, own)| builder.push(block, own)).collect();
        values.extend(builder.finish().concat());
        values
    }

    pub(crate) fn find<'a>(get: impl Fn(&[u8]) -> &'a [u8], hashes: &[u32]) -> Vec<u32> {
        let key = index().root_key(SourceId(1));
        let keys = bucket_keys((&key, get(&key)), hashes).unwrap();
        let mut found: Vec<u32> = keys.iter().flat_map(|key| blocks(get(key), hashes).unwrap()).collect();
        found.sort_unstable();
        found.dedup();
        found
    }

    #[test]
    fn lookups_cover_all_segments() {
        let own = |block: u32| vec![0, hash(&(block % 5_000).to_le_bytes()), u32::MAX];
        let all = Vec::from_iter(0..2 * SEGMENT_BLOCKS as u32 + 1);
        let values = built(&Vec::from_iter(all.iter().copied().map(own)));
        let find = |hashes: &[u32]| find(|key| &values[key], hashes);
        assert_eq!(
            find(&own(7)[1..2]),
            Vec::from_iter(all.iter().copied().filter(|block| block % 5_000 == 7))
        );
        assert_eq!((find(&[0]), find(&[u32::MAX]), find(&[1])), (all.clone(), all, vec![]));
        assert_eq!(built(&[vec![], vec![]]).len(), 1);
    }

    proptest! {
        #[test]
        fn damaged_values_are_safe(payload in prop::collection::vec(any::<u8>(), 0..40), hash in any::<u32>()) {
            let _ = blocks(&envelope::seal(&payload), &[hash]);
            let _ = bucket_keys((b"key", &envelope::seal(&payload)), &[hash]);
        }
    }
}

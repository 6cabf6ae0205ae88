//! The keys of a table's blocks, and the positions at which ranges of the store divide them.

use super::{BLOCK, CHUNK, TableId};

/// The leading part of a block's key: contig and start as [`BlockKey`](super::BlockKey) has them, or the source and the
/// number of a chunk.
pub type Position = (u32, u64);

/// All keys of the blocks, or of the chunks, of one table.
#[derive(Clone, Copy, Debug)]
pub struct TableKeys([u8; 5]);

/// Returns the keys of a table's blocks; `has_chunks` for a table of plain rows.
pub const fn table_keys(table: TableId, has_chunks: bool) -> TableKeys {
    let [a, b, c, d] = table.0.to_be_bytes();
    TableKeys([if has_chunks { CHUNK } else { BLOCK }, a, b, c, d])
}

impl TableKeys {
    /// Whether one of the keys may be from `start` up to `end`.
    pub fn meets(&self, start: &[u8], end: Option<&[u8]>) -> bool {
        let prefix = self.0.as_slice();
        (start < prefix || start.starts_with(prefix)) && end.is_none_or(|end| prefix < end)
    }

    /// Returns the position at which a range begins that [meets](Self::meets) the keys.
    pub fn position(&self, start: &[u8]) -> Position {
        let mut bytes = start.strip_prefix(&self.0).unwrap_or_default().iter();
        let mut number =
            |count| (0..count).fold(0, |number, _| number << 8 | u64::from(*bytes.next().unwrap_or(&0)));
        (number(4) as u32, number(if self.0.first() == Some(&CHUNK) { 4 } else { 8 }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::key::{ChunkKey, Key, SourceId};

    #[test]
    fn a_range_begins_at_the_position_of_its_first_key() {
        let chunk = |table| {
            Key::Chunk(ChunkKey { table: TableId(table), source: SourceId(9), chunk: 300, piece: 1 })
                .to_bytes()
        };
        let keys = table_keys(TableId(7), true);
        assert_eq!([keys.position(&chunk(7)), keys.position(&chunk(6))], [(9, 300), (0, 0)]);
        assert!(
            keys.meets(&[], None) && keys.meets(&chunk(6), Some(&chunk(7))) && keys.meets(&chunk(7), None)
        );
        assert!(!keys.meets(&chunk(8), None) && !keys.meets(&[], Some(&chunk(6))));
    }
}

//! The checksum of a file's content: header and records, whatever the compression around them.

use genomdb_genome::Arena;
use xxhash_rust::xxh3::xxh3_128;

use crate::sort::records::Sortable;

/// A checksum that grows over the records of a file, in file order, whatever the batches.
#[derive(Debug)]
pub(crate) struct ContentChecksum(u128);

impl ContentChecksum {
    pub(crate) fn new(header_text: &[u8]) -> Self {
        Self(xxh3_128(header_text))
    }

    /// Adds records, whose contigs have the file's numbers.
    pub(crate) fn update<H: Sortable>(&mut self, records: &Arena<H>) {
        let add = |sum, index| H::add_to_checksum(&records.get(index), records.variable_bytes(index), sum);
        self.0 = (0..records.len()).fold(self.0, add);
    }

    pub(crate) fn finish(self) -> u128 {
        self.0
    }
}

//! The checksum of a file's content: header and records, whatever the compression around them.

use genomdb_formats::Header;
use genomdb_genome::Arena;
use xxhash_rust::xxh3::xxh3_128;

use crate::sort::records::Sortable;

/// A checksum that grows over the records of a file, in file order, whatever the batches.
#[derive(Debug)]
pub(crate) struct ContentChecksum {
    sum: u128,
    samples: usize,
    /// The text of a packed line.
    buffer: Vec<u8>,
}

impl ContentChecksum {
    pub(crate) fn new(header: &Header) -> Self {
        Self { sum: xxh3_128(&header.text), samples: header.samples.len(), buffer: Vec::new() }
    }

    /// Adds records, whose contigs have the file's numbers.
    pub(crate) fn update<H: Sortable>(&mut self, records: &Arena<H>) {
        for index in 0..records.len() {
            let bytes = H::unpacked(records.variable_bytes(index), self.samples, &mut self.buffer);
            self.sum = H::add_to_checksum(&records.get(index), bytes, self.sum);
        }
    }

    pub(crate) fn finish(self) -> u128 {
        self.sum
    }
}

//! The sidecar index of a CRAM: where the slices with the reads of a contig begin (CRAM v3 § 12).

use std::io::{self, Write as _};

use flate2::{Compression, write::GzEncoder};

use super::container::Encoded;

/// The lines of an index.
#[derive(Debug, Default)]
pub(super) struct Index(Vec<u8>);

impl Index {
    /// Adds the slice of a container that begins at a byte of the file: a line for each contig.
    pub(super) fn add(&mut self, container: &Encoded, offset: u64) {
        let (slice_start, slice_bytes) = container.slice;
        for &(contig, first, last) in &container.span.contigs {
            let (start, length) = if contig < 0 { (0, 1) } else { (first, last - first + 1) };
            let line = format!("{contig}\t{start}\t{length}\t{offset}\t{slice_start}\t{slice_bytes}\n");
            self.0.extend_from_slice(line.as_bytes());
        }
    }

    /// Returns the index as a `.crai` file has it.
    pub(super) fn to_bytes(&self) -> io::Result<Vec<u8>> {
        let mut packed = GzEncoder::new(Vec::new(), Compression::default());
        packed.write_all(&self.0)?;
        packed.finish()
    }
}

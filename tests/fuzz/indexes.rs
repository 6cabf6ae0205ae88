//! Fuzzes the index files that we read.

use genomdb_formats::{BgzfWriter, FileIndex, IndexedFormat, RecordOutput};
use genomdb_genome::ContigId;
use std::io::{Read as _, Write as _};

use crate::{check, mutation::mutated, targets};

/// Returns the inflated index of a file with records on two contigs, the last of which ends at `end`.
fn index(format: IndexedFormat, end: i64) -> Vec<u8> {
    let mut file = BgzfWriter::new(Vec::new());
    let mut output = RecordOutput::new(&mut file, Some(FileIndex::new(format, &[ContigId(0), ContigId(1)])));
    for (contig, name, start, end) in [(0, "a", 5, 9), (0, "a", 20_000, 40_000), (1, "b", 7, end)] {
        output.record(b"record\n", Some((ContigId(contig), name, start, end)), true).unwrap();
    }
    let index = genomdb_formats::SidecarFile::Records(output.into_index().unwrap());
    file.flush().unwrap();
    let (bytes, mut inflated) = (index.into_bytes(file.blocks()).unwrap(), Vec::new());
    flate2::read::MultiGzDecoder::new(bytes.as_slice())
        .read_to_end(&mut inflated)
        .map_or(bytes.clone(), |_| inflated)
}

#[test]
fn changed_indexes() {
    let files = [
        index(IndexedFormat::Bam, 8),
        index(IndexedFormat::Vcf, 8),
        index(IndexedFormat::Vcf, 1 << 30),
        b"0\t1\t500\t300\t20\t900\n1\t5\t9\t1300\t20\t90\n-1\t0\t0\t1500\t20\t70\n".to_vec(),
    ];
    check(500, targets::read_index, |random| mutated(&files, random));
}

/// After the tabix header, the auxiliary data holds counts of 44 GB.
#[test]
fn auxiliary_data_is_not_read_as_bins() {
    let numbers = [14, 5, 36, 2, 1, 2, 0, 35, 0, 0, 1, 0x2e00_0000, 0];
    targets::read_index(&[b"CSI\x01".to_vec(), numbers.map(i32::to_le_bytes).concat()].concat());
}

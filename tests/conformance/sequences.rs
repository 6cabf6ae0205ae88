//! FASTA and FASTQ: a file that htslib accepts is loaded, counted, and comes back as it was.

use crate::conformance::{corpus::sequences, round_trip::come_back};

#[test]
fn what_htslib_accepts_is_loaded_and_comes_back() {
    come_back(sequences);
}

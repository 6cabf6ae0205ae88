//! The files of the corpus, the record counts of htslib, and the exceptions.

use std::{
    collections::HashMap,
    fs,
    io::Read as _,
    path::{Path, PathBuf},
};

use flate2::read::MultiGzDecoder;
use genomdb_test_support::corpus_root;

/// A file of the corpus.
pub(crate) struct Case {
    /// Its path in the corpus.
    pub(crate) path: String,
    /// The records that htslib counts; `None` if it refuses the file.
    pub(crate) records: Option<u64>,
}

impl Case {
    /// Tells whether the file is meant to be wrong.
    pub(crate) fn is_failed(&self) -> bool {
        self.path.contains("/failed/")
    }
}

/// Returns the directory of the corpus, and says so if there is none.
pub(crate) fn root() -> Option<PathBuf> {
    corpus_root()
}

/// Returns every SAM, BAM and CRAM.
pub(crate) fn alignments(root: &Path) -> Vec<Case> {
    cases(root, &["sam", "bam", "cram"])
}

/// Returns every VCF and BCF.
pub(crate) fn variants(root: &Path) -> Vec<Case> {
    cases(root, &["vcf", "bcf"])
}

/// Returns every BED, GFF3 and GTF.
pub(crate) fn features(root: &Path) -> Vec<Case> {
    cases(root, &["bed", "gff", "gff3", "gtf"])
}

/// Returns every FASTA and FASTQ.
pub(crate) fn sequences(root: &Path) -> Vec<Case> {
    cases(root, &["fa", "fna", "fasta", "fq", "fastq"])
}

fn cases(root: &Path, formats: &[&str]) -> Vec<Case> {
    let oracle = fs::read_to_string(root.join("ORACLE.tsv")).unwrap();
    let case = |line: &str| {
        let fields: Vec<&str> = line.split('\t').collect();
        formats.contains(&fields[1]).then(|| {
            // Of a FASTQ, the oracle has a quarter of the lines, which is no whole number if the file is wrong.
            let records = if fields[3] == "0" { fields[4].parse().ok() } else { None };
            Case { path: fields[0].to_owned(), records }
        })
    };
    oracle.lines().skip(1).filter_map(case).collect()
}

/// Returns what a file has within gzip, or the file if it is not packed.
pub(crate) fn unpacked(path: &Path) -> Vec<u8> {
    let (bytes, mut text) = (fs::read(path).unwrap(), Vec::new());
    match MultiGzDecoder::new(bytes.as_slice()).read_to_end(&mut text) {
        Ok(_) => text,
        Err(_) => bytes,
    }
}

/// Returns the exceptions of one kind: path and reason.
pub(crate) fn exceptions(kind: &str) -> HashMap<&'static str, &'static str> {
    let lines = include_str!("exceptions.tsv").lines().skip(1);
    let fields = lines.map(|line| {
        let mut fields = line.splitn(3, '\t');
        let mut next = || fields.next().unwrap();
        (next(), next(), next())
    });
    fields.filter(|(found, ..)| *found == kind).map(|(_, path, reason)| (path, reason)).collect()
}

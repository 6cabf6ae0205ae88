//! Files of random intervals.

use std::{fmt::Write as _, fs, path::Path};

use rand::{RngExt as _, rngs::StdRng};

pub(crate) const CONTIGS: [(&str, i64); 3] = [("chr1", 3000), ("chr2", 2000), ("chr10", 400)];

/// An interval: contig, start, end and strand.
pub(crate) type Made = (&'static str, i64, i64, char);

/// Makes up to `count` intervals, sorted as bedtools wants them; with `empty`, some have no base.
pub(crate) fn intervals(chance: &mut StdRng, count: usize, empty: bool) -> Vec<Made> {
    let mut made: Vec<Made> = (0..chance.random_range(1..=count))
        .map(|_| {
            let (contig, length) = CONTIGS[chance.random_range(0..CONTIGS.len())];
            let start = chance.random_range(0..length - 60);
            let longest = if chance.random_bool(0.1) { 60 } else { 12 };
            let end = start + chance.random_range(i64::from(!empty)..=longest);
            (contig, start, end, if chance.random_bool(0.5) { '+' } else { '-' })
        })
        .collect();
    made.sort();
    made
}

/// Writes intervals as BED, each with a name of its own.
pub(crate) fn write(path: &Path, intervals: &[Made]) {
    let mut text = String::new();
    for (number, (contig, start, end, strand)) in intervals.iter().enumerate() {
        writeln!(text, "{contig}\t{start}\t{end}\tn{number}\t0\t{strand}").unwrap();
    }
    fs::write(path, text).unwrap();
}

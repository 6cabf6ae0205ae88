//! Two files of intervals that lie as those of an exome do: in clusters, some of them deep, with a few long ones.

use std::{
    fs::File,
    io::{BufWriter, Write},
    path::Path,
};

use crate::{TaskError, simulate::Random};

/// The contigs of GRCh38 and their lengths in millions of bases.
const CONTIGS: [(&str, u64); 23] = [
    ("chr1", 248),
    ("chr2", 242),
    ("chr3", 198),
    ("chr4", 190),
    ("chr5", 181),
    ("chr6", 170),
    ("chr7", 159),
    ("chr8", 145),
    ("chr9", 138),
    ("chr10", 133),
    ("chr11", 135),
    ("chr12", 133),
    ("chr13", 114),
    ("chr14", 107),
    ("chr15", 101),
    ("chr16", 90),
    ("chr17", 83),
    ("chr18", 80),
    ("chr19", 58),
    ("chr20", 64),
    ("chr21", 46),
    ("chr22", 50),
    ("chrX", 156),
];
/// Clusters in a million bases.
const CLUSTERS: u64 = 10;
/// The mean distance of a start from that of its cluster.
const SPREAD: f64 = 880.0;

/// The lengths of a file's intervals.
#[derive(Clone, Copy, Debug)]
pub(super) enum Lengths {
    /// Those of aligned reads.
    Reads,
    /// Those of exons: the median is 150 bases, and one in a thousand has more than 3,000.
    Exons,
}

/// Writes about `count` intervals as BED, in order of their places.
pub(super) fn write(path: &Path, count: u64, lengths: Lengths) -> Result<(), TaskError> {
    let file = File::create(path).map_err(TaskError::file(path))?;
    let mut out = BufWriter::with_capacity(1 << 20, file);
    let all: u64 = CONTIGS.iter().map(|(_, length)| length).sum();
    for ((contig, length), number) in CONTIGS.into_iter().zip(0..) {
        // Both files have the same clusters.
        let mut places = Random::new(1, 0, number);
        let clusters: Vec<u64> =
            (0..length * CLUSTERS).map(|_| places.below((length - 1) * 1_000_000)).collect();
        let mut random = Random::new(1, lengths as u64 + 1, number);
        let mut intervals: Vec<(u64, u64)> = (0..count * length / all)
            .map(|_| {
                let cluster = clusters.get(random.below(clusters.len() as u64) as usize).copied();
                let start = cluster.unwrap_or_default() + (-SPREAD * (1.0 - random.unit()).ln()) as u64;
                (start, start + length_of(lengths, &mut random))
            })
            .collect();
        intervals.sort_unstable();
        for ((start, end), row) in intervals.into_iter().zip(0_u64..) {
            let strand = if random.chance(500_000) { '+' } else { '-' };
            writeln!(out, "{contig}\t{start}\t{end}\t{contig}.{row}\t{}\t{strand}", row % 1000)
                .map_err(TaskError::file(path))?;
        }
    }
    out.flush().map_err(TaskError::file(path))
}

fn length_of(lengths: Lengths, random: &mut Random) -> u64 {
    match lengths {
        Lengths::Reads => random.between(100, 152),
        // The sum of uniform numbers is nearly normal.
        Lengths::Exons => {
            let normal = (0..12).map(|_| random.unit()).sum::<f64>() - 6.0;
            (150.0 * normal.exp()) as u64 + 1
        }
    }
}

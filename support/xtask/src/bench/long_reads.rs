//! Simulates long reads as a nanopore sequencer gives them: 2 to 20 kb, many small indels, 50 distinct quality scores.

use std::{
    fmt::Write as _,
    fs::File,
    io::{self, BufWriter, Write as _},
    path::Path,
};

use crate::simulate::Random;

const LENGTH_MIN: u64 = 2_000;
const LENGTH_MAX: u64 = 20_000;
const COVERAGE: u64 = 30;

/// Writes a sorted SAM file.
pub(super) fn write(reads: u64, path: &Path) -> io::Result<()> {
    let mut random = Random::new(1, 0, 0);
    let step = (LENGTH_MIN + LENGTH_MAX) / 2 / COVERAGE;
    let genome: Vec<u8> = (0..reads * step + LENGTH_MAX).map(|_| random.base()).collect();
    let mut out = BufWriter::new(File::create(path)?);
    writeln!(out, "@HD\tVN:1.6\tSO:coordinate\n@SQ\tSN:chr1\tLN:{}", genome.len())?;
    for read in 0..reads {
        let start = (read * step + random.below(step)) as usize;
        let length = random.between(LENGTH_MIN, LENGTH_MAX) as usize;
        let (cigar, bases, edits) =
            sequenced(genome.get(start..start + length).unwrap_or_default(), &mut random);
        let mut score = 25;
        let mut next = |_| {
            score = (score + random.below(11)).saturating_sub(5).clamp(1, 50);
            char::from(b'!' + score as u8)
        };
        let scores: String = (0..bases.len()).map(&mut next).collect();
        let (name, flag) =
            (u128::from(random.bits()) << 64 | u128::from(random.bits()), 16 * random.below(2));
        let mapq = if random.chance(50_000) { random.below(60) } else { 60 };
        let position = start + 1;
        writeln!(
            out,
            "{name:032x}\t{flag}\tchr1\t{position}\t{mapq}\t{cigar}\t*\t0\t0\t{bases}\t{scores}\tNM:i:{edits}"
        )?;
    }
    out.flush()
}

/// Returns the CIGAR, the bases and the edit distance of a read.
fn sequenced(mut reference: &[u8], random: &mut Random) -> (String, String, usize) {
    let (mut cigar, mut bases, mut edits) = (String::new(), String::new(), 0);
    while !reference.is_empty() {
        let (matched, rest) = reference.split_at(reference.len().min(random.between(1, 150) as usize));
        for base in matched {
            let read = if random.chance(15_000) { random.base() } else { *base };
            edits += usize::from(read != *base);
            bases.push(read.into());
        }
        let indel = random.between(1, 3) as usize;
        let _ = write!(cigar, "{}M", matched.len());
        let Some(behind) = rest.get(indel..).filter(|behind| !behind.is_empty()) else { break };
        let is_insertion = random.chance(400_000);
        bases.extend((0..indel).filter(|_| is_insertion).map(|_| char::from(random.base())));
        let _ = write!(cigar, "{indel}{}", if is_insertion { 'I' } else { 'D' });
        (reference, edits) = (if is_insertion { rest } else { behind }, edits + indel);
    }
    (cigar, bases, edits)
}

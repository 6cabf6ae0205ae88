//! Made-up files: a cohort whose neighbours inherit alleles together, the calls of one sample, and features.

use std::{
    fs::File,
    io::{self, BufWriter, Write},
    path::Path,
};

use crate::{TaskError, simulate::Random};

/// Samples of the cohort, as many as in the 1000 Genomes Project.
const SAMPLES: usize = 2_504;
/// Haplotypes from which those of the samples descend.
const ANCESTORS: usize = 2_000;
/// The length of the one contig.
const LENGTH: u64 = 250_000_000;

fn write(path: &Path, fill: impl FnOnce(&mut dyn Write) -> io::Result<()>) -> Result<(), TaskError> {
    let file = File::create(path).map_err(TaskError::file(path))?;
    let mut out = BufWriter::with_capacity(1 << 20, file);
    fill(&mut out).and_then(|()| out.flush()).map_err(TaskError::file(path))
}

/// Writes two different bases.
fn put_alleles(random: &mut Random, out: &mut dyn Write) -> io::Result<()> {
    let first = random.below(4);
    let second = (first + random.between(1, 4)) % 4;
    let base = |code: u64| b"ACGT".get(code as usize).copied().unwrap_or(b'N');
    out.write_all(&[base(first), b'\t', base(second)])
}

/// Writes the phased genotypes of a cohort at so many sites.
pub(super) fn cohort(sites: u64, path: &Path) -> Result<(), TaskError> {
    write(path, |out| {
        writeln!(out, "##fileformat=VCFv4.3\n##contig=<ID=chr1,length={LENGTH}>")?;
        writeln!(out, "##INFO=<ID=AC,Number=A,Type=Integer,Description=\"Count of the allele\">")?;
        writeln!(out, "##FORMAT=<ID=GT,Number=1,Type=String,Description=\"Genotype\">")?;
        write!(out, "#CHROM\tPOS\tID\tREF\tALT\tQUAL\tFILTER\tINFO\tFORMAT")?;
        for sample in 0..SAMPLES {
            write!(out, "\tS{sample}")?;
        }
        writeln!(out)?;
        let mut random = Random::new(1, 1, 0);
        let mut ancestors: Vec<usize> =
            (0..SAMPLES * 2).map(|_| random.below(ANCESTORS as u64) as usize).collect();
        let (mut carriers, mut line) = (vec![false; ANCESTORS], Vec::new());
        for site in 0..sites {
            // Few alleles are common: three quarters are in less than one of 200 haplotypes, as in that project.
            let count = (ANCESTORS as f64).powf(random.unit().powi(4)) as u64;
            carriers.fill(false);
            for _ in 0..count {
                let carrier = random.below(ANCESTORS as u64) as usize;
                carriers.get_mut(carrier).into_iter().for_each(|carrier| *carrier = true);
            }
            // Recombination: here and there a haplotype goes on as another ancestor's.
            for _ in 0..8 {
                let (place, ancestor) = (random.below(2 * SAMPLES as u64), random.below(ANCESTORS as u64));
                ancestors.get_mut(place as usize).into_iter().for_each(|known| *known = ancestor as usize);
            }
            line.clear();
            let mut alleles = 0;
            for (place, ancestor) in ancestors.iter().enumerate() {
                let has = carriers.get(*ancestor).copied().unwrap_or(false);
                alleles += u32::from(has);
                line.extend([if place % 2 == 0 { b'\t' } else { b'|' }, b'0' + u8::from(has)]);
            }
            write!(out, "chr1\t{}\trs{site}\t", (site + 1) * (LENGTH / (sites + 1)))?;
            put_alleles(&mut random, out)?;
            write!(out, "\t100\tPASS\tAC={alleles}\tGT")?;
            out.write_all(&line)?;
            writeln!(out)?;
        }
        Ok(())
    })
}

/// Writes the variants of one sample, with the fields that callers give.
pub(super) fn single(records: u64, path: &Path) -> Result<(), TaskError> {
    write(path, |out| {
        writeln!(out, "##fileformat=VCFv4.3\n##contig=<ID=chr1,length={LENGTH}>")?;
        for (key, id, number, kind) in [
            ("INFO", "DP", "1", "Integer"),
            ("INFO", "MQ", "1", "Float"),
            ("INFO", "QD", "1", "Float"),
            ("INFO", "AF", "A", "Float"),
            ("FORMAT", "GT", "1", "String"),
            ("FORMAT", "AD", "R", "Integer"),
            ("FORMAT", "DP", "1", "Integer"),
            ("FORMAT", "GQ", "1", "Integer"),
            ("FORMAT", "PL", "G", "Integer"),
        ] {
            writeln!(out, "##{key}=<ID={id},Number={number},Type={kind},Description=\"{id}\">")?;
        }
        writeln!(out, "#CHROM\tPOS\tID\tREF\tALT\tQUAL\tFILTER\tINFO\tFORMAT\tNA1")?;
        let (mut random, step) = (Random::new(1, 2, 0), LENGTH / (records + 1));
        for record in 0..records {
            let is_both = random.chance(400_000);
            let (depth, quality) = (random.normal(30.0, 6.0).max(4.0) as u64, random.between(30, 100));
            let reference = if is_both { 0 } else { depth / 2 };
            let place = (record + 1) * step + random.below(step.max(1));
            write!(out, "chr1\t{place}\t.\t")?;
            put_alleles(&mut random, out)?;
            write!(out, "\t{}.{}\tPASS\t", depth * 20, random.below(100))?;
            write!(out, "DP={depth};MQ={}.0;QD={}.5;", random.between(50, 61), random.between(10, 35))?;
            let (frequency, call) = if is_both { ("1", "1/1") } else { ("0.5", "0/1") };
            let likelihoods =
                if is_both { [quality * 20, quality, 0] } else { [quality * 9, 0, quality * 8] };
            let [first, second, third] = likelihoods;
            writeln!(
                out,
                "AF={frequency}\tGT:AD:DP:GQ:PL\t{call}:{reference},{}:{depth}:{quality}:{first},{second},{third}",
                depth - reference
            )?;
        }
        Ok(())
    })
}

/// Writes features of six columns, in no order.
pub(super) fn features(lines: u64, path: &Path) -> Result<(), TaskError> {
    write(path, |out| {
        let mut random = Random::new(1, 3, 0);
        for line in 0..lines {
            let (contig, start) = (random.between(1, 23), random.below(100_000_000));
            let (end, score) = (start + random.between(50, 5_000), random.below(1_000));
            let strand = if random.chance(500_000) { '+' } else { '-' };
            writeln!(out, "chr{contig}\t{start}\t{end}\tpeak{line}\t{score}\t{strand}")?;
        }
        Ok(())
    })
}

/// Writes a small VCF of one sample, as a folder of many has them.
pub(super) fn sample(number: usize, path: &Path) -> Result<(), TaskError> {
    write(path, |out| {
        writeln!(out, "##fileformat=VCFv4.3\n##contig=<ID=chr1,length={LENGTH}>")?;
        writeln!(out, "##FORMAT=<ID=GT,Number=1,Type=String,Description=\"Genotype\">")?;
        writeln!(out, "#CHROM\tPOS\tID\tREF\tALT\tQUAL\tFILTER\tINFO\tFORMAT\tN{number}")?;
        let mut random = Random::new(1, 4, number as u64);
        for site in 1..=2_000 {
            write!(out, "chr1\t{}\t.\t", site * 1_000 + random.below(900))?;
            put_alleles(&mut random, out)?;
            writeln!(out, "\t50\tPASS\t.\tGT\t0/1")?;
        }
        Ok(())
    })
}

/// Writes a small SAM of one sample.
pub(super) fn reads(number: usize, path: &Path) -> Result<(), TaskError> {
    write(path, |out| {
        writeln!(
            out,
            "@HD\tVN:1.6\tSO:coordinate\n@SQ\tSN:chr1\tLN:{LENGTH}\n@RG\tID:R{number}\tSM:N{number}"
        )?;
        let mut random = Random::new(1, 5, number as u64);
        for read in 1..=2_000 {
            let place = read * 1_000 + random.below(900);
            let bases: String = (0..50).map(|_| char::from(random.base())).collect();
            let qualities = "F".repeat(50);
            writeln!(
                out,
                "r{read}\t0\tchr1\t{place}\t60\t50M\t*\t0\t0\t{bases}\t{qualities}\tRG:Z:R{number}"
            )?;
        }
        Ok(())
    })
}

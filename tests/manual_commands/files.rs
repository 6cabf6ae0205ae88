//! The files that the pages name.

use std::{fmt::Write as _, fs, path::Path, process::Command};

use genomdb_test_support::has_program;

use super::repository;

/// Contigs with the names of GRCh38, but shorter.
const CONTIGS: [(&str, usize); 3] = [("chr1", 120_000), ("chr20", 1_020_000), ("chrM", 16_569)];
const VARIANTS: &str = "\
##fileformat=VCFv4.2
##contig=<ID=chr1,length=120000>
##INFO=<ID=AF,Number=A,Type=Float,Description=\"frequency\">
##FORMAT=<ID=GT,Number=1,Type=String,Description=\"genotype\">
#CHROM\tPOS\tID\tREF\tALT\tQUAL\tFILTER\tINFO\tFORMAT\tNA12878
chr1\t10010\t.\tA\tG\t50\tPASS\tAF=0.25\tGT\t0|1
";
const READ: &str = "GATTACAGATTACAGATTACAGATTACAGATTACAGATTACAGATTACA";

/// Writes the files into a directory, those of GRCh38 into its directory `grch38`.
pub(crate) fn write(directory: &Path) {
    let bam = repository().join("examples/data/NA12878.chr11_chr20.bam");
    fs::copy(bam, directory.join("NA12878.bam")).unwrap();
    fs::write(directory.join("value.bin"), "a value\n").unwrap();
    std::os::unix::fs::symlink(repository().join("examples"), directory.join("examples")).unwrap();
    let grch38 = directory.join("grch38");
    fs::create_dir(&grch38).unwrap();
    let mut reference = String::new();
    for (name, length) in CONTIGS {
        let sequence: String = READ.chars().cycle().take(length).collect();
        writeln!(reference, ">{name}\n{sequence}").unwrap();
    }
    fs::write(grch38.join("GRCh38.fa"), reference).unwrap();
    let gene = "chr20\tx\tgene\t1000001\t1010000\t.\t+\t.\tgene_id \"g1\"; gene_name \"one\";\n";
    fs::write(grch38.join("genes.gtf"), gene).unwrap();
    fs::write(grch38.join("calls.vcf.gz"), VARIANTS).unwrap();
    fs::write(grch38.join("samples.csv"), "sample,sex,age\nNA12878,female,41\nNA12891,male,\n").unwrap();
    let has_samtools = has_program("samtools");
    for (name, sample, format) in
        [("NA12878.bam", "NA12878", "-b"), ("tumour.cram", "tumour", "-C"), ("other.bam", "other", "-b")]
    {
        fs::write(grch38.join("text.sam"), sam(sample)).unwrap();
        if !has_samtools {
            // The format is detected from the content, so any name will do.
            fs::copy(grch38.join("text.sam"), grch38.join(name)).unwrap();
            continue;
        }
        let converted = Command::new("samtools")
            .args(["view", "--no-PG", format, "-T", "GRCh38.fa", "-o", name, "text.sam"])
            .current_dir(&grch38)
            .output()
            .unwrap();
        assert!(converted.status.success(), "{name}: {}", String::from_utf8_lossy(&converted.stderr));
    }
}

/// Returns a SAM text with pairs of reads at consecutive positions.
fn sam(sample: &str) -> String {
    let mut text = "@HD\tVN:1.6\tSO:coordinate\n".to_owned();
    for (name, length) in CONTIGS {
        writeln!(text, "@SQ\tSN:{name}\tLN:{length}").unwrap();
    }
    writeln!(text, "@RG\tID:{sample}\tSM:{sample}").unwrap();
    let length = READ.len();
    for (contig, start) in [("chr1", 10_001), ("chr20", 1_000_001), ("chrM", 1)] {
        for number in 0..10 {
            let (flag, pos, mate) = match number % 2 {
                0 => (99, start + number * length, start + (number + 1) * length),
                _ => (147, start + number * length, start + (number - 1) * length),
            };
            let tlen = if flag == 99 { 2 * length as i64 } else { -2 * length as i64 };
            let (name, mapq) = (number / 2, 60 - number);
            writeln!(
                text,
                "{sample}.{contig}.{name}\t{flag}\t{contig}\t{pos}\t{mapq}\t{length}M\t=\t{mate}\t{tlen}\t{READ}\t{}\
                 \tNM:i:0\tRG:Z:{sample}",
                "I".repeat(length)
            )
            .unwrap();
        }
    }
    text
}

//! The bases that reads have at a position are those of `samtools mpileup`, and their blocks those of `bedtools -split`.

use std::{collections::BTreeMap, process::Command};

use genomdb_test_support::has_program;
use rand::{RngExt, SeedableRng, rngs::StdRng};

use super::{SEED, files, loaded, rows, samtools, spans};

const POSITIONS_PER_FILE: usize = 25;

/// Counts the bases of a column of mpileup, in capitals; a deletion is `-`.
fn count(column: &str) -> BTreeMap<char, usize> {
    let mut counts = BTreeMap::new();
    let mut letters = column.chars().peekable();
    while let Some(letter) = letters.next() {
        match letter {
            // The first base of a read comes with its mapping quality.
            '^' => drop(letters.next()),
            '+' | '-' => {
                let mut length = 0;
                while let Some(digit) = letters.peek().and_then(|digit| digit.to_digit(10)) {
                    length = length * 10 + digit as usize;
                    letters.next();
                }
                letters.by_ref().take(length).for_each(drop);
            }
            // The end of a read, and an intron.
            '$' | '>' | '<' => {}
            '*' | '#' => *counts.entry('-').or_default() += 1,
            base => *counts.entry(base.to_ascii_uppercase()).or_default() += 1,
        }
    }
    counts
}

#[tokio::test(flavor = "multi_thread")]
async fn bases_and_blocks_are_those_of_other_tools() {
    if !has_program("samtools") || !has_program("bedtools") {
        return;
    }
    println!("seed {SEED}");
    let mut random = StdRng::seed_from_u64(SEED);
    let mut compared = 0;
    for file in files() {
        let directory = tempfile::tempdir().unwrap();
        let (bam, node) = loaded(&file, directory.path()).await;
        let spans = spans(&bam);
        for _ in 0..POSITIONS_PER_FILE {
            let (contig, first, last) = &spans[random.random_range(0..spans.len())];
            let position = random.random_range(*first..=last + 50);
            let region = format!("{contig}:{position}-{position}");
            let pileup = samtools(&["mpileup", "-A", "-B", "-x", "-Q0", "-d0", "-r", &region, &bam]).concat();
            // Where no read is left, the column is `*`.
            let fields: Vec<_> = pileup.split('\t').collect();
            let bases = count(if fields.get(3) == Some(&"0") { "" } else { fields.get(4).unwrap_or(&"") });
            let expected: Vec<_> = bases.iter().map(|(base, count)| format!("{base}\t{count}")).collect();
            let text = format!(
                "SELECT base_at(reads, {position}) AS base, count(*) FROM reads \
                 WHERE interval INTERSECTS '{region}' AND flags_none(flag, 'unmap,secondary,qcfail,dup') \
                 GROUP BY 1 HAVING base IS NOT NULL ORDER BY 1"
            );
            assert_eq!(rows(&node, &text).await, expected, "{}: {region}", file.display());
            compared += bases.values().sum::<usize>();

            let bed = directory.path().join("region.bed");
            std::fs::write(&bed, format!("{contig}\t{}\t{}\n", position - 1, position + 9)).unwrap();
            let arguments = ["intersect", "-split", "-c", "-a", bed.to_str().unwrap(), "-b", &bam];
            let output = Command::new("bedtools").args(arguments).output().unwrap();
            assert!(output.status.success(), "bedtools: {}", String::from_utf8_lossy(&output.stderr));
            let expected = String::from_utf8(output.stdout).unwrap();
            let expected = expected.trim().rsplit('\t').next().unwrap().to_owned();
            let text = format!(
                "SELECT count(*) FROM reads WHERE aligned_blocks INTERSECTS '{contig}:{position}-{}'",
                position + 9
            );
            assert_eq!(rows(&node, &text).await, [expected], "{}: {region}", file.display());
        }
        node.close().await.unwrap();
    }
    println!("{compared} bases compared");
    assert!(compared > 0, "a test that compares nothing shows nothing");
}

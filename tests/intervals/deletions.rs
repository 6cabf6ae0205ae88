//! Deletions are found where pairs of reads are too far apart: the query of the first GQL (Kozanitis and others, 2014).

use std::{fmt::Write as _, fs};

use rand::{RngExt as _, SeedableRng as _, rngs::StdRng};

use crate::intervals::database::Database;

const READ: i64 = 100;
const SPACE: i64 = 40_000;
const DELETIONS: i64 = 25;

/// The intervals between mates that are too far apart, joined where they overlap.
const QUESTION: &str = "WITH far AS (SELECT chrom, end AS start, mate_start AS end FROM reads WHERE mate_chrom = chrom AND mate_start - end > 600)
    SELECT start, end FROM merge(far) WHERE count > 4 ORDER BY start";

#[test]
pub(crate) fn every_planted_deletion_is_found() {
    let seed = genomdb_test_support::seed();
    let mut chance = StdRng::seed_from_u64(seed);
    let planted: Vec<(i64, i64)> = (1..=DELETIONS)
        .map(|number| {
            let start = number * SPACE + chance.random_range(0..1000);
            (start, start + chance.random_range(1000..20_000))
        })
        .collect();
    // Turns a position of the sample into that of the reference.
    let placed = |position: i64| {
        let add =
            |position, (start, end): &(i64, i64)| position + if position >= *start { end - start } else { 0 };
        planted.iter().fold(position, add)
    };
    let length = (DELETIONS + 2) * SPACE;
    let mut sam = format!("@SQ\tSN:chr1\tLN:{length}\n");
    let (mut position, mut number) = (0, 0);
    while placed(position) < length - SPACE / 2 {
        let last = position + chance.random_range(330..420) - READ;
        let (first, second) = (placed(position), placed(last));
        let is_whole = |at: i64, start: i64| placed(at + READ - 1) == start + READ - 1;
        // Reads over a breakpoint are clipped, and say nothing of their pair.
        if is_whole(position, first) && is_whole(last, second) {
            let size = second + READ - first;
            for (flag, start, mate, size) in [(99, first, second, size), (147, second, first, -size)] {
                let (start, mate) = (start + 1, mate + 1);
                writeln!(sam, "p{number}\t{flag}\tchr1\t{start}\t60\t100M\t=\t{mate}\t{size}\t*\t*").unwrap();
            }
        }
        number += 1;
        position += chance.random_range(1..14);
    }
    let asked = Database::new();
    let path = asked.folder.path().join("reads.sam");
    fs::write(&path, sam).unwrap();
    asked.load(&path, "reads");
    let found = asked.rows(QUESTION);
    assert_eq!(found.len(), planted.len(), "{found:?}\n{planted:?}");
    for (found, (start, end)) in found.iter().zip(&planted) {
        let [from, to] = [0, 1].map(|column| found[column].parse::<i64>().unwrap());
        assert!(
            from <= *start && *end <= to && to - from < end - start + 450,
            "{found:?} is not {start}-{end}"
        );
    }
}

//! The same queries to bedtools.

use std::fs;

use rand::{RngExt as _, SeedableRng as _, rngs::StdRng};

use crate::intervals::{
    database::Database,
    lines,
    made::{CONTIGS, intervals, write},
};

const ROUNDS: usize = 10;

/// A query on two tables, and the command that answers it from files of these names.
const QUESTIONS: &[(&str, &str)] = &[
    ("SELECT chrom, start, end, count FROM merge({a})", "merge -i {a}.bed -c 1 -o count"),
    ("SELECT chrom, start, end, count FROM merge({a}, distance => 7)", "merge -i {a}.bed -d 7 -c 1 -o count"),
    (
        "SELECT chrom, start, end, strand, count FROM merge({a}, strand => 'same')",
        "merge -i {a}.bed -s -c 6,1 -o distinct,count",
    ),
    (
        "SELECT chrom, start, end, name, cluster FROM cluster({a}, 5)",
        "cluster -i {a}.bed -d 5 | cut -f 1-4,7",
    ),
    ("SELECT * FROM complement({a}, genome => g)", "complement -i {a}.bed -g GENOME"),
    ("SELECT chrom, start, end, name FROM subtract({a}, {b})", "subtract -a {a}.bed -b {b}.bed | cut -f 1-4"),
    (
        "SELECT chrom, start, end, name FROM subtract({a}, {b}, strand => 'same')",
        "subtract -s -a {a}.bed -b {b}.bed | cut -f 1-4",
    ),
    (
        "SELECT chrom, start, end, name, count, covered FROM coverage({a}, {b})",
        "coverage -a {a}.bed -b {b}.bed | cut -f 1-4,7,8",
    ),
    ("SELECT * FROM depth({a})", "genomecov -bg -i {a}.bed -g GENOME"),
    ("SELECT chrom, start, end, name FROM tile({a}, 5)", "makewindows -b {a}.bed -w 5 -i src"),
    ("SELECT chrom, start, end, name FROM tile({a}, 5, 3)", "makewindows -b {a}.bed -w 5 -s 3 -i src"),
    ("SELECT chrom, start, end FROM tile(contigs(g), 70)", "makewindows -g GENOME -w 70"),
    (
        "SELECT a.name, n.name, n.distance FROM {a} a CROSS JOIN LATERAL nearest({b}, a.interval, k => 2) AS n",
        "closest -D ref -k 2 -a {a}.bed -b {b}.bed | awk -F'\\t' '$10 != \".\" {print $4 \"\\t\" $10 \"\\t\" ($13 > 0 ? $13 - 1 : $13 < 0 ? $13 + 1 : 0)}'",
    ),
    (
        "SELECT a.name, n.name FROM {a} a LEFT JOIN LATERAL nearest({b}, a.interval, strand => 'same', side => 'after', overlapping => false, ties => 'first') AS n ON TRUE",
        "closest -s -D ref -io -iu -t first -a {a}.bed -b {b}.bed | cut -f 4,10",
    ),
    (
        "SELECT a.name, n.name FROM {a} a LEFT JOIN LATERAL nearest({b}, a.interval, side => 'downstream', overlapping => false, ties => 'first') AS n ON TRUE",
        "closest -D a -io -iu -t first -a {a}.bed -b {b}.bed | cut -f 4,10",
    ),
    (
        "SELECT a.name, n.name FROM {a} a LEFT JOIN LATERAL nearest({b}, a.interval, side => 'upstream', overlapping => false, ties => 'first') AS n ON TRUE",
        "closest -D a -io -id -t first -a {a}.bed -b {b}.bed | cut -f 4,10",
    ),
    (
        "SELECT a.name, b.name FROM {a} a JOIN {b} b ON a.interval WITHIN 9 OF b.interval",
        "window -w 10 -a {a}.bed -b {b}.bed | cut -f 4,10",
    ),
    (
        "SELECT a.name, b.name, overlap_bp(a.interval, b.interval) FROM {a} a JOIN {b} b ON a.interval INTERSECTS b.interval AND overlap_fraction(a.interval, b.interval) >= 0.5",
        "intersect -wo -f 0.5 -a {a}.bed -b {b}.bed | cut -f 4,10,13",
    ),
    (
        "SELECT a.name, b.name FROM {a} a LEFT JOIN {b} b ON a.interval INTERSECTS b.interval AND a.strand <> b.strand AND overlap_fraction(a.interval, b.interval) >= 0.25 AND overlap_fraction(b.interval, a.interval) >= 0.25",
        "intersect -loj -S -r -f 0.25 -a {a}.bed -b {b}.bed | cut -f 4,10",
    ),
    (
        "SELECT * FROM cover({a}, min => 2)",
        "genomecov -bg -i {a}.bed -g GENOME | awk '$4 > 1' | bedtools merge -c 4 -o max",
    ),
    (
        "SELECT * FROM cover({a}, min => 2, max => 3, mode => 'histogram')",
        "genomecov -bg -i {a}.bed -g GENOME | awk '$4 == 2 || $4 == 3'",
    ),
];

#[test]
pub(crate) fn the_answers_are_those_of_bedtools() {
    let seed = genomdb_test_support::seed();
    let (mut chance, asked) = (StdRng::seed_from_u64(seed), Database::new());
    let folder = asked.folder.path();
    // bedtools wants the contigs in the order of the files.
    let mut genome = CONTIGS.map(|(contig, length)| format!("{contig}\t{length}\n"));
    genome.sort();
    fs::write(folder.join("GENOME"), genome.concat()).unwrap();
    let header = CONTIGS.map(|(contig, length)| format!("@SQ\tSN:{contig}\tLN:{length}\n")).concat();
    fs::write(folder.join("g.sam"), header).unwrap();
    asked.load(&folder.join("g.sam"), "g");
    for round in 0..ROUNDS {
        let names = ["a", "b"].map(|name| format!("{name}{round}"));
        for name in &names {
            let path = folder.join(format!("{name}.bed"));
            let count = chance.random_range(1..120);
            write(&path, &intervals(&mut chance, count, false));
            asked.load(&path, name);
        }
        for (query, command) in QUESTIONS {
            let named = |text: &str| text.replace("{a}", &names[0]).replace("{b}", &names[1]);
            let (query, command) = (named(query), named(command));
            let command = format!("cd {} && bedtools {command}", folder.display());
            let Some(expected) = lines("bedtools", &command) else { return };
            assert_eq!(asked.sorted(&query), expected, "{query}\n{command}");
        }
    }
}

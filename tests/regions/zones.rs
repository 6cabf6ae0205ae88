//! Zones of numbers skip blocks of every kind of records, and no row.

use std::path::Path;

use genomdb_engine::{Config, Node};

use crate::regions::{load, rows};

/// Rows of each contig, which is one block; the numbers of contig `n` are around `n`.
const ROWS: usize = 300;
const CONTIGS: usize = 4;

async fn load_lines(node: &Node, path: &Path, header: &str, line: impl Fn(usize, usize) -> String) {
    let lines = (0..CONTIGS * ROWS).map(|row| line(row / ROWS, row % ROWS + 1) + "\n");
    std::fs::write(path, header.to_owned() + &lines.collect::<String>()).unwrap();
    load(node, path, path.extension().unwrap().to_str().unwrap()).await;
}

/// Tables and conditions, with the blocks that they read.
const CONDITIONS: [(&str, &str, usize); 22] = [
    ("sam", "tlen > 2300", 1),
    ("sam", "tlen >= 2300", 2),
    ("sam", "-2299 > tlen OR tlen = 3001", 1),
    ("sam", "tlen BETWEEN 3400 AND 3500", 0),
    ("sam", "abs(tlen) > 2300", 4),
    ("sam", "tags.NM > 299", 3),
    ("sam", "tags.NM IN (1, 2, 3, 4, 300)", 3),
    ("sam", "tags.NM < 0.5", 2),
    ("sam", "NOT tags.NM >= 300 AND mapq = 60", 3),
    ("sam", "tags.de > 2.1", 2),
    ("sam", "tags.de = CAST(1.1 AS FLOAT)", 2),
    ("sam", "TRY_CAST(tags.de AS INT) = 1", 4),
    ("sam", "tags.NM IS NULL", 4),
    ("vcf", "qual > 25", 1),
    ("vcf", "qual = 10.1", 1),
    ("vcf", "info.DP = 16777217", 1),
    ("vcf", "info.DP > 16777216", 3),
    ("vcf", "info.AF[2] <= 1e-3", 1),
    ("vcf", "info.AF[1] > 0.5 OR id = 'x'", 4),
    ("vcf_calls", "qual < 1", 1),
    ("bed", "score >= 30", 1),
    ("bed", "score < -1", 0),
];

#[tokio::test(flavor = "multi_thread")]
async fn zones_skip_blocks_and_no_row() {
    let directory = tempfile::tempdir().unwrap();
    let node = Node::open(&directory.path().join("data"), &Config::default()).unwrap();
    let header: String = (0..CONTIGS).map(|contig| format!("@SQ\tSN:c{contig}\tLN:9999\n")).collect();
    let read = |contig: usize, pos: usize| {
        let (tlen, mate) = (
            format!("{}{}", ["", "-"][pos % 2 * (contig % 3 / 2)], 1000 * contig + pos),
            ["=", "c0"][pos % 2],
        );
        // NM has several widths, and one contig lacks it; one has NaN.
        let edits = if contig == 3 { String::new() } else { format!("\tNM:i:{}", 200 * contig + pos - 1) };
        let error = if (contig, pos) == (0, 9) { "nan".to_owned() } else { format!("{contig}.1") };
        format!("r\t1\tc{contig}\t{pos}\t60\t1M\t{mate}\t{}\t{tlen}\tA\t*\tde:f:{error}{edits}", 7 * pos)
    };
    load_lines(&node, &directory.path().join("a.sam"), &header, read).await;
    let header = "##fileformat=VCFv4.2\n##INFO=<ID=DP,Number=1,Type=Integer,Description=\"\">\n\
        ##INFO=<ID=AF,Number=A,Type=Float,Description=\"\">\n#CHROM\tPOS\tID\tREF\tALT\tQUAL\tFILTER\tINFO\tFORMAT\ts\n";
    let variant = |contig: usize, pos: usize| {
        let qual = if pos == 5 { ".".to_owned() } else { format!("{}.1", 10 * contig) };
        let depth = [7, 16_777_217, 30_000_000, 40_000_000][contig];
        format!("c{contig}\t{pos}\t.\tA\tC,G\t{qual}\t.\tDP={depth};AF=.,1e-0{contig}\tGT\t0/1")
    };
    load_lines(&node, &directory.path().join("a.vcf"), header, variant).await;
    load_lines(&node, &directory.path().join("a.bed"), "", |contig, pos| {
        format!("c{contig}\t{pos}\t999\tx\t{}", 10 * contig)
    })
    .await;
    let mut found = Vec::new();
    for (table, condition, _) in CONDITIONS {
        let query = |condition: &str| format!("SELECT chrom, start FROM {table} WHERE {condition}");
        let expected = rows(&node, &query(&format!("({condition}) OR random() > 2"))).await;
        assert_eq!(rows(&node, &query(condition)).await, expected, "{condition}");
        let plan = rows(&node, &format!("EXPLAIN {}", query(condition))).await.concat();
        found.push((table, condition, plan.split_once(", blocks=").unwrap().1[..1].parse().unwrap()));
    }
    assert_eq!(found, CONDITIONS);
}

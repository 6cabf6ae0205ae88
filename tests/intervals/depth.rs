//! The depth of real reads, and of random ones, as samtools counts it.

use std::path::{Path, PathBuf};

use genomdb_test_support::corpus_path;

use crate::intervals::{database::Database, lines};

/// Alignments of this repository, and of the corpus where it is present.
pub(crate) fn files() -> Vec<PathBuf> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap();
    let more = ["real/dm3_x.bam", "real/10X_RNA_chr1_3073253_4526737.bam"];
    let more = more.into_iter().filter_map(corpus_path);
    std::iter::once(root.join("examples/data/NA12878.chr11_chr20.bam")).chain(more).collect()
}

/// The arguments of `depth`, and the options of `samtools depth`.
const OPTIONS: &[(&str, &str)] = &[
    ("", ""),
    (", deletions => true", "-J"),
    (", min_mapq => 20", "-Q 20"),
    (", min_baseq => 20", "-q 20"),
    (", exclude_flags => 'unmap'", "-g 0x700"),
    (", mates => 'once'", "-s"),
];

#[test]
pub(crate) fn the_depths_are_those_of_samtools() {
    for (number, path) in files().iter().enumerate() {
        let (asked, table) = (Database::new(), format!("reads{number}"));
        asked.load(path, &table);
        for (arguments, options) in OPTIONS {
            let query = format!(
                "SELECT chrom, count(*), sum(depth), sum(depth * (end % 1009)), max(depth) FROM depth({table}{arguments}, per_base => true) GROUP BY chrom"
            );
            // samtools also prints bases that have nothing but deletions, as 0.
            let sums = "awk -F'\\t' '$3 {n[$1]++; s[$1]+=$3; c[$1]+=$3*($2%1009); if ($3>m[$1]) m[$1]=$3} END {for (k in n) printf \"%s\\t%d\\t%.0f\\t%.0f\\t%d\\n\", k, n[k], s[k], c[k], m[k]}'";
            let command = format!("samtools depth {options} {} | {sums}", path.display());
            let Some(expected) = lines("samtools", &command) else { return };
            assert_eq!(asked.sorted(&query), expected, "{query}\n{command}");
        }
    }
}

#[test]
fn reads_are_not_sorted_again() {
    let asked = Database::new();
    asked.load(&files()[0], "reads");
    for query in ["SELECT * FROM depth(reads)", "SELECT * FROM merge(reads)"] {
        let plan = asked.rows(&format!("EXPLAIN {query}")).concat().join("\n");
        assert!(plan.contains("TableScanExec") && !plan.contains("Sort"), "{plan}");
    }
}

#[test]
pub(crate) fn the_flags_are_those_of_samtools() {
    for (number, path) in files().iter().enumerate() {
        let (asked, table) = (Database::new(), format!("reads{number}"));
        asked.load(path, &table);
        let command =
            format!("samtools flagstat -O tsv {} | grep -v % | sed 's/total .*/total/'", path.display());
        let Some(expected) = lines("samtools", &command) else { return };
        let query = format!("SELECT passed, failed, name FROM flagstat({table})");
        assert_eq!(asked.sorted(&query), expected, "{}", path.display());
    }
}

#[test]
pub(crate) fn a_key_gives_the_result_of_each_of_its_values() {
    let asked = Database::new();
    asked.load(&files()[0], "reads");
    let key = "nullif(pos % 3, 0)";
    for call in [
        "flagstat(TABLE BY)",
        "depth(TABLE BY)",
        "depth(TABLE, region => '20:6,027,900-6,028,100', zeros => true, per_base => true BY)",
        "depth(TABLE, min_baseq => 20, mates => 'once' BY)",
        "coverage((SELECT chrom, start, \"end\" FROM tile(merge(reads), 500)), TABLE, thresholds => [3] BY)",
        "depth_by(TABLE, contigs(reads) BY)",
    ] {
        let query =
            |table: &str, by: &str| format!("FROM {}", call.replace(" BY", by).replace("TABLE", table));
        let mut expected = Vec::new();
        for (value, shown) in [("NULL", "."), ("1", "1"), ("2", "2")] {
            let rows =
                asked.rows(&query(&format!("(FROM reads WHERE {key} IS NOT DISTINCT FROM {value})"), ""));
            expected.extend(rows.into_iter().map(|row| [vec![shown.to_owned()], row].concat()));
        }
        expected.sort();
        assert_eq!(asked.sorted(&query("reads", &format!(", by => {key}"))), expected, "{call}");
    }
}

#[test]
fn a_pileup_has_the_bases_of_each_read() {
    let asked = Database::new();
    asked.load(&files()[0], "reads");
    let counts = ["A", "C", "G", "T"]
        .map(|base| format!("count(*) FILTER (WHERE upper(base_at(r, p.start + 1)) = '{base}')"));
    let by_read = format!(
        "SELECT p.start, {} FROM (SELECT '11' AS chrom, value AS start, value + 1 AS \"end\" FROM generate_series(5012300, 5012900)) p
         JOIN reads r ON r.interval INTERSECTS p.interval WHERE flags_none(r.flag, 'unmap,secondary,qcfail,dup') GROUP BY p.start",
        counts.join(", ")
    );
    let pileup = "SELECT start, a, c, g, t FROM pileup(reads, region => '11:5012301-5012901')";
    let found = asked.sorted(pileup);
    assert_eq!(found, asked.sorted(&by_read));
    assert!(found.len() > 500, "{}", found.len());
}

/// The counts are those of `samtools mpileup -A -B -x -Q20`.
#[test]
fn deletions_and_insertions_have_the_quality_of_a_neighbouring_base() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("gaps.sam");
    let reads = [
        ("2M1D2M", "II#I"),
        ("2M1D2M", "I#II"),
        ("2M1I1M", "I#II"),
        ("2M1I1M", "II#I"),
        ("2M1D1I1M", "II#I"),
    ];
    let lines = reads.map(|(cigar, qual)| format!("r\t0\tc\t1\t60\t{cigar}\t*\t0\t0\tACGT\t{qual}\n"));
    std::fs::write(&path, format!("@SQ\tSN:c\tLN:99\n{}", lines.concat())).unwrap();
    let asked = Database::new();
    asked.load(&path, "gaps");
    let query =
        "SELECT end, depth, deletions, insertions FROM pileup(gaps, min_baseq => 20) WHERE end IN (2, 3)";
    assert_eq!(asked.sorted(query), [["2", "3", "0", "1"], ["3", "2", "1", "0"]]);
}

/// Counts the bases of a pileup, where insertions, deletions, and the starts and ends of reads are between them.
const LETTERS: &str = r#"perl -F'\t' -lane '$b = $F[4]; $b =~ s/\^.//g; $b =~ s/[+-](\d+)(??{"[a-zA-Z*#]{$^N}"})//g; $f = () = $b =~ /[ACGTN]/g; for $l (qw(a c g t)) { $n = () = $b =~ /$l/gi; $s{$F[0]}{$l} += $n; $s{$F[0]}{w} += $n * ($F[1] % 1009) if $l eq "a" } $s{$F[0]}{f} += $f; END { for $k (keys %s) { print join "\t", $k, map { $s{$k}{$_} } qw(a c g t w f) } }'"#;

#[test]
fn the_bases_are_those_of_mpileup() {
    // The third file has ten million bases.
    for (number, path) in files().iter().take(2).enumerate() {
        let (asked, table) = (Database::new(), format!("reads{number}"));
        asked.load(path, &table);
        for (arguments, options) in [("", "-Q 0"), (", min_baseq => 20", "-Q 20")] {
            let query = format!(
                "SELECT chrom, sum(a), sum(c), sum(g), sum(t), sum(a * (end % 1009)), sum(forward) FROM pileup({table}{arguments}) GROUP BY chrom"
            );
            let command = format!("samtools mpileup -A -x -B -d 0 {options} {} 2>/dev/null", path.display());
            let Some(expected) = lines("samtools", &format!("{command} | {LETTERS}")) else { return };
            assert_eq!(asked.sorted(&query), expected, "{query}\n{command}");
        }
    }
}

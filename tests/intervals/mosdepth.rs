//! Depths as mosdepth counts them: a base that both mates of a proper pair cover counts once. It counts those of other
//! pairs twice, so that only proper pairs are compared.

use std::fmt::Write as _;

use crate::intervals::{database::Database, depth::files, lines};

/// The arguments of mosdepth for a BAM and its index, what prints its answer, and the same question.
const QUESTIONS: &[(&str, &str, &str)] = &[
    ("", "gzip -dc x.per-base.bed.gz | awk '$4 > 0'", "SELECT * FROM depth(reads, mates => 'once')"),
    (
        "-x",
        "gzip -dc x.per-base.bed.gz | awk '$4 > 0'",
        "SELECT * FROM depth((SELECT chrom, start, \"end\" FROM reads WHERE flags_none(flag, 1796)))",
    ),
    (
        "-n -Q 20 --by windows.bed -T 1,5",
        "gzip -dc x.thresholds.bed.gz | grep -v '^#'",
        "SELECT chrom, start, \"end\", name, bases_1x, bases_5x FROM depth_by(reads, windows, min_mapq => 20, thresholds => [1, 5], mates => 'once')",
    ),
];

#[test]
pub(crate) fn the_depths_are_those_of_mosdepth() {
    for path in files().iter().take(2) {
        let asked = Database::new();
        let folder = asked.folder.path();
        let pairs = format!(
            "cd {} && samtools view -b -e '(flag & 3) != 1' -o x.bam {}",
            folder.display(),
            path.display()
        );
        let Some(_) = lines("samtools", &format!("{pairs} && samtools index x.bam")) else { return };
        asked.load(&folder.join("x.bam"), "reads");
        // Windows around the reads, some without any.
        let places =
            asked.rows("SELECT chrom, min(start) FROM reads WHERE NOT is_unmapped(flag) GROUP BY chrom");
        let mut windows = String::new();
        for (number, place) in places.iter().enumerate() {
            let start: i64 = place[1].parse().unwrap();
            for step in 0..40 {
                let start = (start - 300).max(0) + step * 111;
                writeln!(windows, "{}\t{start}\t{}\tw{number}.{step}", place[0], start + 150).unwrap();
            }
        }
        std::fs::write(folder.join("windows.bed"), windows).unwrap();
        asked.load(&folder.join("windows.bed"), "windows");
        for (arguments, answer, query) in QUESTIONS {
            let command = format!("cd {} && mosdepth {arguments} x x.bam && {answer}", folder.display());
            let Some(expected) = lines("mosdepth", &command) else { return };
            assert_eq!(asked.sorted(query), expected, "{query}\n{command}");
        }
    }
}

//! Joins of BED files: pairs, rows and counts are those of `bedtools intersect`.

use std::{fmt::Write as _, path::Path, process::Command, sync::Arc};

use genomdb_engine::{CancelToken, Config, LoadRequest, Node, Observer, Silent};
use genomdb_test_support::has_program;
use rand::{RngExt, SeedableRng, rngs::StdRng};

/// Writes intervals of which some touch, some are the same, and some have no bases.
fn write(random: &mut StdRng, path: &Path, count: usize) {
    let mut lines: Vec<(usize, u64, u64)> = (0..count)
        .map(|_| {
            let start = random.random_range(1..300);
            (random.random_range(1..4), start, start + random.random_range(0..12))
        })
        .collect();
    lines.sort_unstable();
    let text = lines.iter().zip(0..).fold(String::new(), |mut text, ((contig, start, end), row)| {
        let strand = if row % 3 == 0 { '-' } else { '+' };
        writeln!(text, "chr{contig}\t{start}\t{end}\tn{row}\t0\t{strand}").unwrap();
        text
    });
    std::fs::write(path, text).unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn joins_are_those_of_bedtools() {
    if !has_program("bedtools") {
        return;
    }
    for seed in 0..4 {
        println!("seed {seed}");
        let mut random = StdRng::seed_from_u64(seed);
        let directory = tempfile::tempdir().unwrap();
        let node = Node::open(&directory.path().join("data"), &Config::default()).unwrap();
        let files = ["a", "b"].map(|name| directory.path().join(format!("{name}.bed")));
        for (file, table) in files.iter().zip(["a", "b"]) {
            write(&mut random, file, 300);
            let observer: Arc<dyn Observer> = Arc::new(Silent);
            let path = Some(file.clone());
            let request = LoadRequest { path, table: table.to_owned(), ..LoadRequest::default() };
            node.load(&request, &observer, &CancelToken::new()).await.unwrap();
        }
        let on = "ON a.interval INTERSECTS b.interval";
        for (options, fields, text) in [
            (&["-wa", "-wb"][..], &[3, 9][..], format!("SELECT a.name, b.name FROM a JOIN b {on}")),
            (
                &["-wa", "-wb", "-s"],
                &[3, 9],
                format!("SELECT a.name, b.name FROM a JOIN b {on} AND a.strand = b.strand"),
            ),
            (&["-u"], &[3], format!("SELECT a.name FROM a SEMI JOIN b {on}")),
            (&["-v"], &[3], format!("SELECT a.name FROM a ANTI JOIN b {on}")),
            (
                &["-c"],
                &[3, 6],
                format!("SELECT a.name, count(b.start) FROM a LEFT JOIN b {on} GROUP BY a.name"),
            ),
        ] {
            let [a, b] = &files;
            let mut command = Command::new("bedtools");
            let output =
                command.arg("intersect").args(options).arg("-a").arg(a).arg("-b").arg(b).output().unwrap();
            assert!(output.status.success(), "bedtools: {}", String::from_utf8_lossy(&output.stderr));
            let lines = String::from_utf8(output.stdout).unwrap();
            let essence = |line: &str| {
                let all: Vec<_> = line.split('\t').collect();
                fields.iter().map(|field| all[*field]).collect::<Vec<_>>().join("\t")
            };
            let mut expected: Vec<String> = lines.lines().map(essence).collect();
            let mut found = super::rows(&node, &text).await;
            expected.sort_unstable();
            found.sort_unstable();
            assert_eq!(found, expected, "{options:?}");
            assert!(!found.is_empty(), "a test that compares nothing shows nothing");
        }
        node.close().await.unwrap();
    }
}

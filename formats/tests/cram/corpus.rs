//! Every CRAM of the corpus against `samtools view`.

use std::{
    collections::HashMap,
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use genomdb_formats::{OpenOptions, Source, open};
use genomdb_test_support::has_program;

use crate::{corpus_root, read, references::References};

/// The corpus lacks the reference: htslib can count such records, but not print them either.
const NO_REFERENCE: &str = "it is compressed against a reference";

/// The file was cut; htslib warns and goes on, GenomDB must not load what may lack reads.
const CUT: &str = "it lacks the container that ends a file";

/// Files that GenomDB refuses although htslib counts their records, with a part of its message.
const REFUSED: [(&str, &str); 8] = [
    ("bedtools2/test/intersect/a.cram", NO_REFERENCE),
    ("bedtools2/test/intersect/b.cram", NO_REFERENCE),
    // The header states LN:30 and an M5 that no sequence `xx` of the corpus has.
    ("htslib/test/xx#large_aux_java.cram", NO_REFERENCE),
    ("igv.js/cram/heart_slc25a3.cram", NO_REFERENCE),
    ("polars-bio/tests/data/io/cram/external_ref/test_chr20.cram", NO_REFERENCE),
    ("samtools/test/quickcheck/5.quickcheck.scramble30.truncated.cram", CUT),
    ("samtools/test/quickcheck/8.quickcheck.cram21.truncated.cram", CUT),
    ("samtools/test/quickcheck/9.quickcheck.cram30.truncated.cram", CUT),
];

#[test]
fn every_cram_reads_as_samtools_prints_it() {
    let Some(root) = corpus_root() else { return };
    let references = References::collect(&root);
    let directory = tempfile::tempdir().unwrap();
    let oracle = fs::read_to_string(root.join("ORACLE.tsv")).unwrap();
    let mut failures = Vec::new();
    let mut copies = HashMap::new();
    for line in oracle.lines().skip(1) {
        let fields: Vec<&str> = line.split('\t').collect();
        if fields[1] != "cram" {
            continue;
        }
        let path = root.join(fields[0]);
        let count = (fields[3] == "0").then(|| fields[4].parse::<usize>().unwrap());
        let reference = match open(Source::Path(path.clone()), &OpenOptions::default()) {
            Ok(reader) => references.find(&reader.header().contigs).map(Path::to_owned),
            Err(_) => None,
        };
        // A copy, because samtools writes an index beside it.
        let reference = reference.map(|path| {
            let next = copies.len();
            copies.entry(path.clone()).or_insert_with(|| copy(&path, directory.path(), next)).clone()
        });
        if let Err(failure) = compare(&path, reference, count, fields[0]) {
            failures.push(format!("{}: {failure}", fields[0]));
        }
    }
    assert!(failures.is_empty(), "{} files differ:\n{}", failures.len(), failures.join("\n"));
}

fn copy(fasta: &Path, directory: &Path, number: usize) -> PathBuf {
    let copy = directory.join(format!("{number}.fa"));
    fs::copy(fasta, &copy).unwrap();
    copy
}

fn compare(path: &Path, reference: Option<PathBuf>, count: Option<usize>, name: &str) -> Result<(), String> {
    let refused = REFUSED.iter().find(|(refused, _)| *refused == name).map(|(_, message)| message);
    let options = OpenOptions { reference: reference.clone(), threads: 2 };
    let found = match (read(Source::Path(path.to_owned()), &options), refused) {
        (Ok(_), Some(_)) => return Err("is read, yet stands among the refused".into()),
        (Ok(found), None) => found,
        (Err(error), Some(part)) if error.to_string().contains(part) => return Ok(()),
        (Err(_), None) if count.is_none() => return Ok(()),
        (Err(error), _) => return Err(error.to_string()),
    };
    if count.is_some_and(|count| count != found.0) {
        return Err(format!("{} records, htslib counts {count:?}", found.0));
    }
    let Some(expected) = samtools_view(path, reference.as_deref()) else { return Ok(()) };
    let expected = expected?;
    let lines =
        |text: &[u8]| -> Vec<String> { String::from_utf8_lossy(text).lines().map(str::to_owned).collect() };
    if found.1 == expected {
        return Ok(());
    }
    let (found, expected) = (lines(&found.1), lines(&expected));
    let offset = found.iter().zip(&expected).position(|(found, expected)| found != expected);
    let offset = offset.unwrap_or(found.len().min(expected.len()));
    let shown = |lines: &[String]| lines.get(offset).map_or("(no line)", String::as_str).to_owned();
    Err(format!("line {}:\n  ours: {}\n  theirs: {}", offset + 1, shown(&found), shown(&expected)))
}

/// Returns what samtools prints, where it is installed.
fn samtools_view(path: &Path, reference: Option<&Path>) -> Option<Result<Vec<u8>, String>> {
    static HAS_SAMTOOLS: std::sync::OnceLock<bool> = std::sync::OnceLock::new();
    if !*HAS_SAMTOOLS.get_or_init(|| has_program("samtools")) {
        return None;
    }
    let mut command = Command::new("samtools");
    command.args(["view", "-h", "--no-PG"]);
    // Without a path, samtools asks a server for what it misses.
    let nowhere = std::env::temp_dir().join("no-references");
    command.env("REF_PATH", &nowhere).env("REF_CACHE", &nowhere);
    if let Some(reference) = reference {
        command.arg("-T").arg(reference);
    }
    let output = command.arg(path).output().unwrap();
    let message = String::from_utf8_lossy(&output.stderr).into_owned();
    Some(if output.status.success() { Ok(output.stdout) } else { Err(format!("samtools: {message}")) })
}

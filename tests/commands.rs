//! The binaries as a user runs them: their output, and their exit codes.

#![expect(clippy::unwrap_used, clippy::indexing_slicing, reason = "a test may panic")]

mod custody;
mod encryption;
mod exporting;
mod habits;
mod killed;
mod kinds;
mod linking;
mod locations;
mod publishing;
mod remote;
mod revoking;

use std::{
    io::Write,
    path::Path,
    process::{Command, Output, Stdio},
};

use tempfile::TempDir;

const BAM: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../examples/data/NA12878.chr11_chr20.bam");

/// Runs a binary on a data directory, with a text on its standard input.
fn run(binary: &str, data: &Path, arguments: &[&str], input: &str) -> Output {
    let mut child = Command::new(binary)
        .args(arguments)
        .env("GENOMDB_DATA", data)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    child.stdin.take().unwrap().write_all(input.as_bytes()).unwrap();
    child.wait_with_output().unwrap()
}

fn genomdb(data: &Path, arguments: &[&str]) -> (i32, String, String) {
    parts(run(env!("CARGO_BIN_EXE_genomdb"), data, arguments, ""))
}

fn gql(data: &Path, arguments: &[&str], input: &str) -> (i32, String, String) {
    parts(run(env!("CARGO_BIN_EXE_gql"), data, arguments, input))
}

fn parts(output: Output) -> (i32, String, String) {
    let text = |bytes| String::from_utf8(bytes).unwrap();
    (output.status.code().unwrap(), text(output.stdout), text(output.stderr))
}

fn loaded() -> TempDir {
    let directory = tempfile::tempdir().unwrap();
    let (code, out, err) = genomdb(directory.path(), &["load", BAM]);
    assert_eq!((code, err.as_str()), (0, ""), "{out}");
    assert!(out.starts_with("NA12878.chr11_chr20.bam: 3,278 records into `reads`"), "{out}");
    directory
}

#[test]
fn what_is_loaded_can_be_asked_for_in_every_format() {
    let directory = loaded();
    let count = "SELECT chrom, count(*) AS n FROM reads GROUP BY chrom ORDER BY n";
    for (format, expected) in [
        ("tsv", "chrom\tn\n\t200\n20\t829\n11\t2249\n"),
        ("csv", "chrom,n\n,200\n20,829\n11,2249\n"),
        (
            "ndjson",
            "{\"chrom\":null,\"n\":200}\n{\"chrom\":\"20\",\"n\":829}\n{\"chrom\":\"11\",\"n\":2249}\n",
        ),
        ("table", "chrom     n\n─────  ────\nNULL    200\n20      829\n11     2249\n(3 rows)\n"),
    ] {
        let (code, out, err) = genomdb(directory.path(), &["query", "--format", format, count]);
        assert_eq!((code, out.as_str(), err.as_str()), (0, expected, ""), "{format}");
    }
    let file = directory.path().join("all.parquet");
    let arguments =
        ["query", "--format", "parquet", "--output", file.to_str().unwrap(), "SELECT * FROM reads"];
    assert_eq!(genomdb(directory.path(), &arguments).0, 0);
    assert!(std::fs::read(&file).unwrap().starts_with(b"PAR1"));
}

#[test]
fn errors_point_and_the_code_says_which_kind() {
    let directory = loaded();
    let (code, out, err) = genomdb(directory.path(), &["query", "SELECT mapp FROM reads"]);
    assert_eq!((code, out.as_str()), (1, ""));
    assert!(err.contains("line 1, column 8") && err.contains("did you mean `mapq`?"), "{err}");
    let (_, _, err) = genomdb(directory.path(), &["query", "SELECT 1 AS xx;\nSELECT tags['XX'] FROM reads"]);
    assert!(err.contains("no field `XX`") && err.contains("line 2, column 8"), "{err}");
    let (code, _, err) =
        genomdb(directory.path(), &["query", "SELECT 'chr99' FROM reads WHERE interval INTERSECTS 'chr99'"]);
    assert!(code == 1 && err.contains("has no contig `chr99`") && err.contains("column 54"), "{err}");
    assert_eq!(genomdb(directory.path(), &["query"]).0, 2, "clap refuses a missing argument");
    assert_eq!(genomdb(directory.path(), &["query", "-F", "json", "SELECT 1; SELECT 2"]).0, 2);
    let file = directory.path().join("a file");
    std::fs::write(&file, "").unwrap();
    assert_eq!(genomdb(&file, &["query", "SELECT 1"]).0, 3, "a file is no data folder");
}

#[test]
fn a_load_is_whole_or_leaves_nothing() {
    let directory = loaded();
    let (code, _, err) = genomdb(directory.path(), &["load", BAM]);
    assert!(code == 1 && err.contains("content"), "the same content twice is refused: {err}");
    let mut bytes = std::fs::read(BAM).unwrap();
    bytes.truncate(bytes.len() / 2);
    let cut = directory.path().join("cut.bam");
    std::fs::write(&cut, bytes).unwrap();
    let (code, _, err) = genomdb(directory.path(), &["load", cut.to_str().unwrap(), "--into", "other"]);
    assert!(code == 1 && err.contains("cut.bam"), "{err}");
    let (code, out, _) = genomdb(directory.path(), &["query", "SHOW TABLES"]);
    assert!(code == 0 && out.contains("reads") && !out.contains("other"), "{out}");
}

/// Deviations of common tools load with a warning; a loss is an error with a hint on how the file loads all the
/// same.
#[test]
fn a_load_says_what_is_wrong_and_what_becomes_of_it() {
    let directory = tempfile::tempdir().unwrap();
    let load = |arguments: &[&str], sam: &str| {
        let arguments = [&["load", "-"], arguments].concat();
        parts(run(env!("CARGO_BIN_EXE_genomdb"), directory.path(), &arguments, sam))
    };
    let record = "r 1\t0\tchr1\t5\t60\t4M\t*\t0\t0\tACGT\tIIII\n";
    let sam = format!("@HD\tVN:1.6\n@SQ\tSN:chr1\tLN:100\n{record}");
    let (code, _, err) = load(&[], &sam);
    let warning = "warning: standard input: record 1: QNAME: `r 1` has characters outside `[!-?A-~]`\n";
    assert_eq!((code, err.as_str()), (0, warning));
    let (code, out, err) = load(&["--quiet", "--into", "quiet"], &sam);
    assert_eq!((code, out.as_str(), err.as_str()), (0, "", ""));
    let (code, _, err) = load(&["--strict", "--into", "strict"], &sam);
    assert!(code == 1 && err.contains("QNAME") && err.contains("without --strict"), "{err}");

    let bad = format!("{sam}{}", record.replace("chr1", "chr9"));
    let (code, _, err) = load(&["--into", "t"], &bad);
    assert!(code == 1 && err.contains("`chr9`") && err.contains("--on-bad-record skip"), "{err}");
    let (code, _, err) = load(&["--into", "t", "--on-bad-record", "skip"], &bad);
    assert!(code == 0 && err.contains("one record rejected, see table `t_set_aside`"), "{err}");
    let asked = "SELECT table_name, source, file, record, name, reason, text FROM t_set_aside";
    let (_, out, _) = genomdb(directory.path(), &["query", "--format", "csv", asked]);
    let rows = "t,standard input,standard input,2,r 1,RNAME: the header has no contig `chr9`,\"r 1\t0\tchr9";
    assert!(
        out.replace("\\t", "\t").lines().nth(1).unwrap().replace('"', "").starts_with(&rows.replace('"', "")),
        "{out}"
    );

    let (code, _, err) = load(&["--into", "u", "--on-bad-record", "skip"], record);
    assert!(code == 1 && err.contains("samtools view -h"), "{err}");
}

#[test]
fn samples_are_listed_with_all_of_their_read_groups() {
    let directory = tempfile::tempdir().unwrap();
    let groups = "@RG\tID:c\tSM:two\n@RG\tID:a\tSM:one\n@RG\tID:none\n@RG\tID:b\tSM:two\n";
    let sam = format!("@HD\tVN:1.6\n@SQ\tSN:chr1\tLN:100\n{groups}");
    let load = ["load", "-", "--name", "a"];
    assert_eq!(run(env!("CARGO_BIN_EXE_genomdb"), directory.path(), &load, &sam).status.code(), Some(0));
    let (_, out, err) = genomdb(directory.path(), &["query", "--format", "csv", "SHOW SAMPLES"]);
    let expected = "table,sample,source,read_groups\nreads,two,a,\"c,b\"\nreads,one,a,a\n";
    assert_eq!((out.as_str(), err.as_str()), (expected, ""));
}

#[test]
fn copy_takes_the_wishes_of_a_load() {
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("a.sam");
    let record = |contig: &str| format!("r\t0\t{contig}\t5\t60\t4M\t*\t0\t0\tACGT\tIIII\n");
    std::fs::write(&file, format!("@HD\tVN:1\n@SQ\tSN:a\tLN:9\n{}{}", record("a"), record("b"))).unwrap();
    let copy = |options: &str| {
        let statement = format!("COPY t FROM '{}'{options}", file.display());
        genomdb(&directory.path().join("data"), &["query", &statement])
    };
    let (code, _, err) = copy("");
    assert!(code == 1 && err.contains("ON_BAD_RECORD 'skip'"), "{err}");
    let (code, _, err) = copy(" (STRICT true, ON_BAD_RECORD 'skip')");
    assert!(code == 1 && err.contains("VN: `1` is not a version"), "{err}");
    assert_eq!(copy(" (ON_BAD_RECORD 'keep')").0, 1);
    let (code, out, err) = copy(" (ON_BAD_RECORD 'skip')");
    let said = [out, err].concat();
    let expected = [
        "COPY 1\n",
        "warning: a.sam: header line 1: VN: `1` is not a version\n",
        "warning: a.sam: one record rejected, see table `t_set_aside`\n",
    ];
    assert_eq!((code, said), (0, expected.concat()));
}

#[test]
fn gql_reads_commands_files_and_pipes() {
    let directory = loaded();
    let script = directory.path().join("script.gql");
    std::fs::write(&script, "SELECT 2 AS b;").unwrap();
    let (code, out, _) = gql(directory.path(), &["-c", "SELECT 1 AS a", "-f", script.to_str().unwrap()], "");
    assert_eq!((code, out.as_str()), (0, "a\n1\nb\n2\n"));
    let (code, out, _) = gql(directory.path(), &[], "SELECT count(*) AS n FROM reads");
    assert_eq!((code, out.as_str()), (0, "n\n3278\n"));
    let (code, out, _) = gql(directory.path(), &[], "SELECT 1 AS a; SELECT nothing; SELECT 3");
    assert_eq!((code, out.as_str()), (1, "a\n1\n"), "a script stops at its first error");
}

#[test]
fn keys_and_values() {
    let directory = tempfile::tempdir().unwrap();
    let kv = |arguments: &[&str]| genomdb(directory.path(), &[&["kv"], arguments].concat());
    let out = |arguments: &[&str]| match kv(arguments) {
        (0, out, _) => out,
        other => panic!("{arguments:?}: {other:?}"),
    };
    assert_eq!(kv(&["get", "a"]).0, 1);
    assert_eq!(out(&["put", "a/\\xFF", "one"]), "");
    assert_eq!(out(&["get", "a/\\xFF"]), "one");
    assert_eq!(kv(&["put", "a/\\xFF", "two", "--if-absent"]).0, 1);
    let piped = run(env!("CARGO_BIN_EXE_genomdb"), directory.path(), &["kv", "put", "a/b"], "tab\there");
    assert!(piped.status.success());
    assert_eq!(out(&["scan", "a/"]), "a/b\ttab\\there\na/\\xff\tone\n");
    assert_eq!(out(&["scan", "--keys-only", "--limit", "1"]), "a/b\n");
    assert_eq!((out(&["add", "n", "5"]), out(&["add", "n", "-7"])), ("5\n".to_owned(), "-2\n".to_owned()));
    assert_eq!(
        (out(&["push", "q", "x"]), out(&["push", "q", "y", "--front"])),
        ("1\n".to_owned(), "2\n".to_owned())
    );
    assert_eq!(out(&["deque", "q"]), "y\nx\n");
    assert_eq!((out(&["pop", "q"]), out(&["pop", "q", "--back"])), ("y".to_owned(), "x".to_owned()));
    assert_eq!(kv(&["pop", "q"]).0, 1);
    assert_eq!(out(&["delete", "a/b"]), "");
    assert_eq!(kv(&["get", "a/b"]).0, 1);
    for wrong in [&["get", ""][..], &["get", "\\q"], &["add", "n", "x"]] {
        assert_eq!(kv(wrong).0, 2, "{wrong:?}");
    }
    // The scan does not list the keys of tables.
    assert_eq!(genomdb(directory.path(), &["load", BAM]).0, 0);
    assert_eq!(out(&["scan", "--keys-only"]), "a/\\xff\nn\n");
}

#[test]
fn nodes_that_cannot_be_reached_are_named_and_so_is_what_is_no_node() {
    let directory = tempfile::tempdir().unwrap();
    let taken = genomdb_test_support::reserved_address().to_string();
    for binary in [env!("CARGO_BIN_EXE_genomdb"), env!("CARGO_BIN_EXE_gql")] {
        let asks: &[&str] =
            if binary.ends_with("gql") { &["-c", "SELECT 1"] } else { &["query", "SELECT 1"] };
        let ask = |address: &str| {
            parts(run(binary, directory.path(), &[asks, &["--connect", address]].concat(), ""))
        };
        let (code, out, err) = ask(&taken);
        assert_eq!((code, out.as_str()), (3, ""), "{err}");
        assert!(err.contains("does not respond") && err.contains(&taken), "{err}");
        let (code, _, err) = ask("http://127.0.0.1:7480");
        assert_eq!(code, 2, "{err}");
        assert!(err.contains("--host"), "{err}");
    }
}

#[test]
fn the_habits_of_duckdb_and_samtools_work() {
    let (directory, elsewhere) = (loaded(), Path::new("no such directory"));
    let (_, out, err) = gql(
        elsewhere,
        &[directory.path().to_str().unwrap(), "-csv"],
        "SELECT count(*) AS n, 1 AS m FROM reads;\n.tables\n",
    );
    assert!(out.starts_with("n,m\n3278,1\n") && out.contains("reads,alignments"), "{out}{err}");
    let (_, out, err) =
        genomdb(directory.path(), &["view", "reads", "20:6,028,000-6,028,040", "20:6,028,000-6,028,001"]);
    assert!(out.starts_with("@HD"), "{out}{err}");
    assert_eq!(out.lines().filter(|line| !line.starts_with('@')).count(), 8);
    for (flag, expected) in [("-csv", "h\n\"{\"\"60\"\":1}\"\n"), ("-jsonlines", "{\"h\":{\"60\":1}}\n")] {
        assert_eq!(gql(directory.path(), &[flag, "-c", "SELECT histogram(60) AS h"], "").1, expected);
    }
}

//! Files of results: their names choose the format, and they are complete or absent.

use std::{
    io::Read as _,
    process::{Command, Stdio},
};

use crate::shell::{
    home::{Home, text_of},
    terminal::ctrl,
};

/// Runs a program in the home of a place, on its data directory: code, standard output, standard error.
fn run(place: &Home, program: &str, arguments: &[&str]) -> (i32, String, String) {
    let mut command = Command::new(program);
    for (name, _) in std::env::vars().filter(|(name, _)| name.starts_with("GENOMDB_")) {
        command.env_remove(name);
    }
    let output = command
        .args(arguments)
        .args(["--data", "../data"])
        .current_dir(place.folder.path().join("home"))
        .env("GQL_CONFIG", "none")
        .stdin(Stdio::null())
        .output()
        .unwrap();
    let text = |bytes| String::from_utf8(bytes).unwrap();
    (output.status.code().unwrap(), text(output.stdout), text(output.stderr))
}

fn query(place: &Home, arguments: &[&str]) -> (i32, String, String) {
    run(place, env!("CARGO_BIN_EXE_genomdb"), &[&["query"], arguments].concat())
}

fn gql(place: &Home, arguments: &[&str]) -> (i32, String, String) {
    run(place, env!("CARGO_BIN_EXE_gql"), arguments)
}

/// Returns the names of the files in the home of the shell.
fn names(place: &Home) -> Vec<String> {
    let entries = std::fs::read_dir(place.folder.path().join("home")).unwrap();
    let mut names: Vec<_> = entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect();
    names.sort();
    names
}

#[test]
fn an_ending_decides_the_format() {
    let place = Home::folder();
    for (file, expected) in [
        ("a.csv", "n,t\n1,x\n"),
        ("a.tsv", "n\tt\n1\tx\n"),
        ("a.txt", "n\tt\n1\tx\n"),
        ("results", "n\tt\n1\tx\n"),
        ("a.json", "[{\"n\":1,\"t\":\"x\"}]\n"),
        ("a.ndjson", "{\"n\":1,\"t\":\"x\"}\n"),
        ("a.jsonl", "{\"n\":1,\"t\":\"x\"}\n"),
        ("a.md", "| n | t |\n| ---: | --- |\n| 1 | x |\n"),
    ] {
        let (code, out, err) = query(&place, &["-o", file, "SELECT 1 AS n, 'x' AS t"]);
        assert_eq!((code, out.as_str(), err.as_str()), (0, "", ""), "{file}");
        assert_eq!(text_of(&place.file(file)), expected, "{file}");
    }
    assert_eq!(query(&place, &["-o", "a.csv.gz", "SELECT 1 AS n"]).0, 0);
    let packed = std::fs::read(place.file("a.csv.gz")).unwrap();
    let mut text = String::new();
    flate2::read::MultiGzDecoder::new(packed.as_slice()).read_to_string(&mut text).unwrap();
    assert_eq!(text, "n\n1\n");
    for (file, magic) in [("a.parquet", &b"PAR1"[..]), ("a.arrow", b"\xFF\xFF\xFF\xFF")] {
        assert_eq!(gql(&place, &["-o", file, "-c", "SELECT * FROM reads"]).0, 0);
        assert!(std::fs::read(place.file(file)).unwrap().starts_with(magic), "{file}");
    }
    assert_eq!(gql(&place, &["-o", "a.sam", "-c", "SELECT * FROM reads"]).0, 0);
    assert_eq!(text_of(&place.file("a.sam")).lines().filter(|line| !line.starts_with('@')).count(), 3278);
}

#[test]
fn what_cannot_be_written_is_refused_unless_a_format_is_said() {
    let place = Home::folder();
    for file in ["x.parquet.gz", "x.xls", "x.csv.zst"] {
        let (code, out, err) = query(&place, &["-o", file, "SELECT * FROM reads"]);
        assert!(code == 2 && out.is_empty() && err.contains(file), "{code}: {err}");
        let refused = [
            gql(&place, &["-o", file, "-c", "SELECT * FROM reads"]),
            gql(&place, &["-c", &format!("\\copy reads to {file}")]),
            gql(&place, &["-c", &format!("SELECT * FROM reads \\g {file}")]),
            gql(&place, &["-c", &format!("\\o {file}\nSELECT * FROM reads;")]),
        ];
        for (code, out, err) in refused {
            assert!(code == 2 && out.is_empty() && err.contains(file), "{code}: {err}");
        }
    }
    assert_eq!(names(&place), [""; 0], "what is refused leaves nothing");
    let (_, _, err) = query(&place, &["-o", "all.xls", "SELECT 1"]);
    assert!(err.contains(".csv, .tsv"), "{err}");
    let (code, _, err) = query(&place, &["-o", "all.bam", "SELECT 1"]);
    assert!(code == 1 && err.contains("no `qname`"), "{err}");
    assert_eq!(query(&place, &["-o", "all.bam", "-F", "csv", "SELECT 1 AS n"]).0, 0);
    assert_eq!(gql(&place, &["-c", "\\copy (SELECT 2 AS n) to other.bam csv"]).0, 0);
    assert_eq!(
        (text_of(&place.file("all.bam")), text_of(&place.file("other.bam"))),
        ("n\n1\n".into(), "n\n2\n".into())
    );
}

#[test]
fn a_file_is_whole_or_as_it_was() {
    let place = Home::folder();
    // The first rows come, and the last cannot be computed.
    let broken =
        "SELECT 1 / (ordinal - 3277) AS n FROM (SELECT row_number() OVER () - 1 AS ordinal FROM reads)";
    for arguments in [
        &["-c", broken, "-o", "new.csv"][..],
        &["-c", "SELECT 1 AS n; SELECT nothing", "-o", "new.csv"],
        &["-c", &format!("\\copy ({broken}) to new.csv")],
        &["-c", &format!("{broken} \\g new.csv")],
    ] {
        let (code, _, err) = gql(&place, arguments);
        assert!(code == 1 && names(&place).is_empty(), "{arguments:?}: {err} {:?}", names(&place));
        place.write("new.csv", "as it was\n");
        assert_eq!(gql(&place, arguments).0, 1);
        assert_eq!((text_of(&place.file("new.csv")).as_str(), names(&place).len()), ("as it was\n", 1));
        std::fs::remove_file(place.file("new.csv")).unwrap();
    }
    assert!(query(&place, &["-o", "new.csv", broken]).0 == 1 && names(&place).is_empty());
    // A script that goes on after an error keeps the results without one.
    let script = format!("SELECT 1 AS a; {broken}; SELECT 2 AS b");
    assert_eq!(gql(&place, &["--bail=false", "-o", "new.csv", "-c", &script]).0, 1);
    assert_eq!(text_of(&place.file("new.csv")), "a\n1\nb\n2\n");
    let (code, _, err) = query(&place, &["-o", "no/such/folder.csv", "SELECT 1"]);
    assert!(code == 1 && err.contains("cannot write no/such/folder.csv"), "{err}");
}

#[test]
fn a_result_ends_with_its_line() {
    let place = Home::folder();
    let (code, out, err) = gql(&place, &["-F", "json", "-c", "SELECT 1 AS a; SELECT nothing"]);
    assert_eq!((code, out.as_str()), (1, "[{\"a\":1}]\n"), "{err}");
}

#[test]
fn a_query_that_is_stopped_leaves_nothing_at_the_prompt() {
    let place = Home::folder();
    let shell = place.shell(&[]);
    shell.enter("\\o out.csv");
    shell.enter("SELECT 1 AS n;");
    shell.enter("SELECT count(*) FROM reads a, reads b, reads c WHERE a.pos < b.pos + c.pos;");
    shell.wait_for_text("Ctrl-C cancels");
    shell.press(&ctrl('c'));
    shell.wait_for_prompt_after("interrupted");
    shell.enter("SELECT 2 AS n;");
    shell.enter("exit");
    assert_eq!(shell.end().0, 0);
    assert_eq!(text_of(&place.file("out.csv")), "n\n1\nn\n2\n");
}

//! Stores of files that are busy, cut the connection or fall silent, while a file is read or written; and a process
//! that is killed, or has no space, while it writes one.

use std::{
    fs,
    io::{BufRead as _, BufReader, Write as _},
    path::Path,
    process::{Child, Command, Stdio},
    thread,
    time::Instant,
};

use flate2::{Compression, write::GzEncoder};
use genomdb_engine::Principal;
use genomdb_test_support::{PATIENCE, Wait, only_test};

use super::{Lab, example, object_store::ObjectStore};

/// The variable with the statements of a process that a test starts, one in a line.
pub(super) const STATEMENTS: &str = "GENOMDB_TEST_STATEMENTS";
pub(super) const MODULE: &str = module_path!();

/// The process that the other tests start; no test of its own.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "child process"]
async fn child() {
    let Ok(statements) = std::env::var(STATEMENTS) else { return };
    let lab = Lab::new();
    let queries = lab.node.queries().clone();
    // Each line that the other process sends stops what runs.
    thread::spawn(move || {
        for _line in std::io::stdin().lines().map_while(Result::ok) {
            for query in queries.list() {
                queries.cancel(query.id, &Principal::local());
            }
        }
    });
    for statement in statements.lines() {
        let since = Instant::now();
        let answer = match lab.try_ask(statement).await {
            Ok(rows) => format!("rows {}", rows.join(" ")),
            Err(error) => format!("error {}", error.to_string().replace('\n', " ")),
        };
        assert!(since.elapsed() < PATIENCE, "{statement}: {:?}", since.elapsed());
        println!("\n> {answer}");
    }
}

/// Starts a process that runs statements, by the `program` if there is one. `s3://` leads it to the store, which may be
/// silent for a time.
fn start(store: &ObjectStore, statements: &[String], silence: &str, program: &[&str]) -> Child {
    let this = std::env::current_exe().unwrap();
    let words: Vec<&Path> = program.iter().map(Path::new).chain([this.as_path()]).collect();
    let mut command = Command::new(words[0]);
    command.args(&words[1..]).args(only_test(MODULE, "child"));
    command.env(STATEMENTS, statements.join("\n")).env("GENOMDB_FILES_TIMEOUT", silence);
    command.env("AWS_ENDPOINT", format!("http://{}", store.address)).env("AWS_ALLOW_HTTP", "true");
    command.env("AWS_ACCESS_KEY_ID", "reader").env("AWS_SECRET_ACCESS_KEY", "secret");
    command.env("AWS_REGION", "nowhere");
    command.env("TMPDIR", store.folder.path());
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap()
}

/// Runs statements in a process of their own, and returns the answer to each.
fn answers(store: &ObjectStore, statements: &[String]) -> Vec<String> {
    let answers = answers_of(start(store, statements, "1s", &[]));
    assert_eq!(answers.len(), statements.len(), "{answers:?}");
    answers
}

pub(super) fn answers_of(mut child: Child) -> Vec<String> {
    let lines = BufReader::new(child.stdout.take().unwrap()).lines().map(Result::unwrap);
    let answers = lines.filter_map(|line| line.strip_prefix("> ").map(str::to_owned)).collect();
    child.wait().unwrap();
    answers
}

/// Rows that make two parts of a file in a store.
const ROWS: &str = "SELECT n, repeat('acgt', 2500) AS seq FROM generate_series(1, 900) AS t (n)";
const FAULTS: [&str; 3] = ["busy", "cut", "stall"];

/// Returns a store with the example.
fn store_with_example() -> ObjectStore {
    let store = ObjectStore::start();
    store.contents().files.insert("/x.bam".to_owned(), fs::read(example()).unwrap());
    store
}

/// Returns the names in a directory, in order.
fn names(folder: &Path) -> Vec<String> {
    let entries = fs::read_dir(folder).unwrap();
    let mut names: Vec<_> = entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect();
    names.sort();
    names
}

#[test]
fn a_file_of_a_store_is_that_of_the_disk() {
    let store = store_with_example();
    let folder = tempfile::tempdir().unwrap();
    let example = example();
    let copy = |to: &str| format!("COPY (SELECT * FROM '{}') TO '{to}/y.bam'", example.display());
    let count = |at: &str| {
        format!("SELECT count(*) FROM '{at}/y.bam' WHERE interval INTERSECTS '20:6,028,000-6,028,100'")
    };
    let here = folder.path().to_str().unwrap();
    let statements = [copy(here), count(here), copy("s3://bucket"), count("s3://bucket")];
    let answers = answers(&store, &statements);
    assert_eq!(answers[..2], answers[2..]);
    let contents = store.contents();
    for name in names(folder.path()) {
        assert!(contents.files[&format!("/bucket/{name}")] == fs::read(folder.path().join(&name)).unwrap());
    }
    assert_eq!((contents.files.len(), contents.uploads.len()), (3, 0), "the example, the copy and its index");
}

#[test]
fn a_fault_that_passes_changes_nothing() {
    let store = store_with_example();
    let folder = tempfile::tempdir().unwrap();
    let path = |name: &str| folder.path().join(name).to_str().unwrap().to_owned();
    let question = |file: &str| format!("SELECT count(*), sum(pos), min(qname) FROM '{file}'");
    let copy = |to: &str| format!("COPY ({ROWS}) TO '{to}'");
    let expected = answers(&store, &[question(example().to_str().unwrap()), copy(&path("x.csv"))]);
    assert!(expected[0].starts_with("rows 3"), "{expected:?}");
    let written = fs::read(path("x.csv")).unwrap();
    let check = |statement: &str, expected: &str| {
        assert_eq!(answers(&store, &[statement.to_owned()]), [expected], "{statement}");
    };
    let (check, rows) = (&check, expected[0].as_str());
    thread::scope(|scope| {
        for fault in FAULTS {
            let web = format!("http://{}/{fault}-again", store.address);
            let (asked, put) =
                (question(&format!("{web}/x.bam")), format!("COPY (SELECT 1 AS n) TO '{web}/n.csv'"));
            let copied = copy(&format!("s3://bucket/{fault}-again/x.csv"));
            scope.spawn(move || check(&asked, rows));
            scope.spawn(move || check(&copied, "rows "));
            scope.spawn(move || check(&put, "rows "));
        }
    });
    for fault in FAULTS {
        let contents = store.contents();
        assert!(contents.files[&format!("/bucket/{fault}-again/x.csv")] == written, "{fault}");
        assert_eq!(contents.files[&format!("/{fault}-again/n.csv")], b"n\n1\n", "{fault}");
    }
    assert!(store.contents().uploads.is_empty());
}

#[test]
fn a_fault_that_stays_is_an_error_that_names_the_file() {
    let store = store_with_example();
    let older = |fault: &str| (format!("/bucket/{fault}/x.csv"), b"older".to_vec());
    store.contents().files.extend(FAULTS.map(older));
    let check = |statement: String, reason: &str| {
        let answer = answers_of(start(&store, std::slice::from_ref(&statement), "500ms", &[])).concat();
        let address = statement.rsplit('\'').nth(1).unwrap();
        let is_told = answer.starts_with("error ") && answer.contains(address) && answer.contains(reason);
        assert!(is_told, "{statement}\n{answer}");
    };
    let check = &check;
    thread::scope(|scope| {
        for (fault, reason) in FAULTS.iter().zip(["503 Service Unavailable", "", "timed out"]) {
            let web = format!("http://{}/{fault}", store.address);
            let statements = [
                format!("SELECT sum(mapq) FROM '{web}/x.bam'"),
                format!("COPY ({ROWS}) TO 's3://bucket/{fault}/x.csv'"),
                format!("COPY (SELECT 1) TO '{web}/n.csv'"),
            ];
            for statement in statements {
                scope.spawn(move || check(statement, reason));
            }
        }
        for statement in
            ["SELECT * FROM 's3://bucket/denied/x.bam'", "COPY (SELECT 1) TO 's3://bucket/denied/x.csv'"]
        {
            scope.spawn(move || check(statement.to_owned(), "access is denied"));
        }
    });
    let contents = store.contents();
    assert!(FAULTS.iter().all(|fault| contents.files[&older(fault).0] == b"older"));
    assert_eq!((contents.files.len(), contents.uploads.len()), (4, 0), "nothing new, and no parts");
}

#[test]
fn an_export_that_is_stopped_leaves_no_parts() {
    let store = ObjectStore::start();
    let copy = format!("COPY ({ROWS}) TO 's3://bucket/stall/x.csv'");
    // Without the stop, the store would have a minute and more to respond.
    let mut child = start(&store, &[copy], "1min", &[]);
    store.stalls.lock().unwrap().recv_timeout(PATIENCE).unwrap();
    child.stdin.as_mut().unwrap().write_all(b"stop\n").unwrap();
    assert_eq!(answers_of(child), ["error the query was cancelled"]);
    let contents = store.contents();
    assert_eq!((contents.files.len(), contents.uploads.len()), (0, 0));
}

/// Returns a directory with an older file and its index.
fn folder_with_older_files() -> tempfile::TempDir {
    let folder = tempfile::tempdir().unwrap();
    for name in OLDER {
        fs::write(folder.path().join(name), "older").unwrap();
    }
    folder
}

const OLDER: [&str; 3] = ["x.bam", "x.bam.bai", "x.csv"];

fn check_older_files(folder: &Path) {
    assert_eq!(names(folder), OLDER);
    assert!(OLDER.iter().all(|name| fs::read(folder.join(name)).unwrap() == b"older"));
}

#[test]
fn a_killed_export_leaves_nothing() {
    let folder = folder_with_older_files();
    let path = folder.path().join("x.bam");
    let endless =
        format!("SELECT r.* FROM '{}' AS r CROSS JOIN generate_series(1, 1000000000)", example().display());
    let copy = format!("COPY ({endless}) TO '{}'", path.display());
    let store = ObjectStore::start();
    let mut child = start(&store, &[copy], "1s", &[]);
    let wait = Wait::new();
    // Linux tells which files a process has open.
    while let Ok(files) = fs::read_dir(format!("/proc/{}/fd", child.id())) {
        let mut files = files.filter_map(|file| fs::read_link(file.ok()?.path()).ok());
        if files.any(|file| file.starts_with(folder.path())) {
            break;
        }
        wait.pause("the export has not begun");
    }
    child.kill().unwrap();
    child.wait().unwrap();
    check_older_files(folder.path());
}

#[test]
fn an_export_onto_a_full_disk_leaves_nothing() {
    let folder = folder_with_older_files();
    let path = folder.path().join("x.csv");
    // A limit on the size of files, in blocks of 512 or 1024 bytes, is an error as a full disk is.
    let limited = ["sh", "-c", "trap '' XFSZ; ulimit -f 5000; exec \"$@\"", "sh"];
    let copy = format!("COPY ({ROWS}) TO '{}'", path.display());
    let answers = answers_of(start(&ObjectStore::start(), &[copy], "1s", &limited));
    let is_told = answers[0].contains(path.to_str().unwrap()) && answers[0].contains("File too large");
    assert!(is_told, "{answers:?}");
    check_older_files(folder.path());
}

/// The header of the file does not tell its contigs, so that all of it is read before the query is planned.
#[test]
fn a_query_that_is_stopped_while_it_is_planned_ends() {
    let folder = tempfile::tempdir().unwrap();
    let (path, mut member) =
        (folder.path().join("x.bed.gz"), GzEncoder::new(Vec::new(), Compression::best()));
    member.write_all("chr1\t1\t2\n".repeat(1 << 19).as_bytes()).unwrap();
    // No machine reads these 20 GB before the stop arrives.
    fs::write(&path, member.finish().unwrap().repeat(4096)).unwrap();
    let store = ObjectStore::start();
    let mut child = start(&store, &[format!("SELECT count(*) FROM '{}'", path.display())], "1s", &[]);
    let wait = Wait::new();
    while let Ok(files) = fs::read_dir(format!("/proc/{}/fd", child.id())) {
        let mut files = files.filter_map(|file| fs::read_link(file.ok()?.path()).ok());
        if files.any(|file| file == path) {
            break;
        }
        wait.pause("the file is not read");
    }
    writeln!(child.stdin.take().unwrap(), "stop").unwrap();
    assert_eq!(answers_of(child), ["error the query was cancelled"]);
}

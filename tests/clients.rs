//! Clients in Python against the real `genomdb serve`.
//!
//! The clients run where `GENOMDB_PYTHON` names an interpreter with the packages of `requirements.txt`, as in
//! `.ci/run`; elsewhere the tests say that they were skipped.

#![expect(
    clippy::unwrap_used,
    clippy::print_stdout,
    reason = "a test may panic and prints the output of its clients"
)]

mod released;

use std::{
    ffi::OsStr,
    io::{BufRead as _, BufReader, Read as _},
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
};

use genomdb_test_support::{has_program, python, seed, sized};

const GENOMDB: &str = env!("CARGO_BIN_EXE_genomdb");

fn repository() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

/// A server with a table `reads` of 3,278 records.
struct Served {
    child: Child,
    address: String,
    _folder: tempfile::TempDir,
}

impl Served {
    fn start() -> Self {
        Self::on(loaded(), &[])
    }

    /// Starts a server that requests tokens, and returns it with the token of a reader.
    fn for_a_reader() -> (Self, String) {
        let folder = loaded();
        let data = folder.path().join("data");
        let create = ["token", "create", "fuzz", "--role", "reader", "--data"].map(OsStr::new);
        let token = genomdb(create.into_iter().chain([data.as_os_str()]));
        (Self::on(folder, &["--auth", "on"]), token.trim().to_owned())
    }

    fn on(folder: tempfile::TempDir, options: &[&str]) -> Self {
        let mut child = Command::new(GENOMDB)
            .args(["serve", "--listen", "127.0.0.1:0", "--http", "127.0.0.1:0"])
            .args(options)
            .arg("--data")
            .arg(folder.path().join("data"))
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        let mut said = BufReader::new(child.stdout.take().unwrap());
        let mut line = String::new();
        let address = loop {
            line.clear();
            if said.read_line(&mut line).unwrap() == 0 {
                let mut why = String::new();
                child.stderr.take().unwrap().read_to_string(&mut why).unwrap();
                panic!("it ended before it said where it answers: {why}");
            }
            if let Some((_, rest)) = line.split_once("http://") {
                break rest.split('/').next().unwrap().to_owned();
            }
        };
        // The server's log is read, so that the server never waits for a reader.
        let mut log = child.stderr.take().unwrap();
        std::thread::spawn(move || std::io::copy(&mut log, &mut std::io::sink()));
        Self { child, address, _folder: folder }
    }
}

impl Drop for Served {
    fn drop(&mut self) {
        let _ended = self.child.kill();
        let _reaped = self.child.wait();
    }
}

/// Runs a command to its end, and returns what it printed.
fn genomdb<'a>(arguments: impl IntoIterator<Item = &'a OsStr>) -> String {
    let output = Command::new(GENOMDB).args(arguments).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// Creates a data directory with the table, within another directory.
fn loaded() -> tempfile::TempDir {
    let folder = tempfile::tempdir().unwrap();
    let data = folder.path().join("data");
    let bam = repository().join("examples/data/NA12878.chr11_chr20.bam");
    genomdb(["load".as_ref(), bam.as_os_str(), "--data".as_ref(), data.as_os_str()]);
    folder
}

/// Runs a script against a server.
fn run(script: &str) {
    run_against(script, || (Served::start(), None));
}

/// Runs a script with the address of a server; if it fails, the test shows its output.
fn run_against(script: &str, start: impl FnOnce() -> (Served, Option<String>)) {
    let Some(python) = python() else { return };
    let (served, token) = start();
    let output = Command::new(python)
        .arg(repository().join("tests/clients").join(script))
        .env("GENOMDB_ADDRESS", &served.address)
        .envs(token.map(|token| ("GENOMDB_TOKEN", token)))
        .output()
        .unwrap();
    let text = |bytes| String::from_utf8_lossy(bytes).into_owned();
    assert!(output.status.success(), "{}{}", text(&output.stdout), text(&output.stderr));
    println!("{}", text(&output.stderr));
}

#[test]
fn schemathesis() {
    run("fuzz_http.py");
}

#[test]
#[ignore = "soak"]
fn schemathesis_with_a_token_that_only_reads() {
    run_against("fuzz_http.py", || {
        let (served, token) = Served::for_a_reader();
        (served, Some(token))
    });
}

#[test]
fn adbc() {
    run("adbc.py");
}

#[test]
fn pyarrow_flight() {
    run("flight.py");
}

#[test]
fn generated_queries() {
    generate("tests/generated/main.py", &["--queries", sized("150", "500")]);
}

#[test]
fn generated_queries_that_spill() {
    generate("tests/generated/main.py", &["--queries", sized("40", "500"), "--prefer", "memory"]);
}

#[test]
#[ignore = "soak"]
fn generated_queries_that_spill_on_three_nodes() {
    generate("tests/generated/main.py", &["--queries", "200", "--prefer", "memory", "--nodes", "3"]);
}

#[test]
#[ignore = "soak"]
fn generated_queries_on_five_nodes() {
    generate("tests/generated/main.py", &["--queries", "100", "--nodes", "5"]);
}

#[test]
fn errors_underline_the_mistakes_in_generated_queries() {
    generate("tests/generated/mistakes.py", &["--queries", sized("100", "500")]);
}

#[test]
fn generated_exports() {
    generate("tests/generated/exports.py", &["--queries", sized("24", "80")]);
}

#[test]
fn the_manual_translates_the_commands_of_other_tools() {
    if has_program("plink2") && has_program("bedtools") {
        generate("tests/cohorts/main.py", &[]);
    }
}

fn generate(script: &str, options: &[&str]) {
    let Some(python) = python() else { return };
    if !["samtools", "bcftools", "tabix"].into_iter().all(has_program) {
        return;
    }
    let output = Command::new(python)
        .arg("-B")
        .arg(repository().join(script))
        .args(["--genomdb", GENOMDB, "--seed", &seed().to_string()])
        .args(options)
        .output()
        .unwrap();
    println!("{}", String::from_utf8_lossy(&output.stdout));
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}

/// Sessions (TXN-3), grants (ACCESS-1, ACCESS-2), quotas, the audit log, traces, gRPC, GraphQL, Node, R and streams.
#[test]
fn shared_service() {
    pytest("tests/service");
}

/// Values follow their alleles (ALLELE-1), parts their intervals (INTERVAL-1), and no file has notes (NOTE-1).
#[test]
fn alleles_ploidies_and_intervals() {
    if ["samtools", "bcftools", "bedtools", "featureCounts", "gffread", "seqkit"].into_iter().all(has_program)
    {
        pytest("tests/genetics");
    }
}

fn pytest(directory: &str) {
    let Some(python) = python() else { return };
    let output = Command::new(python)
        .args(["-B", "-m", "pytest", "--quiet", "-p", "no:cacheprovider", directory])
        .current_dir(repository())
        .env("GENOMDB_PROGRAM", GENOMDB)
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&[output.stdout, output.stderr].concat()));
}

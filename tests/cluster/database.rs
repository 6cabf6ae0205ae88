//! A data directory or a cluster as the commands reach it, and the files that they leave.

use std::{
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

use genomdb_test_support::Wait;

use crate::cluster::process::{BAM, command, parts};

pub(crate) const EXAMPLES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../examples/data");

#[derive(Clone)]
pub(crate) struct Database {
    /// The environment of its commands.
    pub(crate) variables: Vec<(&'static str, String)>,
}

impl Database {
    pub(crate) fn in_directory(path: &Path) -> Self {
        Self { variables: vec![("GENOMDB_DATA", text(path).to_owned())] }
    }

    pub(crate) fn at(addresses: &str) -> Self {
        Self { variables: vec![("GENOMDB_CONNECT", addresses.to_owned())] }
    }

    pub(crate) fn command(&self, arguments: &[&str]) -> Command {
        let mut command = command(arguments);
        command.envs(self.variables.clone());
        command
    }

    /// Runs a command that must succeed; returns its output and its messages.
    #[track_caller]
    pub(crate) fn run(&self, arguments: &[&str]) -> String {
        let (code, out, err) = parts(self.command(arguments).output().unwrap());
        assert_eq!(code, 0, "{arguments:?}: {out}{err}");
        out + &err
    }

    /// Runs a command that must fail with a message that has `cause`; returns the message.
    #[track_caller]
    pub(crate) fn fails(&self, arguments: &[&str], cause: &str) -> String {
        let (code, out, err) = parts(self.command(arguments).output().unwrap());
        assert!(code == 1 && err.contains(cause), "{arguments:?}: {code} {out}{err}");
        err
    }

    #[track_caller]
    pub(crate) fn sql(&self, statements: &str) -> String {
        self.run(&["query", statements])
    }

    /// Returns the rows of a query, with `; ` between them and a space between their cells.
    #[track_caller]
    pub(crate) fn rows(&self, query: &str) -> String {
        self.sql(query).lines().skip(1).collect::<Vec<_>>().join("; ").replace('\t', " ")
    }

    /// Loads a table of each kind, a view, a key and a token.
    pub(crate) fn fill(&self) {
        self.run(&["load", BAM]);
        self.run(&["load", &format!("{EXAMPLES}/calls.vcf"), "--into", "calls"]);
        self.run(&["load", &format!("{EXAMPLES}/genes.gff3"), "--into", "genes"]);
        self.sql("CREATE DATASET lab; CREATE TABLE lab.notes AS SELECT value AS n, md5(value::text) AS note FROM range(5000); CREATE VIEW mapped AS SELECT * FROM reads WHERE mapq > 0");
        self.run(&["kv", "put", "greeting", "hello"]);
        self.run(&["kv", "push", "queue", "first"]);
        self.run(&["token", "create", "pipeline", "--role", "reader"]);
    }

    /// Returns all that [`Database::fill`] loaded, as users read and export it.
    pub(crate) fn contents(&self) -> Vec<String> {
        let copy = |table, format| self.sql(&format!("COPY {table} TO STDOUT (FORMAT {format})"));
        let reads = copy("reads", "sam");
        vec![
            reads.lines().filter(|line| !line.starts_with("@PG")).collect(),
            copy("calls", "vcf"),
            copy("genes", "gff3"),
            copy("lab.notes", "csv"),
            self.rows("SELECT count(*), sum(pos) FROM mapped WHERE interval INTERSECTS '11'"),
            self.run(&["kv", "get", "greeting"]),
            self.run(&["kv", "deque", "queue"]),
            self.run(&["token", "list"]),
        ]
    }

    /// Adds the table `wide`, with 12 sources of a megabyte; returns a query of its checksum.
    pub(crate) fn fill_wide(&self) -> &'static str {
        let insert = |part| format!("INSERT INTO wide SELECT md5('{part} ' || value) FROM range(60000);");
        self.sql(&format!("CREATE TABLE wide (x TEXT); {}", (0..12).map(insert).collect::<String>()));
        "SELECT count(*), min(x), max(x), sum(ascii(x)) FROM wide"
    }

    /// Kills a command as soon as `is_due`, and returns whether it was still running.
    pub(crate) fn kill_when(&self, arguments: &[&str], is_due: impl Fn() -> bool) -> bool {
        let mut process = self.command(arguments).stdout(Stdio::null()).spawn().unwrap();
        let wait = Wait::brief();
        while process.try_wait().unwrap().is_none() && !is_due() {
            wait.pause("the command neither ends nor is due");
        }
        process.kill().unwrap();
        process.wait().unwrap().code().is_none()
    }
}

pub(crate) fn text(path: &Path) -> &str {
    path.to_str().unwrap()
}

/// Lists the regular files below a directory, which may change meanwhile.
pub(crate) fn files(directory: &Path) -> Vec<PathBuf> {
    let paths = std::fs::read_dir(directory).into_iter().flatten().flatten().map(|entry| entry.path());
    paths.flat_map(|path| if path.is_file() { vec![path] } else { files(&path) }).collect()
}

pub(crate) fn bytes_below(directory: &Path) -> u64 {
    files(directory).iter().filter_map(|file| file.metadata().ok()).map(|file| file.len()).sum()
}

pub(crate) fn packs(directory: &Path) -> Vec<PathBuf> {
    files(directory)
        .into_iter()
        .filter(|file| file.extension().is_some_and(|extension| extension == "pack"))
        .collect()
}

/// Returns the files below a directory that have a text in them.
pub(crate) fn holders(directory: &Path, wanted: &str) -> Vec<PathBuf> {
    let has = |bytes: Vec<u8>| String::from_utf8_lossy(&bytes).contains(wanted);
    files(directory).into_iter().filter(|file| std::fs::read(file).is_ok_and(has)).collect()
}

/// Changes a byte in the middle of a file; a second call changes it back.
pub(crate) fn flip(file: &Path) {
    let mut bytes = std::fs::read(file).unwrap();
    let middle = bytes.len() / 2;
    *bytes.get_mut(middle).unwrap() ^= 1;
    std::fs::write(file, bytes).unwrap();
}

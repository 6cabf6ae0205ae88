//! Encryption at rest: planted data occurs in no file, and keys are checked, rotated and added later.

use std::{
    fs,
    io::{BufRead as _, BufReader, Read as _, Write as _},
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
};

use genomdb_test_support::{Missing, skip};
use tempfile::TempDir;

use crate::commands::{BAM, parts};

const NAME: &str = "Planted_Patient_4711";
const SEQUENCE: &str = "GATTACAGGCCTTAACGTCAGTTGACCATGCA";
const SUM: &str = "SELECT sum(length(seq) + length(qual)) AS n FROM reads";

/// A working directory with the key files `old`, `new` and `both`.
struct Site(TempDir);

/// A process that gets SIGKILL when it is dropped.
struct Running(Child);

impl Drop for Running {
    fn drop(&mut self) {
        let _ended = self.0.kill().and_then(|()| self.0.wait());
    }
}

impl Site {
    fn new() -> Self {
        let site = Self(tempfile::tempdir().unwrap());
        let [old, new] = ["0a", "0b"].map(|digits| digits.repeat(32) + "\n");
        for (name, text) in [("old", &old), ("new", &new), ("both", &format!("{new}{old}"))] {
            fs::write(site.path(name), text).unwrap();
        }
        site
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    /// Returns a command with a key file, or with none for "".
    fn command(&self, program: &str, key: &str, arguments: &[&str]) -> Command {
        let mut command = Command::new(program);
        command.current_dir(&self.0).args(arguments).env("TMPDIR", self.0.path());
        command.env("GENOMDB_DATA", "data").env("GENOMDB_ENCRYPTION_KEY_FILE", key);
        command
    }

    fn start(&self, key: &str, arguments: &[&str]) -> Running {
        let mut command = self.command(env!("CARGO_BIN_EXE_genomdb"), key, arguments);
        Running(command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap())
    }

    #[track_caller]
    fn run(&self, key: &str, arguments: &[&str]) -> String {
        let (code, out, err) =
            parts(self.command(env!("CARGO_BIN_EXE_genomdb"), key, arguments).output().unwrap());
        assert_eq!(code, 0, "{arguments:?}: {err}");
        out
    }

    #[track_caller]
    fn refuses(&self, key: &str, arguments: &[&str], message: &str) {
        let (code, _, err) =
            parts(self.command(env!("CARGO_BIN_EXE_genomdb"), key, arguments).output().unwrap());
        assert!(code != 0 && err.contains(message) && !err.contains("corrupt"), "{arguments:?}: {err}");
    }
}

/// Returns the contents of all files below a path.
fn files(path: &Path) -> Vec<Vec<u8>> {
    match fs::read_dir(path) {
        Ok(entries) => entries.flat_map(|entry| files(&entry.unwrap().path())).collect(),
        Err(_) => fs::read(path).into_iter().collect(),
    }
}

/// Returns the contents of the files without a name that a process has open.
fn anonymous_files(process: &Running) -> Vec<Vec<u8>> {
    let open =
        fs::read_dir(format!("/proc/{}/fd", process.0.id())).unwrap().map(|entry| entry.unwrap().path());
    let is_anonymous =
        |path: &PathBuf| fs::read_link(path).is_ok_and(|name| name.to_string_lossy().ends_with("(deleted)"));
    open.filter(is_anonymous).filter_map(|path| fs::read(path).ok()).collect()
}

fn contain(files: &[Vec<u8>], needle: &[u8]) -> bool {
    files.iter().any(|file| {
        let mut rest = file.as_slice();
        while rest.skip_until(needle[0]).unwrap() > 0 && !rest.starts_with(&needle[1..]) {}
        !rest.is_empty()
    })
}

/// Checks that files have each needle without a key, and none with a key.
#[track_caller]
fn check(key: &str, files: &[Vec<u8>], needles: &[&[u8]]) {
    assert!(files.iter().any(|file| !file.is_empty()), "nothing to search");
    for needle in needles {
        assert_eq!(contain(files, needle), key.is_empty(), "key `{key}`, {}", needle.escape_ascii());
    }
}

#[test]
fn stored_files_have_no_planted_data_after_a_kill() {
    let mut block = None;
    for key in ["", "old"] {
        let site = Site::new();
        let mut server = site.start(key, &["serve", "--listen", "127.0.0.1:0", "--http", "off"]);
        assert!(BufReader::new(server.0.stdout.as_mut().unwrap()).skip_until(b'\n').unwrap() > 0);
        site.run(key, &["load", BAM, "--sample", NAME]);
        site.run(key, &["kv", "put", NAME, SEQUENCE]);
        site.refuses("new", &["query", SUM], "encryption key");
        drop(server);
        let log = files(&site.path("data/wal"));
        let rows = site.run(key, &["view", "reads"]);
        let state = files(&site.path("data/state"));
        site.run(key, &["backup", "backups"]);
        site.run(key, &["query", "ARCHIVE TABLE reads TO 'cold'"]);
        assert!(site.run(key, &["view", "reads"]) == rows);
        // Reads are compressed, so the search is also for bytes of their blocks, which the plain pack shows.
        let pack = files(&site.path("cold")).into_iter().max_by_key(Vec::len).unwrap();
        let block = block.get_or_insert_with(|| pack[pack.len() / 2..][..24].to_vec());
        let needles = [block, NAME.as_bytes(), SEQUENCE.as_bytes()];
        check(key, &log, &needles);
        check(key, &state, &needles);
        check(key, &files(&site.path("backups")), &needles[..2]);
        check(key, &[pack], &needles[..1]);
        check(key, &files(&site.path("data/cache")), &needles[..1]);
        check(key, &files(site.0.path()), &needles);
        site.run(key, &["restore", "backups", "--data", "restored"]);
        assert!(site.run(key, &["view", "reads", "--data", "restored"]) == rows);
        check(key, &files(&site.path("restored")), &needles);
    }
}

#[test]
#[ignore = "soak"]
fn temporary_files_have_no_planted_data_in_mid_load_and_mid_query() {
    if !cfg!(target_os = "linux") {
        return skip(Missing::Resource, "open files are read through /proc");
    }
    let needles = [NAME.as_bytes(), SEQUENCE.as_bytes()];
    let record = |number| {
        format!("{NAME}\t0\tchr1\t{}\t60\t32M\t*\t0\t0\t{SEQUENCE}\t*\n", number * 7919 % 20_000 + 1)
    };
    let sam = "@SQ\tSN:chr1\tLN:100000\n".to_owned() + &(0..20_000).map(record).collect::<String>();
    let sort = "SET query.max_memory = '16MiB'; SELECT repeat(qname || seq, 5) AS text, pos FROM reads, range(6) ORDER BY text, pos DESC";
    let results = ["", "old"].map(|key| {
        let site = Site::new();
        // The load waits for the end of its input, and the query for a reader of its rows.
        let mut load = site.start(key, &["load", "-", "--name", "piped"]);
        load.0.stdin.as_mut().unwrap().write_all(sam.as_bytes()).unwrap();
        check(key, &anonymous_files(&load), &needles);
        assert!(load.0.wait().unwrap().success());
        let mut query = site.start(key, &["query", sort]);
        let (mut output, mut rows) = (query.0.stdout.take().unwrap(), vec![0; 1000]);
        output.read_exact(&mut rows).unwrap();
        check(key, &anonymous_files(&query), &needles);
        output.read_to_end(&mut rows).unwrap();
        assert!(query.0.wait().unwrap().success());
        rows
    });
    assert!(results[0] == results[1]);
}

#[test]
fn a_directory_is_encrypted_later_and_its_key_is_rotated() {
    let site = Site::new();
    site.run("", &["load", BAM]);
    site.run("", &["kv", "put", NAME, SEQUENCE]);
    site.run("", &["backup", "plain"]);
    site.run("", &["query", "ARCHIVE TABLE reads TO 'cold'"]);
    let sum = site.run("", &["query", SUM]);
    check("", &files(&site.path("data")), &[NAME.as_bytes()]);
    site.refuses("old", &["query", SUM], "run `genomdb encrypt`");
    site.run("", &["encrypt", "--encryption-key-file", "old"]);
    check("old", &files(&site.path("data")), &[NAME.as_bytes()]);
    assert!(files(&site.path("data/cache")).is_empty());
    site.refuses("", &["query", SUM], "no key is given");
    site.refuses("absent", &["kv", "get", "x"], "cannot read the encryption key from `absent`");
    let arguments = ["--encryption-key-command", "cat old", "-F", "tsv", "-c", SUM];
    assert_eq!(parts(site.command(env!("CARGO_BIN_EXE_gql"), "new", &arguments).output().unwrap()).1, sum);
    site.refuses("old", &["backup", "plain"], "unencrypted backups; use a new target");
    site.run("old", &["restore", "plain", "--table", "reads", "--as", "before"]);
    let archive_again = ["query", "UNARCHIVE TABLE reads; ARCHIVE TABLE reads TO 'cold'"];
    site.run("old", &archive_again);
    site.run("old", &["backup", "backups"]);
    assert!(site.run("old", &["backup", "backups"]).ends_with("; 0 B written\n"));
    site.refuses("", &["backup", "check", "backups"], "no key is given");
    site.refuses("new", &["backup", "prune", "backups", "--keep", "1"], "wrong encryption key");
    site.run("", &["backup", "check", "backups", "--encryption-key-file", "both"]);

    site.run("both", &["query", "VACUUM"]);
    site.refuses("both", &["backup", "backups"], "another encryption key; use a new target");
    site.refuses("new", &["query", SUM], "pack`: wrong encryption key");
    site.run("both", &archive_again);
    assert_eq!(site.run("new", &["query", SUM]), sum);
    site.refuses("old", &["query", SUM], "wrong encryption key");
}

#[test]
fn a_released_build_refuses_an_encrypted_directory() {
    let site = Site::new();
    site.run("old", &["kv", "put", NAME, SEQUENCE]);
    assert_eq!(fs::read_to_string(site.path("data/FORMAT")).unwrap(), "genomdb data folder, format 8\n");
    let Ok(released) = std::env::var("GENOMDB_RELEASED") else {
        return skip(Missing::Resource, "GENOMDB_RELEASED does not name the `genomdb` of a release");
    };
    let state = files(&site.path("data/state"));
    for arguments in [&["query", "SHOW TABLES"][..], &["serve", "--listen", "127.0.0.1:0", "--http", "off"]] {
        let (code, _, err) = parts(site.command(&released, "", arguments).output().unwrap());
        assert!(
            code == 3 && ["format version 8", "is encrypted"].iter().any(|cause| err.contains(cause)),
            "{err}"
        );
    }
    assert!(files(&site.path("data/state")) == state);
}

#[test]
fn pack_warns_that_a_key_does_not_encrypt_its_file() {
    let site = Site::new();
    for (flags, is_warned) in [(&["--encryption-key-file", "old"][..], true), (&[], false)] {
        let arguments = [&["pack", BAM, if is_warned { "a.gdb" } else { "b.gdb" }], flags].concat();
        let (code, _, err) =
            parts(site.command(env!("CARGO_BIN_EXE_genomdb"), "", &arguments).output().unwrap());
        assert_eq!((code, err.contains("is not encrypted")), (0, is_warned), "{err}");
    }
}

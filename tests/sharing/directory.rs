//! A data directory, and the processes that use it.

use std::{
    io::Write as _,
    path::{Path, PathBuf},
    process::{Command, Output, Stdio},
};

use genomdb_formats::{OpenOptions, Source, sam};
use genomdb_genome::alignment::Records;
use rustix::process::{Pid, Signal, kill_process};
use tempfile::TempDir;

use crate::sharing::terminal::Terminal;

pub(crate) const PROGRAM: &str = env!("CARGO_BIN_EXE_genomdb");
pub(crate) const BAM: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../examples/data/NA12878.chr11_chr20.bam");
/// The records of that file.
pub(crate) const RECORDS: usize = 3_278;

/// The end of a process: its exit code, standard output and standard error.
pub(crate) type Outcome = (i32, String, String);

/// A temporary directory for a data directory and the files beside it.
pub(crate) struct SharedDirectory {
    temporary: TempDir,
    name: String,
}

impl SharedDirectory {
    /// Prepares a place without a data directory.
    pub(crate) fn absent() -> Self {
        Self::named("data")
    }

    /// Prepares a place for a data directory of another name.
    pub(crate) fn named(name: &str) -> Self {
        Self { temporary: tempfile::tempdir().unwrap(), name: name.to_owned() }
    }

    /// Creates a data directory with the table `reads`.
    pub(crate) fn loaded() -> Self {
        let directory = Self::absent();
        directory.succeed(&["load", "--quiet", BAM]);
        directory
    }

    /// Returns the path of the data directory.
    pub(crate) fn data(&self) -> PathBuf {
        self.temporary.path().join(&self.name)
    }

    /// Returns the directory that processes begin in.
    pub(crate) fn beside(&self) -> &Path {
        self.temporary.path()
    }

    /// Returns a command of `genomdb` on the data directory, without the variables of the test's environment.
    pub(crate) fn command(&self, arguments: &[&str]) -> Command {
        self.command_of(PROGRAM.as_ref(), arguments)
    }

    /// Returns the same command, run from another copy of the program.
    pub(crate) fn command_of(&self, program: &Path, arguments: &[&str]) -> Command {
        let mut command = Command::new(program);
        for (name, _) in std::env::vars().filter(|(name, _)| name.starts_with("GENOMDB_")) {
            command.env_remove(name);
        }
        command
            .args(arguments)
            .arg("--data")
            .arg(self.data())
            .current_dir(self.beside())
            .stdin(Stdio::null());
        command
    }

    pub(crate) fn run(&self, arguments: &[&str]) -> Outcome {
        said(self.command(arguments).output().unwrap())
    }

    /// Runs a command that must succeed, and returns its output.
    #[track_caller]
    pub(crate) fn succeed(&self, arguments: &[&str]) -> String {
        let (code, out, err) = self.run(arguments);
        assert_eq!(code, 0, "{arguments:?}: {out}{err}");
        out
    }

    /// Returns the number of records in a table.
    #[track_caller]
    pub(crate) fn count(&self, table: &str) -> usize {
        let out = self.succeed(&["query", "-F", "tsv", &format!("SELECT count(*) AS n FROM {table}")]);
        out.trim_start_matches("n\n").trim().parse().unwrap()
    }

    /// Starts a shell on the data directory, without a query to it yet.
    pub(crate) fn shell(&self) -> Terminal {
        let mut command = pty_process::blocking::Command::new(env!("CARGO_BIN_EXE_gql"))
            .args(["--no-color", "--config", "none", "--data"])
            .arg(self.data())
            .current_dir(self.beside())
            .env("HOME", self.beside())
            .env("TERM", "xterm-256color")
            .env("PAGER", "cat");
        for (name, _) in std::env::vars().filter(|(name, _)| name.starts_with("GENOMDB_")) {
            command = command.env_remove(name);
        }
        let terminal = Terminal::start(command, 24, 100);
        terminal.wait_for_prompt_after("gql>");
        terminal
    }

    /// Returns the process that has the data directory open, or had it last.
    pub(crate) fn owner(&self) -> u32 {
        let lock = std::fs::read_to_string(self.data().join("LOCK")).unwrap_or_default();
        lock.lines().next().and_then(|pid| pid.parse().ok()).unwrap_or(0)
    }

    /// Kills the process that has the data directory open, as a crash does.
    pub(crate) fn kill_owner(&self) -> u32 {
        self.signal_owner(Signal::KILL)
    }

    /// Sends a signal to the process that has the data directory open. The process is one of this test: no other
    /// knows the directory.
    pub(crate) fn signal_owner(&self, signal: Signal) -> u32 {
        let owner = self.owner();
        kill_process(Pid::from_raw(i32::try_from(owner).unwrap()).unwrap(), signal).unwrap();
        owner
    }
}

pub(crate) fn said(output: Output) -> Outcome {
    let text = |bytes| String::from_utf8(bytes).unwrap();
    (output.status.code().unwrap_or(-1), text(output.stdout), text(output.stderr))
}

/// Returns the example as SAM, each read so many times under another name.
pub(crate) fn sam_text(copies: usize) -> Vec<u8> {
    let mut reader = genomdb_formats::open(Source::Path(BAM.into()), &OpenOptions::default()).unwrap();
    let mut records = Records::default();
    while reader.read_batch(&mut records, 1 << 20).unwrap() {}
    let mut writer = sam::Writer::new(Vec::new());
    writer.write_header(reader.header()).unwrap();
    let mut text = writer.into_inner();
    for record in records.iter() {
        let mut writer = sam::Writer::new(Vec::new());
        writer.write(&record, &reader.header().contigs).unwrap();
        let line = writer.into_inner();
        for copy in 0..copies {
            write!(text, "{copy}:").unwrap();
            text.extend_from_slice(&line);
        }
    }
    text
}

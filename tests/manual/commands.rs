//! Runs commands of a shell, with the programs of this build.
//!
//! A page has its own shell, in its own network: servers that it starts listen where the page says, meet no
//! other process, and end with the shell. Where the machine has no bash, samtools or unshare, the commands
//! are skipped.

use std::{
    io::{BufRead as _, BufReader, Write as _},
    path::Path,
    process::{Child, ChildStdin, ChildStdout, Command, Stdio},
};

use genomdb_test_support::{Missing, has_program, skip};

use super::{directory::PageDirectory, page::Block, repository, shown::shows};

/// The line after the output of each block; the exit code of its last command follows.
const DONE: &str = "--- done:";

/// The commands of a page.
pub(crate) struct Commands<'f> {
    folder: &'f PageDirectory,
    /// Started by the first block; `Some(None)` if the commands are skipped.
    shell: Option<Option<Shell>>,
}

impl<'f> Commands<'f> {
    pub(crate) const fn new(folder: &'f PageDirectory) -> Self {
        Self { folder, shell: None }
    }

    /// Runs a block, and returns its differences from the page. After a command that fails, the page is not
    /// run further. Returns `None` if commands are skipped.
    pub(crate) fn run(&mut self, block: &Block) -> Option<Vec<String>> {
        let shell = self.shell.get_or_insert_with(|| {
            if !["bash", "samtools", "unshare", "ip"].into_iter().all(has_program) {
                return None;
            }
            self.folder.prepare();
            Shell::start(self.folder.path()).inspect_err(|reason| skip(Missing::Resource, reason)).ok()
        });
        let (code, printed) = shell.as_mut()?.run(&block.text);
        let wrong = match (code.as_deref(), &block.shown) {
            (Some("0"), Some(shown)) if !shows(shown, &printed) => format!("shown is\n{shown}\nit prints"),
            (Some("0"), _) => return Some(Vec::new()),
            (Some(code), _) => format!("a command ends with {code}"),
            (None, _) => "not run, since a command before it failed".to_owned(),
        };
        Some(vec![format!("{}: {wrong}\n{printed}", block.line)])
    }
}

/// A shell that reads one block after the other.
struct Shell {
    child: Child,
    input: ChildStdin,
    output: BufReader<ChildStdout>,
}

impl Shell {
    fn start(folder: &Path) -> Result<Self, String> {
        let built = Path::new(env!("CARGO_BIN_EXE_genomdb")).parent().unwrap();
        let ours = repository().join("tests/manual/programs");
        let path = std::env::var("PATH").unwrap_or_default();
        let mut child = Command::new("unshare")
            .args(["--map-root-user", "--net", "--pid", "--fork", "--kill-child"])
            .args(["bash", "-c", "ip link set lo up && exec bash 2>&1"])
            .current_dir(folder)
            .env("PATH", format!("{}:{}:{path}", ours.display(), built.display()))
            .env("HOME", folder)
            .env_remove("GENOMDB_DATA")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()
            .map_err(|error| format!("unshare does not run: {error}"))?;
        let input = child.stdin.take().unwrap();
        let output = BufReader::new(child.stdout.take().unwrap());
        let mut shell = Self { child, input, output };
        let first = format!("set -e -o pipefail; trap 'echo \"{DONE} $?\"' EXIT; echo '{DONE} 0'\n");
        match shell.read(&first) {
            (Some(_), _) => Ok(shell),
            (None, _) => Err("unshare and ip do not give a network of its own".to_owned()),
        }
    }

    /// Runs commands until one fails; returns the exit code of the last, and what all of them printed.
    fn run(&mut self, commands: &str) -> (Option<String>, String) {
        // The commands must not read the rest of the script.
        self.read(&format!("{{\n{commands}\n}} </dev/null\necho '{DONE} 0'\n"))
    }

    fn read(&mut self, script: &str) -> (Option<String>, String) {
        let mut printed = String::new();
        if self.input.write_all(script.as_bytes()).and_then(|()| self.input.flush()).is_err() {
            return (None, printed);
        }
        let mut line = String::new();
        while self.output.read_line(&mut line).is_ok_and(|bytes| bytes > 0) {
            if let Some((before, code)) = line.split_once(DONE) {
                return (Some(code.trim().to_owned()), printed + before);
            }
            printed += &line;
            line.clear();
        }
        (None, printed)
    }
}

impl Drop for Shell {
    fn drop(&mut self) {
        let _ended = self.child.kill();
        let _reaped = self.child.wait();
    }
}

//! Ten shells, two loads and a reader without rights at one directory, while one after the other is killed.

use std::{
    io::Write as _,
    process::{Child, Stdio},
    thread::JoinHandle,
};

use genomdb_test_support::{Missing, skip};

use crate::sharing::{
    directory::{RECORDS, SharedDirectory, sam_text},
    readers::{as_a_reader, is_root},
};

const SHELLS: usize = 10;
const COPIES: usize = 8;
/// The number of times that the process with the open directory is killed.
const KILLS: usize = 4;

/// A load that is started again if it was killed.
struct Load<'f> {
    folder: &'f SharedDirectory,
    table: &'static str,
    is_piped: bool,
    child: Child,
    pipe: Option<JoinHandle<()>>,
}

impl<'f> Load<'f> {
    fn begin(folder: &'f SharedDirectory, table: &'static str, is_piped: bool) -> Self {
        let file = if is_piped { "-" } else { "many.sam" };
        let mut command = folder.command(&["load", "--quiet", file, "--into", table]);
        let mut child = command.stdin(Stdio::piped()).spawn().unwrap();
        let mut input = child.stdin.take().unwrap();
        let text =
            if is_piped { std::fs::read(folder.beside().join("many.sam")).unwrap() } else { Vec::new() };
        // The write fails if the process that reads the pipe is killed.
        let pipe = std::thread::spawn(move || drop(input.write_all(&text)));
        Self { folder, table, is_piped, child, pipe: Some(pipe) }
    }

    /// Waits for the load to end, repeats it if it was killed, and checks that the table is complete.
    fn end(mut self, killed: &[u32]) {
        let status = self.child.wait().unwrap();
        self.pipe.take().unwrap().join().unwrap();
        if killed.contains(&self.child.id()) && !status.success() {
            Self::begin(self.folder, self.table, self.is_piped).end(&[]);
            return;
        }
        assert!(status.success(), "the load into `{}`", self.table);
        assert_eq!(self.folder.count(self.table), COPIES * RECORDS);
    }
}

#[test]
fn all_are_answered_and_nothing_is_lost() {
    let folder = SharedDirectory::loaded();
    std::fs::write(folder.beside().join("many.sam"), sam_text(COPIES)).unwrap();
    folder.succeed(&["query", "CREATE TABLE notes AS SELECT -1 AS shell, -1 AS round"]);
    let mut shells: Vec<_> = (0..SHELLS).map(|number| (number, folder.shell())).collect();
    let loads = [Load::begin(&folder, "a", false), Load::begin(&folder, "b", true)];
    let mut killed = Vec::new();
    for round in 0..=KILLS {
        for (number, shell) in &shells {
            shell.enter(&format!("INSERT INTO notes VALUES ({number}, {round});"));
        }
        if round > 0 {
            // By this time, some of the shells have written, and some have not.
            let owner = folder.kill_owner();
            killed.push(owner);
            shells.retain(|(_, shell)| shell.id() != owner);
        }
        for (_, shell) in &shells {
            let screen = shell.wait_for_prompt_after(&format!(", {round});"));
            assert!(screen.contains("INSERT 1") && !screen.contains("error"), "{screen}");
            shell.enter(&format!("SELECT count(*) + {round} AS n FROM reads;"));
            shell.wait_for_prompt_after(&(RECORDS + round).to_string());
        }
        if is_root() {
            let question = format!("SELECT count(*) + {round} AS n FROM reads");
            let (code, out, err) = as_a_reader(&folder, &["query", "-F", "tsv", &question]);
            assert_eq!((code, out), (0, format!("n\n{}\n", RECORDS + round)), "{err}");
        } else {
            skip(Missing::Resource, "switching users needs root");
        }
    }
    loads.into_iter().for_each(|load| load.end(&killed));
    assert_eq!(folder.count("reads"), RECORDS);
    // Each shell that is left has one note of each round.
    let notes = "SELECT shell, count(*) AS n, count(DISTINCT round) AS rounds FROM notes GROUP BY shell";
    let notes = folder.succeed(&["query", "-F", "csv", notes]);
    assert!(shells.len() >= SHELLS - KILLS);
    for (number, _) in &shells {
        let expected = format!("{number},{0},{0}", KILLS + 1);
        assert!(notes.lines().any(|line| line == expected), "{expected} in {notes}");
    }
}

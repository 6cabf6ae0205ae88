//! A process that loads is killed at random moments.

use std::{
    env, fs,
    io::{self, BufRead, BufReader, Cursor, Read, Write},
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
};

use genomdb_loader::{Database, drop::drop_source, leftovers::collect_leftovers};
use genomdb_test_support::{eventually, only_test};
use rand::{RngExt, SeedableRng, rngs::StdRng};

use crate::crash::fixture::{dump, has_journal, key_count, load_from, load_text, open, sam, sources};

/// The variable of a process that shall load and be killed: its directory.
const CHILD: &str = "GENOMDB_CRASH_TEST_CHILD";

/// The answer after which the child goes on only when its load has written something.
const AWAIT_WRITE: &str = "write\n";

/// Tells the parent that the load has come a step further, and waits for its answer, or to be killed.
pub(crate) fn step(database: &Database) {
    println!("step");
    let mut answer = String::new();
    io::stdin().read_line(&mut answer).unwrap();
    if answer == AWAIT_WRITE {
        eventually("the load has written", || has_journal(database));
    }
}

/// A reader that gives its bytes out in small pieces, each a step.
struct InSteps(Cursor<Vec<u8>>, Database);

impl Read for InSteps {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        step(&self.1);
        let length = buffer.len().min(10_000);
        self.0.read(buffer.get_mut(..length).unwrap_or_default())
    }
}

/// The process that the other tests start and kill; no test of its own.
#[test]
#[ignore = "child process"]
fn child() {
    let Some(directory) = env::var_os(CHILD).map(PathBuf::from) else { return };
    let database = open(&directory);
    let text = fs::read(directory.join("late.sam")).unwrap();
    load_from(&database, &directory, InSteps(Cursor::new(text), database.clone()), "late", &|_| {
        step(&database)
    })
    .unwrap();
    println!("loaded");
}

/// Starts the test `child` of a module as a process of its own, on a directory.
pub(crate) fn start_child(module: &str, variable: &str, directory: &Path) -> Child {
    let mut command = Command::new(env::current_exe().unwrap());
    command.args(only_test(module, "child")).env(variable, directory);
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap()
}

/// Lets the child go so many steps and kills it; tells whether it had loaded, and how far it came.
///
/// At each step the child waits for us, but its threads that encode and write do not. With `awaits_write`, the last
/// step comes after a write.
pub(crate) fn kill_after(mut child: Child, steps: usize, awaits_write: bool) -> (bool, usize) {
    let (stdout, mut stdin) = (child.stdout.take().unwrap(), child.stdin.take().unwrap());
    let (mut seen, mut loaded) = (0, false);
    for line in BufReader::new(stdout).lines() {
        let line = line.unwrap();
        loaded |= line.contains("loaded");
        if line.contains("step") {
            seen += 1;
            if seen == steps {
                // SIGKILL: lines that the child has printed are still read.
                child.kill().unwrap();
            } else {
                let answer = if awaits_write && seen + 1 == steps { AWAIT_WRITE } else { "go\n" };
                let _gone = stdin.write_all(answer.as_bytes());
            }
        }
    }
    child.wait().unwrap();
    (loaded, seen)
}

fn check(sorted: bool, seed: u64) {
    eprintln!("seed {seed}");
    let mut random = StdRng::seed_from_u64(seed);
    let directory = tempfile::tempdir().unwrap();
    let directory = directory.path();
    let (earlier, late) = (sam(300, true, seed), sam(3_000, sorted, seed + 1));
    fs::write(directory.join("late.sam"), &late).unwrap();
    let keys = {
        let database = open(directory);
        load_text(&database, directory, &earlier, "earlier");
        key_count(&database)
    };
    let mut leftovers = 0;
    for round in 0..5 {
        // The text has some 100 pieces; other phases of the load have steps, too.
        let awaits_write = sorted && round == 0;
        let steps = if awaits_write { 80 } else { random.random_range(1..100) };
        let (loaded, seen) = kill_after(start_child(module_path!(), CHILD, directory), steps, awaits_write);
        let database = open(directory);
        let context = format!("seed {seed}, round {round}, killed at step {seen}");
        if sources(&database) == ["earlier", "late"] {
            assert!(dump(&database, "late") == late, "a partial load; {context}");
            drop_source(&database, "main", "reads", "late").unwrap().collect().unwrap();
            continue;
        }
        assert!(!loaded, "a load that was reported is gone; {context}");
        assert_eq!(sources(&database), ["earlier"], "{context}");
        leftovers += collect_leftovers(&database).unwrap();
        assert_eq!(key_count(&database), keys, "leftovers; {context}");
        assert!(dump(&database, "earlier") == earlier, "the earlier source has changed; {context}");
        let spilled = fs::read_dir(directory.join("spill")).map_or(0, Iterator::count);
        assert_eq!(spilled, 0, "spill files are left; {context}");
    }
    // A sort writes nothing before it has read everything; then there are few steps to be killed at.
    assert!(!sorted || 0 < leftovers, "no kill came between two writes; seed {seed}");
    let database = open(directory);
    load_text(&database, directory, &late, "late");
    assert!(dump(&database, "late") == late, "the next load; seed {seed}");
}

#[test]
fn a_killed_load_of_a_sorted_file_leaves_nothing() {
    check(true, 1);
    check(true, 2);
}

#[test]
fn a_killed_load_of_an_unsorted_file_leaves_nothing() {
    check(false, 3);
    check(false, 4);
}

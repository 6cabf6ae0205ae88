//! The process that has the directory open ends, in whatever way; the others go on.

use std::{
    io::{BufRead as _, BufReader, Read as _},
    process::Stdio,
};

use genomdb_test_support::eventually;
use rustix::process::Signal;

use crate::sharing::{
    directory::{RECORDS, SharedDirectory, sam_text},
    terminal::ENTER,
};

const COPIES: usize = 12;

#[test]
fn a_shell_goes_on_when_the_one_that_answered_is_killed() {
    let folder = SharedDirectory::loaded();
    let first = folder.shell();
    let second = folder.shell();
    second.enter("SET query.timeout = '77s';");
    second.wait_for_prompt_after("SET");
    let killed = folder.kill_owner();
    drop(first);
    second.enter("SELECT count(*) AS n FROM reads;");
    second.wait_for_prompt_after(&RECORDS.to_string());
    second.enter("SHOW query.timeout;");
    second.wait_for_prompt_after("77s");
    assert_ne!(folder.owner(), killed);
    // The second shell holds the directory now.
    assert_eq!(folder.count("reads"), RECORDS);
    second.enter("\\q");
    assert_eq!(second.end().0, 0);
}

/// A result that is half read has every row, although two processes that had the directory open are gone by then.
#[test]
fn a_result_is_whole_whoever_goes() {
    let folder = SharedDirectory::absent();
    std::fs::write(folder.beside().join("many.sam"), sam_text(COPIES)).unwrap();
    folder.succeed(&["load", "--quiet", "many.sam"]);
    let all = ["query", "-F", "tsv", "SELECT qname, flag, pos, seq, qual FROM reads"];
    let expected = folder.succeed(&all);
    for is_killed in [true, false] {
        let shell = folder.shell();
        let mut query = folder.command(&all).stdout(Stdio::piped()).spawn().unwrap();
        let mut out = BufReader::new(query.stdout.take().unwrap());
        let mut found = String::new();
        for _ in 0..10 {
            out.read_line(&mut found).unwrap();
        }
        if is_killed {
            folder.kill_owner();
        } else {
            shell.type_text("\\q");
            shell.press(ENTER);
            assert_eq!(shell.end().0, 0);
        }
        out.read_to_string(&mut found).unwrap();
        assert!(query.wait().unwrap().success());
        assert!(found == expected, "{} of {} bytes", found.len(), expected.len());
    }
}

/// A load writes on through the next process that has the directory open, and stores each record once.
#[test]
fn a_load_goes_on_when_the_one_that_writes_for_it_is_killed() {
    let folder = SharedDirectory::loaded();
    std::fs::write(folder.beside().join("many.sam"), sam_text(COPIES)).unwrap();
    for table in ["a", "b", "c"] {
        let shell = folder.shell();
        let before = std::fs::read_dir(folder.data().join("wal")).unwrap().count();
        let mut load = folder.command(&["load", "--quiet", "many.sam", "--into", table]).spawn().unwrap();
        // The load has begun to write, or is done.
        eventually("the load writes", || {
            std::fs::read_dir(folder.data().join("wal")).unwrap().count() > before
                || load.try_wait().unwrap().is_some()
        });
        let killed = folder.kill_owner();
        assert_ne!(killed, load.id());
        drop(shell);
        assert!(load.wait().unwrap().success());
        assert_eq!(folder.count(table), COPIES * RECORDS);
    }
}

#[test]
fn a_process_that_was_stopped_is_named() {
    let folder = SharedDirectory::loaded();
    let _shell = folder.shell();
    let owner = folder.signal_owner(Signal::STOP);
    let (code, out, err) = folder.run(&["query", "SHOW TABLES"]);
    assert_eq!((code, out.as_str()), (3, ""), "{err}");
    assert!(err.contains(&format!("process {owner} (`gql`)")) && err.contains("`fg`"), "{err}");
    folder.signal_owner(Signal::CONT);
    folder.succeed(&["query", "SHOW TABLES"]);
}

#[test]
fn a_served_folder_is_used_by_its_name() {
    let folder = SharedDirectory::loaded();
    let mut serve = folder
        .command(&["serve", "--listen", "127.0.0.1:0", "--http", "off"])
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    let mut line = String::new();
    BufReader::new(serve.stdout.take().unwrap()).read_line(&mut line).unwrap();
    assert!(line.contains("listens at"), "{line}");
    let shell = folder.shell();
    shell.enter("CREATE TABLE few AS SELECT count(*) AS n FROM reads;");
    shell.wait_for_prompt_after("CREATE TABLE");
    assert_eq!(folder.count("few"), 1);
    assert_eq!(folder.owner(), serve.id());
    serve.kill().unwrap();
    serve.wait().unwrap();
    shell.enter("SELECT n + 1 AS n FROM few;");
    shell.wait_for_prompt_after(&(RECORDS + 1).to_string());
}

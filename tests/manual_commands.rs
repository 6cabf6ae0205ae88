//! The commands of the manual, run as they stand on its pages, with their results.
//!
//! A page is one session of bash in a directory of its own: its `sh` blocks run in their order, and programs
//! that they start stop with the page. The output of each command is compared with `tests/manual/results`.
//! Where it may differ from run to run, an `…` stands there for anything, and on a line of its own for any
//! lines. With `GENOMDB_WRITE_RESULTS=1` the new output is written there instead.
//!
//! A block that cannot run here has a comment above it, which readers do not see:
//! `<!-- not run: why -->`.

#![expect(clippy::unwrap_used, clippy::indexing_slicing, reason = "a test may panic")]

mod files;
mod page;
mod ports;
mod results;
mod session;
mod settings;

use std::path::{Path, PathBuf};

use genomdb_test_support::{has_program, python};

use page::Page;
use session::Session;

fn repository() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..").canonicalize().unwrap()
}

/// Runs the commands of a page, after a `first` one that the page takes for granted.
#[track_caller]
fn check(page: &str, first: &str) {
    check_then(page, first, |_| {});
}

/// Runs the commands of a page, and then `then`, which checks the state that the page has left.
#[track_caller]
fn check_then(page: &str, first: &str, then: impl FnOnce(&mut Session)) {
    if !["bash", "curl", "openssl"].into_iter().all(has_program) {
        return;
    }
    let commands = Page::read(page).commands();
    assert!(!commands.is_empty(), "{page} has no commands");
    if commands.iter().any(|command| command.contains("samtools")) && !has_program("samtools") {
        return;
    }
    let mut session = Session::start();
    if !first.is_empty() {
        session.run(first);
    }
    let ran: Vec<_> = commands.iter().map(|command| (command.clone(), session.run(command))).collect();
    then(&mut session);
    drop(session);
    results::check(page, &ran);
}

#[test]
fn install() {
    check("docs/guides/install.md", "");
}

#[test]
fn exporting() {
    if !has_program("samtools") {
        return;
    }
    check_then("docs/guides/exporting.md", "cp -r grch38/. .", |session| {
        let compared = "gzip -dc again.sam.gz | cmp - <(samtools view -h --no-PG NA12878.bam) && echo same";
        assert_eq!(session.run(compared).printed, "same\n");
    });
}

#[test]
fn shell() {
    let served = "genomdb load --quiet NA12878.bam && genomdb load --quiet --data wgs NA12878.bam\n\
                  genomdb serve --data served &";
    check("docs/guides/shell.md", served);
}

#[test]
fn http() {
    check_then("docs/reference/http.md", "", |session| {
        assert_eq!(session.run("head -c 4 reads.parquet").printed, "PAR1");
        assert_eq!(session.run("head -c 4 reads.arrow | od -An -tx1").printed, " ff ff ff ff\n");
    });
}

#[test]
fn keys_and_values() {
    check("docs/guides/kv.md", "genomdb serve --data served &");
}

#[test]
fn security() {
    // On loopback, where a test listens, authentication is off by default.
    check("docs/guides/security.md", "export GENOMDB_AUTH=on; genomdb load --quiet NA12878.bam");
}

#[test]
fn cluster() {
    check("docs/guides/cluster.md", "");
}

#[test]
fn flight() {
    let page = "docs/reference/flight.md";
    check_then(page, "", |session| {
        let Some(python) = python() else { return };
        for block in Page::read(page).blocks("python") {
            session.run(&format!("cat >block.py <<'END'\n{}END", block.text));
            let ran = session.run(&format!("'{}' block.py", python.display()));
            assert!(ran.code == 0 && ran.printed.contains("n"), "{}\n{}", block.text, ran.printed);
        }
    });
}

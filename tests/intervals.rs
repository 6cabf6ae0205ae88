//! Table functions of intervals, against bedtools, samtools and mosdepth on random and on real files, and against their
//! definitions.
//!
//! Without these tools the tests say that they were skipped.

mod bedtools;
mod brute_force;
mod database;
mod deletions;
mod depth;
mod distributed;
mod made;
mod mosdepth;

use std::process::Command;

use genomdb_test_support::has_program;

/// Runs a tool in a shell, and returns the fields of its lines, sorted; `None` if it is not installed.
fn lines(tool: &str, command: &str) -> Option<Vec<Vec<String>>> {
    if !has_program(tool) {
        return None;
    }
    let output = Command::new("bash").args(["-o", "pipefail", "-c", command]).output().unwrap();
    assert!(output.status.success(), "{command}: {}", String::from_utf8_lossy(&output.stderr));
    let text = String::from_utf8(output.stdout).unwrap();
    let mut lines: Vec<Vec<String>> =
        text.lines().map(|line| line.split('\t').map(str::to_owned).collect()).collect();
    lines.sort();
    Some(lines)
}

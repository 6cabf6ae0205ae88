//! The inputs of a script: those of `-c` and `-f`, or standard input. The end of each also ends its last statement.

use std::{io::IsTerminal as _, path::Path};

use genomdb_engine::Statement;

use super::{
    foreign_commands::without_dot_commands,
    meta::{self, Meta},
    segment::{self, Segment},
    variables::Variables,
};
use crate::{args::GqlArgs, connection::Failure, script};

/// The most inputs over which a statement is looked for.
const PARTS_MAX: usize = 16;

/// Reads the inputs; `None` means that the user wants a prompt.
pub(super) fn read(arguments: &GqlArgs) -> Result<Option<Vec<String>>, String> {
    let standard = || script::read_stdin().map_err(|error| format!("cannot read standard input: {error}"));
    let files = arguments.file.iter().map(|path| match path == Path::new("-") {
        true => standard(),
        false => script::read(path).map_err(|error| format!("cannot read {}: {error}", path.display())),
    });
    let mut scripts = Vec::from_iter(arguments.command.iter().cloned().map(Ok).chain(files).enumerate());
    scripts.sort_by_key(|(index, _)| arguments.script_indices.get(*index));
    if scripts.is_empty() {
        return (!std::io::stdin().is_terminal()).then(|| Ok(vec![standard()?])).transpose();
    }
    scripts.into_iter().map(|(_, text)| text).collect::<Result<_, _>>().map(Some)
}

/// Refuses a script in which a statement goes on in the next text: `DELETE FROM t` would run without its `WHERE`.
pub(super) fn expect_whole_statements(scripts: &[String]) -> Result<(), Failure> {
    let parts = if scripts.len() > 1 { parts(scripts) } else { Vec::new() };
    let parses = |parts: &[String]| Statement::parse(&parts.join("\n")).is_ok();
    for (index, first) in parts.iter().enumerate().filter(|(_, part)| !Statement::is_complete(part)) {
        let mut joined = (index + 1..index + PARTS_MAX).map_while(|last| parts.get(index..=last));
        if joined.any(|all| !all.chunks(1).all(parses) && parses(all)) {
            let line = first.trim().lines().next_back().unwrap_or_default();
            return Err(Failure::new(format_args!(
                "after `{line}`, the statement goes on in another -c or -f; nothing was run"
            )));
        }
    }
    Ok(())
}

/// Returns the statements of all inputs, with the values of variables. One that a text has ended lacks its `;`.
fn parts(scripts: &[String]) -> Vec<String> {
    let (mut parts, mut variables) = (Vec::new(), Variables::default());
    for segment in scripts.iter().flat_map(|text| segment::segments(&without_dot_commands(text))) {
        match segment {
            Segment::Statements(text) => {
                parts.extend(segment::statements(&variables.fill(&text)).map(str::to_owned))
            }
            Segment::Command { text, statement } => {
                parts.extend(statement.map(|statement| variables.fill(&statement) + "\n;"));
                if let Ok(Meta::Set(Some(name), value)) = meta::parse(&variables.fill(&text)) {
                    let _reported_later = variables.set(&name, &value);
                }
            }
        }
    }
    parts
}

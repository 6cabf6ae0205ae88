//! `genomdb cluster recover`: a new cluster of surviving directories, and a report of what may be missing.

use std::{error::Error, path::PathBuf, process::ExitCode};

use genomdb_engine::{Config, Node, backup::Warned};
use genomdb_server::cluster::{RecoveredRange, key_text, recover};
use serde_json::json;

use super::Output;
use crate::{
    args::{cluster::Recover, encryption::add_keys},
    command::serve::membership_note,
    exit,
};

pub(super) fn run(Recover { directories }: &Recover, output: Output) -> ExitCode {
    let (ranges, sources, unchecked) = match recover_and_check(directories) {
        Ok((ranges, sources)) => (ranges, sources.value, sources.warnings),
        Err(error) => return exit::fail(exit::FAILED, error.as_ref()),
    };
    let keys = |range: &RecoveredRange| {
        let end = range
            .keys
            .end
            .as_deref()
            .map_or_else(|| "the end".to_owned(), |end| format!("'{}'", key_text::write(end)));
        format!("keys from '{}' to {end}", key_text::write(&range.keys.start))
    };
    let lost: Vec<_> = ranges.iter().filter(|range| range.origin.is_none()).map(keys).collect();
    let stale = ranges.iter().filter(|range| range.origin.is_some() && !range.is_complete).count();
    let text = || {
        let first = directories.first().cloned().unwrap_or_default();
        let mut lines = vec![format!(
            "recovered {} of {} ranges into `{}`",
            ranges.len() - lost.len(),
            ranges.len(),
            first.display()
        )];
        if stale > 0 {
            lines.push(format!("may be missing: the last writes to {stale} of them, if only nodes whose directories were not given had received these"));
        }
        lines.extend(lost.iter().map(|keys| format!("missing: {keys}")));
        lines.extend(sources.iter().map(|source| format!("incomplete: {source}")));
        lines.extend(unchecked.iter().map(|source| format!("not checked: {source}")));
        let verdict = match (sources.is_empty(), unchecked.is_empty()) {
            (true, true) => "every source in the catalog is complete",
            (true, false) => "every other source in the catalog is complete",
            (false, _) => "drop the incomplete sources, and restore or load them again",
        };
        lines.push(verdict.to_owned());
        lines.push(
            "the settings are not kept: give --replicas and `placement` again at the first start".to_owned(),
        );
        lines.extend(
            directories
                .iter()
                .skip(1)
                .map(|other| format!("`{}` is emptied; its old files are in `damaged-*`", other.display())),
        );
        lines.push(format!(
            "`genomdb serve --data {}` starts the new cluster; other nodes join it with empty directories\n",
            first.display()
        ));
        lines.join("\n")
    };
    output.print(text, || json!({ "ranges": ranges.len(), "possibly_stale_ranges": stale, "missing_keys": lost, "incomplete_sources": sources, "unchecked_sources": unchecked }));
    ExitCode::from(exit::DONE)
}

/// The ranges of the new cluster, a line for each source that lacks values, and a warning for each that was not read.
type Recovered = (Vec<RecoveredRange>, Warned<Vec<String>>);

fn recover_and_check(directories: &[PathBuf]) -> Result<Recovered, Box<dyn Error>> {
    let mut config = Config::default();
    add_keys(&mut config.storage)?;
    let ranges = recover(directories, &config.storage)?;
    let (first, emptied) = directories.split_first().ok_or("no directory is given")?;
    membership_note::forget(first)?;
    // A supervisor may start these as before, without `--join`.
    emptied.iter().for_each(|directory| membership_note::record(directory, "a node of a recovered cluster"));
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build()?;
    let _entered = runtime.enter();
    let node = Node::open(first, &config)?;
    node.finish_recovery()?;
    let sources = node
        .check_sources()
        .unwrap_or_else(|error| Warned::new(vec![format!("the catalog: {error}")], Vec::new()));
    runtime.block_on(node.close())?;
    Ok((ranges, sources))
}

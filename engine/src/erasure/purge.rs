//! Erases the history and all dropped data.

use std::{
    thread,
    time::{Duration, Instant},
};

use genomdb_loader::{
    self as loader, CancelToken, Database, Erasures, LoadError, RetainedSource, RetentionReason,
    history::Expired,
};

use super::Eraser;
use crate::{ErrorClass, QueryError};

/// The locations that hold dropped data.
#[derive(Default)]
pub(crate) struct Left {
    /// Those that could not be erased.
    pub(crate) failures: Vec<String>,
    /// Those that keep it on purpose.
    pub(crate) warnings: Vec<String>,
}

impl Left {
    /// Returns the warnings, or an error that names each location.
    pub(crate) fn into_warnings(self) -> Result<Vec<String>, QueryError> {
        if self.failures.is_empty() {
            return Ok(self.warnings);
        }
        let places = [self.failures, self.warnings].concat().join("; ");
        Err(QueryError::of_class(ErrorClass::Storage, format!("VACUUM is incomplete: {places}")))
    }
}

/// Erases the history and the dropped data; if all of it is gone, erasures that were applied are finished. Blocks.
pub(crate) fn purge(
    Eraser { database, .. }: &Eraser,
    applied: Option<&Erasures>,
    cancel: &CancelToken,
) -> Result<Left, LoadError> {
    let mut left = Left::default();
    loader::leftovers::collect_leftovers(database)?;
    loader::forget_departed(database)?;
    for RetainedSource { table, source, holder } in purge_history(database, cancel)?.kept {
        let (list, reason) = match holder {
            RetentionReason::Snapshot(name) => (&mut left.warnings, format!("snapshot `{name}` has it")),
            RetentionReason::Reader => (
                &mut left.warnings,
                "a query, transaction or backup that began before the drop is still running".to_owned(),
            ),
            RetentionReason::Archive(error) => {
                (&mut left.failures, format!("its archive was not deleted: {error}"))
            }
        };
        list.push(format!("source '{source}' of `{table}` is not erased: {reason}"));
    }
    if loader::leftovers::has_foreign_journals(database)? {
        let warning = "the data of an unfinished load or transaction of another process is not erased; if it was killed, \
                       repeat VACUUM after a minute";
        left.warnings.push(warning.to_owned());
    }
    cancel.check()?;
    let cleaned = loader::archiving::clean_archives(database)?;
    left.failures.extend(cleaned.value);
    left.warnings.extend(cleaned.warnings);
    loader::history::note_purge(database)?;
    let nodes = database.block_on(database.vacuum())?.into_iter();
    left.failures.extend(nodes.filter_map(|done| {
        Some(format!("node {} may still hold dropped data: {}", done.node, done.bytes.err()?))
    }));
    if let Some(applied) = applied.filter(|_| left.failures.is_empty()) {
        applied.store(database, Some(loader::catalog::read_catalog(database)?.version))?;
    }
    Ok(left)
}

/// Erases the history. If another node is erasing some of the same sources, waits for it, or for its lease to expire.
fn purge_history(database: &Database, cancel: &CancelToken) -> Result<Expired, LoadError> {
    /// Longer than the lease of a node that has failed.
    const WAIT_MAX: Duration = Duration::from_secs(75);
    const PAUSE: Duration = Duration::from_millis(100);
    let began = Instant::now();
    loop {
        match loader::history::purge_history(database) {
            Err(LoadError::SourceBusy { .. }) if began.elapsed() < WAIT_MAX => cancel.check()?,
            purged => return purged,
        }
        thread::sleep(PAUSE);
    }
}

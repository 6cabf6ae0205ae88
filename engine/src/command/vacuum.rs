//! `VACUUM`: completes erasures, and erases the history and all dropped data.

use genomdb_loader::{self as loader, CancelToken, Erasures, Holder, Kept, LoadError};

use super::index;
use crate::{Context, ErrorClass, QueryError, erasure::Eraser, upkeep};

/// The places that hold dropped data.
#[derive(Default)]
pub(crate) struct Left {
    /// Those that could not be erased.
    pub(super) failures: Vec<String>,
    /// Those that keep it on purpose.
    pub(super) warnings: Vec<String>,
}

impl Left {
    /// Returns the warnings, or an error that names each place.
    pub(crate) fn into_warnings(self) -> Result<Vec<String>, QueryError> {
        if self.failures.is_empty() {
            return Ok(self.warnings);
        }
        let places = [self.failures, self.warnings].concat().join("; ");
        Err(QueryError::of_class(ErrorClass::Storage, format!("VACUUM is incomplete: {places}")))
    }
}

/// Returns a warning for each source that is kept on purpose, and for each archive under an earlier key.
///
/// If a node or an archive cannot be erased, all others are, and the error names each place that holds dropped data.
pub(crate) async fn run(context: &Context<'_>) -> Result<Vec<String>, QueryError> {
    let (config, eraser) = (context.node.loader_config(), Eraser::of(context.node));
    index::forget_dropped(context.node).await?;
    let work = context.write(move |storage, cancel| {
        // On a full disk, only the erasure can succeed.
        if let Err(error) = upkeep::tidy(storage, &config, cancel) {
            tracing::debug!(%error, "tables were not compacted");
        }
        let catalog = loader::read_catalog(storage)?;
        let all = Erasures::read(storage, &catalog)?;
        let unfinished = all.unfinished_in(&all);
        let failure =
            (!unfinished.is_empty()).then(|| eraser.complete(&unfinished, |_| true, cancel).err()).flatten();
        let mut left = purge(&eraser, Some(&unfinished).filter(|_| failure.is_none()), cancel)?;
        left.failures.extend(failure.map(|error| error.to_string()));
        let Some(current) = storage.config().disk.keys().map(|keys| keys.current().0) else {
            return Ok(left);
        };
        for (address, _) in loader::archive_uses(storage, true)?
            .iter()
            .filter(|(_, own)| own.keys.iter().any(|key| *key != current))
        {
            left.warnings.push(format!(
                "the archive {address} still needs an earlier encryption key; SHOW ENCRYPTION KEYS lists it"
            ));
        }
        Ok(left)
    });
    work.await?.into_warnings()
}

/// Erases the history and the dropped data; if all of it is gone, erasures that were applied are finished. Blocks.
pub(crate) fn purge(
    Eraser { storage, .. }: &Eraser,
    applied: Option<&Erasures>,
    cancel: &CancelToken,
) -> Result<Left, LoadError> {
    let mut left = Left::default();
    loader::collect_leftovers(storage)?;
    loader::forget_departed(storage)?;
    for Kept { table, source, holder } in loader::purge_history(storage)?.kept {
        let (list, reason) = match holder {
            Holder::Snapshot(name) => (&mut left.warnings, format!("snapshot `{name}` has it")),
            Holder::Reader => (
                &mut left.warnings,
                "a query, transaction or backup that began before the drop is still running".to_owned(),
            ),
            Holder::Archive(error) => (&mut left.failures, format!("its archive was not deleted: {error}")),
        };
        list.push(format!("source '{source}' of `{table}` is not erased: {reason}"));
    }
    cancel.check()?;
    let cleaned = loader::clean_archives(storage)?;
    left.failures.extend(cleaned.value);
    left.warnings.extend(cleaned.warnings);
    loader::note_purge(storage)?;
    let nodes = storage.block_on(storage.vacuum())?.into_iter();
    left.failures.extend(nodes.filter_map(|done| {
        Some(format!("node {} may still hold dropped data: {}", done.node, done.bytes.err()?))
    }));
    if let Some(applied) = applied.filter(|_| left.failures.is_empty()) {
        applied.store(storage, Some(loader::read_catalog(storage)?.version))?;
    }
    Ok(left)
}

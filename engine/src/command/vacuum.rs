//! `VACUUM`: completes erasures, and erases the history and all dropped data.

use genomdb_loader::{self as loader, Erasures};

use super::index;
use crate::{
    Context, QueryError,
    erasure::{Eraser, purge::purge},
    node::upkeep,
};

/// Returns a warning for each source that is kept on purpose, and for each archive under an earlier key.
///
/// If a node or an archive cannot be erased, all others are, and the error names each location that holds dropped data.
pub(crate) async fn run(context: &Context<'_>) -> Result<Vec<String>, QueryError> {
    let (config, eraser) = (context.node.loader_config(), Eraser::of(context.node));
    index::forget_dropped(context.node).await?;
    let work = context.write(move |database, cancel| {
        // On a full disk, only the erasure can succeed.
        if let Err(error) = upkeep::tidy(database, &config, cancel) {
            tracing::debug!(%error, "tables were not compacted");
        }
        let catalog = loader::catalog::read_catalog(database)?;
        let all = Erasures::read(database, &catalog)?;
        let unfinished = all.unfinished_in(&all);
        let complete =
            || eraser.complete(&unfinished, &eraser.newest_census(|_| true, cancel)?, |_| true, cancel);
        let failure = (!unfinished.is_empty()).then(|| complete().err()).flatten();
        let mut left = purge(&eraser, failure.is_none().then_some(&unfinished), cancel)?;
        left.failures.extend(failure.map(|error| error.to_string()));
        let Some(current) = database.config().disk.keys().map(|keys| keys.current().0) else {
            return Ok(left);
        };
        for (address, _) in loader::backup::targets::archive_uses(database, true)?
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

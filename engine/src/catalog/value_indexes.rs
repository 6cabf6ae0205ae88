//! Builds the indexes of `CREATE INDEX` for the sources that lack them.

use bytes::Bytes;
use datafusion::common::{DataFusionError, exec_err};
use genomdb_executor::{Executor, ExecutorError};
use genomdb_layout::{
    catalog::TableEntry,
    value_index::{Puts, ValueIndex},
};
use genomdb_loader::{
    CancelToken, Database, Draft, TieredStorage,
    catalog::{latest_catalog, read_catalog},
};
use genomdb_storage::{StorageError, ValueStore as _, WriteBatch};

use crate::QueryError;

/// The most bytes of one write.
const BATCH_BYTES_MAX: u64 = 2 << 20;

/// Returns for each source of a table whether it has an index. Blocks.
pub(crate) fn built(
    database: &Database,
    table: &TableEntry,
    index: &ValueIndex,
) -> Result<Vec<bool>, StorageError> {
    let keys: Vec<Bytes> = table.sources.iter().map(|source| index.root_key(source.id).into()).collect();
    let store = TieredStorage::clone(database);
    let roots = keys.chunks(1024).map(|keys| store.values(keys));
    Ok(roots.collect::<Result<Vec<_>, _>>()?.iter().flatten().map(Option::is_some).collect())
}

/// Builds what is missing of the indexes that are `wanted`. Blocks.
pub(crate) fn build(
    (executor, database): (&Executor, &Database),
    wanted: &dyn Fn(&TableEntry, &ValueIndex) -> bool,
    cancel: &CancelToken,
) -> Result<(), QueryError> {
    // A source that is dropped meanwhile is erased afterwards, with its index.
    let _known = database.pin_before_reading();
    let catalog = read_catalog(database)?;
    let _pin = database.pin(&catalog);
    let mut write = |puts: Puts| {
        if cancel.is_cancelled() {
            return exec_err!("the index was cancelled");
        }
        let (mut batch, count) = (WriteBatch::new(), puts.len());
        for (place, (key, value)) in puts.into_iter().enumerate() {
            if batch.put(key, value).bytes() >= BATCH_BYTES_MAX || place + 1 == count {
                let written = database.write_blocking(std::mem::take(&mut batch));
                written.map_err(|error| DataFusionError::from(ExecutorError::from(error)))?;
            }
        }
        Ok(())
    };
    for (table, index) in catalog.value_indexes() {
        // No source may have the tag yet.
        if !wanted(table, index) || table.is_linked() || Executor::check_index(table, index).is_err() {
            continue;
        }
        for (source, _) in
            built(database, table, index)?.into_iter().enumerate().filter(|(_, is_built)| !is_built)
        {
            executor.build_index(&catalog, (table, source), index, &mut write)?;
        }
    }
    Ok(())
}

/// Indexes the new sources of tables. A failure only costs speed, so that it does not fail their load. Blocks.
pub(crate) fn update(
    node: (&Executor, &Database),
    tables: &dyn Fn(&TableEntry) -> bool,
    cancel: &CancelToken,
) {
    // The sources of a transaction are indexed after its commit.
    if Draft::of(node.1).is_none()
        && latest_catalog(node.1).catalog.value_indexes().any(|(table, _)| tables(table))
        && let Err(error) = build(node, &|table, _| tables(table), cancel)
    {
        tracing::warn!(%error, "new rows were not indexed; CREATE INDEX IF NOT EXISTS completes an index");
    }
}

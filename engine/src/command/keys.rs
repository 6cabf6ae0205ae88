//! `SHOW ENCRYPTION KEYS`.

use std::sync::Arc;

use arrow::array::{BooleanArray, StringArray};
use genomdb_loader::{
    LoadError,
    backup::targets::{archive_uses, backup_targets},
};
use genomdb_storage::{KeyId, keys_of_directory};

use crate::{Context, QueryError, StatementResult, output::result::strings, runtime::blocking::off_reactor};

/// Lists each key with each location that needs it. The key of a location that cannot be read is NULL.
pub(crate) async fn show(Context { node, .. }: &Context<'_>) -> Result<StatementResult, QueryError> {
    let (database, own) = (node.database().clone(), node.peers().and_then(|peers| peers.own_id()));
    let directory = node
        .spill_directory()
        .parent()
        .filter(|_| own.is_some() || node.peers().is_none())
        .map(std::path::Path::to_owned);
    let rows =
        off_reactor(move || {
            let mut rows = Vec::new();
            if let Some(directory) = directory.filter(|_| database.config().disk.keys().is_some()) {
                let keys = keys_of_directory(&directory, database.config())?.into_iter();
                rows.extend(
                    keys.map(|KeyId(key)| (Some(key), "data directory", directory.display().to_string())),
                );
            }
            let nodes = database
                .admin()
                .map(|admin| admin.status())
                .transpose()?
                .map(|status| status.nodes)
                .unwrap_or_default();
            let others = nodes.iter().filter(|other| Some(other.id.0) != own);
            rows.extend(others.map(|other| {
                (None, "data directory", format!("node {}: run this statement there", other.id))
            }));
            for (address, own) in archive_uses(&database, true)? {
                rows.extend(own.keys.iter().map(|key| (Some(*key), "archive", address.clone())));
                rows.extend(own.error.map(|error| (None, "archive", format!("{address}: {error}"))));
            }
            rows.extend(
                backup_targets(&database)?
                    .into_iter()
                    .filter(|target| target.key.is_some())
                    .map(|target| (target.key, "backups", target.address)),
            );
            Ok::<_, LoadError>(rows)
        });
    let (rows, keys) = (rows.await?, node.database().config().disk.keys());
    let flags = |test: &dyn Fn(KeyId) -> bool| {
        Arc::new(BooleanArray::from_iter(rows.iter().map(|(key, ..)| key.map(KeyId).map(test))))
    };
    StatementResult::from_columns([
        (
            "key",
            Arc::new(StringArray::from_iter(
                rows.iter().map(|(key, ..)| key.map(|key| KeyId(key).to_string())),
            )) as _,
        ),
        ("current", flags(&|key| keys.is_some_and(|keys| keys.current() == key)) as _),
        ("given", flags(&|key| keys.is_some_and(|keys| keys.require(key).is_ok())) as _),
        ("needed_by", strings(rows.iter().map(|(_, kind, _)| kind))),
        ("place", strings(rows.iter().map(|(.., place)| place))),
    ])
}

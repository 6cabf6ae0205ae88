//! The notes by which `--follow` recognizes a file after it has grown or moved: one key for each source.

use std::{collections::BTreeMap, process::ExitCode};

use genomdb_engine::kv::{KeyValues, ScanLimit, Span, Transaction};
use serde::{Deserialize, Serialize};

use super::{Loader, content::Content, failed};

const PREFIX: &str = "genomdb/follow/";

/// The file of a source.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Note {
    /// The path at which it was last seen.
    pub(super) path: String,
    pub(super) content: Content,
    /// Its size and time, and the number of the table, once that content is loaded.
    pub(super) loaded: Option<(String, Option<u32>)>,
    /// The source after its last load.
    #[serde(default)]
    pub(super) source: Option<LoadedSource>,
}

/// The properties of a source that a statement changes, and a restore does not.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct LoadedSource {
    pub(super) records: u64,
    pub(super) bytes: u64,
    /// The hash of the names of its samples.
    pub(super) samples: u64,
}

impl Note {
    pub(super) const fn was_loaded(&self) -> bool {
        self.loaded.is_some() || self.source.is_some()
    }
}

/// The notes of one table.
pub(super) struct Notes {
    kv: KeyValues,
    prefix: String,
    pub(super) by_source: BTreeMap<String, Note>,
}

impl Notes {
    /// Reads the notes, and deletes those of an earlier table of the name.
    pub(super) async fn read(loader: &Loader<'_>) -> Result<Self, ExitCode> {
        let (request, kv) = (loader.request(), KeyValues::in_database(loader.node.database().clone()));
        let prefix = format!("{PREFIX}{:?}.{:?}", request.dataset, request.table);
        let mut notes = Self { by_source: scan(&kv, &prefix).await?, kv, prefix };
        let catalog = loader.node.catalog().await.map_err(failed)?;
        // A restored table has another number, and the same sources.
        let is_same = catalog.table(&request.dataset, &request.table).is_some_and(|table| {
            table.sources.iter().any(|source| notes.by_source.contains_key(&source.name))
                || notes
                    .by_source
                    .values()
                    .flat_map(|note| &note.loaded)
                    .any(|(_, id)| *id == Some(table.id.0))
        });
        while !is_same && let Some((source, _)) = notes.by_source.pop_first() {
            notes.write(&source, None).await?;
        }
        if let Some(table) = catalog.table(&request.dataset, &request.table).filter(|_| !is_same) {
            let sources = table.sources.iter().map(|source| source.name.as_str());
            notes.adopt(table.id.0, &sources.collect::<Vec<_>>()).await?;
        }
        Ok(notes)
    }

    /// Copies the notes that a table had under its former name.
    async fn adopt(&mut self, table: u32, sources: &[&str]) -> Result<(), ExitCode> {
        let mut former = Vec::new();
        for (key, note) in scan(&self.kv, PREFIX).await? {
            // The quoted name of the table ends before the absolute path.
            if let Some((_, path)) = key.split_once("\"/")
                && note.loaded.as_ref().is_some_and(|(_, id)| *id == Some(table))
            {
                former.push((format!("/{path}"), note));
            }
        }
        // After a restore, another table may have the number.
        if former.iter().any(|(source, _)| sources.contains(&source.as_str())) {
            for (source, note) in former {
                self.put(&source, &note).await?;
            }
        }
        Ok(())
    }

    pub(super) async fn put(&mut self, source: &str, note: &Note) -> Result<(), ExitCode> {
        self.by_source.insert(source.to_owned(), note.clone());
        self.write(source, Some(serde_json::to_vec(note).map_err(failed)?)).await
    }

    pub(super) async fn remove(&mut self, source: &str) -> Result<(), ExitCode> {
        self.by_source.remove(source);
        self.write(source, None).await
    }

    async fn write(&self, source: &str, value: Option<Vec<u8>>) -> Result<(), ExitCode> {
        let key = self.kv.key(format!("{}{source}", self.prefix).as_bytes()).map_err(failed)?;
        let mut change = Transaction::default();
        match value {
            Some(value) => change.batch.put(key, value),
            None => change.batch.delete(key),
        };
        self.kv.change(change, None).await.map(drop).map_err(failed)
    }
}

/// Returns the notes whose keys have a prefix, by the rest of their keys.
async fn scan(kv: &KeyValues, prefix: &str) -> Result<BTreeMap<String, Note>, ExitCode> {
    let (span, mut after, mut notes) = (Span::Prefix(prefix.to_owned().into()), None, BTreeMap::new());
    loop {
        let page = kv.scan(&span, after.as_deref(), ScanLimit::default()).await.map_err(failed)?;
        for (key, value) in page.entries {
            let rest = String::from_utf8_lossy(key.get(prefix.len()..).unwrap_or_default());
            notes.insert(rest.into(), serde_json::from_slice(&value).map_err(failed)?);
        }
        after = page.next;
        if after.is_none() {
            return Ok(notes);
        }
    }
}

//! The notes by which `--follow` recognizes a file after it has grown or moved: one key for each source.

use std::{collections::BTreeMap, fs::File, io, ops::Range, os::unix::fs::FileExt as _, process::ExitCode};

use genomdb_engine::kv::{KeyValues, ScanLimit, Span, Transaction};
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::Xxh3;

use super::{Loader, failed};

/// The bytes that tell most files apart without a read of all of them.
const TAIL_BYTES: u64 = 512;

/// The hashes of the first bytes of a file.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(super) struct Content {
    pub(super) bytes: u64,
    tail: u64,
    whole: u64,
}

impl Content {
    pub(super) fn of(file: &File) -> io::Result<Self> {
        let bytes = file.metadata()?.len();
        Ok(Self {
            bytes,
            tail: hash(file, bytes.saturating_sub(TAIL_BYTES)..bytes)?,
            whole: hash(file, 0..bytes)?,
        })
    }

    pub(super) fn begins(&self, file: &File) -> bool {
        let is = |start, known| hash(file, start..self.bytes).is_ok_and(|found| found == known);
        is(self.bytes.saturating_sub(TAIL_BYTES), self.tail) && is(0, self.whole)
    }
}

fn hash(file: &File, range: Range<u64>) -> io::Result<u64> {
    const CHUNK_BYTES: u64 = 1 << 20;
    let (mut hash, mut chunk) = (Xxh3::new(), Vec::new());
    for start in range.clone().step_by(CHUNK_BYTES as usize) {
        chunk.resize(CHUNK_BYTES.min(range.end - start) as usize, 0);
        file.read_exact_at(&mut chunk, start)?;
        hash.update(&chunk);
    }
    Ok(hash.digest())
}

/// The file of a source.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Note {
    /// The path at which it was last seen.
    pub(super) path: String,
    pub(super) content: Content,
    /// Its size and time, and the number of the table, once that content is loaded.
    pub(super) loaded: Option<(String, Option<u32>)>,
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
        let (request, kv) = (loader.request(), KeyValues::new(loader.node.storage().clone()));
        let prefix = format!("genomdb/follow/{:?}.{:?}", request.dataset, request.table);
        let (span, mut after) = (Span::Prefix(prefix.clone().into()), None);
        let mut notes = Self { kv, prefix, by_source: BTreeMap::new() };
        loop {
            let page = notes.kv.scan(&span, after.as_deref(), ScanLimit::default()).await.map_err(failed)?;
            for (key, value) in page.entries {
                let source = String::from_utf8_lossy(key.get(notes.prefix.len()..).unwrap_or_default());
                notes.by_source.insert(source.into(), serde_json::from_slice(&value).map_err(failed)?);
            }
            after = page.next;
            if after.is_none() {
                break;
            }
        }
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
        Ok(notes)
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

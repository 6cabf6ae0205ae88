//! Index roots and pages in memory, bounded.
//!
//! A source's index is written once, and the number of a source is never given twice, so that cached pages
//! stay true for every catalog version.

use std::{any::Any, sync::Arc};

use bytes::Bytes;
use genomdb_genome::fifo::FifoMap;
use genomdb_layout::{
    LayoutError,
    catalog::SourceSummary,
    index::{IndexLine, IndexPage, IndexRoot},
    key::{Key, SourceId, TableId},
    rows::index_from_bytes,
};
use genomdb_storage::ValueStore;
use parking_lot::Mutex;

use crate::error::{ExecutorError, HexKey};

/// Index roots and pages, read once and kept while there is room.
#[derive(Debug)]
pub(crate) struct IndexCache(Mutex<FifoMap<Name, Arc<dyn Any + Send + Sync>>>);

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Name {
    Root(SourceId),
    Page(SourceId, u32),
}

impl IndexCache {
    pub(crate) fn new(bytes_max: usize) -> Self {
        Self(Mutex::new(FifoMap::new(bytes_max)))
    }
}

/// Reads the indexes of a table; all that the cache lacks of one call comes in one get. All methods block.
pub(crate) struct IndexReader<'a> {
    pub(crate) cache: &'a IndexCache,
    pub(crate) storage: &'a dyn ValueStore,
    pub(crate) table: TableId,
    /// Whether the cache keeps what was read.
    pub(crate) is_caching: bool,
}

impl IndexReader<'_> {
    /// Returns the roots of sources.
    pub(crate) fn roots<'s>(
        &self,
        sources: impl Iterator<Item = &'s SourceSummary>,
    ) -> Result<Vec<Arc<IndexRoot>>, ExecutorError> {
        let sources: Vec<_> = sources.collect();
        let name = |source: &&SourceSummary| Name::Root(source.id);
        let bytes = |root: &IndexRoot| root.lines.len() * size_of::<IndexLine>();
        let keys = |source: &&SourceSummary| source.index_root_keys(self.table);
        self.all(&sources, (name, bytes), (keys, "the catalog"), |_, bytes| IndexRoot::from_bytes(bytes))
    }

    /// Returns pages, each by its line in the root; without a line, the only page of a source of rows.
    pub(crate) fn pages<'s>(
        &self,
        pages: impl Iterator<Item = (&'s SourceSummary, Option<IndexLine>)>,
    ) -> Result<Vec<Arc<IndexPage>>, ExecutorError> {
        type Page<'s> = (&'s SourceSummary, Option<IndexLine>);
        let pages: Vec<_> = pages.collect();
        let name = |(source, line): &Page<'_>| Name::Page(source.id, line.map_or(0, |line| line.page));
        let keys = |(source, line): &Page<'_>| {
            line.map_or_else(|| source.index_root_keys(self.table), |line| line.keys(self.table, source.id))
        };
        let named_by =
            if pages.iter().any(|(_, line)| line.is_some()) { "an index root" } else { "the catalog" };
        self.all(&pages, (name, IndexPage::memory_bytes), (keys, named_by), |(_, line), bytes| match line {
            Some(_) => IndexPage::from_bytes(bytes),
            None => index_from_bytes(bytes),
        })
    }

    fn all<W, T: Any + Send + Sync>(
        &self,
        wanted: &[W],
        (name, bytes): (impl Fn(&W) -> Name, impl Fn(&T) -> usize),
        (keys, named_by): (impl Fn(&W) -> Vec<Key>, &'static str),
        decode: impl Fn(&W, &[u8]) -> Result<T, LayoutError>,
    ) -> Result<Vec<Arc<T>>, ExecutorError> {
        let mut found: Vec<_> = {
            let entries = self.cache.0.lock();
            wanted.iter().map(|wanted| entries.get(&name(wanted))?.downcast::<T>().ok()).collect()
        };
        let (missing, slots): (Vec<&W>, Vec<_>) =
            wanted.iter().zip(&mut found).filter(|(_, found)| found.is_none()).unzip();
        let values = read(self.storage, &missing, (|wanted| keys(wanted), named_by), |wanted, bytes| {
            decode(wanted, bytes)
        })?;
        for ((wanted, slot), value) in missing.into_iter().zip(slots).zip(values) {
            let value = slot.insert(Arc::new(value));
            if self.is_caching {
                self.cache.0.lock().insert(name(wanted), Arc::clone(value) as _, bytes(value));
            }
        }
        Ok(found.into_iter().flatten().collect())
    }
}

/// Reads stored structures in one get, each from the pieces under its keys.
pub(crate) fn read<W, T>(
    storage: &dyn ValueStore,
    wanted: &[W],
    (keys, named_by): (impl Fn(&W) -> Vec<Key>, &'static str),
    decode: impl Fn(&W, &[u8]) -> Result<T, LayoutError>,
) -> Result<Vec<T>, ExecutorError> {
    let keys: Vec<Vec<Bytes>> = wanted
        .iter()
        .map(|wanted| keys(wanted).into_iter().map(|key| key.to_bytes().into()).collect())
        .collect();
    let all = keys.concat();
    let mut values = if all.is_empty() { Vec::new() } else { storage.values(&all)? }.into_iter();
    let one = |(wanted, keys): (&W, &Vec<Bytes>)| {
        let mut joined = Vec::new();
        for key in keys {
            let missing = || ExecutorError::Missing { key: HexKey(key.to_vec()), named_by };
            joined.extend_from_slice(&values.next().flatten().ok_or_else(missing)?);
        }
        let key = HexKey(keys.first().map(|key| key.to_vec()).unwrap_or_default());
        decode(wanted, &joined).map_err(|source| ExecutorError::Corrupt { key, source })
    };
    wanted.iter().zip(&keys).map(one).collect()
}

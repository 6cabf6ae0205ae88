//! Index roots and pages in memory, bounded.
//!
//! A source's index is written once, and the number of a source is never given twice, so that cached pages
//! stay true for every catalog version.

use std::{
    collections::{HashMap, VecDeque},
    sync::Arc,
};

use bytes::Bytes;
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
pub(crate) struct IndexCache {
    bytes_max: usize,
    entries: Mutex<Entries>,
}

#[derive(Debug, Default)]
struct Entries {
    roots: HashMap<SourceId, Arc<IndexRoot>>,
    pages: HashMap<(SourceId, u32), Arc<IndexPage>>,
    /// The kept parts and their bytes, in the order in which they came; the oldest leaves first.
    order: VecDeque<(Name, usize)>,
    bytes: usize,
}

#[derive(Clone, Copy, Debug)]
enum Name {
    Root(SourceId),
    Page(SourceId, u32),
}

impl IndexCache {
    pub(crate) fn new(bytes_max: usize) -> Self {
        Self { bytes_max, entries: Mutex::default() }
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
        let known = |entries: &Entries, source: &&SourceSummary| entries.roots.get(&source.id).cloned();
        let keep = |entries: &mut Entries, source: &&SourceSummary, root: &Arc<IndexRoot>| {
            entries.roots.insert(source.id, Arc::clone(root));
            (Name::Root(source.id), root.lines.len() * size_of::<IndexLine>())
        };
        let keys = |source: &&SourceSummary| source.index_root_keys(self.table);
        self.all(&sources, (known, keep), (keys, "the catalog"), |_, bytes| IndexRoot::from_bytes(bytes))
    }

    /// Returns pages, each by its line in the root; without a line, the only page of a source of rows.
    pub(crate) fn pages<'s>(
        &self,
        pages: impl Iterator<Item = (&'s SourceSummary, Option<IndexLine>)>,
    ) -> Result<Vec<Arc<IndexPage>>, ExecutorError> {
        type Page<'s> = (&'s SourceSummary, Option<IndexLine>);
        let pages: Vec<_> = pages.collect();
        let name = |(source, line): &Page<'_>| (source.id, line.map_or(0, |line| line.page));
        let known = |entries: &Entries, page: &Page<'_>| entries.pages.get(&name(page)).cloned();
        let keep = |entries: &mut Entries, wanted: &Page<'_>, page: &Arc<IndexPage>| {
            let (source, number) = name(wanted);
            entries.pages.insert((source, number), Arc::clone(page));
            (Name::Page(source, number), page.memory_bytes())
        };
        let keys = |(source, line): &Page<'_>| {
            line.map_or_else(|| source.index_root_keys(self.table), |line| line.keys(self.table, source.id))
        };
        let named_by =
            if pages.iter().any(|(_, line)| line.is_some()) { "an index root" } else { "the catalog" };
        self.all(&pages, (known, keep), (keys, named_by), |(_, line), bytes| match line {
            Some(_) => IndexPage::from_bytes(bytes),
            None => index_from_bytes(bytes),
        })
    }

    fn all<W, T>(
        &self,
        wanted: &[W],
        (known, keep): (
            impl Fn(&Entries, &W) -> Option<Arc<T>>,
            impl Fn(&mut Entries, &W, &Arc<T>) -> (Name, usize),
        ),
        (keys, named_by): (impl Fn(&W) -> Vec<Key>, &'static str),
        decode: impl Fn(&W, &[u8]) -> Result<T, LayoutError>,
    ) -> Result<Vec<Arc<T>>, ExecutorError> {
        let mut found: Vec<_> = {
            let entries = self.cache.entries.lock();
            wanted.iter().map(|wanted| known(&entries, wanted)).collect()
        };
        let (missing, slots): (Vec<&W>, Vec<_>) =
            wanted.iter().zip(&mut found).filter(|(_, found)| found.is_none()).unzip();
        let values = read(self.storage, &missing, (|wanted| keys(wanted), named_by), |wanted, bytes| {
            decode(wanted, bytes)
        })?;
        for ((wanted, slot), value) in missing.into_iter().zip(slots).zip(values) {
            let value = slot.insert(Arc::new(value));
            if self.is_caching {
                let mut entries = self.cache.entries.lock();
                let (name, bytes) = keep(&mut entries, wanted, value);
                entries.remember(name, bytes, self.cache.bytes_max);
            }
        }
        Ok(found.into_iter().flatten().collect())
    }
}

impl Entries {
    fn remember(&mut self, name: Name, bytes: usize, bytes_max: usize) {
        self.order.push_back((name, bytes));
        self.bytes += bytes;
        while self.bytes > bytes_max
            && let Some((name, bytes)) = self.order.pop_front()
        {
            self.bytes -= bytes;
            match name {
                Name::Root(source) => drop(self.roots.remove(&source)),
                Name::Page(source, page) => drop(self.pages.remove(&(source, page))),
            }
        }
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

//! How a catalog is stored: a root, which every statement reads, and the pages that it names.
//!
//! A page is never changed: a changed one has another checksum, and so other keys. A reader gets the pages that
//! it does not know, a writer puts those that are new.

use std::{collections::BTreeMap, sync::Arc};

use bytes::Bytes;
use xxhash_rust::xxh3::xxh3_128;

use super::{
    Catalog, Lifecycle,
    codec::{put_list, read_list, read_old_root, read_old_table, read_parts},
    page::{PageRef, pages},
};
use crate::{
    LayoutError,
    block::cut,
    cursor::Cursor,
    envelope,
    key::{Key, TableId},
};

const WHAT: &str = "catalog";
/// The first layout whose catalog has pages.
const FIRST_WITH_PAGES: u16 = 4;

/// A catalog as it was read, with the root that shows whether it is still the stored one.
#[derive(Clone, Debug, Default)]
pub struct StoredCatalog {
    /// The catalog.
    pub catalog: Arc<Catalog>,
    /// The value of [`Key::Catalog`]; `None` in a new directory.
    pub root: Option<Bytes>,
    /// The pages in their order.
    order: Arc<[PageRef]>,
    pages: Arc<Pages>,
}

/// Pages by checksum, each with its reference and its bytes. Two tables with the same contigs share theirs.
type Pages = BTreeMap<u128, (PageRef, Bytes)>;

/// Keys with their new values.
type Puts = Vec<(Key, Bytes)>;

/// Reads a catalog in several gets: it names the keys of the next get until it has all pages.
/// [`CatalogReader::read`] does so with a function that blocks.
#[derive(Debug, Default)]
pub struct CatalogReader {
    /// An earlier version.
    known: StoredCatalog,
    /// The pages that were got.
    new: Pages,
    /// The pages of the next get.
    requested: Vec<PageRef>,
    /// The root of the last get.
    root: Option<Bytes>,
    /// Whether a page was missing under the same root.
    is_torn: bool,
}

/// The writes that replace one catalog with another.
#[derive(Debug)]
pub struct CatalogChange {
    /// Keys and their new values, the root's first.
    pub puts: Vec<(Key, Bytes)>,
    /// Keys that the new catalog does not lead to.
    pub deletes: Vec<Key>,
    /// The new catalog as it is stored once the writes are done.
    pub stored: StoredCatalog,
}

impl StoredCatalog {
    /// Returns a reader of the newest catalog, which gets only the pages that this one lacks.
    pub fn reader(&self) -> CatalogReader {
        CatalogReader { known: self.clone(), ..CatalogReader::default() }
    }

    /// Returns the writes that make `next` the stored catalog. They are right only while [`StoredCatalog::root`]
    /// is the value of [`Key::Catalog`].
    pub fn replaced_by(&self, next: Catalog) -> CatalogChange {
        self.replaced_in(envelope::SHARED, next)
    }

    /// As [`StoredCatalog::replaced_by`], in the layout of the previous release: `next` must have no summaries of
    /// indexes, and its lifecycle is not stored.
    pub fn replaced_as_released(&self, next: Catalog) -> CatalogChange {
        self.replaced_in(envelope::RELEASED, next)
    }

    /// Returns whether the catalog is stored in a layout that the previous release cannot read.
    pub fn has_lifecycle(&self) -> bool {
        self.root.as_ref().is_some_and(|root| envelope::version(root) > envelope::RELEASED)
    }

    fn replaced_in(&self, version: u16, next: Catalog) -> CatalogChange {
        let is_same = |old: &Catalog| {
            (&old.datasets, &old.tables, &old.views) == (&next.datasets, &next.tables, &next.views)
                && (&old.indexes, &old.lifecycle.people) == (&next.indexes, &next.lifecycle.people)
        };
        // Giving out numbers changes the root alone.
        let (order, pages, mut puts) = match self.has_pages() && is_same(&self.catalog) {
            true => (Arc::clone(&self.order), Arc::clone(&self.pages), Vec::new()),
            false => self.new_pages(version, &next),
        };
        let mut root = Vec::new();
        next.put_head(&mut root);
        put_list(&mut root, &order, |out, page_ref| page_ref.put(out));
        let mut version = version;
        if version > envelope::RELEASED {
            version = next.layout_version();
            next.lifecycle.put(&mut root, version);
        }
        let root = Bytes::from(envelope::seal_as(version, &root));
        puts.insert(0, (Key::Catalog, root.clone()));
        let old = self.pages.values().map(|(page_ref, _)| *page_ref);
        let gone = old.filter(|old| pages.get(&old.checksum).is_none_or(|(page_ref, _)| page_ref != old));
        let deletes = gone.flat_map(PageRef::keys).collect();
        let stored = Self { catalog: Arc::new(next), root: Some(root), order, pages };
        CatalogChange { puts, deletes, stored }
    }

    /// Returns whether the catalog is stored in pages, and not as layouts 1 to 3 stored it.
    fn has_pages(&self) -> bool {
        self.root.as_ref().is_some_and(|root| envelope::version(root) >= FIRST_WITH_PAGES)
    }

    /// Cuts a catalog into pages; returns their order, all pages, and the writes of those that are new.
    fn new_pages(&self, version: u16, next: &Catalog) -> (Arc<[PageRef]>, Arc<Pages>, Puts) {
        let (mut order, mut all, mut puts) = (Vec::new(), Pages::new(), Vec::new());
        for page in pages(next) {
            let checksum = xxh3_128(&page);
            let old = self.pages.get(&checksum).filter(|(old, _)| old.table.is_none());
            let (page_ref, _) = all.entry(checksum).or_insert_with(|| {
                old.cloned().unwrap_or_else(|| {
                    let stored = Bytes::from(envelope::seal_as(version, &page));
                    let bytes = u32::try_from(stored.len()).unwrap_or(u32::MAX);
                    let page_ref = PageRef { checksum, bytes, table: None };
                    puts.extend(page_ref.keys().zip(cut(stored)));
                    (page_ref, page.into())
                })
            });
            order.push(*page_ref);
        }
        (order.into(), Arc::new(all), puts)
    }
}

impl CatalogReader {
    /// Reads the catalog with a function that gets the values of keys, in their order.
    ///
    /// # Errors
    ///
    /// Those of the function, and if what it got is damaged, missing or of a later version.
    ///
    /// # Examples
    ///
    /// ```
    /// use std::collections::BTreeMap;
    ///
    /// use genomdb_layout::{
    ///     LayoutError,
    ///     catalog::{Catalog, CatalogReader, TableKind},
    /// };
    ///
    /// let mut values = BTreeMap::new();
    /// let get = |values: &BTreeMap<_, _>| {
    ///     let fetch = |keys: Vec<_>| Ok(keys.iter().map(|key| values.get(key).cloned()).collect());
    ///     CatalogReader::default().read::<LayoutError>(fetch)
    /// };
    /// let stored = get(&values)?;
    /// let mut next = Catalog::clone(&stored.catalog);
    /// next.add_table("main", "reads", TableKind::Alignments);
    /// values.extend(stored.replaced_by(next.clone()).puts);
    /// assert_eq!(*get(&values)?.catalog, next);
    /// # Ok::<(), LayoutError>(())
    /// ```
    pub fn read<E: From<LayoutError>>(
        mut self,
        mut get: impl FnMut(Vec<Key>) -> Result<Vec<Option<Bytes>>, E>,
    ) -> Result<StoredCatalog, E> {
        loop {
            if let Some(stored) = self.take(get(self.keys())?)? {
                return Ok(stored);
            }
        }
    }

    /// Returns the keys whose values to give to [`CatalogReader::take`].
    pub fn keys(&self) -> Vec<Key> {
        // The root again: its pages may have been replaced meanwhile.
        std::iter::once(Key::Catalog)
            .chain(self.requested.iter().flat_map(|page_ref| page_ref.keys()))
            .collect()
    }

    /// Takes the values of [`CatalogReader::keys`], in their order, and returns the catalog if these were all.
    ///
    /// # Errors
    ///
    /// If the bytes are damaged, missing or of a later version.
    pub fn take(&mut self, values: Vec<Option<Bytes>>) -> Result<Option<StoredCatalog>, LayoutError> {
        let mut values = values.into_iter();
        let Some(root) = values.next().flatten() else { return Ok(Some(StoredCatalog::default())) };
        if self.known.root.as_ref() == Some(&root) {
            return Ok(Some(self.known.clone()));
        }
        for page_ref in std::mem::take(&mut self.requested) {
            let stored: Vec<Option<Bytes>> = page_ref.keys().map(|_| values.next().flatten()).collect();
            if let Some(stored) = stored.into_iter().collect::<Option<Vec<Bytes>>>() {
                self.new.insert(page_ref.checksum, (page_ref, page_ref.open(WHAT, &stored.concat())?));
            }
        }
        let payload = envelope::open(WHAT, &root)?;
        let mut cursor = Cursor::new(WHAT, &payload);
        let head = match envelope::version(&root) < FIRST_WITH_PAGES {
            true => Root::read_old(&mut cursor)?,
            false => Root::read(&mut cursor, envelope::version(&root))?,
        };
        cursor.finish()?;
        let is_same = self.root.replace(root.clone()).is_some_and(|known| known == root);
        let find = |page_ref: &PageRef| {
            let found =
                self.new.get(&page_ref.checksum).or_else(|| self.known.pages.get(&page_ref.checksum))?;
            (found.0 == *page_ref).then(|| found.clone())
        };
        let pages: Vec<Option<_>> = head.page_refs.iter().map(find).collect();
        if let Some(pages) = pages.iter().cloned().collect() {
            return head.complete(root, pages).map(Some);
        }
        let missing = head.page_refs.iter().zip(&pages).filter(|(_, page)| page.is_none());
        self.requested = missing.map(|(page_ref, _)| *page_ref).collect();
        // The root may have been read just before it changed, and its pages just after; but not twice.
        if is_same && std::mem::replace(&mut self.is_torn, true) {
            return Err(cursor.corrupt("a page is missing"));
        }
        self.is_torn &= is_same;
        Ok(None)
    }
}

/// The content of a root.
struct Root {
    catalog: Catalog,
    page_refs: Vec<PageRef>,
    /// The indexes among all tables that the pages of layout 3 have.
    old: Vec<usize>,
}

impl Root {
    fn read(cursor: &mut Cursor<'_>, version: u16) -> Result<Self, LayoutError> {
        let (mut catalog, page_refs) = (Catalog::read_head(cursor)?, read_list(cursor, PageRef::read)?);
        // Before layout 10, the root ends here.
        if !cursor.is_empty() {
            catalog.lifecycle = Lifecycle::read(cursor, version)?;
        }
        Ok(Self { catalog, page_refs, old: Vec::new() })
    }

    /// Reads a root of layout 1 to 3; from 3 on, large tables were stored separately.
    fn read_old(cursor: &mut Cursor<'_>) -> Result<Self, LayoutError> {
        let catalog = read_old_root(cursor)?;
        let apart = |cursor: &mut Cursor<'_>| {
            let page_ref = cursor.number(usize::MAX)?;
            let table = Some(TableId(cursor.number(u32::MAX)?));
            Ok((page_ref, PageRef { table, ..PageRef::read(cursor)? }))
        };
        let apart = if cursor.is_empty() { Vec::new() } else { read_list(cursor, apart)? };
        let (old, page_refs) = apart.into_iter().unzip();
        Ok(Self { catalog, page_refs, old })
    }

    /// Adds the content of the pages, which are in the order of their references.
    fn complete(self, root: Bytes, pages: Vec<(PageRef, Bytes)>) -> Result<StoredCatalog, LayoutError> {
        let (mut catalog, mut old) = (self.catalog, self.old.into_iter());
        for (_, page) in &pages {
            let mut cursor = Cursor::new(WHAT, page);
            match old.next() {
                Some(at) if at > catalog.tables.len() => {
                    return Err(cursor.corrupt("a table has no location"));
                }
                Some(at) => catalog.tables.insert(at, Arc::new(read_old_table(&mut cursor)?)),
                None => read_parts(&mut cursor, &mut catalog)?,
            }
            cursor.finish()?;
        }
        let order = pages.iter().map(|(page_ref, _)| *page_ref).collect();
        let pages = pages.into_iter().map(|(page_ref, page)| (page_ref.checksum, (page_ref, page))).collect();
        Ok(StoredCatalog { catalog: Arc::new(catalog), root: Some(root), order, pages: Arc::new(pages) })
    }
}

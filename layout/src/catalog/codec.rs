//! The bytes of the catalog's parts: datasets, tables, contigs, sources and views.

use std::sync::Arc;

use genomdb_genome::{
    Contig, Contigs,
    alignment::tag::{TagKey, TagType},
};

use super::{
    Catalog, Lifecycle, ReadGroupEntry, SourceSummary, TableEntry, TableKind, ViewEntry, people::PeoplePart,
};
use crate::{
    LayoutError,
    block::{TagColumn, put_tag_column, tag_column},
    cursor::{Cursor, put_bytes, put_varint},
    envelope,
    index::IndexSummary,
    key::{SourceId, TableId},
    rows::{put_schema, read_schema},
};

/// The sources of a table from which its list is allocated at once.
const MANY_SOURCES: usize = 512;

/// A part of a catalog. Contigs and sources belong to the table before them.
#[derive(Clone, Copy, Debug)]
pub(super) enum Part<'c> {
    Dataset(&'c str),
    Table(&'c TableEntry),
    Contigs(&'c [Contig]),
    Source(&'c SourceSummary, Option<&'c IndexSummary>),
    View(&'c ViewEntry),
    People(PeoplePart<'c>),
}

const DATASET: u8 = 0;
const TABLE: u8 = 1;
const CONTIGS: u8 = 2;
const SOURCE: u8 = 3;
const VIEW: u8 = 4;
const REFERENCE: u8 = 5;
const INDEX: u8 = 6;
const PEOPLE: u8 = 7;

impl Part<'_> {
    /// Appends the part.
    pub(super) fn put(self, out: &mut Vec<u8>) {
        match self {
            Self::Dataset(name) => {
                out.push(DATASET);
                put_bytes(out, name.as_bytes());
            }
            Self::Table(table) => {
                out.push(TABLE);
                put_table(out, table);
                if let Some(reference) = table.reference {
                    out.push(REFERENCE);
                    put_varint(out, reference.0.into());
                }
            }
            Self::Contigs(contigs) => {
                out.push(CONTIGS);
                put_list(out, contigs, put_contig);
            }
            Self::Source(source, index) => {
                out.push(SOURCE);
                put_source(out, source);
                if let Some(index) = index {
                    out.push(INDEX);
                    index.put(out);
                }
            }
            Self::View(view) => {
                out.push(VIEW);
                put_view(out, view);
            }
            Self::People(part) => {
                out.push(PEOPLE);
                part.put(out);
            }
        }
    }
}

/// Reads the next part, and adds it to a catalog.
fn read_part(cursor: &mut Cursor<'_>, catalog: &mut Catalog) -> Result<(), LayoutError> {
    let lost = cursor.corrupt("a part belongs to no table");
    match cursor.u8()? {
        DATASET => catalog.datasets.push(read_text(cursor)?),
        TABLE => catalog.tables.push(Arc::new(read_table(cursor)?)),
        CONTIGS => {
            let table = Arc::make_mut(catalog.tables.last_mut().ok_or(lost)?);
            table.contigs.extend_distinct(read_list(cursor, read_contig)?);
        }
        SOURCE => {
            let sources = &mut Arc::make_mut(catalog.tables.last_mut().ok_or(lost)?).sources;
            let source = read_source(cursor)?;
            if sources.len() == MANY_SOURCES {
                // The counter bounds the rest, and growing step by step would touch three times the memory.
                sources.reserve(catalog.next_source.saturating_sub(source.id.0).min(1 << 14) as usize);
            }
            sources.push(source);
        }
        REFERENCE => {
            let table = Arc::make_mut(catalog.tables.last_mut().ok_or(lost)?);
            table.reference = Some(TableId(cursor.number(u32::MAX)?));
        }
        INDEX => {
            let source = catalog.tables.last().and_then(|table| table.sources.last()).ok_or(lost)?.id;
            catalog.note_index(source, IndexSummary::read(cursor)?);
        }
        VIEW => catalog.views.push(read_view(cursor)?),
        PEOPLE => catalog.people_mut().read_part(cursor)?,
        _ => return Err(cursor.corrupt("a part is of an unknown kind")),
    }
    Ok(())
}

impl Catalog {
    /// Returns the whole catalog as one value, for a snapshot or a backup.
    pub fn to_bytes(&self) -> Vec<u8> {
        let (mut out, version) = (Vec::new(), self.layout_version());
        self.put_head(&mut out);
        self.lifecycle.put(&mut out, version);
        out.extend(super::page::pages(self).concat());
        envelope::seal_as(version, &out)
    }

    /// Reads such a value back.
    ///
    /// # Errors
    ///
    /// If the bytes are damaged or of a later version.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, LayoutError> {
        envelope::read("catalog", bytes, |cursor| {
            let mut catalog = Self::read_head(cursor)?;
            catalog.lifecycle = Lifecycle::read(cursor, envelope::version(bytes))?;
            read_parts(cursor, &mut catalog).map(|()| catalog)
        })
    }

    /// Writes the counters.
    pub(super) fn put_head(&self, out: &mut Vec<u8>) {
        [self.version, self.next_table.into(), self.next_source.into()]
            .into_iter()
            .for_each(|number| put_varint(out, number));
    }

    /// Reads the counters, as a catalog without parts and without history.
    pub(super) fn read_head(cursor: &mut Cursor<'_>) -> Result<Self, LayoutError> {
        let (version, next_table, next_source) =
            (cursor.varint()?, cursor.number(u32::MAX)?, cursor.number(u32::MAX)?);
        let lifecycle = Lifecycle::beginning_at(version);
        Ok(Self { version, next_table, next_source, datasets: Vec::new(), lifecycle, ..Self::default() })
    }
}

/// Reads all remaining parts.
pub(super) fn read_parts(cursor: &mut Cursor<'_>, catalog: &mut Catalog) -> Result<(), LayoutError> {
    while !cursor.is_empty() {
        read_part(cursor, catalog)?;
    }
    Ok(())
}

/// Writes tables with their contigs and sources.
pub(crate) fn put_tables(out: &mut Vec<u8>, tables: &[Arc<TableEntry>]) {
    let catalog = Catalog { tables: tables.to_vec(), datasets: Vec::new(), ..Catalog::default() };
    put_bytes(out, &super::page::pages(&catalog).concat());
}

pub(crate) fn read_tables(cursor: &mut Cursor<'_>) -> Result<Vec<Arc<TableEntry>>, LayoutError> {
    let mut catalog = Catalog::default();
    read_parts(&mut Cursor::new("list of tables", cursor.bytes()?), &mut catalog)?;
    Ok(catalog.tables)
}

/// Writes a table without its contigs and sources.
fn put_table(out: &mut Vec<u8>, table: &TableEntry) {
    put_varint(out, table.id.0.into());
    put_bytes(out, table.dataset.as_bytes());
    put_bytes(out, table.name.as_bytes());
    out.push(TableKind::ALL.iter().position(|kind| *kind == table.kind).map_or(0, |code| code as u8));
    let tags = table.tags.iter().flat_map(|(key, kinds)| kinds.iter().map(|kind| (*key, *kind)));
    let tags: Vec<(TagKey, TagType)> = tags.collect();
    put_list(out, &tags, |out, (key, kind)| {
        put_tag_column(out, TagColumn { key: *key, kind: *kind, occurrence: 0 });
    });
    if matches!(table.kind, TableKind::Rows | TableKind::Variants) {
        put_schema(out, &table.schema);
    }
}

fn read_table(cursor: &mut Cursor<'_>) -> Result<TableEntry, LayoutError> {
    let mut table = read_table_names(cursor)?;
    read_tags(cursor)?.into_iter().for_each(|(key, kind)| table.add_tag(key, kind));
    if matches!(table.kind, TableKind::Rows | TableKind::Variants) {
        table.schema = read_schema(cursor)?;
    }
    Ok(table)
}

fn read_table_names(cursor: &mut Cursor<'_>) -> Result<TableEntry, LayoutError> {
    let id = TableId(cursor.number(u32::MAX)?);
    let (dataset, name) = (read_text(cursor)?, read_text(cursor)?);
    let kind = TableKind::ALL.get(usize::from(cursor.u8()?)).copied();
    let kind = kind.ok_or_else(|| cursor.corrupt("a kind of table is unknown"))?;
    Ok(TableEntry::new(id, &dataset, &name, kind))
}

fn read_tags(cursor: &mut Cursor<'_>) -> Result<Vec<(TagKey, TagType)>, LayoutError> {
    read_list(cursor, |cursor| tag_column(cursor).map(|column| (column.key, column.kind)))
}

/// Reads the root of a catalog of layout 1 to 3, which held all tables, or all but those that were stored separately.
pub(super) fn read_old_root(cursor: &mut Cursor<'_>) -> Result<Catalog, LayoutError> {
    let head = Catalog::read_head(cursor)?;
    Ok(Catalog {
        datasets: read_list(cursor, |cursor| read_text(cursor))?,
        tables: read_list(cursor, |cursor| read_old_table(cursor).map(Arc::new))?,
        views: read_list(cursor, read_view)?,
        ..head
    })
}

/// Reads a table of layout 1 to 3, with its contigs and sources.
pub(super) fn read_old_table(cursor: &mut Cursor<'_>) -> Result<TableEntry, LayoutError> {
    let mut table = read_table_names(cursor)?;
    let contigs = read_list(cursor, read_contig)?;
    table.contigs = Contigs::new(contigs).map_err(|_| cursor.corrupt("a contig appears twice"))?;
    // The type that the table met first came last: at first they ascended, and a number has the plain name.
    read_tags(cursor)?.into_iter().rev().for_each(|(key, kind)| table.add_tag(key, kind));
    table.sources = read_list(cursor, read_source)?;
    if table.kind == TableKind::Rows {
        table.schema = read_schema(cursor)?;
    }
    Ok(table)
}

fn put_contig(out: &mut Vec<u8>, contig: &Contig) {
    put_bytes(out, contig.name.as_bytes());
    put_option(out, contig.length.as_ref(), |out, length| put_varint(out, *length));
    put_option(out, contig.md5.as_ref(), |out, md5| put_bytes(out, md5.as_bytes()));
}

fn read_contig(cursor: &mut Cursor<'_>) -> Result<Contig, LayoutError> {
    Ok(Contig {
        name: cursor.text()?.into(),
        length: read_option(cursor, |cursor| cursor.varint())?,
        md5: read_option(cursor, |cursor| Ok(cursor.text()?.into()))?,
    })
}

pub(crate) fn put_view(out: &mut Vec<u8>, view: &ViewEntry) {
    [&view.dataset, &view.name, &view.text].into_iter().for_each(|text| put_bytes(out, text.as_bytes()));
}

pub(crate) fn read_view(cursor: &mut Cursor<'_>) -> Result<ViewEntry, LayoutError> {
    Ok(ViewEntry { dataset: read_text(cursor)?, name: read_text(cursor)?, text: read_text(cursor)? })
}

pub(crate) fn put_source(out: &mut Vec<u8>, source: &SourceSummary) {
    put_varint(out, source.id.0.into());
    put_bytes(out, source.name.as_bytes());
    put_bytes(out, source.format.as_bytes());
    for number in [source.records, source.bytes, source.loaded_at_ms] {
        put_varint(out, number);
    }
    out.extend_from_slice(&source.checksum.to_le_bytes());
    put_varint(out, source.index_root_bytes.into());
    put_varint(out, source.entry_bytes.into());
    put_list(out, &source.samples, |out, sample| put_bytes(out, sample.as_bytes()));
    put_list(out, &source.read_groups, |out, group| {
        put_bytes(out, group.id.as_bytes());
        put_option(out, group.sample.as_ref(), |out, sample| put_bytes(out, sample.as_bytes()));
    });
}

pub(crate) fn read_source(cursor: &mut Cursor<'_>) -> Result<SourceSummary, LayoutError> {
    Ok(SourceSummary {
        id: SourceId(cursor.number(u32::MAX)?),
        name: read_text(cursor)?,
        format: read_text(cursor)?,
        records: cursor.number(1 << 48)?,
        bytes: cursor.number(1 << 60)?,
        loaded_at_ms: cursor.varint()?,
        checksum: u128::from_le_bytes(cursor.array()?),
        index_root_bytes: cursor.number(u32::MAX)?,
        entry_bytes: cursor.number(u32::MAX)?,
        samples: read_list(cursor, |cursor| read_text(cursor))?,
        read_groups: read_list(cursor, |cursor| {
            Ok(ReadGroupEntry {
                id: read_text(cursor)?,
                sample: read_option(cursor, |cursor| read_text(cursor))?,
            })
        })?,
    })
}

pub(crate) fn put_list<T>(out: &mut Vec<u8>, items: &[T], mut put: impl FnMut(&mut Vec<u8>, &T)) {
    put_varint(out, items.len() as u64);
    items.iter().for_each(|item| put(out, item));
}

/// Reads a list, each item of which takes a byte at least.
pub(crate) fn read_list<'a, T>(
    cursor: &mut Cursor<'a>,
    mut read: impl FnMut(&mut Cursor<'a>) -> Result<T, LayoutError>,
) -> Result<Vec<T>, LayoutError> {
    let count = cursor.count(1)?;
    // A damaged count must not allocate much.
    let mut items = Vec::with_capacity(count.min(1024));
    for _ in 0..count {
        items.push(read(cursor)?);
    }
    Ok(items)
}

fn put_option<T>(out: &mut Vec<u8>, item: Option<&T>, put: impl FnOnce(&mut Vec<u8>, &T)) {
    out.push(u8::from(item.is_some()));
    if let Some(item) = item {
        put(out, item);
    }
}

fn read_option<'a, T>(
    cursor: &mut Cursor<'a>,
    read: impl FnOnce(&mut Cursor<'a>) -> Result<T, LayoutError>,
) -> Result<Option<T>, LayoutError> {
    match cursor.u8()? {
        0 => Ok(None),
        1 => read(cursor).map(Some),
        _ => Err(cursor.corrupt("a choice is neither 0 nor 1")),
    }
}

pub(crate) fn read_text(cursor: &mut Cursor<'_>) -> Result<String, LayoutError> {
    cursor.text().map(str::to_owned)
}

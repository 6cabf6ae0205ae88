//! The stored form of the index of a source of rows: the number of rows of each block, the bytes of its pages, and
//! the zones of columns.

use super::{
    schema::COLUMNS_MAX,
    zones::{put_zones, read_zones},
};
use crate::{
    LayoutError,
    block::{BlockEntry, Column, ColumnGroup, PageDirectory},
    cursor::{Cursor, put_varint},
    envelope,
    index::IndexPage,
    page::ROWS_MAX,
};

const WHAT: &str = "chunk index";

/// Returns the stored bytes of the index of a source of rows, which is one page; [`crate::block::cut`] makes
/// values of them.
pub fn index_to_bytes(index: &IndexPage) -> Vec<u8> {
    envelope::seal_released(&payload(index))
}

/// As [`index_to_bytes`], for blocks [with typed pages](super::with_typed_pages).
#[doc(hidden)]
pub fn index_to_bytes_of_layout_20(index: &IndexPage) -> Vec<u8> {
    envelope::seal_as(envelope::WITH_TYPED_PAGES, &payload(index))
}

fn payload(index: &IndexPage) -> Vec<u8> {
    let mut out = Vec::new();
    put_varint(&mut out, index.len() as u64);
    put_varint(&mut out, index.directories().first().map_or(0, |block| block.pages().len()) as u64);
    for (number, block) in index.directories().iter().enumerate() {
        put_varint(&mut out, index.summary(number).map_or(0, |entry| entry.records).into());
        block.pages().iter().for_each(|page| put_varint(&mut out, page.length.into()));
    }
    put_zones(&mut out, index.zones());
    out
}

/// Reads the index of a source of rows back.
///
/// # Errors
///
/// If the bytes are damaged or of a later version.
pub fn index_from_bytes(bytes: &[u8]) -> Result<IndexPage, LayoutError> {
    let payload = envelope::open(WHAT, bytes)?;
    let mut cursor = Cursor::new(WHAT, &payload);
    let count = cursor.count(1)?;
    let columns: u16 = cursor.number(COLUMNS_MAX as u16)?;
    let mut blocks = Vec::new();
    for number in 0..u32::try_from(count).unwrap_or(u32::MAX) {
        let rows = cursor.number(ROWS_MAX as u32)?;
        let mut directory = PageDirectory::default();
        for index in 0..columns {
            directory.push(Column::Value(index), ColumnGroup::CHUNK, cursor.number(u32::MAX)?);
        }
        blocks.push(BlockEntry::of_rows(number, rows, directory));
    }
    // Before version 8 there were no zones.
    let zones = if cursor.is_empty() { Vec::new() } else { read_zones(&mut cursor, blocks.len())? };
    cursor.finish()?;
    Ok(IndexPage::new(blocks).with_column_zones(zones))
}

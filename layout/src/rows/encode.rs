//! Makes blocks of rows: each column a page of its own, the pages one after the other.

use arrow_array::RecordBatch;

use super::{array, typed, zones::zone};
use crate::{
    LayoutError,
    block::{self, BlockEntry, Column, ColumnGroup, EncodedBlock, PageDirectory},
    page::{self, Encoding, blob},
};

/// Rows of a block at most.
pub const CHUNK_ROWS_MAX: usize = 1 << 16;
/// Bytes of the columns of a block at most, before they are compressed.
pub const CHUNK_BYTES_MAX: usize = 256 << 20;

/// zstd's level: blocks are written once and read often, but a higher level takes much time and saves few
/// bytes.
const ZSTD_LEVEL: i32 = 3;

/// Makes block `number` of a source of the rows of a batch, whose schema [`super::check_schema`] let pass.
///
/// # Errors
///
/// If the rows are more than [`CHUNK_ROWS_MAX`] or take more than [`CHUNK_BYTES_MAX`]: fewer may fit.
pub fn encode_rows(batch: &RecordBatch, number: u32) -> Result<EncodedBlock, LayoutError> {
    let rows = batch.num_rows();
    if rows > CHUNK_ROWS_MAX {
        return Err(LayoutError::RecordTooLarge { bytes: rows, max: CHUNK_ROWS_MAX });
    }
    let (mut out, mut plain, mut total) = (Vec::new(), Vec::new(), 0);
    let (mut directory, mut zones) = (PageDirectory::default(), Vec::new());
    // `check_schema` lets no table have more columns than a u16 can number.
    for (index, column) in (0..).zip(batch.columns()) {
        plain.clear();
        array::encode(column, &mut plain)?;
        total += plain.len();
        if total > CHUNK_BYTES_MAX {
            return Err(LayoutError::RecordTooLarge { bytes: total, max: CHUNK_BYTES_MAX });
        }
        zones.extend(zone(index, column)?);
        let start = out.len();
        page::write(&mut out, Encoding::Array, rows, |out| blob::encode(&plain, ZSTD_LEVEL, out));
        // A page is far below 4 GiB, as the sum of all columns before compression is.
        directory.push(Column::Value(index), ColumnGroup::CHUNK, (out.len() - start) as u32);
    }
    let groups = vec![(ColumnGroup::CHUNK, block::cut(out.into()))];
    Ok(EncodedBlock {
        entry: BlockEntry::of_rows(number, rows as u32, directory),
        groups,
        tags_seen: Vec::new(),
        fields_seen: Vec::new(),
        zones,
    })
}

/// Returns a block of [`encode_rows`] with a typed page for each column of its `batch` that suits one. Its index needs
/// layout 20.
#[doc(hidden)]
pub fn with_typed_pages(block: &EncodedBlock, batch: &RecordBatch) -> EncodedBlock {
    let arrays =
        Vec::from_iter(block.groups.iter().flat_map(|(_, pieces)| pieces).map(|piece| &piece[..])).concat();
    let (rows, mut out, mut directory) = (batch.num_rows(), Vec::new(), PageDirectory::default());
    for (array, column) in block.entry.directory.pages().iter().zip(batch.columns()) {
        let (start, length, mut suits) = (out.len(), array.length as usize, false);
        page::write(&mut out, Encoding::Typed, rows, |out| suits = typed::encode(column, ZSTD_LEVEL, out));
        // Only zstd finds a long sequence of values that repeats. A quick read is worth two bits for each row.
        if !suits || out.len() - start > length + rows / 4 {
            out.truncate(start);
            out.extend_from_slice(
                arrays.get(array.offset as usize..).and_then(|rest| rest.get(..length)).unwrap_or_default(),
            );
        }
        directory.push(array.column, ColumnGroup::CHUNK, (out.len() - start) as u32);
    }
    EncodedBlock {
        entry: BlockEntry::of_rows(block.entry.number, rows as u32, directory),
        groups: vec![(ColumnGroup::CHUNK, block::cut(out.into()))],
        ..block.clone()
    }
}

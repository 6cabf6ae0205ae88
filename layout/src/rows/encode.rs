//! Makes blocks of rows: each column a page of its own, the pages one after the other.

use arrow_array::RecordBatch;

use super::{array, zones::zone};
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

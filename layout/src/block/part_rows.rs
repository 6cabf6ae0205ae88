//! Rows of a file that is read without loading it, in the form in which a scan takes them.

use arrow_array::RecordBatch;

use super::EncodedBlock;

/// The rows of a part of a file.
#[derive(Clone, Debug)]
pub enum PartRows {
    /// Records with coordinates: blocks of one contig each, with the columns that were requested.
    Blocks(Vec<EncodedBlock>),
    /// Rows without coordinates, with all of their columns.
    Batch(RecordBatch),
}

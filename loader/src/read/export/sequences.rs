//! Writes FASTA and FASTQ: of references, and of tables of rows.

use std::{cell::Cell, io::Write};

use arrow_array::RecordBatch;
use genomdb_formats::{put_assembly, put_sequences};
use genomdb_layout::{
    block::RowRanges,
    catalog::{SourceSummary, TableEntry},
};

use super::ExportError;
use crate::{CancelToken, LoadError, references::StoredSequence, stored::Stored};

/// Writes the sequences of a reference, one at a time.
pub(super) fn write_reference(
    stored: &Stored,
    table: &TableEntry,
    summary: &SourceSummary,
    output: &mut dyn Write,
) -> Result<(), ExportError> {
    let header = stored.entry(summary)?.header;
    let mut lines = header.split_inclusive(|&byte| byte == b'\n');
    // Two lines describe each sequence.
    while let (Some(name), Some(fields)) = (lines.next(), lines.next()) {
        let failure = Cell::new(None);
        let bases = |name: &str| {
            let sequence = StoredSequence::named(stored, table, summary, name);
            sequence.map_or(Ok(String::new()), |sequence| sequence.all()).unwrap_or_else(|error| {
                failure.set(Some(error));
                String::new()
            })
        };
        let mut text = Vec::new();
        put_assembly(&[name, fields].concat(), bases, &mut text);
        if let Some(error) = failure.into_inner() {
            return Err(error.into());
        }
        output.write_all(&text)?;
    }
    Ok(())
}

/// Writes the sequences of a table of rows.
pub(super) fn write_rows(
    stored: &Stored,
    table: &TableEntry,
    summary: &SourceSummary,
    cancel: &CancelToken,
    output: &mut dyn Write,
) -> Result<(), ExportError> {
    for entry in stored.index_of_rows(summary)?.entries() {
        cancel.check()?;
        let block = stored.block(entry)?;
        let rows = RowRanges::all(block.rows());
        let columns = (0..).zip(table.schema.fields()).map(|(index, field)| block.value(index, field, &rows));
        let columns = columns.collect::<Result<_, _>>().map_err(LoadError::Layout)?;
        let mut text = Vec::new();
        // The columns are those of the schema, as the block was read by it.
        if let Ok(batch) = RecordBatch::try_new(table.schema.clone(), columns) {
            put_sequences(&batch, &mut text);
        }
        output.write_all(&text)?;
    }
    Ok(())
}

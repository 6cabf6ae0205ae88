//! Writes FASTA and FASTQ: of references, and of tables of rows.

use std::io::Write;

use arrow_array::RecordBatch;
use genomdb_formats::{put_sequences, write_assembly};
use genomdb_layout::{
    block::RowRanges,
    catalog::{SourceSummary, TableEntry},
};

use super::ExportError;
use crate::{CancelToken, LoadError, references::StoredSequence, stored::Stored};

/// Writes the sequences of a reference.
pub(super) fn write_reference(
    stored: &Stored,
    table: &TableEntry,
    summary: &SourceSummary,
    output: &mut dyn Write,
) -> Result<(), ExportError> {
    let mut last: Option<(String, Option<StoredSequence>)> = None;
    let bases = |name: &str, range| {
        last.take_if(|(known, _)| known != name);
        let (_, sequence) = last
            .get_or_insert_with(|| (name.to_owned(), StoredSequence::named(stored, table, summary, name)));
        Ok(sequence.as_ref().map_or(Ok(String::new()), |sequence| sequence.read(&range))?)
    };
    write_assembly(&stored.entry(summary)?.header, bases, output)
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

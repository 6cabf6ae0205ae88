//! Makes record batches of the rows of a tabular file.

use std::{collections::BTreeMap, sync::Arc};

use arrow_array::{
    Array, ArrayRef, BooleanArray, Int64Array, NullArray, RecordBatch, StringArray,
    builder::{Int64Builder, StringBuilder},
};
use arrow_cast::{CastOptions, cast_with_options};
use arrow_schema::{ArrowError, DataType, Field, SchemaRef};
use arrow_select::filter::filter;

use super::{
    TabularColumn, TabularLayout,
    cell::{Meaning, is_missing},
    cells::Cells,
    parts::Parts,
    rows::Rows,
};
use crate::{FormatError, OpenOptions, RejectedRecord, Source, Tolerance, Workers, batches::with_only};

/// Reads the rows of a tabular file.
pub struct TabularReader {
    layout: TabularLayout,
    parts: Parts,
    /// The columns of the batches; those that are not read have the type Null.
    schema: SchemaRef,
    workers: Workers<Result<(RecordBatch, Vec<RejectedRecord>), FormatError>>,
    rejected: Vec<RejectedRecord>,
}

impl TabularReader {
    /// Opens a file of which `layout` is known.
    ///
    /// # Errors
    ///
    /// If it cannot be read.
    pub fn open(source: Source, options: &OpenOptions, layout: TabularLayout) -> Result<Self, FormatError> {
        // The first reading has found all warnings.
        let tolerance = Tolerance { strict: false, on_bad_record: layout.on_bad_record };
        let mut parts = Parts::open(source, (options, &layout.read), tolerance)?;
        parts.first.held = parts.first_row()?.filter(|_| !layout.has_names);
        Ok(Self {
            schema: Arc::clone(&layout.schema),
            layout,
            parts,
            workers: Workers::new(options.threads),
            rejected: Vec::new(),
        })
    }

    /// Reads only some columns, by their indexes; the others get the type Null. Call it before the first batch.
    pub fn read_only(&mut self, is_read: impl Fn(usize) -> bool) {
        self.schema = with_only(&self.schema, is_read);
    }

    /// Returns the form and the columns of the tabular file.
    pub fn layout(&self) -> &TabularLayout {
        &self.layout
    }

    /// Takes the rows that were rejected since the last call.
    pub fn take_rejected(&mut self) -> Vec<RejectedRecord> {
        std::mem::take(&mut self.rejected)
    }

    /// Returns how many bytes of the (compressed) file have been read so far.
    pub fn bytes_read(&self) -> u64 {
        self.parts.progress.bytes_read()
    }

    /// Returns the size of the (compressed) file, where it is known.
    pub fn bytes_total(&self) -> Option<u64> {
        self.parts.progress.bytes_total()
    }

    /// Returns the next rows; `None` at the end.
    ///
    /// # Errors
    ///
    /// If the file cannot be read, or a value does not fit its column.
    pub fn next_batch(&mut self) -> Result<Option<RecordBatch>, FormatError> {
        let (schema, own) = (Arc::clone(&self.schema), Arc::clone(&self.layout.schema));
        // A column of the type Null in the table is read, to refuse its values.
        let is_read = schema.fields().iter().zip(own.fields()).map(|(field, own)| field == own);
        let columns: Arc<[_]> = self
            .layout
            .columns
            .iter()
            .cloned()
            .zip(is_read)
            .map(|(column, is_read)| is_read.then_some(column))
            .collect();
        let read =
            move |mut rows: Rows| Ok((rows.batch(schema, &columns)?, rows.rejected.unwrap_or_default()));
        while let Some((batch, rejected)) = self.parts.read_next(&mut self.workers, read.clone())? {
            if batch.num_rows() + rejected.len() > 0 {
                self.rejected.extend(rejected);
                return Ok(Some(batch));
            }
        }
        Ok(None)
    }
}

impl Rows {
    fn batch(
        &mut self,
        schema: SchemaRef,
        columns: &[Option<TabularColumn>],
    ) -> Result<RecordBatch, FormatError> {
        let cells = self.cells()?;
        let (mut arrays, mut wrong) = (Vec::with_capacity(columns.len()), BTreeMap::new());
        for (field, column) in schema.fields().iter().zip(columns) {
            arrays.push(match column {
                Some(column) if let Some(integers) = column.integers(field, &cells) => Arc::new(integers),
                Some(column) => self.typed(field, &column.strings(&cells), &mut wrong)?,
                None => Arc::new(NullArray::new(cells.lines.len())),
            });
        }
        if !wrong.is_empty() {
            let strings: Vec<_> = columns.iter().flatten().map(|column| column.strings(&cells)).collect();
            let lines = cells.lines;
            self.reject(&strings, &lines, &wrong)?;
            let is_right =
                BooleanArray::from_iter((0..lines.len()).map(|row| Some(!wrong.contains_key(&row))));
            for column in &mut arrays {
                *column = filter(column, &is_right).map_err(|error| self.failed(&error))?;
            }
        }
        RecordBatch::try_new(schema, arrays).map_err(|error| self.failed(&error))
    }

    fn failed(&self, error: &ArrowError) -> FormatError {
        self.findings.wrong(error.to_string())
    }

    /// Reads strings as values of a column's type; notes why the others are none, by row.
    fn typed(
        &self,
        field: &Field,
        strings: &StringArray,
        wrong: &mut BTreeMap<usize, String>,
    ) -> Result<ArrayRef, FormatError> {
        let options = CastOptions { safe: true, ..CastOptions::default() };
        let values = cast_with_options(strings, field.data_type(), &options);
        let values = values.map_err(|error| self.failed(&error))?;
        if values.null_count() > strings.null_count() || !field.is_nullable() {
            let is_wrong =
                |row: &usize| values.is_null(*row) && (strings.is_valid(*row) || !field.is_nullable());
            for row in (0..strings.len()).filter(is_wrong) {
                let found = if strings.is_null(row) { "nothing" } else { strings.value(row) };
                let reason = || format!("{}: `{found}` is not a valid {}", field.name(), field.data_type());
                wrong.entry(row).or_insert_with(reason);
            }
        }
        Ok(values)
    }

    /// Rejects rows whose values do not fit their columns; the first is an error if none may be.
    fn reject(
        &mut self,
        strings: &[StringArray],
        lines: &[u64],
        wrong: &BTreeMap<usize, String>,
    ) -> Result<(), FormatError> {
        for (row, reason) in wrong {
            let line = lines.get(*row).copied().unwrap_or_default();
            let Some(rejected) = &mut self.rejected else {
                self.findings.at(line);
                return Err(self.findings.wrong(reason.clone()));
            };
            let cells =
                strings.iter().map(|strings| if strings.is_null(*row) { "" } else { strings.value(*row) });
            let text = cells.collect::<Vec<_>>().join("\t");
            rejected.push(RejectedRecord::from_row(line, reason.clone(), text));
        }
        Ok(())
    }
}

impl TabularColumn {
    /// Returns the values of a column of BIGINT, if every cell is an integer or has no value.
    fn integers(&self, field: &Field, cells: &Cells) -> Option<Int64Array> {
        if *field.data_type() != DataType::Int64 || !field.is_nullable() {
            return None;
        }
        let mut values = Int64Builder::with_capacity(cells.lines.len());
        for cell in cells.column(self.position?) {
            match cell.parse() {
                Ok(value) => values.append_value(value),
                Err(_) if self.has_value(cell) => return None,
                Err(_) => values.append_null(),
            }
        }
        Some(values.finish())
    }

    fn strings(&self, cells: &Cells) -> StringArray {
        let mut strings = StringBuilder::with_capacity(
            cells.lines.len(),
            cells.column(self.position.unwrap_or(usize::MAX)).take(16).map(str::len).sum::<usize>().min(4096)
                * cells.lines.len()
                / 12,
        );
        for cell in cells.column(self.position.unwrap_or(usize::MAX)) {
            match self.meaning {
                _ if !self.has_value(cell) => strings.append_null(),
                Meaning::DecimalComma => strings.append_value(cell.replace('.', "").replace(',', ".")),
                _ => strings.append_value(cell),
            }
        }
        strings.finish()
    }

    /// Tells whether a cell has a value: `NA` has one in a column of strings alone.
    fn has_value(&self, cell: &str) -> bool {
        !cell.is_empty() && (self.meaning == Meaning::Text || !is_missing(cell))
    }
}

//! Makes record batches of the rows of a sheet.

use std::{collections::BTreeMap, sync::Arc};

use arrow_array::{Array, ArrayRef, BooleanArray, RecordBatch, StringArray, builder::StringBuilder};
use arrow_cast::{CastOptions, cast_with_options};
use arrow_schema::{ArrowError, Field};
use arrow_select::filter::filter;

use super::{
    Sheet, SheetColumn,
    cell::{Meaning, is_missing},
    rows::{Row, Rows},
};
use crate::{
    FormatError, OpenOptions, SetAside, Source, Tolerance,
    batches::{BATCH_BYTES, BATCH_ROWS},
};

/// Reads the rows of a sheet.
pub struct SheetReader {
    sheet: Sheet,
    rows: Rows,
    row: Row,
}

impl SheetReader {
    /// Opens a file of which `sheet` is known.
    ///
    /// # Errors
    ///
    /// If it cannot be read.
    pub fn open(source: Source, options: &OpenOptions, sheet: Sheet) -> Result<Self, FormatError> {
        // The first reading has found all slips.
        let tolerance = Tolerance { strict: false, on_bad_record: sheet.on_bad_record };
        let (mut rows, mut row) = (Rows::open(source, (options, &sheet.read), tolerance)?, Row::default());
        if sheet.has_names {
            rows.next(&mut row)?;
        }
        Ok(Self { sheet, rows, row })
    }

    /// Returns the form and the columns of the sheet.
    pub fn sheet(&self) -> &Sheet {
        &self.sheet
    }

    /// Takes the rows that were set aside since the last call.
    pub fn take_set_aside(&mut self) -> Vec<SetAside> {
        self.rows.set_aside.as_mut().map(std::mem::take).unwrap_or_default()
    }

    /// Returns how many bytes of the (compressed) file have been read so far.
    pub fn bytes_read(&self) -> u64 {
        self.rows.progress.bytes_read()
    }

    /// Returns the size of the (compressed) file, where it is known.
    pub fn bytes_total(&self) -> Option<u64> {
        self.rows.progress.bytes_total()
    }

    /// Returns the next rows; `None` at the end.
    ///
    /// # Errors
    ///
    /// If the file cannot be read, or a value does not fit its column.
    pub fn next_batch(&mut self) -> Result<Option<RecordBatch>, FormatError> {
        let mut texts: Vec<StringBuilder> = self.sheet.columns.iter().map(|_| StringBuilder::new()).collect();
        let (mut lines, mut bytes) = (Vec::new(), 0);
        while lines.len() < BATCH_ROWS && bytes < BATCH_BYTES && self.rows.next(&mut self.row)? {
            for (column, texts) in self.sheet.columns.iter().zip(&mut texts) {
                let cell = column.place.and_then(|place| self.row.cells.get(place));
                let cell = cell.filter(|cell| column.has_value(cell));
                bytes += cell.map_or(0, String::len);
                match cell {
                    Some(cell) if column.meaning == Meaning::DecimalComma => {
                        let digits = cell.chars().filter(|sign| *sign != '.');
                        texts.append_value(String::from_iter(
                            digits.map(|sign| if sign == ',' { '.' } else { sign }),
                        ));
                    }
                    cell => texts.append_option(cell),
                }
            }
            lines.push(self.row.line);
        }
        if lines.is_empty() {
            return Ok(None);
        }
        let texts: Vec<StringArray> = texts.iter_mut().map(StringBuilder::finish).collect();
        let schema = Arc::clone(&self.sheet.schema);
        let (mut columns, mut wrong) = (Vec::with_capacity(texts.len()), BTreeMap::new());
        for (field, texts) in schema.fields().iter().zip(&texts) {
            columns.push(self.typed(field, texts, &mut wrong)?);
        }
        if !wrong.is_empty() {
            self.set_aside(&texts, &lines, &wrong)?;
            let is_right =
                BooleanArray::from_iter((0..lines.len()).map(|row| Some(!wrong.contains_key(&row))));
            for column in &mut columns {
                *column = filter(column, &is_right).map_err(|error| self.failed(&error))?;
            }
        }
        RecordBatch::try_new(schema, columns).map(Some).map_err(|error| self.failed(&error))
    }

    fn failed(&self, error: &ArrowError) -> FormatError {
        self.rows.findings.wrong(error.to_string())
    }

    /// Reads texts as values of a column's type; notes why the others are none, by row.
    fn typed(
        &self,
        field: &Field,
        texts: &StringArray,
        wrong: &mut BTreeMap<usize, String>,
    ) -> Result<ArrayRef, FormatError> {
        let options = CastOptions { safe: true, ..CastOptions::default() };
        let values = cast_with_options(texts, field.data_type(), &options);
        let values = values.map_err(|error| self.failed(&error))?;
        if values.null_count() > texts.null_count() || !field.is_nullable() {
            let is_wrong =
                |row: &usize| values.is_null(*row) && (texts.is_valid(*row) || !field.is_nullable());
            for row in (0..texts.len()).filter(is_wrong) {
                let found = if texts.is_null(row) { "nothing" } else { texts.value(row) };
                let reason = || format!("{}: `{found}` is not a valid {}", field.name(), field.data_type());
                wrong.entry(row).or_insert_with(reason);
            }
        }
        Ok(values)
    }

    /// Sets rows aside whose values do not fit their columns; the first is an error if none may be.
    fn set_aside(
        &mut self,
        texts: &[StringArray],
        lines: &[u64],
        wrong: &BTreeMap<usize, String>,
    ) -> Result<(), FormatError> {
        for (row, reason) in wrong {
            let line = lines.get(*row).copied().unwrap_or_default();
            let Some(set_aside) = &mut self.rows.set_aside else {
                self.rows.findings.at(line);
                return Err(self.rows.findings.wrong(reason.clone()));
            };
            let cells = texts.iter().map(|texts| if texts.is_null(*row) { "" } else { texts.value(*row) });
            let text = cells.collect::<Vec<_>>().join("\t");
            set_aside.push(SetAside::of_row(line, reason.clone(), text));
        }
        Ok(())
    }
}

impl SheetColumn {
    /// Tells whether a cell has a value: `NA` has one in a column of texts alone.
    fn has_value(&self, cell: &str) -> bool {
        !cell.is_empty() && (self.meaning == Meaning::Text || !is_missing(cell))
    }
}

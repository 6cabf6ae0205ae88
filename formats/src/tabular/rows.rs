//! The rows of a tabular file: without titles above them, and without what spreadsheets add around them.

use std::sync::Arc;

use super::{cells::Cells, gene_dates::is_gene_made_date, text::TextRows, workbook::Workbook};
use crate::{Fault, FormatError, RecordLocation, RejectedRecord, warning::Warnings};

/// A row, with a cell for each column.
#[derive(Clone, Debug, Default)]
pub(super) struct Row {
    /// The line on which it begins, from 1.
    pub(super) line: u64,
    /// The cells without blanks around them; one without a value is empty.
    pub(super) cells: Vec<String>,
    /// The number of cells that it has in the file.
    pub(super) length: usize,
    /// The columns in which a workbook has text that would change as a number, such as `1.10`.
    pub(super) strings: Vec<usize>,
}

/// Reads the rows of one part.
pub(super) struct Rows {
    pub(super) source: Option<RowSource>,
    /// A row that is read already, and comes before the others.
    pub(super) held: Option<Row>,
    /// The number of columns of most rows.
    pub(super) columns: usize,
    pub(super) findings: Findings,
    /// The delimiter of a text.
    pub(super) delimiter: Option<u8>,
    /// Whether the first row of the table has come.
    pub(super) has_begun: bool,
    /// The text that stands for NULL.
    pub(super) null: Option<String>,
    /// The rows that could not be read; `None` if such a row is an error.
    pub(super) rejected: Option<Vec<RejectedRecord>>,
}

/// The source of the unchanged rows.
pub(super) enum RowSource {
    Text(TextRows),
    Workbook(Workbook),
}

/// The errors of a tabular file, and its values that are read differently from how they appear.
pub(super) struct Findings {
    pub(super) file: Arc<str>,
    line: u64,
    pub(super) warnings: Warnings,
}

impl Findings {
    pub(super) fn new(file: Arc<str>, is_strict: bool) -> Self {
        Self { file, line: 1, warnings: Warnings::new(is_strict) }
    }

    /// Returns an error of the present line.
    pub(super) fn wrong(&self, reason: String) -> FormatError {
        FormatError::Sheet { file: Arc::clone(&self.file), line: self.line, reason }
    }

    /// Sets the line of the next findings.
    pub(super) fn at(&mut self, line: u64) {
        self.line = line;
        self.warnings.at(RecordLocation::Line(line));
    }

    /// Warns of a row that lacks cells.
    pub(super) fn check_length(&mut self, Row { length, cells, .. }: &Row) -> Result<(), FormatError> {
        let reason = || format!("it has {length} of {} columns; the others are NULL", cells.len());
        if *length < cells.len() { self.warn("short row", || Fault::new("row", reason())) } else { Ok(()) }
    }

    /// Counts what is read all the same; an error to a strict reader.
    pub(super) fn warn(
        &mut self,
        kind: &'static str,
        fault: impl FnOnce() -> Fault,
    ) -> Result<(), FormatError> {
        let warning = self.warnings.forgive(kind, fault);
        warning.map_err(|fault| self.wrong(fault.to_string()))
    }
}

impl Rows {
    /// Reads all rows that are left.
    pub(super) fn cells(&mut self) -> Result<Cells, FormatError> {
        if let (Some(RowSource::Text(text)), None) = (&mut self.source, &self.null)
            && let Some(cells) = text.plain_cells()
        {
            return Ok(cells);
        }
        let (mut cells, mut row) = (Cells::default(), Row::default());
        self.held.take().iter().for_each(|row| cells.push(row));
        while self.next(&mut row)? {
            cells.push(&row);
        }
        Ok(cells)
    }

    /// Reads the next row that has a value; returns false at the end. One that cannot be read is rejected if it
    /// may be.
    pub(super) fn next(&mut self, row: &mut Row) -> Result<bool, FormatError> {
        loop {
            match (self.read(row), &mut self.rejected) {
                (Err(FormatError::Sheet { line, reason, .. }), Some(rejected)) => {
                    rejected.push(RejectedRecord::from_row(line, reason, row.cells.join("\t")));
                }
                (read, _) => return read,
            }
        }
    }

    fn read(&mut self, row: &mut Row) -> Result<bool, FormatError> {
        let (columns, findings) = (self.columns, &mut self.findings);
        let mut has_skipped = false;
        loop {
            let is_more = match &mut self.source {
                Some(RowSource::Text(text)) => text.next(row, findings)?,
                Some(RowSource::Workbook(workbook)) => workbook.next(row),
                None => false,
            };
            if !is_more {
                return Ok(false);
            }
            findings.at(row.line);
            row.cells.iter_mut().try_for_each(|cell| trim(cell, findings))?;
            let filled = row.cells.iter().filter(|cell| !cell.is_empty()).count();
            let is_whole = self.has_begun && self.delimiter.is_some() && row.cells.len() == columns;
            has_skipped |= filled == 0 && is_whole && columns > 1;
            // `sep=;` is for spreadsheets; other rows without a value are what they add.
            if filled == 0 && !(is_whole && columns == 1) || (row.line == 1 && row.cells.concat() == "sep=") {
                continue;
            }
            if has_skipped {
                findings
                    .warnings
                    .note("empty row", || "a row without any value before this line is skipped".to_owned());
            }
            let length = row.cells.len();
            row.length = length;
            let is_comment = row.cells.first().is_some_and(|first| first.starts_with('#'));
            if !self.has_begun && (filled < columns.min(2) || (is_comment && length != columns)) {
                let title = || format!("`{}` precedes the columns, and is ignored", row.cells.concat());
                findings.warnings.note("title", title);
                continue;
            }
            let beyond = row.cells.iter().skip(columns).find(|cell| !cell.is_empty());
            if let Some(beyond) = beyond {
                let reason = format!("there are {columns} columns, and `{beyond}` follows them");
                return Err(findings.wrong(reason));
            }
            row.cells.resize(columns, String::new());
            if let Some(null) = &self.null {
                row.cells.iter_mut().filter(|cell| *cell == null).for_each(String::clear);
            }
            // A short first row may be a header above row names.
            if self.has_begun {
                findings.check_length(row)?;
            }
            if !std::mem::replace(&mut self.has_begun, true)
                && let Some(first) = row.cells.first_mut()
                && let Some(name) = first.strip_prefix('#')
            {
                // Many tools mark the line that has the names of the columns.
                *first = name.trim_start().to_owned();
            }
            return Ok(true);
        }
    }
}

/// Takes the blanks around a value away.
fn trim(cell: &mut String, findings: &mut Findings) -> Result<(), FormatError> {
    let trimmed = cell.trim();
    if is_gene_made_date(trimmed) {
        let reason = || format!("`{trimmed}` may be a gene whose name a spreadsheet took for a date");
        findings.warnings.note("dates", reason);
    }
    if trimmed.len() == cell.len() {
        return Ok(());
    }
    let trimmed = trimmed.to_owned();
    if !trimmed.is_empty() {
        findings
            .warn("blanks", || Fault::new("text", format!("whitespace around `{trimmed}` is ignored")))?;
    }
    *cell = trimmed;
    Ok(())
}

//! The rows of a workbook of Excel: those of a chosen sheet, or of the first visible one that has any.

use std::{
    io::{Cursor, Read},
    vec,
};

use calamine::{DataRef, Reader as _, SheetType, SheetVisible, Xlsx, XlsxError};

use super::rows::{Findings, Row};
use crate::{FormatError, source::Input};

/// The most bytes of a workbook when it is unpacked; all of it is held in memory.
const BYTES_MAX: u64 = 512 << 20;

/// The rows of a sheet.
pub(super) struct Workbook {
    rows: vec::IntoIter<Row>,
    columns: usize,
}

impl Workbook {
    /// Takes the next rows, if there are any.
    pub(super) fn cut(&mut self, count: usize) -> Option<Self> {
        let rows = Vec::from_iter(self.rows.by_ref().take(count));
        (!rows.is_empty()).then(|| Self { rows: rows.into_iter(), columns: self.columns })
    }

    /// Reads a workbook; returns the number of columns, too.
    pub(super) fn open(
        mut input: Input,
        sheet: Option<&str>,
        findings: &mut Findings,
    ) -> Result<(Self, usize), FormatError> {
        let mut bytes = Vec::new();
        let read = input.by_ref().take(BYTES_MAX).read_to_end(&mut bytes);
        read.map_err(|source| FormatError::Io { file: findings.file.clone(), source })?;
        let damaged = |reason: String| FormatError::Container {
            file: findings.file.clone(),
            place: "workbook",
            offset: None,
            reason,
        };
        if unpacked_bytes(&bytes).map_err(|error| damaged(error.to_string()))? > BYTES_MAX {
            let reason = format!("it takes more than {} MiB; save it as CSV", BYTES_MAX >> 20);
            return Err(damaged(reason));
        }
        let mut workbook = Xlsx::new(Cursor::new(bytes)).map_err(|error| damaged(error.to_string()))?;
        let read = match sheet {
            Some(name) if !workbook.sheet_names().iter().any(|known| known == name) => {
                let names = workbook.sheet_names().join(", ");
                return Err(damaged(format!("it has no sheet `{name}`; its sheets are {names}")));
            }
            Some(name) => rows_of(&mut workbook, name).map(|rows| (rows, name.to_owned(), Vec::new())),
            None => first_sheet(workbook),
        };
        let (rows, name, others) = read.map_err(|error| damaged(error.to_string()))?;
        if !others.is_empty() {
            let reason = || format!("`{name}` is read, and not the other sheets: {}", others.join(", "));
            findings.warnings.note("sheets", reason);
        }
        let columns = rows.iter().map(|row| row.cells.len()).max().unwrap_or(0);
        Ok((Self { rows: rows.into_iter(), columns }, columns))
    }

    /// Returns the next row; false at the end.
    pub(super) fn next(&mut self, row: &mut Row) -> bool {
        let Some(next) = self.rows.next() else { return false };
        *row = next;
        row.cells.resize(self.columns, String::new());
        true
    }
}

/// Returns the bytes of all files of an archive, as it states them.
fn unpacked_bytes(archive: &[u8]) -> zip::result::ZipResult<u64> {
    let mut archive = zip::ZipArchive::new(Cursor::new(archive))?;
    (0..archive.len()).map(|index| Ok(archive.by_index_raw(index)?.size())).sum()
}

/// Returns the rows of the first visible sheet that has any, its name, and the names of the others.
fn first_sheet(mut workbook: Xlsx<Cursor<Vec<u8>>>) -> Result<(Vec<Row>, String, Vec<String>), XlsxError> {
    let sheets = workbook.sheets_metadata().iter();
    let sheets =
        sheets.filter(|sheet| sheet.visible == SheetVisible::Visible && sheet.typ == SheetType::WorkSheet);
    let names: Vec<String> = sheets.map(|sheet| sheet.name.clone()).collect();
    let (mut rows, mut read, mut others) = (Vec::new(), String::new(), Vec::new());
    for name in names {
        if rows.is_empty() {
            rows = rows_of(&mut workbook, &name)?;
            read = name;
        } else if workbook.worksheet_cells_reader(&name)?.next_cell()?.is_some() {
            others.push(name);
        }
    }
    Ok((rows, read, others))
}

fn rows_of(workbook: &mut Xlsx<Cursor<Vec<u8>>>, sheet: &str) -> Result<Vec<Row>, XlsxError> {
    let mut cells = workbook.worksheet_cells_reader(sheet)?;
    let mut rows: Vec<Row> = Vec::new();
    while let Some(cell) = cells.next_cell()? {
        let (row, column) = cell.get_position();
        let text = text(cell.get_value());
        if text.is_empty() {
            continue;
        }
        let line = u64::from(row) + 1;
        if rows.last().is_none_or(|last| last.line != line) {
            rows.push(Row { line, ..Row::default() });
        }
        if let Some(Row { cells, strings, .. }) = rows.last_mut() {
            let is_string = matches!(cell.get_value(), DataRef::String(_) | DataRef::SharedString(_));
            if is_string && changes_as_number(&text) {
                strings.push(column as usize);
            }
            // A sheet has at most 16,384 columns.
            cells.resize(cells.len().max(column as usize + 1), String::new());
            if let Some(cell) = cells.get_mut(column as usize) {
                *cell = text;
            }
        }
    }
    Ok(rows)
}

/// Whether a text is a number that would be written otherwise, such as `1.10`.
fn changes_as_number(text: &str) -> bool {
    let written = text.parse::<i64>().map(|number| number.to_string()).ok();
    let written = written.or_else(|| {
        text.parse::<f64>().ok().filter(|number| number.is_finite()).map(|number| number.to_string())
    });
    written.is_some_and(|written| written != text)
}

/// Returns the text that a value has in a CSV; an error of a formula is no value.
fn text(value: &DataRef<'_>) -> String {
    match value {
        DataRef::Int(number) => number.to_string(),
        DataRef::Float(number) => number.to_string(),
        DataRef::String(text) | DataRef::DateTimeIso(text) | DataRef::DurationIso(text) => text.clone(),
        DataRef::SharedString(text) => (*text).to_owned(),
        DataRef::Bool(truth) => truth.to_string(),
        DataRef::DateTime(time) if time.is_datetime() => {
            let (year, month, day, hour, minute, second, _) = time.to_ymd_hms_milli();
            match (hour, minute, second) {
                // A time of day has no date.
                _ if (0.0..1.0).contains(&time.as_f64()) => format!("{hour:02}:{minute:02}:{second:02}"),
                (0, 0, 0) => format!("{year:04}-{month:02}-{day:02}"),
                _ => format!("{year:04}-{month:02}-{day:02}T{hour:02}:{minute:02}:{second:02}"),
            }
        }
        DataRef::DateTime(duration) => duration.as_f64().to_string(),
        DataRef::Error(_) => "#N/A".to_owned(),
        DataRef::Empty => String::new(),
    }
}

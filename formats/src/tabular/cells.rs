//! The cells of some rows, in one text.

use super::{Dialect, gene_dates::is_gene_made_date, rows::Row};

/// Rows with a cell for each column.
#[derive(Debug, Default)]
pub(super) struct Cells {
    text: String,
    /// The start and the end of each cell, row by row.
    bounds: Vec<[usize; 2]>,
    /// The line of each row.
    pub(super) lines: Vec<u64>,
    /// As [`Row::strings`], of all rows.
    pub(super) strings: Vec<usize>,
}

impl Cells {
    /// Divides whole lines, which follow so many `before` them, without the CSV reader. Gives the bytes back if a row
    /// needs more than that, or may cause a warning.
    pub(super) fn from_plain(bytes: Vec<u8>, before: u64, dialect: Dialect) -> Result<Self, Vec<u8>> {
        let text = String::from_utf8(bytes).map_err(|error| error.into_bytes())?;
        let Some(bounds) = plain_bounds(&text, dialect) else { return Err(text.into_bytes()) };
        let lines = (before + 1..).take(bounds.len() / dialect.columns).collect();
        Ok(Self { text, bounds, lines, strings: Vec::new() })
    }

    pub(super) fn push(&mut self, row: &Row) {
        for cell in &row.cells {
            self.bounds.push([self.text.len(), self.text.len() + cell.len()]);
            self.text.push_str(cell);
        }
        self.lines.push(row.line);
        self.strings.extend(&row.strings);
    }

    /// Returns the cells of each row.
    pub(super) fn rows(&self) -> impl Iterator<Item = impl Iterator<Item = &str>> {
        self.bounds_of_rows().map(|row| row.iter().map(|bounds| self.cell(bounds)))
    }

    /// Returns the cell of each row in a column; empty ones for a column that the rows lack.
    pub(super) fn column(&self, index: usize) -> impl Iterator<Item = &str> {
        self.bounds_of_rows().map(move |row| row.get(index).map_or("", |bounds| self.cell(bounds)))
    }

    fn bounds_of_rows(&self) -> impl Iterator<Item = &[[usize; 2]]> {
        self.bounds.chunks_exact(self.bounds.len().checked_div(self.lines.len()).unwrap_or(0).max(1))
    }

    #[inline]
    fn cell(&self, [start, end]: &[usize; 2]) -> &str {
        self.text.get(*start..*end).unwrap_or_default()
    }
}

/// Whether no cell of some lines has quotes, white space, or a hyphen as in `1-Mar` and `Mar-1`.
#[multiversion::multiversion(targets("x86_64+avx2"))]
fn is_bare(bytes: &[u8], delimiter: u8) -> bool {
    let mut is_bare = true;
    for (&byte, &next) in bytes.iter().zip(bytes.get(1..).unwrap_or_default()) {
        let is_date = (byte == b'-') & next.is_ascii_uppercase() | byte.is_ascii_lowercase() & (next == b'-');
        is_bare &=
            (byte.is_ascii_graphic() | (byte == delimiter) | (byte == b'\n')) & (byte != b'"') & !is_date;
    }
    is_bare
}

fn plain_bounds(
    text: &str,
    Dialect { delimiter, line_end, columns, .. }: Dialect,
) -> Option<Vec<[usize; 2]>> {
    let bytes = Some(text.as_bytes()).filter(|bytes| line_end == b'\n' && bytes.ends_with(b"\n"))?;
    let (mut bounds, mut next) = (Vec::with_capacity(bytes.len() / 8), 0);
    if is_bare(bytes, delimiter) {
        for end in genomdb_kernels::positions(bytes, [delimiter, line_end]) {
            bounds.push([std::mem::replace(&mut next, end + 1), end]);
        }
        let is_row = |cells: &[[usize; 2]]| {
            cells.first().zip(cells.last()).is_some_and(|([start, _], [_, end])| {
                bytes.get(*end) == Some(&line_end) && end - start >= columns
            })
        };
        let are_rows = memchr::memchr_iter(line_end, bytes).count() * columns == bounds.len()
            && bounds.chunks(columns).all(is_row);
        return are_rows.then_some(bounds);
    }
    let (mut cells_of_row, mut has_value, mut quotes) = (0, false, 0);
    for mut end in genomdb_kernels::positions(bytes, [delimiter, line_end]) {
        let mut start = std::mem::replace(&mut next, end + 1);
        let is_last = bytes.get(end) == Some(&line_end);
        end -= usize::from(is_last && bytes.get(start..end)?.last() == Some(&b'\r'));
        if let [b'"', .., b'"'] = bytes.get(start..end)? {
            (start, end, quotes) = (start + 1, end - 1, quotes + 2);
        }
        let is_tight = |offset: usize| bytes.get(offset).is_some_and(u8::is_ascii_graphic);
        // A date has a month at one end.
        let is_sequence_character = |offset: usize| bytes.get(offset).is_some_and(|byte| *byte > b'9');
        let last = end.saturating_sub(1);
        let is_suspect = !is_tight(start)
            | !is_tight(last)
            | (matches!(end - start, 5 | 6) & (is_sequence_character(start) | is_sequence_character(last)));
        if is_suspect
            && text
                .get(start..end)
                .is_none_or(|cell| cell.trim().len() < cell.len() || is_gene_made_date(cell))
        {
            return None;
        }
        bounds.push([start, end]);
        (cells_of_row, has_value) = (cells_of_row + 1, has_value | (start < end));
        if is_last && (std::mem::take(&mut cells_of_row) != columns || !std::mem::take(&mut has_value)) {
            return None;
        }
    }
    (memchr::memchr_iter(b'"', bytes).count() == quotes).then_some(bounds)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn plain_rows_are_those_of_the_csv_reader(text in "((([a-zä]{1,30}|\"[a-z,\"\n]{0,2}\"| ?),){2}(x|\"y\"|,|)\r?\n){1,4}") {
            let dialect = Dialect::detect(b"a,b,c\n1,2,3\n").unwrap();
            let Ok(cells) = Cells::from_plain(text.clone().into_bytes(), 0, dialect) else { return Ok(()) };
            let rows: Vec<_> = dialect.reader(text.as_bytes()).records().map(Result::unwrap).collect();
            for index in 0..4 {
                prop_assert!(cells.column(index).eq(rows.iter().map(|row| row.get(index).unwrap_or_default().trim())));
            }
        }
    }
}

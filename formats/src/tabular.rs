//! Tabular files: tables of text whose cells a character divides, as spreadsheets, R and pandas save them.
//!
//! No tabular file says what its columns hold, so a [`TabularLayout`] is found by reading all of it; a [`TabularReader`] then makes
//! record batches of its rows. A value of a text column stays as it was, but for blanks around it.

mod cell;
mod cells;
mod dialect;
mod gene_dates;
mod lines;
mod list;
mod parts;
mod reader;
mod rows;
mod text;
mod workbook;

use std::{collections::HashSet, sync::Arc};

use arrow_schema::{DataType, Field, Schema, SchemaRef};

pub(crate) use self::dialect::Dialect;
pub use self::reader::TabularReader;
use self::{
    cell::{Column, Meaning},
    parts::Parts,
    rows::{Findings, Row, Rows},
};
use crate::{
    Fault, Format, FormatError, FormatWarning, OnBadRecord, OpenOptions, ReadOptions, Source, Tolerance,
    Workers, batches::widened, warning::Warnings,
};

/// The form and the columns of a tabular file.
#[derive(Debug)]
pub struct TabularLayout {
    format: Format,
    /// Whether the first row has the names of the columns.
    has_names: bool,
    columns: Vec<TabularColumn>,
    schema: SchemaRef,
    /// The schema, with wider types where the table's cannot hold the values.
    widened: SchemaRef,
    warnings: Warnings,
    on_bad_record: OnBadRecord,
    read: ReadOptions,
}

/// A column of the record batches.
#[derive(Clone, Debug)]
struct TabularColumn {
    /// Its index in the rows; `None` if the tabular file lacks it.
    position: Option<usize>,
    meaning: Meaning,
}

impl TabularLayout {
    /// Reads a tabular file to its end; `table` has the columns that take its rows.
    ///
    /// # Errors
    ///
    /// If it cannot be read or is no tabular file, if nothing tells whether its first row has names or values, or if its
    /// columns are not those of the table.
    pub fn with_options(
        source: Source,
        (options, read): (&OpenOptions, ReadOptions),
        tolerance: Tolerance,
        table: Option<&SchemaRef>,
    ) -> Result<Self, FormatError> {
        let mut parts = Parts::open(source, (options, &read), tolerance)?;
        let mut first =
            parts.first_row()?.ok_or_else(|| parts.first.findings.wrong("it has no rows".into()))?;
        let mut columns = survey(&mut parts, &first, options.threads)?;
        let Parts { format, has_names: is_named, first: Rows { delimiter, mut findings, .. }, .. } = parts;
        // Spreadsheets add columns at the end that have nothing.
        let is_empty = |(column, name): (&Column, &String)| column.is_empty() && name.is_empty();
        let used = columns.iter().zip(&first.cells).rposition(|column| !is_empty(column));
        columns.truncate(used.map_or(0, |last| last + 1));
        let pedigree = pedigree_names(&findings.file, &first).filter(|_| read.header != Some(true));
        if pedigree.is_some() {
            columns.iter_mut().take(4).for_each(Column::make_text);
        }
        let header = read.header.or(is_named.then_some(true)).or(pedigree.as_ref().map(|_| false));
        findings.at(first.line);
        let has_row_names = name_row_names(&mut first, &columns, header);
        if has_row_names {
            let reason =
                || format!("the header has one name too few, as from R; the row names are `{}`", numbered(0));
            findings.warnings.note("row names", reason);
        } else {
            findings.check_length(&first)?;
        }
        let has_names = header.or(has_row_names.then_some(true)).or_else(|| match table {
            None => is_header(&first, &columns, &mut findings),
            Some(table) => {
                Some(names_columns(&first, table) || is_header(&first, &columns, &mut findings) == Some(true))
            }
        });
        let has_names = has_names.ok_or_else(|| findings.wrong(ambiguous(&first)))?;
        let named = first.cells.iter().filter(|name| !name.is_empty()).count();
        if has_names && named * 2 <= columns.len() && header.is_none() {
            let reason =
                format!("it names only {named} of {} columns; are the names further down?", columns.len());
            return Err(findings.wrong(reason));
        }
        if !has_names {
            add(&first, &mut columns);
        }
        let names = has_names
            .then_some(first)
            .or(pedigree.filter(|own| table.is_none_or(|table| names_columns(own, table))));
        let found = meanings(&columns, names.as_ref(), delimiter, &mut findings)?;
        let (read_columns, schema) = match table {
            None => own_columns(&found, names.as_ref(), &mut findings)?,
            Some(table) => (columns_of(table, &found, names.as_ref(), &findings)?, Arc::clone(table)),
        };
        let on_bad_record = tolerance.on_bad_record;
        let own = read_columns.iter().map(|column| {
            let own = columns.get(column.position?).filter(|own| own.has_value)?;
            Some((own, *found.get(column.position?)?))
        });
        let widened = widened_by(&schema, &own.collect::<Vec<_>>(), table.is_none(), &mut findings);
        let columns = read_columns;
        Ok(Self {
            format,
            has_names,
            columns,
            schema,
            widened,
            warnings: findings.warnings,
            on_bad_record,
            read,
        })
    }

    /// Returns the columns of the record batches.
    pub fn schema(&self) -> &SchemaRef {
        &self.schema
    }

    /// Returns the columns of the table, with wider types where its own cannot hold the values of this file. Without a
    /// table, a column without values is of the type Null.
    pub fn widened_schema(&self) -> &SchemaRef {
        &self.widened
    }

    /// Returns whether the file has a column of the record batches.
    pub fn has_column(&self, index: usize) -> bool {
        self.columns.get(index).is_some_and(|column| column.position.is_some())
    }

    /// Returns the format of the file.
    pub fn format(&self) -> Format {
        self.format
    }

    /// Returns what is read otherwise than it appears in the tabular file, one entry for each kind.
    pub fn warnings(&self) -> &[FormatWarning] {
        self.warnings.all()
    }
}

/// Returns a schema that also holds the values of a tabular file, whose columns are `None` where it has none. These are of
/// the type Null if the schema `is_own`, so that another file decides.
fn widened_by(
    schema: &Schema,
    own: &[Option<(&Column, Meaning)>],
    is_own: bool,
    findings: &mut Findings,
) -> SchemaRef {
    let numbers = widened(schema, own.iter().map(|own| Some((*own)?.1.data_type())));
    let fields = numbers.fields().iter().zip(own).map(|(field, own)| match own {
        None if is_own => Arc::new(Field::clone(field).with_data_type(DataType::Null)),
        Some((column, Meaning::Text)) if field.data_type().is_numeric() => {
            if let Some(value) = &column.padded {
                let reason = || {
                    format!(
                        "{}: `{value}` loses its leading zeros in the table's column of numbers",
                        field.name()
                    )
                };
                findings.warnings.note("leading zeros", reason);
            }
            Arc::new(Field::clone(field).with_data_type(DataType::Utf8))
        }
        _ => Arc::clone(field),
    });
    Arc::new(Schema::new_with_metadata(fields.collect::<Vec<_>>(), schema.metadata().clone()))
}

/// Reads the rows after the `first`. The second reading hands out those that are rejected.
fn survey(parts: &mut Parts, first: &Row, threads: usize) -> Result<Vec<Column>, FormatError> {
    let read = |mut rows: Rows, mut columns: Vec<Column>| {
        let cells = rows.cells()?;
        for row in cells.rows() {
            row.zip(&mut columns).for_each(|(cell, column)| column.add(cell));
        }
        cells
            .strings
            .iter()
            .for_each(|index| columns.get_mut(*index).into_iter().for_each(Column::make_text));
        Ok::<_, FormatError>((columns, rows.findings.warnings))
    };
    let columns = vec![Column::default(); first.cells.len()];
    let Some(rows) = parts.next()? else { return Ok(columns) };
    let ((mut columns, warnings), mut workers) = (read(rows, columns)?, Workers::new(threads));
    parts.first.findings.warnings.add(warnings, 0);
    // Above row names, each name is one column further left.
    let shift = usize::from(first.cells.last().is_some_and(String::is_empty));
    let names = |index: usize| first.cells.get(index.saturating_sub(shift)..=index).unwrap_or_default();
    let later: Arc<[_]> =
        columns.iter().enumerate().map(|(index, own)| own.for_later_part(names(index))).collect();
    let read = move |rows| read(rows, later.to_vec());
    while let Some((later, warnings)) = parts.read_next(&mut workers, read.clone())? {
        columns.iter_mut().zip(later).for_each(|(column, later)| column.merge(later));
        parts.first.findings.warnings.add(warnings, 0);
    }
    Ok(columns)
}

/// Adds a row to what is known of the columns.
fn add(row: &Row, columns: &mut [Column]) {
    row.cells.iter().zip(&mut *columns).for_each(|(cell, column)| column.add(cell));
    for index in &row.strings {
        columns.get_mut(*index).into_iter().for_each(Column::make_text);
    }
}

/// Moves a header that lacks one name to the last columns, as R and pandas read it; returns whether it is one.
fn name_row_names(first: &mut Row, columns: &[Column], header: Option<bool>) -> bool {
    if first.length + 1 != columns.len() {
        return false;
    }
    let mut moved = first.clone();
    moved.cells.insert(0, String::new());
    let is_header = header.unwrap_or_else(|| {
        has_names(&moved, columns) == Some(true) && has_names(first, columns) != Some(false)
    });
    if is_header {
        *first = moved;
    }
    is_header
}

/// Returns the names for the columns of a `.ped` or `.fam` file, unless its first row has some.
fn pedigree_names(file: &str, first: &Row) -> Option<Row> {
    let is_sex = |cell: &String| {
        cell.len() <= 2 || ["male", "female", "other", "unknown"].contains(&&*cell.to_lowercase())
    };
    let is_pedigree =
        matches!(&*crate::detect::extension(file), "ped" | "fam") && first.cells.get(4).is_some_and(is_sex);
    let names =
        ["family", "sample", "father", "mother", "sex", "phenotype"].into_iter().take(first.cells.len());
    is_pedigree.then(|| Row { cells: names.map(str::to_owned).collect(), ..first.clone() })
}

/// Tells whether each cell is the name of a column of a table.
fn names_columns(first: &Row, table: &Schema) -> bool {
    first.cells.iter().all(|name| name.is_empty() || find(table, name).is_some())
}

/// Finds a column by its name, whose case counts only if there are several.
fn find(table: &Schema, name: &str) -> Option<usize> {
    let fields = table.fields();
    let exact = fields.iter().position(|field| field.name() == name);
    exact.or_else(|| fields.iter().position(|field| field.name().eq_ignore_ascii_case(name)))
}

/// Tells whether the first row has the names of the columns; `None` if it may have values as well.
fn has_names(first: &Row, columns: &[Column]) -> Option<bool> {
    let cells = first.cells.iter().zip(columns).filter(|(cell, _)| !cell.is_empty());
    let alike: Vec<bool> = cells.filter_map(|(cell, column)| column.is_like(cell)).collect();
    match (alike.contains(&true), alike.contains(&false)) {
        (true, false) => Some(false),
        (false, true) => Some(true),
        _ => None,
    }
}

/// As [`has_names`], but a list of one column keeps a first line that merely differs from the others.
fn is_header(first: &Row, columns: &[Column], findings: &mut Findings) -> Option<bool> {
    let by_shapes = has_names(first, columns);
    let ([line, ..], [column], None | Some(true)) = (&first.cells[..], columns, by_shapes) else {
        return by_shapes;
    };
    let is_text = column.is_empty() || column.meaning().is_ok_and(|own| own == Meaning::Text);
    match list::FirstLine::new(line, !is_text) {
        list::FirstLine::Name => Some(true),
        list::FirstLine::Entry => Some(false),
        list::FirstLine::Unclear => by_shapes.inspect(|_| {
            let reason = || {
                format!("`{line}` is taken for the name of the column; HEADER FALSE (--header no) keeps it")
            };
            findings.warnings.note("header", reason);
        }),
    }
}

fn ambiguous(first: &Row) -> String {
    let cells = first.cells.join(", ");
    format!(
        "`{cells}` may be the names of the columns or values; HEADER TRUE or FALSE (--header yes or no) says which"
    )
}

/// Returns the meaning of each column, and notes what is read as no value.
fn meanings(
    columns: &[Column],
    names: Option<&Row>,
    delimiter: Option<u8>,
    findings: &mut Findings,
) -> Result<Vec<Meaning>, FormatError> {
    let has_decimal_commas = columns.iter().any(|column| column.meaning() == Ok(Meaning::DecimalComma));
    let has_decimal_points = columns.iter().any(Column::has_decimal_point);
    let mut meanings = Vec::with_capacity(columns.len());
    for (position, column) in columns.iter().enumerate() {
        let name = || {
            names.and_then(|names| names.cells.get(position)).cloned().unwrap_or_else(|| numbered(position))
        };
        let meaning = match column.meaning() {
            Ok(Meaning::Text) => {
                if let Some(value) = column.with_thousands() {
                    let reason = || {
                        format!("{}: `{value}` has thousands separators, so it is read as a string", name())
                    };
                    findings.warnings.note("thousands", reason);
                }
                if let Some(value) = column.long_integer() {
                    let reason = || {
                        format!("{}: `{value}` has more than 18 digits, so it is read as a string", name())
                    };
                    findings.warnings.note("long integers", reason);
                }
                Meaning::Text
            }
            Ok(Meaning::Decimal)
                if has_decimal_commas
                    && !column.has_decimal_point()
                    && let Some(value) = column.with_thousands() =>
            {
                // Spreadsheets with decimal commas write semicolons. Elsewhere, `10,5` may be a list, such as AD.
                let (meaning, role) = match delimiter {
                    Some(b';') if !has_decimal_points => {
                        (Meaning::DecimalComma, "a thousands separator, since")
                    }
                    _ => (Meaning::Decimal, "a decimal point, although"),
                };
                let reason = || {
                    format!(
                        "{}: the point of `{value}` is read as {role} the file has decimal commas",
                        name()
                    )
                };
                findings.warnings.note("points", reason);
                meaning
            }
            Ok(meaning) => meaning,
            Err(meaning) => {
                findings.warn("thousands", || {
                    Fault::new(
                        name(),
                        "its commas may be thousands or decimal separators, so it is read as a string",
                    )
                })?;
                meaning
            }
        };
        if let Some(missing) = column.missing.as_ref().filter(|_| meaning != Meaning::Text) {
            findings
                .warnings
                .note("missing", || format!("{}: `{missing}` in this column is read as NULL", name()));
        }
        if let Some(value) = column.out_of_range.as_ref().filter(|_| meaning != Meaning::Text) {
            let reason = || format!("`{value}` is beyond the range of DOUBLE, and is read as 0 or infinity");
            findings.warn("range", || Fault::new(name(), reason()))?;
        }
        meanings.push(meaning);
    }
    Ok(meanings)
}

fn numbered(position: usize) -> String {
    format!("column{}", position + 1)
}

/// Returns the columns as the tabular file has them, and their schema.
fn own_columns(
    meanings: &[Meaning],
    names: Option<&Row>,
    findings: &mut Findings,
) -> Result<(Vec<TabularColumn>, SchemaRef), FormatError> {
    let (mut fields, mut taken) = (Vec::with_capacity(meanings.len()), HashSet::new());
    for (position, meaning) in meanings.iter().enumerate() {
        let named = names.and_then(|names| names.cells.get(position)).filter(|name| !name.is_empty());
        let name = named.cloned().unwrap_or_else(|| numbered(position));
        let mut free =
            std::iter::once(name.clone()).chain((2_u64..).map(|number| format!("{name}_{number}")));
        let free = free.find(|name| taken.insert(name.clone())).unwrap_or_default();
        if free != name {
            findings.warn("names", || {
                Fault::new(name, format!("several columns have this name; one is `{free}` now"))
            })?;
        }
        fields.push(Field::new(free, meaning.data_type(), true));
    }
    let columns = meanings
        .iter()
        .enumerate()
        .map(|(position, meaning)| TabularColumn { position: Some(position), meaning: *meaning });
    Ok((columns.collect(), Arc::new(Schema::new(fields))))
}

/// Finds the columns of a table in a tabular file: by their names, or in their order if the tabular file has none.
fn columns_of(
    table: &Schema,
    meanings: &[Meaning],
    names: Option<&Row>,
    findings: &Findings,
) -> Result<Vec<TabularColumn>, FormatError> {
    let mut indexes = vec![None; table.fields().len()];
    for position in 0..meanings.len() {
        let name = names.and_then(|names| names.cells.get(position));
        let column = match name {
            Some(name) if name.is_empty() => find(table, &numbered(position)),
            Some(name) => find(table, name),
            None => Some(position).filter(|position| *position < indexes.len()),
        };
        let free = column.and_then(|column| indexes.get_mut(column)).filter(|known| known.is_none());
        let unknown = || match name {
            Some(name) => format!("the table has no column `{name}`, or the file has two"),
            None => format!("it has {} columns, the table {}", meanings.len(), table.fields().len()),
        };
        *free.ok_or_else(|| findings.wrong(unknown()))? = Some(position);
    }
    let column = |(position, field): (Option<usize>, &Arc<Field>)| {
        let found = position.and_then(|position| meanings.get(position)).copied().unwrap_or(Meaning::Text);
        let is_text = matches!(field.data_type(), DataType::Utf8 | DataType::LargeUtf8 | DataType::Utf8View);
        // A text stays as it is, whatever it may mean; of other types, only the mark of fractions matters.
        let meaning = match found {
            _ if is_text => Meaning::Text,
            Meaning::DecimalComma => found,
            _ => Meaning::Decimal,
        };
        TabularColumn { position, meaning }
    };
    Ok(indexes.into_iter().zip(table.fields()).map(column).collect())
}

#[cfg(test)]
mod tests;

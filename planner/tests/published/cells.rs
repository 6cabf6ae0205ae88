//! The text of values, as the files of DataFusion write them.

use std::str::FromStr;

use arrow::{
    array::{Array, ArrayRef, AsArray},
    datatypes::DataType,
    record_batch::RecordBatch,
    util::display::ArrayFormatter,
};
use bigdecimal::BigDecimal;
use datafusion::common::{Result, config::FormatOptions, exec_datafusion_err};
use sqllogictest::ColumnType;

/// A letter after `query`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct TypeCode(char);

impl ColumnType for TypeCode {
    fn from_char(value: char) -> Option<Self> {
        Some(Self(if "BDIPRT".contains(value) { value } else { '?' }))
    }

    fn to_char(&self) -> char {
        self.0
    }
}

impl TypeCode {
    pub(crate) fn from_type(data_type: &DataType) -> Self {
        Self(match data_type {
            DataType::Boolean => 'B',
            other if other.is_integer() => 'I',
            other if other.is_floating() || other.is_decimal() => 'R',
            other if other.is_string() => 'T',
            DataType::Date32 | DataType::Date64 | DataType::Time32(_) | DataType::Time64(_) => 'D',
            DataType::Timestamp(..) => 'P',
            DataType::Dictionary(_, value) if value.is_string() => 'T',
            _ => '?',
        })
    }
}

/// The rows of a batch. A last cell of several lines, such as a plan, becomes a row for each of them.
pub(crate) fn rows(batch: &RecordBatch) -> Result<Vec<Vec<String>>> {
    let mut rows = Vec::with_capacity(batch.num_rows());
    for row in 0..batch.num_rows() {
        let cells = batch.columns().iter().map(|column| cell(column, row));
        let mut cells = cells.collect::<Result<Vec<_>>>()?;
        let Some(lines) = cells.pop_if(|last| last.contains('\n')) else {
            rows.push(cells);
            continue;
        };
        rows.push(cells);
        rows.extend(lines.split('\n').enumerate().map(|(number, line)| {
            let text = line.trim_start();
            vec![format!("{:02}){}{text}", number + 1, "-".repeat(line.len() - text.len()))]
        }));
    }
    Ok(rows)
}

fn cell(column: &ArrayRef, row: usize) -> Result<String> {
    if column.is_null(row) {
        return Ok("NULL".to_owned());
    }
    if let DataType::Dictionary(..) = column.data_type() {
        let dictionary = column.as_any_dictionary();
        return cell(dictionary.values(), dictionary.normalized_keys()[row]);
    }
    let options = FormatOptions { null: "NULL".to_owned(), ..FormatOptions::default() };
    let options = (&options).try_into()?;
    let text = ArrayFormatter::try_new(column.as_ref(), &options)?.value(row).try_to_string()?;
    Ok(match column.data_type() {
        kind if kind.is_string() && text.is_empty() => "(empty)".to_owned(),
        kind if kind.is_string() => text.trim_end_matches('\n').replace('\0', "\\0"),
        kind if kind.is_floating() => match text.as_str() {
            "NaN" | "-NaN" => "NaN".to_owned(),
            "inf" => "Infinity".to_owned(),
            "-inf" => "-Infinity".to_owned(),
            number => rounded(number, 12)?,
        },
        DataType::Decimal32(_, scale)
        | DataType::Decimal64(_, scale)
        | DataType::Decimal128(_, scale)
        | DataType::Decimal256(_, scale) => rounded(&text, i64::from(*scale))?,
        _ => text,
    })
}

fn rounded(number: &str, digits: i64) -> Result<String> {
    let number = BigDecimal::from_str(number).map_err(|error| exec_datafusion_err!("{number}: {error}"))?;
    Ok(number.round(digits).normalized().to_plain_string())
}

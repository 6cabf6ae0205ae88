//! Values that a format writes so that its readers take them for others.

use arrow::{
    array::{Array, AsArray as _, RecordBatch},
    compute::cast,
    datatypes::{DataType, Float32Type, Float64Type, Int64Type},
};
use datafusion::common::HashSet;
use genomdb_planner::{Warning, WarningCode};

use super::{ResultFormat, delimited::is_text, format::Encoding, sequences::NOT_PRIMARY};

impl ResultFormat {
    /// Returns a warning if readers of the format would get other values than those of a batch.
    pub fn loss(self, batch: &RecordBatch) -> Option<Warning> {
        let warning =
            |message: &str, hint| Some(Warning::new(WarningCode::NotWritten, message).with_hint(hint));
        match (self, batch.columns()) {
            (_, columns) if let Encoding::Json = self.encoding() => {
                let name = batch
                    .schema_ref()
                    .field(columns.iter().position(|column| has_non_finite(column))?)
                    .name();
                warning(
                    &format!("JSON has no infinity or NaN, so `{name}` has null in their place"),
                    "cast the column to VARCHAR, or use Arrow or Parquet",
                )
            }
            (Self::Fasta | Self::Fastq, _)
                if batch.column_by_name("qname").and(batch.column_by_name("name")).is_some() =>
            {
                warning(
                    "reads are named by `qname`, and the file leaves out `name`",
                    "REPLACE (… AS qname) gives them other names",
                )
            }
            (Self::Fasta | Self::Fastq, _) if repeats_reads(batch) => warning(
                "several reads have the same name, as the mates of a pair do; names get no /1 or /2",
                "write the rows with `flag & 64 > 0` and `flag & 128 > 0` to two files, or select \
                 qname || CASE WHEN flag & 128 > 0 THEN '/2' ELSE '/1' END AS qname",
            ),
            (Self::Tsv, [only]) if only.logical_null_count() > 0 || has_empty_text(only) => warning(
                "an empty cell of the only column is an empty line, which many programs skip",
                "use CSV",
            ),
            (Self::CsvQuoted, [only]) if is_text(only.data_type()) && only.logical_null_count() > 0 => {
                warning(
                    "NULL in the only column is written as an empty string, so that its line is not empty",
                    "select a second column, or use JSON",
                )
            }
            (_, columns) if let Encoding::Delimited(_) = self.encoding() => {
                let nested = columns
                    .iter()
                    .position(|column| column.data_type().is_nested() && has_non_finite(column))?;
                Self::Json.loss(&batch.project(&[nested]).ok()?)
            }
            _ => None,
        }
    }
}

/// Whether two of the rows that become sequences have one `qname`.
fn repeats_reads(batch: &RecordBatch) -> bool {
    let column = |name, data_type| cast(batch.column_by_name(name)?, data_type).ok();
    let Some(names) = column("qname", &DataType::Utf8) else { return false };
    let (flags, mut seen) = (column("flag", &DataType::Int64), HashSet::with_capacity(names.len()));
    let flags = flags.as_ref().map(|flags| flags.as_primitive::<Int64Type>());
    let is_written =
        |row| flags.is_none_or(|flags| flags.is_null(row) || flags.value(row) & NOT_PRIMARY == 0);
    let mut names = names.as_string::<i32>().iter().enumerate();
    names.any(|(row, name)| is_written(row) && name.is_some_and(|name| !seen.insert(name)))
}

fn has_empty_text(column: &dyn Array) -> bool {
    is_text(column.data_type())
        && cast(column, &DataType::Utf8)
            .is_ok_and(|texts| texts.as_string::<i32>().offsets().lengths().any(|length| length == 0))
}

fn has_non_finite(column: &dyn Array) -> bool {
    let within = |values: &dyn Array, offsets: &[i32]| {
        let [start, end] =
            [offsets.first(), offsets.last()].map(|offset| offset.map_or(0, |offset| *offset as usize));
        has_non_finite(&values.slice(start, end - start))
    };
    match column.data_type() {
        DataType::Float64 => {
            column.as_primitive::<Float64Type>().iter().flatten().any(|value| !value.is_finite())
        }
        DataType::Float32 => {
            column.as_primitive::<Float32Type>().iter().flatten().any(|value| !value.is_finite())
        }
        DataType::Struct(_) => column.as_struct().columns().iter().any(|field| has_non_finite(field)),
        DataType::List(_) => within(column.as_list::<i32>().values(), column.as_list::<i32>().offsets()),
        DataType::Map(..) => within(column.as_map().values(), column.as_map().offsets()),
        DataType::LargeList(_) => has_non_finite(column.as_list::<i64>().values()),
        DataType::FixedSizeList(..) => has_non_finite(column.as_fixed_size_list().values()),
        DataType::Dictionary(..) => has_non_finite(column.as_any_dictionary().values()),
        _ => false,
    }
}

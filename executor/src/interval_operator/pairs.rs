//! `read_pairs`: the rows of two inputs side by side, or those of one input two at a time.

use std::sync::Arc;

use arrow::{
    array::{Array as _, ArrayRef, AsArray as _, RecordBatch, RecordBatchOptions, UInt32Array},
    compute::{concat_batches, take},
    datatypes::{SchemaRef, UInt64Type},
};
use datafusion::{
    common::{Result, exec_err, internal_err},
    execution::SendableRecordBatchStream,
};
use futures::{Stream, TryStreamExt as _};

/// The first column of each input, which numbers its rows from 1. The second has their names, and the third their mates.
pub(super) const ROW: &str = "__row";
const OWN_COLUMNS: usize = 3;

/// An input, with the rows that have come and are not yet paired.
struct Input {
    batches: SendableRecordBatchStream,
    rows: RecordBatch,
}

impl Input {
    /// Reads until so many rows are there, or the input ends.
    async fn fill(&mut self, count: usize) -> Result<()> {
        while self.rows.num_rows() < count
            && let Some(batch) = self.batches.try_next().await?
        {
            self.rows = if self.rows.num_rows() == 0 {
                batch
            } else {
                concat_batches(&batch.schema(), [&self.rows, &batch])?
            };
        }
        Ok(())
    }

    fn take(&mut self, count: usize) -> RecordBatch {
        let rest = self.rows.slice(count, self.rows.num_rows() - count);
        std::mem::replace(&mut self.rows, rest).slice(0, count)
    }

    /// Returns the number and the name of the next row.
    fn next_record(&self) -> Option<(u64, &str)> {
        (self.rows.num_rows() > 0).then(|| record(self.rows.columns(), 0))
    }
}

fn record(columns: &[ArrayRef], row: usize) -> (u64, &str) {
    let [numbers, names, ..] = columns else { return (0, "") };
    (numbers.as_primitive::<UInt64Type>().value(row), names.as_string::<i32>().value(row))
}

/// Returns the digit of the mate that a read states to be.
fn mate(columns: &[ArrayRef], row: usize) -> Option<u8> {
    match columns.get(2).filter(|own| own.is_valid(row))?.as_string::<i32>().value(row).as_bytes() {
        [digit @ b'1'..=b'4', b':', b'N' | b'Y'] => Some(*digit),
        _ => None,
    }
}

pub(super) fn paired(
    inputs: Vec<SendableRecordBatchStream>,
    schema: SchemaRef,
) -> impl Stream<Item = Result<RecordBatch>> + Send {
    let inputs =
        inputs.into_iter().map(|batches| Input { rows: RecordBatch::new_empty(batches.schema()), batches });
    futures::stream::try_unfold((Vec::from_iter(inputs), schema), |(mut inputs, schema)| async move {
        let mates = match &mut inputs[..] {
            [first, second] => of_two(first, second).await?,
            [only] => of_one(only).await?,
            _ => return internal_err!("pairs have one or two inputs"),
        };
        mates.map(|mates| Ok((joined(mates, &schema)?, (inputs, schema)))).transpose()
    })
}

async fn of_two(first: &mut Input, second: &mut Input) -> Result<Option<[Vec<ArrayRef>; 2]>> {
    futures::try_join!(first.fill(1), second.fill(1))?;
    match (first.next_record(), second.next_record()) {
        (None, None) => return Ok(None),
        (Some((number, name)), None) => {
            return exec_err!("record {number}, `{name}`, has no mate: the second table has ended");
        }
        (None, Some((number, name))) => {
            return exec_err!("record {number}, `{name}`, has no mate: the first table has ended");
        }
        _ => {}
    }
    let count = first.rows.num_rows().min(second.rows.num_rows());
    Ok(Some([first, second].map(|input| input.take(count).columns().to_vec())))
}

/// The input has the columns of first mates, whose names end in 1, and then those of second mates.
async fn of_one(input: &mut Input) -> Result<Option<[Vec<ArrayRef>; 2]>> {
    input.fill(2).await?;
    let count = input.rows.num_rows() / 2;
    if count == 0 {
        let last = input.next_record();
        return last.map_or(Ok(None), |(number, name)| {
            exec_err!("record {number}, `{name}`, has no mate: the table has ended")
        });
    }
    let rows = input.take(2 * count);
    let [first, second] = [(0, '1'), (1, '2')].map(|(mate, suffix)| {
        let indexes = UInt32Array::from_iter_values((0..count as u32).map(|pair| 2 * pair + mate));
        let columns = rows.schema_ref().fields().iter().zip(rows.columns()).enumerate();
        let own =
            columns.filter(|(index, (field, _))| *index < OWN_COLUMNS || field.name().ends_with(suffix));
        own.map(|(_, (_, column))| take(column, &indexes, None)).collect::<Result<Vec<_>, _>>()
    });
    Ok(Some([first?, second?]))
}

/// Returns the rows of the result, after it has compared the names of the mates.
fn joined([first, second]: [Vec<ArrayRef>; 2], schema: &SchemaRef) -> Result<RecordBatch> {
    let count = first.first().map_or(0, |column| column.len());
    let is_wrong = |row: usize| {
        let are_exchanged =
            mate(&first, row).zip(mate(&second, row)).is_some_and(|(one, other)| other <= one);
        are_exchanged || !are_mates(record(&first, row).1, record(&second, row).1)
    };
    if let Some(row) = (0..count).find(|row| is_wrong(*row)) {
        let [(number, name), (other_number, other)] = [&first, &second].map(|own| record(own, row));
        let records = if number == other_number {
            format!("record {number}")
        } else {
            format!("records {number} and {other_number}")
        };
        let reason = if are_mates(name, other) { ", by their flags or descriptions" } else { "" };
        return exec_err!("{records}: `{name}` and `{other}` are not a first and a second mate{reason}");
    }
    let columns = [first, second].into_iter().flat_map(|columns| columns.into_iter().skip(OWN_COLUMNS));
    let options = RecordBatchOptions::new().with_row_count(Some(count));
    Ok(RecordBatch::try_new_with_options(Arc::clone(schema), columns.collect(), &options)?)
}

/// Whether two names are equal, apart from a last `/1` and `/2`. The SRA Toolkit writes `.1` and `.2` instead.
fn are_mates(first: &str, second: &str) -> bool {
    match (first.as_bytes(), second.as_bytes()) {
        ([.., b'/', b'1' | b'2'], _) if first == second => false,
        ([one @ .., b'1'], [other @ .., b'2' | b'3']) => {
            one == other
                && matches!((one.last(), second.ends_with('2')), (Some(b'/'), _) | (Some(b'.' | b'_'), true))
        }
        _ => first == second,
    }
}

//! Runs of one depth, cut at the pieces of the genome and joined again.

use std::sync::Arc;

use arrow::{
    array::{ArrayRef, AsArray as _, BooleanArray, Int64Array, RecordBatch, UInt32Array, UInt64Array},
    compute::{concat_batches, filter, take},
    datatypes::{Int64Type, SchemaRef, UInt64Type},
};
use datafusion::common::{Result, internal_err};

use super::{Plan, step::StepExec};
use crate::scan::pieces::Pieces;

fn numbers(column: &ArrayRef) -> &[i64] {
    column.as_primitive::<Int64Type>().values()
}

/// Returns the parts of the runs that are in the task's pieces, each with its piece as the last column.
pub(super) fn clipped(runs: Plan, pieces: Pieces) -> Plan {
    let schema = StepExec::with_key(&runs.schema(), runs.schema().fields().len());
    StepExec::plan("ClipExec", (runs, schema), move |batch| {
        let Some(batch) = batch else { return Ok(None) };
        let [names, starts, ends, depths] = batch.columns() else {
            return internal_err!("runs have four columns");
        };
        let (mut rows, mut from, mut to, mut keys) = (Vec::new(), Vec::new(), Vec::new(), Vec::new());
        let (mut contig, mut piece, mut piece_end, mut is_own) = (None, 0, i64::MIN, false);
        let contigs = pieces.contigs(names)?.into_iter().flat_map(|(contig, rows)| rows.map(move |_| contig));
        let runs = contigs.zip(numbers(starts).iter().zip(numbers(ends)));
        for (row, (of_run, (&(mut start), &end))) in (0..).zip(runs) {
            while start < end {
                if of_run != contig || piece_end <= start {
                    (contig, piece) = (of_run, pieces.of(of_run, start));
                    (piece_end, is_own) =
                        (of_run.map_or(i64::MAX, |_| pieces.end(piece)), pieces.is_own(piece));
                }
                if is_own {
                    rows.push(row);
                    from.push(start);
                    to.push(end.min(piece_end));
                    keys.push(piece);
                }
                start = piece_end;
            }
        }
        let rows = UInt32Array::from(rows);
        let (from, to, keys) = (Int64Array::from(from), Int64Array::from(to), UInt64Array::from(keys));
        Ok(Some(vec![
            take(names, &rows, None)?,
            Arc::new(from),
            Arc::new(to),
            take(depths, &rows, None)?,
            Arc::new(keys),
        ]))
    })
}

/// Joins the runs that were cut, and leaves out the pieces.
pub(super) fn stitched(runs: Plan, schema: SchemaRef) -> Plan {
    // The last run may go on in the next batch.
    let mut waiting: Option<RecordBatch> = None;
    StepExec::plan("StitchExec", (runs, schema), move |batch| {
        let is_end = batch.is_none();
        let batches: Vec<_> =
            waiting.take().into_iter().chain(batch).filter(|batch| batch.num_rows() > 0).collect();
        let Some(first) = batches.first() else { return Ok(None) };
        let batch = joined(&concat_batches(&first.schema(), &batches)?)?;
        let finished = batch.num_rows() - usize::from(!is_end);
        // A copy, so that the dictionaries of all batches do not pile up.
        waiting = Some(last_row(&batch)?);
        Ok(Some(batch.slice(0, finished).columns().iter().take(4).cloned().collect()))
    })
}

fn last_row(batch: &RecordBatch) -> Result<RecordBatch> {
    let mut columns = batch.slice(batch.num_rows() - 1, 1).columns().to_vec();
    if let Some(names) = columns.first_mut() {
        *names = arrow::compute::cast(
            &arrow::compute::cast(names, &arrow::datatypes::DataType::Utf8)?,
            names.data_type(),
        )?;
    }
    Ok(RecordBatch::try_new(batch.schema(), columns)?)
}

fn joined(batch: &RecordBatch) -> Result<RecordBatch> {
    let [names, starts, ends, depths, keys] = batch.columns() else {
        return internal_err!("runs have five columns");
    };
    let pieces = keys.as_primitive::<UInt64Type>().values().windows(2);
    let neighbours =
        numbers(ends).iter().zip(numbers(starts).iter().skip(1)).zip(numbers(depths).windows(2)).zip(pieces);
    let is_cut = neighbours.map(|(((end, start), depths), pieces)| match (depths, pieces) {
        ([depth, next_depth], [piece, next_piece]) => {
            *next_piece == piece + 1 && end == start && depth == next_depth
        }
        _ => false,
    });
    let is_apart: Vec<bool> = is_cut.map(|is_cut| !is_cut).collect();
    if !is_apart.contains(&false) {
        return Ok(batch.clone());
    }
    let (firsts, lasts) = ([&[true], is_apart.as_slice()].concat(), [is_apart.as_slice(), &[true]].concat());
    let (firsts, lasts) = (BooleanArray::from(firsts), BooleanArray::from(lasts));
    let columns = [(names, &firsts), (starts, &firsts), (ends, &lasts), (depths, &firsts), (keys, &lasts)];
    let columns = columns.into_iter().map(|(column, kept)| filter(column, kept)).collect::<Result<_, _>>()?;
    Ok(RecordBatch::try_new(batch.schema(), columns)?)
}

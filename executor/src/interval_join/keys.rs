//! The groups and intervals of a batch's rows: only rows of one group can be matches.

use std::{ops::Range, sync::Arc};

use arrow::{
    array::{Array, ArrayRef, AsArray, BinaryArray, Int32Array, Int64Array, RecordBatch},
    buffer::NullBuffer,
    compute::cast,
    datatypes::{DataType, Int32Type, Int64Type},
    row::{RowConverter, SortField},
};
use datafusion::{common::Result, physical_expr::PhysicalExpr};

use super::condition::{IntervalExprs, key_type};

/// The groups and intervals of a batch.
pub(super) struct Keys {
    names: BinaryArray,
    /// For each row the number of its name; `None` where each row has its own.
    codes: Option<Int32Array>,
    starts: Int64Array,
    ends: Int64Array,
    /// The rows that have an interval; `None` if all have one.
    has_interval: Option<NullBuffer>,
    end_add: i64,
    widens: bool,
    rows: usize,
    /// Whether a name is that of a contig alone.
    is_contig: bool,
}

/// Consecutive rows that are of one group.
#[derive(Clone, Debug)]
pub(super) struct Run {
    pub(super) rows: Range<usize>,
    /// The number of the group's name; `None` for rows that equal none, because a key of theirs is NULL.
    name: Option<usize>,
}

impl Keys {
    pub(super) fn from_batch(batch: &RecordBatch, interval_exprs: &IntervalExprs) -> Result<Self> {
        let integers = |expr| evaluate(expr, batch, &DataType::Int64);
        let starts = integers(&interval_exprs.start)?.as_primitive::<Int64Type>().clone();
        let ends = integers(&interval_exprs.end)?.as_primitive::<Int64Type>().clone();
        let (names, codes) = match interval_exprs.keys.as_slice() {
            [contig] => named(&contig.evaluate(batch)?.into_array(batch.num_rows())?)?,
            keys => (combined(keys, batch)?, None),
        };
        let has_interval = NullBuffer::union(starts.nulls(), ends.nulls());
        let (rows, is_contig) = (batch.num_rows(), interval_exprs.keys.len() == 1);
        Ok(Self {
            names,
            codes,
            starts,
            ends,
            has_interval,
            end_add: interval_exprs.end_add,
            widens: interval_exprs.widens,
            rows,
            is_contig,
        })
    }

    /// Start and end of a row, if it has both.
    pub(super) fn interval(&self, row: usize) -> Option<(i64, i64)> {
        if self.has_interval.as_ref().is_some_and(|has_interval| has_interval.is_null(row)) {
            return None;
        }
        let start = self.starts.values().get(row)?;
        let end = self.ends.values().get(row)?.saturating_add(self.end_add);
        let is_empty = i64::from(self.widens && *start == end);
        Some((start.saturating_sub(is_empty), end.saturating_add(is_empty)))
    }

    pub(super) fn name(&self, run: &Run) -> Option<&[u8]> {
        run.name.map(|name| self.names.value(name))
    }

    /// Returns what `find` gives for the name of each run. Unsorted rows have many runs of each name.
    pub(super) fn of_runs<T: Clone>(
        &self,
        runs: &[Run],
        find: impl Fn(&[u8]) -> Option<T>,
    ) -> Vec<Option<T>> {
        if runs.len() <= self.names.len() {
            return runs.iter().map(|run| find(self.name(run)?)).collect();
        }
        let found: Vec<_> = self.names.iter().map(|name| find(name?)).collect();
        runs.iter().map(|run| found.get(run.name?)?.clone()).collect()
    }

    /// The contig of a run, if it may have matches; one empty name stands for all groups of several keys.
    pub(super) fn contig(&self, run: &Run) -> Option<&[u8]> {
        self.name(run).map(|name| if self.is_contig { name } else { &[] })
    }

    /// Divides the rows into runs of one group.
    pub(super) fn runs(&self) -> Vec<Run> {
        let mut runs: Vec<Run> = Vec::new();
        if let Some(codes) = self.codes.as_ref().filter(|codes| codes.null_count() == 0) {
            let mut from = 0;
            for same in codes.values().chunk_by(|a, b| a == b) {
                runs.push(Run { rows: from..from + same.len(), name: self.code(from) });
                from += same.len();
            }
            return runs;
        }
        for row in 0..self.rows {
            let name = self.code(row);
            match runs.last_mut() {
                Some(last) if self.is_same(last.name, name) => last.rows.end = row + 1,
                _ => runs.push(Run { rows: row..row + 1, name }),
            }
        }
        runs
    }

    /// The number of a row's name, if it has one.
    fn code(&self, row: usize) -> Option<usize> {
        let code = match &self.codes {
            Some(codes) if codes.is_null(row) => None,
            Some(codes) => codes.values().get(row).and_then(|code| usize::try_from(*code).ok()),
            None => Some(row),
        };
        code.filter(|&code| code < self.names.len() && self.names.is_valid(code))
    }

    fn is_same(&self, a: Option<usize>, b: Option<usize>) -> bool {
        match (a, b) {
            (Some(a), Some(b)) => {
                a == b || (self.codes.is_none() && self.names.value(a) == self.names.value(b))
            }
            (None, None) => true,
            _ => false,
        }
    }
}

fn evaluate(expr: &Arc<dyn PhysicalExpr>, batch: &RecordBatch, data_type: &DataType) -> Result<ArrayRef> {
    Ok(cast(&expr.evaluate(batch)?.into_array(batch.num_rows())?, data_type)?)
}

/// Returns strings as names, and for a dictionary the number of each row's name.
fn named(texts: &ArrayRef) -> Result<(BinaryArray, Option<Int32Array>)> {
    let (names, codes) = match texts.as_dictionary_opt::<Int32Type>() {
        Some(dictionary) => (dictionary.values(), Some(dictionary.keys().clone())),
        None => (texts, None),
    };
    Ok((cast(&cast(names, &DataType::Utf8)?, &DataType::Binary)?.as_binary::<i32>().clone(), codes))
}

/// Returns a name for the values of several keys; it is NULL if one of them is.
fn combined(keys: &[Arc<dyn PhysicalExpr>], batch: &RecordBatch) -> Result<BinaryArray> {
    let schema = batch.schema();
    let mut columns = Vec::with_capacity(keys.len());
    for key in keys {
        columns.push(evaluate(key, batch, &key_type(key.data_type(&schema)?))?);
    }
    let fields = columns.iter().map(|column| SortField::new(column.data_type().clone())).collect();
    let rows = RowConverter::new(fields)?.convert_columns(&columns)?;
    let names = rows.try_into_binary()?;
    let valid = columns.iter().fold(None, |valid, column| NullBuffer::union(valid.as_ref(), column.nulls()));
    let (offsets, values, _) = names.into_parts();
    Ok(BinaryArray::try_new(offsets, values, valid)?)
}

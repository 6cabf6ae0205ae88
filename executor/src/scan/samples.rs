//! Some samples of `genotypes`, and the number of those whose calls pass a condition: counted part by part of the
//! samples, from only the fields that the condition reads.

use std::{collections::BTreeSet, sync::Arc};

use arrow::{
    array::{ArrayRef, Int64Array, RecordBatch, RecordBatchOptions, StringArray, UInt32Array},
    compute::take,
    datatypes::DataType,
};
use datafusion::{
    common::{Result, ScalarValue, internal_datafusion_err},
    physical_expr::{
        PhysicalExpr, ScalarFunctionExpr,
        expressions::{Column, Literal},
    },
};
use genomdb_genome::{schema::variant::field_id, variant::Section};
use genomdb_layout::block::{BlockReader, Field, NamedColumn, RowRanges, SampleParts};
use genomdb_planner::{CountSamples, PickSamples};

use super::{
    decode::ColumnError,
    genotypes::{Wanted, calls_of, column, parts_of_samples},
    read_columns::ReadColumns,
};
use crate::columns::{Columns, Origin};

/// An expression that counts samples in the genotypes of a table.
pub(super) struct Counting<'e> {
    function: &'e CountSamples,
    /// The samples among which it counts.
    pub(super) samples: Wanted,
    /// The values of the records that the condition reads.
    pub(super) outer: &'e [Arc<dyn PhysicalExpr>],
}

impl<'e> Counting<'e> {
    /// Reads an expression; `None` if it counts no samples.
    pub(super) fn of(expr: &'e Arc<dyn PhysicalExpr>, table: &Columns) -> Option<Self> {
        let call = expr.downcast_ref::<ScalarFunctionExpr>()?;
        let function = call.fun().inner().downcast_ref::<CountSamples>()?;
        let (genotypes, outer) = call.args().split_first()?;
        let (_, samples) = genotypes_of(genotypes, table)?;
        Some(Self { function, samples, outer })
    }

    /// Returns the names of the fields of a call that the condition reads.
    pub(super) fn fields(&self) -> impl Iterator<Item = &'e str> + use<'e> {
        let function = self.function;
        function.fields().iter().map(|field| field.name().as_str())
    }

    /// Returns the stored fields that the condition reads.
    pub(super) fn stored_fields(&self) -> impl Iterator<Item = Field> + use<'e> {
        self.fields().map(|name| Field::Named(NamedColumn::of(Section::Format, field_id(name)).name, None))
    }
}

/// Returns the place of the column `genotypes` in an expression that shows it, or only some samples of it.
pub(super) fn genotypes_of(expr: &Arc<dyn PhysicalExpr>, table: &Columns) -> Option<(usize, Wanted)> {
    let (column, samples) = match picked(expr) {
        Some((genotypes, samples)) => (genotypes, Wanted::These(samples)),
        None => (expr, Wanted::All),
    };
    let index = column.downcast_ref::<Column>()?.index();
    matches!(table.origin(index)?, Origin::Genotypes(_)).then_some((index, samples))
}

/// Reads `pick_samples(genotypes, 'a', 'b')`.
fn picked(expr: &Arc<dyn PhysicalExpr>) -> Option<(&Arc<dyn PhysicalExpr>, BTreeSet<String>)> {
    let call = expr.downcast_ref::<ScalarFunctionExpr>()?;
    call.fun().inner().downcast_ref::<PickSamples>()?;
    let (genotypes, names) = call.args().split_first()?;
    let name = |name: &Arc<dyn PhysicalExpr>| {
        Some(name.downcast_ref::<Literal>()?.value().try_as_str().flatten()?.to_owned())
    };
    Some((genotypes, names.iter().map(name).collect::<Option<_>>()?))
}

/// Rewrites `pick_samples(genotypes, 'a', 'b')['a']`: the call of one sample is read without those of the others.
pub(crate) fn of_one_picked(expr: &Arc<dyn PhysicalExpr>) -> Result<Option<Arc<dyn PhysicalExpr>>> {
    let call = expr.downcast_ref::<ScalarFunctionExpr>().filter(|call| call.fun().name() == "get_field");
    let Some([base, name, ..]) = call.map(ScalarFunctionExpr::args) else { return Ok(None) };
    let Some((genotypes, samples)) = picked(base) else { return Ok(None) };
    let name = name.downcast_ref::<Literal>().and_then(|name| name.value().try_as_str().flatten());
    Ok(match name {
        Some(name) if samples.contains(name) => {
            let mut arguments: Vec<_> = expr.children().into_iter().cloned().collect();
            arguments.first_mut().into_iter().for_each(|base| *base = Arc::clone(genotypes));
            Some(Arc::clone(expr).with_new_children(arguments)?)
        }
        Some(_) => {
            let data_type = call.map_or(&DataType::Null, ScalarFunctionExpr::return_type);
            Some(Arc::new(Literal::new(ScalarValue::try_from(data_type)?)))
        }
        None => None,
    })
}

/// The calls of a block: its pages, the samples of its source, and the records that are wanted.
type Calls<'a> = (&'a BlockReader, &'a [String], &'a RowRanges);

/// Computes the expressions of `read` that count samples; `of_records` are the values of its columns.
pub(super) fn counts_of_samples(
    read: &ReadColumns,
    table: &Columns,
    calls: Calls<'_>,
    of_records: &[ArrayRef],
) -> Result<Vec<ArrayRef>, ColumnError> {
    let known: Vec<usize> = (0..of_records.len()).collect();
    let options = RecordBatchOptions::new().with_row_count(Some(calls.2.len()));
    let schema = Arc::new(read.schema.project(&known)?);
    let records = RecordBatch::try_new_with_options(schema, of_records.to_vec(), &options)?;
    let mut counts: Vec<ArrayRef> = Vec::with_capacity(read.counts.len());
    for count in &read.counts {
        let Some(counting) = Counting::of(count, table) else {
            return Err(ColumnError::Other(internal_datafusion_err!("`{count}` is not a sample count")));
        };
        let outer = counting
            .outer
            .iter()
            .map(|expr| read.rewrite(expr)?.evaluate(&records)?.into_array(calls.2.len()));
        let outer = outer.collect::<Result<Vec<_>>>()?;
        counts.push(Arc::new(counted(&counting, &outer, calls)?));
    }
    Ok(counts)
}

/// Counts for each record the samples that pass a condition; `outer` are the values of the records that it reads.
fn counted(
    Counting { function, samples, .. }: &Counting<'_>,
    outer: &[ArrayRef],
    (reader, names, rows): Calls<'_>,
) -> Result<Int64Array, ColumnError> {
    let parts = SampleParts::new(names.len());
    let mut counts = vec![0_i64; rows.len()];
    for (part, places) in parts_of_samples(names, samples) {
        let all = parts.samples(part);
        let calls = calls_of(&places, all.len(), rows);
        let mut columns: Vec<ArrayRef> = Vec::with_capacity(function.fields().len() + outer.len() + 1);
        for field in function.fields() {
            columns.push(reader.typed(column(field, part), field.data_type(), &calls)?);
        }
        if !outer.is_empty() {
            let repeated = (0..rows.len() as u32).flat_map(|row| std::iter::repeat_n(row, places.len()));
            let repeated = repeated.collect::<UInt32Array>();
            for values in outer {
                columns.push(take(values, &repeated, None)?);
            }
        }
        if function.reads_names() {
            let known = places.iter().filter_map(|place| names.get(all.start + place));
            let known: Vec<&str> = known.map(String::as_str).collect();
            let repeated = std::iter::repeat_n(known, rows.len()).flatten();
            columns.push(Arc::new(repeated.map(Some).collect::<StringArray>()));
        }
        let passed = function.passed(columns, places.len() * rows.len())?;
        for (row, count) in counts.iter_mut().enumerate() {
            *count += passed.slice(row * places.len(), places.len()).count_set_bits() as i64;
        }
    }
    Ok(counts.into())
}

//! Some samples of `genotypes`, and the number of those whose calls pass a condition: counted part by part of the
//! samples, from only the fields that the condition reads.

use std::{collections::hash_map::Entry, sync::Arc};

use arrow::{
    array::{ArrayRef, Int64Array, RecordBatch, RecordBatchOptions, StringArray, UInt32Array},
    buffer::BooleanBuffer,
    compute::take,
    datatypes::DataType,
};
use datafusion::{
    common::{
        Result, ScalarValue, internal_datafusion_err,
        tree_node::{Transformed, TreeNode as _},
    },
    logical_expr::Operator,
    physical_expr::{
        PhysicalExpr, ScalarFunctionExpr,
        expressions::{BinaryExpr, Column, Literal},
    },
};
use genomdb_genome::{schema::variant::field_id, variant::Section};
use genomdb_layout::block::{BlockReader, Field, NamedColumn, RowRanges};
use genomdb_planner::{
    CountSamples, PickSamples,
    genotypes::{PackCalls, SampleSet},
};

use super::{
    decode::ColumnError,
    genotypes::{calls_of, column, parts_of_samples},
    packed,
    read_columns::{ReadColumns, is_seq_length},
};
use crate::columns::{Columns, Origin, name_selection::NameSelection};

/// An expression that a scan computes from the stored calls: it counts samples, or packs their genotypes.
pub(crate) struct Counting<'e> {
    condition: Option<&'e CountSamples>,
    pack: Option<&'e PackCalls>,
    /// The samples whose fields the condition reads.
    pub(super) samples: NameSelection,
    /// The values of the records that it reads.
    pub(super) outer: &'e [Arc<dyn PhysicalExpr>],
}

impl<'e> Counting<'e> {
    /// Reads an expression; `None` if it is no such one.
    pub(super) fn from_expr(expr: &'e Arc<dyn PhysicalExpr>, table: &Columns) -> Option<Self> {
        let call = expr.downcast_ref::<ScalarFunctionExpr>()?;
        let (pack, count) =
            (call.fun().inner().downcast_ref::<PackCalls>(), call.fun().inner().downcast_ref());
        let (genotypes, outer) = call.args().split_first().filter(|_| pack.is_some() || count.is_some())?;
        let samples = match (genotypes_of(genotypes, table)?.1, pack) {
            (samples, None) => samples,
            (NameSelection::These(_), Some(_)) => return None,
            (NameSelection::All, Some(pack)) => {
                pack.samples().cloned().map_or(NameSelection::All, NameSelection::These)
            }
        };
        Some(Self { condition: count.or_else(|| Some(pack?.condition()?.0)), pack, samples, outer })
    }

    /// Returns the samples of which a source must have one for a row to pass a filter: that any of them does something.
    pub(crate) fn needed_samples(
        filter: &'e Arc<dyn PhysicalExpr>,
        table: &Columns,
    ) -> Option<NameSelection> {
        let test = filter.downcast_ref::<BinaryExpr>().filter(|test| *test.op() == Operator::Gt)?;
        test.right().downcast_ref::<Literal>().filter(|zero| *zero.value() == ScalarValue::Int64(Some(0)))?;
        Some(Self::from_expr(test.left(), table)?.samples).filter(|samples| *samples != NameSelection::All)
    }

    /// Returns the names of the fields of a call that the condition reads.
    pub(super) fn fields(&self) -> impl Iterator<Item = &'e str> + use<'e> {
        self.condition.into_iter().flat_map(CountSamples::fields).map(|field| field.name().as_str())
    }

    /// Names what is read, for EXPLAIN.
    pub(super) fn names(&self) -> impl Iterator<Item = String> + use<'e> {
        let packed = self.pack.map(|pack| {
            if packed::field(pack) == Field::Calls { "packed genotypes" } else { "genotype counts" }
        });
        self.fields().map(|name| format!("calls[{name}]")).chain(packed.map(str::to_owned))
    }

    /// Returns the stored fields that are read.
    pub(super) fn stored_fields(&self) -> impl Iterator<Item = Field> + use<'e> {
        let named = self
            .fields()
            .map(|name| Field::Named(NamedColumn::of(Section::Format, field_id(name)).name, None));
        named.chain(self.pack.map(packed::field))
    }

    /// Calls `take` for each part of the samples with these, and with whether each passes the condition, record by record.
    pub(super) fn each_part(
        &self,
        outer: &[ArrayRef],
        BlockCalls { reader, names, rows, .. }: BlockCalls<'_>,
        mut take_part: impl FnMut(&[usize], BooleanBuffer),
    ) -> Result<(), ColumnError> {
        let (Some(condition), parts) = (self.condition, reader.parts(names.len())) else { return Ok(()) };
        for (part, indexes) in parts_of_samples(parts, names, &self.samples) {
            let all = parts.samples(part);
            let mut columns: Vec<ArrayRef> = Vec::with_capacity(condition.fields().len() + outer.len() + 1);
            let mut calls = None;
            for field in condition.fields() {
                let calls = calls.get_or_insert_with(|| calls_of(&indexes, all.len(), rows));
                columns.push(reader.typed(column(field, part), field.data_type(), calls)?);
            }
            if !outer.is_empty() {
                let repeated = (0..rows.len() as u32).flat_map(|row| std::iter::repeat_n(row, indexes.len()));
                let repeated = repeated.collect::<UInt32Array>();
                for values in outer {
                    columns.push(take(values, &repeated, None)?);
                }
            }
            let samples: Vec<usize> = indexes.iter().map(|index| all.start + index).collect();
            if condition.reads_names() {
                let known = samples.iter().map(|sample| names.get(*sample));
                columns.push(Arc::new(
                    std::iter::repeat_n(known, rows.len()).flatten().collect::<StringArray>(),
                ));
            }
            take_part(&samples, condition.passed(columns, indexes.len() * rows.len())?);
        }
        Ok(())
    }
}

/// Returns the index of the column `genotypes` in an expression that shows it, or only some samples of it.
pub(super) fn genotypes_of(expr: &Arc<dyn PhysicalExpr>, table: &Columns) -> Option<(usize, NameSelection)> {
    let (column, samples) = match picked(expr) {
        Some((genotypes, samples)) => (genotypes, NameSelection::These(samples.clone())),
        None => (expr, NameSelection::All),
    };
    let index = column.downcast_ref::<Column>()?.index();
    matches!(table.origin(index)?, Origin::Genotypes(_)).then_some((index, samples))
}

/// Reads the genotypes of some samples.
fn picked(expr: &Arc<dyn PhysicalExpr>) -> Option<(&Arc<dyn PhysicalExpr>, &SampleSet)> {
    let call = expr.downcast_ref::<ScalarFunctionExpr>()?;
    Some((call.args().first()?, call.fun().inner().downcast_ref::<PickSamples>()?.samples()))
}

/// Rewrites what reads genotypes, so that a scan reads less.
pub(crate) fn reading_less(expr: Arc<dyn PhysicalExpr>) -> Result<Arc<dyn PhysicalExpr>> {
    Ok(expr.transform(|node| Ok(of_one_picked(&node)?.map_or(Transformed::no(node), Transformed::yes)))?.data)
}

/// Rewrites the call of one among some picked samples, so that it is read without those of the others.
fn of_one_picked(expr: &Arc<dyn PhysicalExpr>) -> Result<Option<Arc<dyn PhysicalExpr>>> {
    let call = expr.downcast_ref::<ScalarFunctionExpr>().filter(|call| call.fun().name() == "get_field");
    let Some([base, name, ..]) = call.map(ScalarFunctionExpr::args) else { return Ok(None) };
    let Some((genotypes, samples)) = picked(base) else { return Ok(None) };
    let name = name.downcast_ref::<Literal>().and_then(|name| name.value().try_as_str().flatten());
    Ok(match name {
        Some(name) if samples.has(name) => {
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

/// The calls of a block.
#[derive(Clone, Copy)]
pub(super) struct BlockCalls<'a> {
    pub(super) reader: &'a BlockReader,
    /// The index of its source, and the samples of that.
    pub(super) source: usize,
    pub(super) names: &'a [String],
    /// The records that are wanted.
    pub(super) rows: &'a RowRanges,
}

/// Computes the [`ReadColumns::counts`]; `of_records` are the values of its columns.
pub(super) fn counts_of_samples(
    read: &ReadColumns,
    table: &Columns,
    block: BlockCalls<'_>,
    of_records: &[ArrayRef],
) -> Result<Vec<ArrayRef>, ColumnError> {
    let (known, rows): (Vec<usize>, _) = ((0..of_records.len()).collect(), block.rows.len());
    let options = RecordBatchOptions::new().with_row_count(Some(rows));
    let schema = Arc::new(read.schema.project(&known)?);
    let records = RecordBatch::try_new_with_options(schema, of_records.to_vec(), &options)?;
    let mut values: Vec<ArrayRef> = Vec::with_capacity(read.counts.len());
    for (index, count) in read.counts.iter().enumerate() {
        if is_seq_length(count, table) {
            values.push(Arc::new(block.reader.seq_length(block.rows)?));
            continue;
        }
        let Some(counting) = Counting::from_expr(count, table) else {
            return Err(ColumnError::Other(internal_datafusion_err!("`{count}` is not a sample count")));
        };
        let outer =
            counting.outer.iter().map(|expr| read.rewrite(expr)?.evaluate(&records)?.into_array(rows));
        let outer = outer.collect::<Result<Vec<_>>>()?;
        if let Some(pack) = counting.pack {
            let roster = match read.rosters.lock().entry([index, block.source]) {
                Entry::Occupied(known) => Arc::clone(known.get()),
                Entry::Vacant(free) => {
                    Arc::clone(free.insert(Arc::new(packed::roster(pack, &outer, block.names)?)))
                }
            };
            values.push(packed::packed((pack, &counting), &outer, block, &roster)?);
            continue;
        }
        let mut counts = vec![0_i64; rows];
        counting.each_part(&outer, block, |samples, passed| {
            for (row, count) in counts.iter_mut().enumerate() {
                *count += passed.slice(row * samples.len(), samples.len()).count_set_bits() as i64;
            }
        })?;
        values.push(Arc::new(Int64Array::from(counts)));
    }
    Ok(values)
}

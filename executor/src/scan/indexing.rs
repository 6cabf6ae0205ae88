//! Reads the values of a source for an index of `CREATE INDEX`.

use std::{sync::Arc, thread};

use arrow::{
    array::{ArrayRef, AsArray as _},
    datatypes::DataType,
};
use datafusion::{
    catalog::Session,
    common::{DFSchema, Result, plan_err},
    execution::{FunctionRegistry as _, SessionState},
    logical_expr::{ident, lit},
    physical_expr::EquivalenceProperties,
    physical_plan::projection::ProjectionExpr,
};
use genomdb_layout::value_index::{self, Builder, Puts, ValueIndex};
use genomdb_planner::{BlockGet, Pruning};

use super::{
    TableScanExec, properties,
    read_metrics::ReadMetrics,
    selection::{BlockCursor, Selection},
};
use crate::{
    columns::{Columns, Origin},
    dataset::Dataset,
};

/// The blocks that a thread reads in one go.
const UNIT_BLOCKS: usize = 32;

/// Returns the function that takes the values of an index out of their column, if they are not the column itself.
///
/// Only strings that are stored in blocks can be indexed: nothing changes them while their source exists.
pub(crate) fn indexed_values(columns: &Columns, index: &ValueIndex) -> Result<Option<&'static str>> {
    let Some((position, column)) = columns.schema.column_with_name(&index.column) else {
        return plan_err!("unknown column `{}`", index.column);
    };
    let (getter, data_type) = match (columns.origin(position), column.data_type(), &index.field) {
        // A query warns if it meets a later value of a repeated attribute, so it must read those blocks too.
        (Some(Origin::Attributes(_)), _, Some(_)) => return Ok(Some("attribute_values")),
        (Some(Origin::Struct(_)), DataType::Struct(fields), Some(name)) => match fields.find(name) {
            Some((_, field)) => (Some("get_field"), field.data_type()),
            None => {
                let near =
                    fields.iter().map(|field| field.name()).find(|known| known.eq_ignore_ascii_case(name));
                let hint = near.map(|near| format!("; did you mean `{near}`?")).unwrap_or_default();
                return plan_err!("`{}` has no field `{name}`{hint}", index.column);
            }
        },
        (Some(Origin::Struct(_) | Origin::Attributes(_)), _, None) => {
            return plan_err!("an index is of one field of `{0}`: write {0}['name']", index.column);
        }
        (Some(Origin::Contig | Origin::Source | Origin::Sample), _, None) => {
            return plan_err!("a condition on `{}` skips other rows without an index", index.column);
        }
        (Some(Origin::Stored(_) | Origin::Typed(_) | Origin::Text(_)), data_type, None) => (None, data_type),
        _ => (None, &DataType::Null),
    };
    match data_type {
        DataType::Utf8 => Ok(getter),
        DataType::List(_) => {
            plan_err!("`{}` cannot be indexed: it is a list, not one string", index.expression())
        }
        _ => plan_err!(
            "`{}` cannot be indexed: an index is of a read name, an ID, an attribute or another stored string",
            index.expression()
        ),
    }
}

/// Builds the index of a source, and gives its keys and values to `write` in their order. Blocks.
pub(crate) fn build_index(
    (dataset, source): (&Arc<Dataset>, usize),
    index: &ValueIndex,
    state: &SessionState,
    write: &mut dyn FnMut(Puts) -> Result<()>,
) -> Result<()> {
    let Some(summary) = dataset.source(source) else { return Ok(()) };
    let values = match indexed_values(&dataset.columns, index)?.zip(index.field.as_ref()) {
        Some((getter, field)) => state.udf(getter)?.call(vec![ident(&index.column), lit(field)]),
        None => ident(&index.column),
    };
    let schema = &dataset.columns.schema;
    let expr = Session::create_physical_expr(state, values, &DFSchema::try_from(Arc::clone(schema))?)?;
    let selection = Selection::new(Arc::clone(dataset), Pruning::default()).of_source(source);
    let mut cursor = BlockCursor::by_source(selection.clone(), (0, 1));
    let mut scan = TableScanExec::try_new(
        (selection, Default::default()),
        (Vec::new(), 0),
        None,
        (None, state.config()),
    )?;
    let output = arrow::datatypes::Schema::new([expr.return_field(schema)?]);
    scan.properties = Arc::new(properties(EquivalenceProperties::new(Arc::new(output)), 1));
    scan.output = vec![ProjectionExpr { expr, alias: index.name.clone() }];
    let (plan, metrics) = (scan.read_plan()?, ReadMetrics::new(&scan.metrics, 0, Arc::default()));
    let read = |blocks: &[BlockGet]| {
        let of_block = |block: &BlockGet| {
            let rows = plan.read(std::slice::from_ref(block), None, &metrics)?;
            Ok((block.number(), hashes(rows.iter().flat_map(|rows| rows.batch.columns()))))
        };
        blocks.iter().map(of_block).collect::<Result<Vec<_>>>()
    };
    let mut builder = Builder::new(index, summary.id);
    while let Some(blocks) = cursor.next_blocks()? {
        for blocks in blocks.chunks(UNIT_BLOCKS * scan.target_partitions) {
            let units = thread::scope(|scope| {
                let threads =
                    Vec::from_iter(blocks.chunks(UNIT_BLOCKS).map(|unit| scope.spawn(|| read(unit))));
                let joined = threads.into_iter().map(|thread| thread.join());
                joined
                    .map(|unit| unit.unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
                    .collect::<Result<Vec<_>>>()
            })?;
            write(units.iter().flatten().flat_map(|(block, hashes)| builder.push(*block, hashes)).collect())?;
        }
    }
    builder.finish().into_iter().try_for_each(write)
}

/// Returns the distinct hashes of strings, or of lists of strings.
fn hashes<'a>(columns: impl Iterator<Item = &'a ArrayRef>) -> Vec<u32> {
    let strings = columns.map(|column| column.as_list_opt::<i32>().map_or(column, |lists| lists.values()));
    let values = strings.flat_map(|strings| strings.as_string::<i32>()).flatten();
    let mut hashes: Vec<u32> = values.map(|value| value_index::hash(value.as_bytes())).collect();
    hashes.sort_unstable();
    hashes.dedup();
    hashes
}

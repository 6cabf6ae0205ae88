//! `count(DISTINCT (a, b))` counts encoded rows. DataFusion keeps each tuple as a slice of its batch and charges the
//! whole batch for it, which exhausts the memory of a query within thousands of rows.

use std::sync::Arc;

use arrow::{
    array::{ArrayRef, BinaryArray},
    datatypes::DataType,
    row::{RowConverter, SortField},
};
use datafusion::{
    common::{DFSchema, Result, config::ConfigOptions, tree_node::Transformed},
    logical_expr::{Expr, ExprSchemable, LogicalPlan},
    optimizer::AnalyzerRule,
};

use crate::{
    expressions::{input_schema, rewrite_expressions},
    functions::internal::{Batch, Internal},
    traversal::Traversal as _,
};

/// Encodes the tuples whose distinct values an aggregate counts.
#[derive(Debug, Default)]
pub struct DistinctTuplesRule;

impl AnalyzerRule for DistinctTuplesRule {
    fn name(&self) -> &str {
        "distinct_tuples"
    }

    fn analyze(&self, plan: LogicalPlan, _: &ConfigOptions) -> Result<LogicalPlan> {
        let encoded = plan.rewrite_up(|node| {
            if !matches!(node, LogicalPlan::Aggregate(_)) {
                return Ok(Transformed::no(node));
            }
            let schema = input_schema(&node)?;
            rewrite_expressions(node, &|expr| expr.rewrite_up(|expr| Ok(rewrite(expr, &schema))))
        })?;
        Ok(encoded.data)
    }
}

fn rewrite(mut expr: Expr, schema: &DFSchema) -> Transformed<Expr> {
    if let Expr::AggregateFunction(call) = &mut expr
        && call.func.name() == "count"
        && call.params.distinct
        && let [tuple] = call.params.args.as_mut_slice()
        && let Ok(fields @ DataType::Struct(_)) = tuple.get_type(schema)
        && RowConverter::supports_fields(&[SortField::new(fields)])
    {
        let function = Internal::new("encode_row", encode).returning(DataType::Binary).with_key(());
        *tuple = function.call([std::mem::take(tuple)]);
        return Transformed::yes(expr);
    }
    Transformed::no(expr)
}

/// Returns bytes that are equal where the tuples are.
fn encode(batch: &Batch) -> Result<ArrayRef> {
    let tuples = batch.column(0)?;
    let converter = RowConverter::new(vec![SortField::new(tuples.data_type().clone())])?;
    let (offsets, bytes, _) = converter.convert_columns(&batch.columns)?.try_into_binary()?.into_parts();
    Ok(Arc::new(BinaryArray::try_new(offsets, bytes, tuples.logical_nulls())?))
}

//! `count(DISTINCT (a, b))` counts encoded rows. DataFusion keeps each tuple as a slice of its batch and charges the
//! whole batch for it, which exhausts the memory of a query within thousands of rows.

use std::{slice, sync::Arc};

use arrow::{
    array::BinaryArray,
    datatypes::DataType,
    row::{RowConverter, SortField},
};
use datafusion::{
    common::{DFSchema, Result, config::ConfigOptions, tree_node::Transformed, utils::take_function_args},
    logical_expr::{
        ColumnarValue, Expr, ExprSchemable, LogicalPlan, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl,
        Signature, Volatility,
    },
    optimizer::AnalyzerRule,
};

use crate::{
    expressions::{input_schema, rewrite_expressions},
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
        *tuple = ScalarUDF::from(EncodeRow(Signature::any(1, Volatility::Immutable)))
            .call(vec![std::mem::take(tuple)]);
        return Transformed::yes(expr);
    }
    Transformed::no(expr)
}

/// Returns bytes that are equal where the tuples are.
#[derive(Debug, PartialEq, Eq, Hash)]
struct EncodeRow(Signature);

impl ScalarUDFImpl for EncodeRow {
    fn name(&self) -> &str {
        "encode_row"
    }

    fn signature(&self) -> &Signature {
        &self.0
    }

    fn return_type(&self, _: &[DataType]) -> Result<DataType> {
        Ok(DataType::Binary)
    }

    fn invoke_with_args(&self, args: ScalarFunctionArgs) -> Result<ColumnarValue> {
        let [tuples] = take_function_args(self.name(), args.args)?;
        let tuples = tuples.into_array(args.number_rows)?;
        let converter = RowConverter::new(vec![SortField::new(tuples.data_type().clone())])?;
        let (offsets, bytes, _) =
            converter.convert_columns(slice::from_ref(&tuples))?.try_into_binary()?.into_parts();
        Ok(ColumnarValue::Array(Arc::new(BinaryArray::try_new(offsets, bytes, tuples.logical_nulls())?)))
    }
}

//! Evaluates a function call once, however often the filters of a stage name it.
//!
//! DataFusion does that for its own operators. A filter in a scan has the expressions of the views above it written out.

use std::sync::Arc;

use arrow::{
    array::RecordBatch,
    datatypes::{Field, Schema},
};
use datafusion::{
    common::{
        HashMap, Result,
        tree_node::{Transformed, TransformedResult as _, TreeNode as _, TreeNodeRecursion},
    },
    logical_expr::Operator,
    physical_expr::{
        PhysicalExpr, ScalarFunctionExpr,
        expressions::{
            BinaryExpr, CaseExpr, CastExpr, Column, InListExpr, IsNotNullExpr, IsNullExpr, LikeExpr, Literal,
            NegativeExpr, NotExpr,
        },
        utils::collect_columns,
    },
};

type Expr = Arc<dyn PhysicalExpr>;

/// Calls whose values are further columns of a batch. Each may read the columns of those before it.
#[derive(Clone, Debug, Default)]
pub(super) struct RepeatedCalls(Vec<Expr>);

impl RepeatedCalls {
    /// Takes the repeated calls out of `exprs`, which read a batch of `width` columns. A call that only some rows reach
    /// stays where it is, since it may fail for the others.
    pub(super) fn extract(exprs: &mut [Expr], width: usize) -> Result<Self> {
        let (mut counts, mut are_plain) = (HashMap::<Expr, usize>::default(), true);
        for expr in &*exprs {
            expr.apply(|node| {
                are_plain &= is_plain(node);
                let count =
                    node.is::<ScalarFunctionExpr>().then(|| counts.entry(Arc::clone(node)).or_default());
                let is_repeated = count.is_some_and(|count| std::mem::replace(count, *count + 1) > 0);
                Ok(if is_repeated { TreeNodeRecursion::Jump } else { TreeNodeRecursion::Continue })
            })?;
        }
        counts.retain(|call, count| are_plain && *count > 1 && !collect_columns(call).is_empty());
        if counts.is_empty() {
            return Ok(Self::default());
        }
        let (mut calls, mut reached) = (Vec::new(), Vec::from_iter(exprs.iter().rev()));
        while let Some(node) = reached.pop() {
            if node.is::<ScalarFunctionExpr>() && counts.remove(node).is_some() {
                calls.push(Arc::clone(node));
            }
            let count = if is_conditional(node) { 1 } else { usize::MAX };
            reached.extend(node.children().into_iter().take(count).rev());
        }
        // A call comes after those within it.
        calls.sort_by_cached_key(node_count);
        let (mut columns, mut extracted) = (HashMap::default(), Vec::new());
        for (call, index) in calls.into_iter().zip(width..) {
            extracted.push(replaced(&call, &columns)?);
            columns.insert(call, Arc::new(Column::new("__call", index)) as Expr);
        }
        for expr in exprs {
            *expr = replaced(expr, &columns)?;
        }
        Ok(Self(extracted))
    }

    /// Appends their values to a batch.
    pub(super) fn append(&self, batch: RecordBatch) -> Result<RecordBatch> {
        self.0.iter().try_fold(batch, |batch, call| {
            let values = call.evaluate(&batch)?.into_array(batch.num_rows())?;
            let metadata = call.return_field(batch.schema_ref())?.metadata().clone();
            let field = Field::new("__call", values.data_type().clone(), true).with_metadata(metadata);
            let (schema, mut columns, _) = batch.into_parts();
            columns.push(values);
            let fields = Vec::from_iter(schema.fields().iter().cloned().chain([Arc::new(field)]));
            Ok(RecordBatch::try_new(Arc::new(Schema::new(fields)), columns)?)
        })
    }
}

/// Whether a node has one value for the values of its children. Others, such as lambdas, number columns of their own.
fn is_plain(node: &Expr) -> bool {
    let is_known = node.is::<Column>()
        || node.is::<Literal>()
        || node.is::<ScalarFunctionExpr>()
        || node.is::<BinaryExpr>()
        || node.is::<CaseExpr>()
        || node.is::<CastExpr>()
        || node.is::<InListExpr>()
        || node.is::<IsNotNullExpr>()
        || node.is::<IsNullExpr>()
        || node.is::<LikeExpr>()
        || node.is::<NegativeExpr>()
        || node.is::<NotExpr>();
    is_known && !node.is_volatile_node()
}

/// Whether only the first child of a node is evaluated for all rows.
fn is_conditional(node: &Expr) -> bool {
    let is_logical = |binary: &BinaryExpr| matches!(binary.op(), Operator::And | Operator::Or);
    node.is::<CaseExpr>() || node.is::<InListExpr>() || node.downcast_ref().is_some_and(is_logical)
}

fn node_count(expr: &Expr) -> usize {
    let (mut count, mut waiting) = (0, vec![expr]);
    while let Some(node) = waiting.pop() {
        count += 1;
        waiting.extend(node.children());
    }
    count
}

fn replaced(expr: &Expr, columns: &HashMap<Expr, Expr>) -> Result<Expr> {
    let replace = |node: Expr| {
        let column = node.is::<ScalarFunctionExpr>().then(|| columns.get(&node)).flatten();
        Ok(column.map_or(Transformed::no(node), |column| Transformed::yes(Arc::clone(column))))
    };
    Arc::clone(expr).transform_down(replace).data()
}

#[cfg(test)]
mod tests {
    use arrow::{
        array::{ArrayRef, Int64Array},
        datatypes::DataType,
    };
    use datafusion::{common::DFSchema, prelude::SessionContext};

    use super::*;

    #[test]
    fn calls_that_all_rows_reach_are_evaluated_once() {
        use datafusion::{
            functions::math::expr_fn::{abs, factorial, random},
            prelude::{col, lit, when},
        };
        let (size, x) = (|| abs(col("x")), || col("x"));
        let guarded = || when(size().lt(lit(9_i64)), factorial(size())).end().unwrap();
        let cases = [
            (vec![size().gt(lit(1_i64)), size().lt(lit(9_i64))], "abs(x@0)"),
            (vec![abs(size()).gt(size()), abs(size()).gt(x())], "abs(x@0), abs(__call@1)"),
            // The factorial of 99 is an error.
            (vec![guarded().gt(lit(1_i64)), guarded().lt(lit(7_i64))], "abs(x@0)"),
            (vec![x().gt(lit(0_i64)).or(size().gt(size()))], ""),
            (vec![size().gt(x())], ""),
            (vec![abs(random()).lt(abs(random()) + lit(1.0))], ""),
        ];
        let schema = Schema::new(vec![Field::new("x", DataType::Int64, true)]);
        let values: ArrayRef = Arc::new(Int64Array::from(vec![Some(-3), None, Some(99), Some(1)]));
        let batch = RecordBatch::try_new(Arc::new(schema.clone()), vec![values]).unwrap();
        let (context, schema) = (SessionContext::new(), DFSchema::try_from(schema).unwrap());
        let evaluate = |exprs: &[Expr], batch: &RecordBatch| {
            Vec::from_iter(exprs.iter().map(|expr| expr.evaluate(batch).unwrap().into_array(4).unwrap()))
        };
        for (filters, expected) in cases {
            let physical = |filter| context.create_physical_expr(filter, &schema).unwrap();
            let mut exprs = Vec::from_iter(filters.into_iter().map(physical));
            let before = evaluate(&exprs, &batch);
            let calls = RepeatedCalls::extract(&mut exprs, 1).unwrap();
            assert_eq!(Vec::from_iter(calls.0.iter().map(ToString::to_string)).join(", "), expected);
            assert_eq!(evaluate(&exprs, &calls.append(batch.clone()).unwrap()), before);
        }
    }
}

//! `mate_chrom <> chrom`: two dictionary columns of one table, compared by number instead of by text.
//!
//! Arrow compares dictionaries value by value, through two indirections a row. The columns of a scan share
//! one dictionary of distinct values, so equal numbers are equal strings; where they do not share it, Arrow's
//! comparison is used after all.

use std::sync::Arc;

use arrow::{
    array::{Array, AsArray, Datum, DictionaryArray},
    compute::kernels::cmp,
    datatypes::{DataType, Int32Type},
};
use datafusion::{
    common::{Column, ExprSchema, Result, tree_node::Transformed},
    logical_expr::{BinaryExpr, Expr, LogicalPlan, Operator},
    optimizer::{ApplyOrder, OptimizerConfig, OptimizerRule},
};
use genomdb_genome::schema::dictionary;

use crate::{expressions::rewrite_named, functions::internal::Internal, traversal::Traversal as _};

/// Rewrites `=` and `<>` between two dictionary columns of one table.
///
/// The conditions of a join are left alone: DataFusion needs the plain equality there.
#[derive(Debug, Default)]
pub struct SameTextRule;

impl OptimizerRule for SameTextRule {
    fn name(&self) -> &str {
        "same_text"
    }

    fn apply_order(&self) -> Option<ApplyOrder> {
        Some(ApplyOrder::TopDown)
    }

    fn rewrite(&self, plan: LogicalPlan, _: &dyn OptimizerConfig) -> Result<Transformed<LogicalPlan>> {
        let [input] = plan.inputs()[..] else { return Ok(Transformed::no(plan)) };
        let schema = Arc::clone(input.schema());
        let is_dictionary = |column: &Column| {
            schema.field_from_column(column).is_ok_and(|field| *field.data_type() == dictionary())
        };
        rewrite_named(plan, |expr| expr.rewrite_up(|expr| Ok(compare_numbers(expr, &is_dictionary))))
    }
}

fn compare_numbers(expr: Expr, is_dictionary: &impl Fn(&Column) -> bool) -> Transformed<Expr> {
    let Expr::BinaryExpr(BinaryExpr { left, op, right }) = &expr else { return Transformed::no(expr) };
    let (Expr::Column(a), Expr::Column(b)) = (left.as_ref(), right.as_ref()) else {
        return Transformed::no(expr);
    };
    let (name, compare): (_, fn(&dyn Datum, &dyn Datum) -> _) = match op {
        Operator::Eq => ("same_text", cmp::eq),
        Operator::NotEq => ("other_text", cmp::neq),
        _ => return Transformed::no(expr),
    };
    if a.relation != b.relation || !is_dictionary(a) || !is_dictionary(b) {
        return Transformed::no(expr);
    }
    let function = Internal::new(name, move |batch| {
        let (left, right) = (batch.column(0)?, batch.column(1)?);
        Ok(Arc::new(match (left.as_dictionary_opt(), right.as_dictionary_opt()) {
            (Some(a), Some(b)) if share_values(a, b) => compare(a.keys(), b.keys())?,
            _ => compare(left, right)?,
        }))
    });
    Transformed::yes(function.returning(DataType::Boolean).with_key(()).call([*left.clone(), *right.clone()]))
}

/// Tells whether both have the very same list of values; no scan lists a value twice or lists NULL.
fn share_values(a: &DictionaryArray<Int32Type>, b: &DictionaryArray<Int32Type>) -> bool {
    Arc::ptr_eq(a.values(), b.values()) || a.values().to_data().ptr_eq(&b.values().to_data())
}

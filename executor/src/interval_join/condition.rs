//! The condition of an interval join, found in a join's keys and filter in any spelling.

use std::sync::Arc;

use arrow::datatypes::DataType;
use datafusion::{
    common::{
        JoinSide, Result,
        tree_node::{Transformed, TreeNode},
    },
    logical_expr::Operator,
    physical_expr::{
        PhysicalExpr,
        expressions::{BinaryExpr, CastExpr, Column},
        split_conjunction,
        utils::collect_columns,
    },
    physical_plan::{
        ExecutionPlan,
        joins::{
            HashJoinExec,
            utils::{ColumnIndex, JoinFilter},
        },
    },
};

/// One side of the condition, in terms of that side's columns.
#[derive(Clone, Debug)]
pub(crate) struct IntervalExprs {
    /// The contig's name, and whatever else must equal the other side's.
    pub(crate) keys: Vec<Arc<dyn PhysicalExpr>>,
    /// The first base, or whatever is compared with the other side's end.
    pub(crate) start: Arc<dyn PhysicalExpr>,
    /// The exclusive end, or whatever is compared with the other side's start.
    pub(super) end: Arc<dyn PhysicalExpr>,
    /// The number that is added to `end`: 1 where `end` was compared with `<=`.
    pub(super) end_add: i64,
    /// Whether an interval without bases counts as the bases next to it.
    pub(super) widens: bool,
}

/// `left.keys = right.keys AND left.start < right.end AND right.start < left.end AND residual`.
#[derive(Clone, Debug)]
pub(crate) struct Condition {
    pub(super) left: IntervalExprs,
    pub(super) right: IntervalExprs,
    /// The other conditions on a pair.
    pub(super) residual: Option<JoinFilter>,
}

/// A comparison of one side's expression with the other side's.
struct Comparison {
    /// The smaller side's expression, on `side`.
    small: Arc<dyn PhysicalExpr>,
    /// The larger side's expression, on the other side.
    large: Arc<dyn PhysicalExpr>,
    side: JoinSide,
    or_equal: bool,
}

/// Finds an overlap in a hash join by contig.
pub(super) fn recognise(join: &HashJoinExec) -> Result<Option<Condition>> {
    let Some(filter) = join.filter() else { return Ok(None) };
    let nulls_differ = join.null_equality() == datafusion::common::NullEquality::NullEqualsNothing;
    if !nulls_differ || join.null_aware || !has_keys(join)? {
        return Ok(None);
    }
    let mut comparisons: [Option<Comparison>; 2] = [None, None];
    let mut rest: Vec<Arc<dyn PhysicalExpr>> = Vec::new();
    for conjunct in split_conjunction(filter.expression()) {
        let comparison = compare(conjunct, filter)?;
        let slot = comparison.as_ref().map(|comparison| usize::from(comparison.side == JoinSide::Right));
        match (slot.and_then(|slot| comparisons.get_mut(slot)), comparison) {
            (Some(slot @ None), Some(comparison)) => *slot = Some(comparison),
            _ => rest.push(Arc::clone(conjunct)),
        }
    }
    let [Some(left_first), Some(right_first)] = comparisons else { return Ok(None) };
    let sides = [(&left_first.small, join.left()), (&right_first.large, join.left())];
    let others = [(&right_first.small, join.right()), (&left_first.large, join.right())];
    for (expr, input) in sides.into_iter().chain(others) {
        if !is_integer(expr, input)? {
            return Ok(None);
        }
    }
    let left = IntervalExprs {
        keys: join.on().iter().map(|(left, _)| Arc::clone(left)).collect(),
        start: left_first.small,
        end: right_first.large,
        end_add: i64::from(right_first.or_equal),
        widens: false,
    };
    let right = IntervalExprs {
        keys: join.on().iter().map(|(_, right)| Arc::clone(right)).collect(),
        start: right_first.small,
        end: left_first.large,
        end_add: i64::from(left_first.or_equal),
        widens: false,
    };
    let residual = rest.into_iter().reduce(|a, b| Arc::new(BinaryExpr::new(a, Operator::And, b)));
    let residual = residual
        .map(|expr| JoinFilter::new(expr, filter.column_indices().to_vec(), Arc::clone(filter.schema())));
    Ok(Some(Condition { left: left.widened(), right: right.widened(), residual }))
}

impl IntervalExprs {
    /// Reads `start - CAST(start = end AS BIGINT)` and `end + CAST(start = end AS BIGINT)`, which `INTERSECTS` writes.
    fn widened(self) -> Self {
        let (start, end) = (widening(&self.start, Operator::Minus), widening(&self.end, Operator::Plus));
        let (Some((start, first)), Some((end, second))) = (start, end) else { return self };
        let is_whole = first == second && column(start).zip(column(end)) == Some(first) && self.end_add == 0;
        let (start, end) = (Arc::clone(start), Arc::clone(end));
        if is_whole { Self { start, end, widens: true, ..self } } else { self }
    }
}

/// An expression, and the columns that are equal where one is taken from it, or added.
type Widening<'e> = (&'e Arc<dyn PhysicalExpr>, (usize, usize));

/// Reads `expr - CAST(a = b AS BIGINT)`, or the same with `+`: returns the expression, and the columns `a` and `b`.
fn widening(expr: &Arc<dyn PhysicalExpr>, operator: Operator) -> Option<Widening<'_>> {
    let sum = expr.downcast_ref::<BinaryExpr>().filter(|sum| *sum.op() == operator)?;
    let is_empty = sum.right().downcast_ref::<CastExpr>()?.expr().downcast_ref::<BinaryExpr>()?;
    let columns = column(is_empty.left()).zip(column(is_empty.right()))?;
    (*is_empty.op() == Operator::Eq).then_some((sum.left(), columns))
}

/// The number of the column that an expression is, in whatever type.
pub(super) fn column(expr: &Arc<dyn PhysicalExpr>) -> Option<usize> {
    match expr.downcast_ref::<CastExpr>() {
        Some(cast) => column(cast.expr()),
        None => expr.downcast_ref::<Column>().map(Column::index),
    }
}

/// Whether a join has a contig's name among its keys, and only keys that are equal if their values are.
fn has_keys(join: &HashJoinExec) -> Result<bool> {
    let (left, right) = (join.left().schema(), join.right().schema());
    let mut has_text = false;
    for (left_key, right_key) in join.on() {
        let key = key_type(left_key.data_type(&left)?);
        if key != key_type(right_key.data_type(&right)?) {
            return Ok(false);
        }
        match key {
            DataType::Utf8 => has_text = true,
            DataType::Int64 | DataType::Boolean => {}
            _ => return Ok(false),
        }
    }
    Ok(has_text)
}

/// Returns the type as which a key is compared: both sides may store the same values in different ways.
pub(super) fn key_type(data_type: DataType) -> DataType {
    match data_type {
        DataType::Dictionary(_, value) => key_type(*value),
        text if text.is_string() => DataType::Utf8,
        integer if integer.is_integer() && integer != DataType::UInt64 => DataType::Int64,
        other => other,
    }
}

/// Whether an expression is an integer that an `i64` holds: any but those of 64 bits without a sign.
fn is_integer(expr: &Arc<dyn PhysicalExpr>, input: &Arc<dyn ExecutionPlan>) -> Result<bool> {
    let data_type = expr.data_type(&input.schema())?;
    Ok(data_type.is_integer() && data_type != DataType::UInt64)
}

/// Reads `a < b`, `a <= b`, `b > a` or `b >= a` where `a` is of one side and `b` of the other.
fn compare(expr: &Arc<dyn PhysicalExpr>, filter: &JoinFilter) -> Result<Option<Comparison>> {
    let Some(binary) = expr.downcast_ref::<BinaryExpr>() else { return Ok(None) };
    let (small, large, or_equal) = match binary.op() {
        Operator::Lt => (binary.left(), binary.right(), false),
        Operator::LtEq => (binary.left(), binary.right(), true),
        Operator::Gt => (binary.right(), binary.left(), false),
        Operator::GtEq => (binary.right(), binary.left(), true),
        _ => return Ok(None),
    };
    let (Some(small_side), Some(large_side)) = (side(small, filter), side(large, filter)) else {
        return Ok(None);
    };
    // The join computes a bound once for each row, not for each pair.
    if small_side == large_side || expr.exists(|node| Ok(node.is_volatile_node()))? {
        return Ok(None);
    }
    let (small, large) = (of_side(small, filter)?, of_side(large, filter)?);
    Ok(Some(Comparison { small, large, side: small_side, or_equal }))
}

/// The side of which all columns of an expression are; `None` where there are none, or of both.
fn side(expr: &Arc<dyn PhysicalExpr>, filter: &JoinFilter) -> Option<JoinSide> {
    let mut sides = collect_columns(expr)
        .into_iter()
        .map(|column| filter.column_indices().get(column.index()).map(|index: &ColumnIndex| index.side));
    let first = sides.next()??;
    (first != JoinSide::None && sides.all(|side| side == Some(first))).then_some(first)
}

/// Rewrites an expression over the filter's columns to one over the columns of its side.
fn of_side(expr: &Arc<dyn PhysicalExpr>, filter: &JoinFilter) -> Result<Arc<dyn PhysicalExpr>> {
    let rewritten = Arc::clone(expr).transform(|node| {
        let column = node.downcast_ref::<Column>();
        Ok(match column.and_then(|column| Some((column, filter.column_indices().get(column.index())?))) {
            Some((column, index)) => {
                let column: Arc<dyn PhysicalExpr> = Arc::new(Column::new(column.name(), index.index));
                Transformed::yes(column)
            }
            None => Transformed::no(node),
        })
    });
    rewritten.map(|rewritten| rewritten.data)
}

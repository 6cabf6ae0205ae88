//! A hash join with a further condition such as `reads.tlen > stats.limit`. Once its small side has been read, the scan
//! of the other side leaves out the rows beyond the most generous limit, before it decodes their other columns.

use std::sync::Arc;

use arrow::{
    array::{ArrayRef, AsArray as _, RecordBatch},
    compute::{SortOptions, cast, sort_limit},
    datatypes::{DataType, Float64Type},
};
use datafusion::{
    common::{
        JoinSide, Result, ScalarValue,
        tree_node::{Transformed, TransformedResult as _, TreeNode as _},
    },
    logical_expr::Operator,
    physical_expr::{
        PhysicalExpr,
        expressions::{BinaryExpr, CastExpr, Column, DynamicFilterPhysicalExpr, Literal, lit},
        split_conjunction,
        utils::collect_columns,
    },
    physical_expr_common::physical_expr::is_volatile,
    physical_plan::{
        ExecutionPlan,
        joins::{HashJoinExec, PartitionMode, utils::JoinFilter},
        recursive_query::RecursiveQueryExec,
    },
};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use parking_lot::Mutex;

use super::{
    adapter::adapted,
    join_names::skips_unmatched,
    yielding::{paced, unpaced},
};
use crate::{
    columns::Origin,
    scan::{TableScanExec, narrowed_below, origin_below, plain_column},
};

type Plan = Arc<dyn ExecutionPlan>;
type Expr = Arc<dyn PhysicalExpr>;

/// Returns a plan whose joins pass such limits to their scans.
pub(crate) fn apply(plan: Plan) -> Result<Plan> {
    // Each round of a recursive query has other limits.
    if plan.exists(|node| Ok(node.is::<RecursiveQueryExec>()))? {
        return Ok(plan);
    }
    plan.transform_up(|plan| {
        let bounded = plan.downcast_ref().map(bounded).transpose()?.flatten();
        Ok(bounded.map_or(Transformed::no(plan), Transformed::yes))
    })
    .data()
}

fn bounded(join: &HashJoinExec) -> Result<Option<Plan>> {
    let Some(filter) = join
        .filter()
        .filter(|_| skips_unmatched(join) && *join.partition_mode() == PartitionMode::CollectLeft)
    else {
        return Ok(None);
    };
    let comparisons = split_conjunction(filter.expression()).into_iter();
    let (mut left, mut right, mut is_bounded) = (Arc::clone(join.left()), unpaced(join.right())?, false);
    for comparison in comparisons.filter_map(|condition| Comparison::new(condition, filter)) {
        let found = origin_below(&right, comparison.column).and_then(|(scan, origin)| scan.column_of(origin));
        let Some(column) = found.cloned() else { continue };
        let test = Arc::new(DynamicFilterPhysicalExpr::new(vec![Arc::clone(&column)], lit(true)));
        let filtered = |scan: &TableScanExec, _: [&Origin; 1]| {
            Some(scan.clone().with_safe_filter(Arc::clone(&test) as Expr))
        };
        if let Some(narrowed) = narrowed_below(&right, [comparison.column], plain_column, &filtered)? {
            (left, right, is_bounded) = (comparison.watching(left, (test, column)), narrowed, true);
        }
    }
    is_bounded.then(|| join.builder().with_new_children(vec![left, paced(right)])?.build_exec()).transpose()
}

/// `CAST(column AS data_type) operator limit`, where the column is one of the right side, and the limit an expression of
/// the left side.
#[derive(Clone)]
struct Comparison {
    column: usize,
    data_type: DataType,
    operator: Operator,
    limit: Expr,
}

impl Comparison {
    fn new(condition: &Expr, filter: &JoinFilter) -> Option<Self> {
        let binary = condition.downcast_ref::<BinaryExpr>()?;
        let ways = [
            (binary.left(), *binary.op(), binary.right()),
            (binary.right(), binary.op().swap()?, binary.left()),
        ];
        let origin = |column: &Column| filter.column_indices().get(column.index());
        ways.into_iter().find_map(|(value, operator, limit)| {
            let column = value.downcast_ref::<CastExpr>().map_or(value, CastExpr::expr);
            let [own_type, data_type] = [column, value].map(|expr| expr.data_type(filter.schema()).ok());
            // These conversions cannot fail.
            let data_type = match (own_type?, data_type?) {
                (own, wide @ DataType::Float64) if own.is_integer() => wide,
                (own, wide @ DataType::Int64) if own.is_integer() && own != DataType::UInt64 => wide,
                (own, same) if own == same && (own.is_integer() || own.is_floating()) => same,
                _ => return None,
            };
            let column = origin(column.downcast_ref()?).filter(|own| own.side == JoinSide::Right)?.index;
            let is_left = |column: &Column| origin(column).is_some_and(|own| own.side == JoinSide::Left);
            let is_suitable =
                matches!(operator, Operator::Lt | Operator::LtEq | Operator::Gt | Operator::GtEq)
                    && collect_columns(limit).iter().all(is_left)
                    && !is_volatile(limit);
            let of_left = |expr: Expr| {
                let column = expr
                    .downcast_ref()
                    .and_then(|own| Some(Column::new(Column::name(own), origin(own)?.index)));
                Ok(column.map_or(Transformed::no(expr), |column| Transformed::yes(Arc::new(column) as Expr)))
            };
            let limit = is_suitable.then(|| Arc::clone(limit).transform_up(of_left).data().ok())??;
            Some(Self { column, data_type, operator, limit })
        })
    }

    /// Returns the left side, which at its end sets the `test` of a `column` of the scan.
    fn watching(self, left: Plan, (test, column): (Arc<DynamicFilterPhysicalExpr>, Expr)) -> Plan {
        adapted("JoinBoundExec", left, move |rows, _| {
            let (own, test, column) = (self.clone(), Arc::clone(&test), Arc::clone(&column));
            // The most generous limit of each batch; `None` once a limit is unknown.
            let limits = Arc::new(Mutex::new(Some(Vec::new())));
            let (seen, of_batch) = (Arc::clone(&limits), self.clone());
            let note = move |batch: &RecordBatch| {
                let mut seen = seen.lock();
                match (seen.as_mut(), of_batch.limit_of(batch)) {
                    (Some(all), Some(limit)) => all.push(limit),
                    _ => *seen = None,
                }
            };
            let end = async move {
                let limits = limits.lock().take().and_then(|limits| ScalarValue::iter_to_array(limits).ok());
                let Some(limit) = limits.and_then(|limits| own.most_generous(&limits)) else {
                    return Ok(None);
                };
                let value = Arc::new(CastExpr::new(column, own.data_type, None));
                test.update(Arc::new(BinaryExpr::new(value, own.operator, Arc::new(Literal::new(limit)))))
                    .map(|()| None)
            };
            rows.inspect_ok(note).chain(stream::once(end).try_filter_map(futures::future::ok)).boxed()
        })
    }

    /// The limit of a row without a match may fail to compute, which must not fail the query.
    fn limit_of(&self, batch: &RecordBatch) -> Option<ScalarValue> {
        self.most_generous(&self.limit.evaluate(batch).ok()?.into_array(batch.num_rows()).ok()?)
    }

    /// Returns NULL if all limits are NULL, and `None` if one is NaN, which sorts and comparisons may order differently.
    fn most_generous(&self, limits: &ArrayRef) -> Option<ScalarValue> {
        let floats = cast(limits, &DataType::Float64).ok()?;
        if floats.as_primitive::<Float64Type>().iter().flatten().any(f64::is_nan) {
            return None;
        }
        let descending = matches!(self.operator, Operator::Lt | Operator::LtEq);
        let first = sort_limit(limits, Some(SortOptions { descending, nulls_first: false }), Some(1)).ok()?;
        if first.is_empty() {
            ScalarValue::try_from(&self.data_type)
        } else {
            ScalarValue::try_from_array(&first, 0)
        }
        .ok()
    }
}

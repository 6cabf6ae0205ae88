//! The node that a column of a plan comes from.

use std::collections::HashMap;

use datafusion::{
    common::JoinType,
    logical_expr::{LogicalPlan, MaterializedCtePlan, TableScan},
};

use crate::interval_node::IntervalNode;

/// Returns the input of a node, and the column of it, that one of the node's columns shows as it is.
///
/// Only nodes are known whose rows stay the same if that input gets more columns.
pub(crate) fn shown(node: &LogicalPlan, column: usize) -> Option<(usize, usize)> {
    match node {
        LogicalPlan::Projection(projection) => {
            let expr = projection.expr.get(column)?.clone().unalias_nested().data;
            Some((0, projection.input.schema().maybe_index_of_column(expr.try_as_col()?)?))
        }
        LogicalPlan::Filter(_)
        | LogicalPlan::Sort(_)
        | LogicalPlan::Limit(_)
        | LogicalPlan::SubqueryAlias(_) => Some((0, column)),
        LogicalPlan::Window(window) => (column < window.input.schema().fields().len()).then_some((0, column)),
        LogicalPlan::Unnest(unnest) => {
            let from = *unnest.dependency_indices.get(column)?;
            let lists = unnest.list_type_columns.iter().map(|(list, _)| list);
            (!lists.chain(&unnest.struct_type_columns).any(|unnested| *unnested == from)).then_some((0, from))
        }
        LogicalPlan::Join(join) => {
            let left = join.left.schema().fields().len();
            match join.join_type {
                JoinType::RightSemi | JoinType::RightAnti => Some((1, column)),
                JoinType::LeftMark | JoinType::RightMark => None,
                _ if column < left => Some((0, column)),
                _ => Some((1, column - left)),
            }
        }
        LogicalPlan::Extension(extension) => {
            extension.node.as_any().downcast_ref::<IntervalNode>()?.unchanged(column)
        }
        _ => None,
    }
}

/// Follows a column down to the node that scans or computes it; returns that node, its column, and the path.
pub(crate) fn descend(mut node: &LogicalPlan, mut column: usize) -> (&LogicalPlan, usize, Vec<usize>) {
    let (mut path, mut materialized) = (Vec::new(), HashMap::new());
    loop {
        let step = match node {
            LogicalPlan::MaterializedCte(MaterializedCtePlan::Cte(with)) => {
                materialized.insert(with.id, &*with.cte);
                Some((1, column))
            }
            LogicalPlan::MaterializedCte(MaterializedCtePlan::Scan(scan))
                if let Some(query) = materialized.get(&scan.id) =>
            {
                node = query;
                continue;
            }
            _ => shown(node, column),
        };
        let Some((below, (input, from))) = step.and_then(|step| Some((*node.inputs().get(step.0)?, step)))
        else {
            return (node, column, path);
        };
        path.push(input);
        (node, column) = (below, from);
    }
}

/// The column of a scan that a column of a result shows.
pub(crate) struct Trace<'a> {
    pub(crate) scan: &'a TableScan,
    /// The number of the input at each node on the way down.
    pub(crate) path: Vec<usize>,
    pub(crate) name: String,
}

impl<'a> Trace<'a> {
    pub(crate) fn new(node: &'a LogicalPlan, column: usize) -> Option<Self> {
        let (LogicalPlan::TableScan(scan), column, path) = descend(node, column) else { return None };
        Some(Self { scan, path, name: scan.projected_schema.fields().get(column)?.name().clone() })
    }

    pub(crate) fn is(&self, path: &[usize], name: &str) -> bool {
        self.path == path && self.name == name
    }
}

/// Whether some columns of a plan are the columns of these names of one scan.
pub(crate) fn is_loaded(plan: &LogicalPlan, names: &[&str]) -> bool {
    let trace = |name: &&str| Trace::new(plan, plan.schema().index_of_column_by_name(None, name)?);
    let Some(first) = names.first().and_then(trace) else { return false };
    names.iter().all(|name| trace(name).is_some_and(|own| own.is(&first.path, name)))
}

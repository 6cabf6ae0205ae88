//! A hash join on a column of text tells the scan of its probe side which names the build side has. For `sample`,
//! `source` or an indexed column, the scan then reads fewer blocks; for others, it decodes fewer rows.
//!
//! The scan does not wait: it uses the names if the build side has ended when it begins, as it usually has.

use std::{fmt, sync::Arc};

use arrow::datatypes::DataType;
use datafusion::{
    common::{
        JoinType, NullEquality, Result, Statistics,
        config::ConfigOptions,
        internal_err,
        tree_node::{Transformed, TreeNode, TreeNodeRecursion},
    },
    execution::{SendableRecordBatchStream, TaskContext},
    physical_expr::{
        PhysicalExpr,
        expressions::{CastExpr, Column},
    },
    physical_optimizer::PhysicalOptimizerRule,
    physical_plan::{
        DisplayAs, DisplayFormatType, ExecutionPlan, ExecutionPlanProperties as _, PlanProperties,
        execution_plan::{ChildrenPropertiesMode, ReplaceChildrenOptions, apply_expression_roots},
        joins::{HashJoinExec, PartitionMode},
        recursive_query::RecursiveQueryExec,
        statistics::StatisticsArgs,
        stream::RecordBatchStreamAdapter,
    },
};
use futures::StreamExt as _;

use crate::{
    columns::Origin,
    scan::{TableScanExec, join_names::JoinNames, narrowed_below},
};

/// Connects hash joins with the scans that they can narrow.
#[derive(Debug)]
pub(crate) struct JoinNamesRule;

impl PhysicalOptimizerRule for JoinNamesRule {
    fn optimize(
        &self,
        plan: Arc<dyn ExecutionPlan>,
        config: &ConfigOptions,
    ) -> Result<Arc<dyn ExecutionPlan>> {
        // Each round of a recursive query has other names.
        if !crate::settings::pushdown(config) || plan.exists(|node| Ok(node.is::<RecursiveQueryExec>()))? {
            return Ok(plan);
        }
        let connected = plan.transform_up(|node| {
            match node.downcast_ref::<HashJoinExec>().map(inputs).transpose()?.flatten() {
                Some(inputs) => {
                    let options = ReplaceChildrenOptions::new(ChildrenPropertiesMode::Recompute);
                    node.replace_children(inputs, options).map(Transformed::yes)
                }
                None => Ok(Transformed::no(node)),
            }
        });
        Ok(connected?.data)
    }

    fn name(&self) -> &str {
        "JoinNames"
    }

    fn schema_check(&self) -> bool {
        true
    }
}

/// Whether the scan of a join's probe side may leave out the rows without a match.
pub(super) fn skips_unmatched(join: &HashJoinExec) -> bool {
    matches!(join.join_type(), JoinType::Inner | JoinType::Left | JoinType::LeftSemi | JoinType::RightSemi)
}

/// Returns the connected inputs of a join; `None` if it needs probe rows without a match, or has no key of names.
fn inputs(join: &HashJoinExec) -> Result<Option<Vec<Arc<dyn ExecutionPlan>>>> {
    if !skips_unmatched(join) || join.null_equality() != NullEquality::NullEqualsNothing {
        return Ok(None);
    }
    match connected(join, TableScanExec::with_join_names)? {
        None if *join.partition_mode() == PartitionMode::CollectLeft => {
            connected(join, TableScanExec::with_named_rows)
        }
        inputs => Ok(inputs),
    }
}

/// Returns the inputs of a join, connected by the first key for which `narrow` returns a scan.
fn connected(
    join: &HashJoinExec,
    narrow: fn(&TableScanExec, &Origin, &JoinNames) -> Option<TableScanExec>,
) -> Result<Option<Vec<Arc<dyn ExecutionPlan>>>> {
    for (build, probe) in join.on() {
        let Some(column) = text_column(probe).filter(|_| text_column(build).is_some()) else { continue };
        let names = JoinNames::default();
        let narrowed = narrowed_below(join.right(), [column], text_column, &|scan, [origin]| {
            narrow(scan, origin, &names)
        })?;
        if let Some(probe) = narrowed {
            let collector = NamesExec { input: Arc::clone(join.left()), key: Arc::clone(build), names };
            return Ok(Some(vec![Arc::new(collector), probe]));
        }
    }
    Ok(None)
}

/// Returns the index of a column, also below a cast to a type of strings.
fn text_column(expr: &Arc<dyn PhysicalExpr>) -> Option<usize> {
    let is_text = |cast: &&CastExpr| match cast.cast_type() {
        DataType::Dictionary(_, values) => values.is_string(),
        other => other.is_string(),
    };
    let expr = expr.downcast_ref::<CastExpr>().filter(is_text).map_or(expr, CastExpr::expr);
    expr.downcast_ref::<Column>().map(Column::index)
}

/// Passes rows on, and collects their names.
#[derive(Debug)]
pub(crate) struct NamesExec {
    input: Arc<dyn ExecutionPlan>,
    key: Arc<dyn PhysicalExpr>,
    names: JoinNames,
}

impl DisplayAs for NamesExec {
    fn fmt_as(&self, _: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "NamesExec: key={}", self.key)
    }
}

impl ExecutionPlan for NamesExec {
    fn name(&self) -> &str {
        "NamesExec"
    }

    fn properties(&self) -> &Arc<PlanProperties> {
        self.input.properties()
    }

    fn children(&self) -> Vec<&Arc<dyn ExecutionPlan>> {
        vec![&self.input]
    }

    fn maintains_input_order(&self) -> Vec<bool> {
        vec![true]
    }

    fn benefits_from_input_partitioning(&self) -> Vec<bool> {
        vec![false]
    }

    fn apply_expressions(
        &self,
        f: &mut dyn FnMut(&Arc<dyn PhysicalExpr>) -> Result<TreeNodeRecursion>,
    ) -> Result<TreeNodeRecursion> {
        apply_expression_roots([&self.key], f)
    }

    fn with_new_children(
        self: Arc<Self>,
        mut children: Vec<Arc<dyn ExecutionPlan>>,
    ) -> Result<Arc<dyn ExecutionPlan>> {
        let Some(input) = children.pop() else { return internal_err!("names are collected from one input") };
        Ok(Arc::new(Self { input, key: Arc::clone(&self.key), names: self.names.clone() }))
    }

    fn execute(&self, partition: usize, context: Arc<TaskContext>) -> Result<SendableRecordBatchStream> {
        let (key, names) = (Arc::clone(&self.key), self.names.clone());
        let partitions = self.input.output_partitioning().partition_count();
        let batches = self.input.execute(partition, context)?.map(Some).chain(futures::stream::iter([None]));
        let batches = batches.filter_map(move |batch| {
            if batch.is_none() {
                names.end(partition, partitions);
            }
            std::future::ready(
                batch.map(|batch| batch.and_then(|batch| names.add(key.as_ref(), &batch).map(|()| batch))),
            )
        });
        Ok(Box::pin(RecordBatchStreamAdapter::new(self.schema(), batches)))
    }

    fn statistics_from_inputs(
        &self,
        inputs: &[Arc<Statistics>],
        _: &StatisticsArgs,
    ) -> Result<Arc<Statistics>> {
        Ok(inputs.first().cloned().unwrap_or_else(|| Arc::new(Statistics::new_unknown(&self.schema()))))
    }
}

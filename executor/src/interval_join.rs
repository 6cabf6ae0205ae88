//! The interval join: pairs of rows of one contig whose intervals overlap.
//!
//! One side is collected, put in coordinate order and indexed (`collect.rs`); its intervals tell the scan of the other
//! side which regions to read. The other side streams by, and each of its rows is looked up (`lookup.rs`). A hash join
//! by contig, which this replaces, compares every pair of a contig.

mod alone;
mod collect;
mod condition;
mod counted;
mod index;
mod keys;
pub(crate) mod kind;
mod lookup;
mod nearest;
mod part;
mod probe_regions;
mod rounds;
mod rule;
mod search;

use std::{fmt, sync::Arc};

use arrow::{
    array::{ArrayRef, RecordBatch, RecordBatchOptions},
    datatypes::{DataType, SchemaRef},
};
use datafusion::{
    common::{DataFusionError, JoinSide, Result, internal_err, tree_node::TreeNodeRecursion},
    execution::{SendableRecordBatchStream, TaskContext},
    physical_expr::{EquivalenceProperties, PhysicalExpr, expressions},
    physical_plan::{
        DisplayAs, DisplayFormatType, Distribution, ExecutionPlan, ExecutionPlanProperties,
        InputDistributionRequirements, Partitioning, PlanProperties,
        execution_plan::{Boundedness, EmissionType, SchedulingType, apply_expression_roots},
        joins::utils::JoinFilter,
        metrics::{ExecutionPlanMetricsSet, MetricsSet},
        projection::ProjectionExec,
        stream::RecordBatchStreamAdapter,
    },
};
use futures::TryStreamExt;
use tokio::sync::OnceCell;

use self::{
    collect::Built,
    condition::{Condition, IntervalExprs},
    kind::{Alone, Kind},
    part::{MatchState, Use},
};
use crate::scan::DynamicRegions;

pub(crate) use index::IntervalIndex;
pub(crate) use nearest::{NearestIntervals, NeighbourFilter, Ties, Trail};
pub use rule::IntervalJoinRule;

/// A column of a join's output.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Column {
    /// A column of the collected side.
    Build(usize),
    /// A column of the side that streams.
    Probe(usize),
    /// Whether a row that is shown on its own has a match.
    HasMatch,
    /// The number of matches of a row that is shown on its own.
    MatchCount,
    /// The number of rows that the join would show of such a row: one of a row without a match.
    Rows,
}

/// Joins rows of one contig whose intervals overlap.
#[derive(Clone, Debug)]
pub struct IntervalJoinExec {
    left: Arc<dyn ExecutionPlan>,
    right: Arc<dyn ExecutionPlan>,
    pub(crate) condition: Condition,
    pub(crate) kind: Kind,
    pub(crate) output: Vec<Column>,
    usage: Use,
    /// The regions that are worth reading, for the scan of the side that streams.
    pub(crate) regions: Option<DynamicRegions>,
    built: Arc<OnceCell<Result<Arc<Built>, Arc<DataFusionError>>>>,
    properties: Arc<PlanProperties>,
    metrics: ExecutionPlanMetricsSet,
}

impl fmt::Debug for Built {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Built").field("memory", &self.memory).finish_non_exhaustive()
    }
}

impl IntervalJoinExec {
    pub(crate) fn new(
        (left, right): (Arc<dyn ExecutionPlan>, Arc<dyn ExecutionPlan>),
        condition: Condition,
        kind: Kind,
        (schema, output): (SchemaRef, Vec<Column>),
        regions: Option<DynamicRegions>,
    ) -> Self {
        let (collected, probe) = if kind.build == JoinSide::Left { (&left, &right) } else { (&right, &left) };
        let columns = collected.schema().fields().len();
        let properties = PlanProperties::new(
            EquivalenceProperties::new(schema),
            Partitioning::UnknownPartitioning(probe.output_partitioning().partition_count()),
            EmissionType::Incremental,
            Boundedness::Bounded,
        )
        .with_scheduling_type(SchedulingType::Cooperative);
        Self {
            usage: usage(&condition, kind, columns, &output),
            left,
            right,
            condition,
            kind,
            output,
            regions,
            built: Arc::default(),
            properties: Arc::new(properties),
            metrics: ExecutionPlanMetricsSet::new(),
        }
    }

    /// The same join with other inputs or another output, which has not run yet.
    fn fresh(
        &self,
        (left, right): (&Arc<dyn ExecutionPlan>, &Arc<dyn ExecutionPlan>),
        output: (SchemaRef, Vec<Column>),
    ) -> Self {
        let inputs = (Arc::clone(left), Arc::clone(right));
        Self::new(inputs, self.condition.clone(), self.kind, output, self.regions.clone())
    }

    /// The same join of other inputs, with regions of its own.
    pub(crate) fn over(&self, inputs: (Arc<dyn ExecutionPlan>, Arc<dyn ExecutionPlan>)) -> Result<Self> {
        rule::narrowing(inputs, self.condition.clone(), self.kind, (self.schema(), self.output.clone()))
    }

    /// The same join, which shows no row of its probe side on its own; `None` if it shows those of both sides.
    pub(crate) fn collecting_shown_side(&self) -> Option<Self> {
        if self.kind.shown.probe == Alone::None {
            return Some(self.clone());
        }
        let output = self.output.iter().map(|column| match *column {
            Column::Build(index) => Column::Probe(index),
            Column::Probe(index) => Column::Build(index),
            other => other,
        });
        let (inputs, output) =
            ((Arc::clone(&self.left), Arc::clone(&self.right)), (self.schema(), output.collect()));
        let kind = self.kind.exchanged();
        (kind.shown.probe == Alone::None)
            .then(|| Self::new(inputs, self.condition.clone(), kind, output, None))
    }

    pub(crate) fn side(&self, side: JoinSide) -> (&Arc<dyn ExecutionPlan>, &IntervalExprs) {
        match side {
            JoinSide::Left => (&self.left, &self.condition.left),
            _ => (&self.right, &self.condition.right),
        }
    }

    /// The side that streams.
    pub(crate) fn probe(&self) -> JoinSide {
        self.kind.build.negate()
    }

    /// Collects and indexes one side, once for all streams of the other.
    async fn built(&self, context: &Arc<TaskContext>) -> Result<Arc<Built>> {
        // A side can be read only once, so all streams learn of an error.
        let built = self.built.get_or_init(|| async {
            let built = collect::collect(self, context).await;
            built.map(Arc::new).map_err(Arc::new)
        });
        built.await.clone().map_err(DataFusionError::Shared)
    }

    /// Makes rows of the output, column by column.
    fn rows(
        &self,
        count: usize,
        column: impl Fn(Column, &DataType) -> Result<ArrayRef>,
    ) -> Result<RecordBatch> {
        let schema = self.schema();
        let columns = self.output.iter().zip(schema.fields());
        let columns = columns.map(|(of, field)| column(*of, field.data_type())).collect::<Result<_>>()?;
        let options = RecordBatchOptions::new().with_row_count(Some(count));
        Ok(RecordBatch::try_new_with_options(schema, columns, &options)?)
    }
}

/// Tells what a join needs of the side that it collects, which has so many columns.
fn usage(condition: &Condition, kind: Kind, columns: usize, output: &[Column]) -> Use {
    let Kind { build, shown, .. } = kind;
    let checked = condition.residual.iter().flat_map(|residual| residual.column_indices());
    let checked: Vec<_> = checked.filter(|column| column.side == build).map(|column| column.index).collect();
    let is_numbered = output.iter().any(|column| matches!(column, Column::MatchCount | Column::Rows));
    let match_counts = match shown.build {
        Alone::None => MatchState::Nothing,
        _ if is_numbered => MatchState::Number,
        _ => MatchState::Existence,
    };
    let lists = shown.pairs && !output.is_empty();
    Use {
        columns: (0..columns)
            .map(|index| checked.contains(&index) || output.contains(&Column::Build(index)))
            .collect(),
        counts: condition.residual.is_none() && match_counts == MatchState::Nothing && !lists,
        match_counts,
    }
}

impl DisplayAs for IntervalJoinExec {
    fn fmt_as(&self, _: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ((_, build), (_, probe)) = (self.side(self.kind.build), self.side(self.probe()));
        let side = if self.kind.build == JoinSide::Left { "left" } else { "right" };
        write!(f, "IntervalJoinExec: join_type={:?}, build={side}, on=(", self.kind.join_type)?;
        for (number, (build, probe)) in build.keys.iter().zip(&probe.keys).enumerate() {
            write!(f, "{}{build} = {probe}", if number > 0 { ", " } else { "" })?;
        }
        write!(f, "), overlap=[{}, {}) & [{}, {})", build.start, build.end, probe.start, probe.end)?;
        if let Some(residual) = &self.condition.residual {
            write!(f, ", filter={}", residual.expression())?;
        }
        if self.usage.counts {
            write!(f, ", counted=true")?;
        }
        if self.regions.is_some() { write!(f, ", regions_pushed=true") } else { Ok(()) }
    }
}

impl ExecutionPlan for IntervalJoinExec {
    fn name(&self) -> &str {
        "IntervalJoinExec"
    }

    fn properties(&self) -> &Arc<PlanProperties> {
        &self.properties
    }

    fn children(&self) -> Vec<&Arc<dyn ExecutionPlan>> {
        vec![&self.left, &self.right]
    }

    fn input_distribution_requirements(&self) -> InputDistributionRequirements {
        InputDistributionRequirements::new(vec![Distribution::UnspecifiedDistribution; 2])
    }

    fn benefits_from_input_partitioning(&self) -> Vec<bool> {
        vec![self.kind.build != JoinSide::Left, self.kind.build == JoinSide::Left]
    }

    fn apply_expressions(
        &self,
        f: &mut dyn FnMut(&Arc<dyn PhysicalExpr>) -> Result<TreeNodeRecursion>,
    ) -> Result<TreeNodeRecursion> {
        let Condition { left, right, residual } = &self.condition;
        let roots = [left, right].into_iter().flat_map(|interval_exprs| {
            interval_exprs.keys.iter().chain([&interval_exprs.start, &interval_exprs.end])
        });
        apply_expression_roots(roots.chain(residual.iter().map(JoinFilter::expression)), f)
    }

    fn with_new_children(
        self: Arc<Self>,
        children: Vec<Arc<dyn ExecutionPlan>>,
    ) -> Result<Arc<dyn ExecutionPlan>> {
        match children.as_slice() {
            [left, right] => Ok(Arc::new(self.fresh((left, right), (self.schema(), self.output.clone())))),
            _ => internal_err!("an interval join has two inputs, not {}", children.len()),
        }
    }

    fn execute(&self, partition: usize, context: Arc<TaskContext>) -> Result<SendableRecordBatchStream> {
        let stream = futures::stream::once(search::search(Arc::new(self.clone()), partition, context));
        Ok(Box::pin(RecordBatchStreamAdapter::new(self.schema(), stream.try_flatten())))
    }

    fn metrics(&self) -> Option<MetricsSet> {
        Some(self.metrics.clone_inner())
    }

    fn try_swapping_with_projection(
        &self,
        projection: &ProjectionExec,
    ) -> Result<Option<Arc<dyn ExecutionPlan>>> {
        // Sorts above may rely on the projection's knowledge that two columns are equal.
        if !projection.properties().eq_properties.eq_group().is_empty() {
            return Ok(None);
        }
        let output = projection.expr().iter().map(|expr| {
            let column = expr.expr.downcast_ref::<expressions::Column>()?;
            self.output.get(column.index()).copied()
        });
        let Some(output) = output.collect() else { return Ok(None) };
        Ok(Some(Arc::new(self.fresh((&self.left, &self.right), (projection.schema(), output)))))
    }
}

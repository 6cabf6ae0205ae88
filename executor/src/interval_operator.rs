//! The operators behind table functions: rows in the order of their places come in, intervals go out.
//!
//! Each operator sweeps over the genome once, and holds the intervals that reach beyond the place where it is. Only the
//! second table of `subtract` and `coverage` is in memory as a whole, as starts, ends and sums.

mod by_contig;
mod by_key;
mod cluster;
mod cover;
mod coverage;
mod depth;
mod depth_counter;
#[cfg(feature = "distributed")]
mod depth_pieces;
mod disjoin;
#[cfg(feature = "distributed")]
mod divided;
mod flagstat;
mod mates;
mod merge;
mod nearest;
mod order;
mod pieces;
mod pileup;
mod places;
mod planner;
mod rows;
mod runs;
mod subtract;
mod sweep;
mod tile;

use std::{fmt, sync::Arc};

use arrow::{compute::SortOptions, datatypes::SchemaRef, record_batch::RecordBatch};
use datafusion::{
    common::{DataFusionError, Result, internal_err, tree_node::TreeNodeRecursion},
    execution::{SendableRecordBatchStream, TaskContext, memory_pool::MemoryConsumer},
    physical_expr::{
        EquivalenceProperties, LexOrdering, OrderingRequirements, PhysicalExpr, PhysicalSortExpr,
        expressions::Column,
    },
    physical_plan::{
        DisplayAs, DisplayFormatType, Distribution, ExecutionPlan, InputDistributionRequirements,
        Partitioning, PlanProperties,
        coop::make_cooperative,
        execution_plan::{Boundedness, EmissionType},
        metrics::{BaselineMetrics, ExecutionPlanMetricsSet, MetricsSet, RecordOutput as _},
        stream::RecordBatchStreamAdapter,
    },
};
use futures::{StreamExt, TryStreamExt};
use genomdb_planner::table_functions::{Analysis, Operation, PLACE_COLUMNS};

use crate::{
    analysis::{SampleClasses, cohort::Cohort},
    distributed::Pieces,
    scan::DynamicRegions,
};
pub(crate) use order::in_genome_order;
pub(crate) use places::{Places, join_stretches};
pub(crate) use planner::IntervalPlanner;
pub(crate) use sweep::{Begun, Finished, Staged, Sweep, Task};

/// Runs the operation of a table function.
#[derive(Debug)]
pub(crate) struct IntervalExec {
    operation: Operation,
    inputs: Vec<Arc<dyn ExecutionPlan>>,
    /// Whether the rows of the first table have to be sorted by their places.
    needs_sort: bool,
    /// The regions under the second table, for the scan of the first, and the longest gap that is read with them.
    regions: Option<(DynamicRegions, i64)>,
    /// The pieces of the genome whose sites a cohort merges, if other tasks have the rest.
    pieces: Option<Pieces>,
    /// The sheet by which calls are counted.
    classes: Option<Arc<SampleClasses>>,
    properties: Arc<PlanProperties>,
    metrics: ExecutionPlanMetricsSet,
}

const fn is_by_partition(operation: &Operation) -> bool {
    matches!(operation, Operation::Genotypes(analysis) if analysis.is_by_partition())
}

impl IntervalExec {
    fn new(operation: Operation, inputs: Vec<Arc<dyn ExecutionPlan>>, schema: SchemaRef) -> Self {
        let first = inputs.first().filter(|_| is_by_partition(&operation));
        let properties = PlanProperties::new(
            EquivalenceProperties::new(schema),
            Partitioning::UnknownPartitioning(
                first.map_or(1, |first| first.properties().partitioning.partition_count()),
            ),
            EmissionType::Incremental,
            Boundedness::Bounded,
        );
        // Windows, neighbours and flags belong to rows in any order.
        let needs_sort = match &operation {
            Operation::Genotypes(analysis) => analysis.has_places(),
            Operation::ByKey(inner) => **inner != Operation::Flagstat,
            other => !matches!(other, Operation::Tile { .. } | Operation::Nearest(_) | Operation::Flagstat),
        };
        let (properties, metrics) = (Arc::new(properties), ExecutionPlanMetricsSet::new());
        Self {
            operation,
            inputs,
            needs_sort,
            regions: None,
            pieces: None,
            classes: None,
            properties,
            metrics,
        }
    }

    /// Whether each partition of the input gives one of the result.
    pub(crate) const fn is_by_partition(&self) -> bool {
        is_by_partition(&self.operation)
    }

    fn sort_columns(&self) -> Option<LexOrdering> {
        let [order, chrom, start, _] = PLACE_COLUMNS;
        let keys = [order, chrom, start].into_iter().enumerate().map(|(index, name)| PhysicalSortExpr {
            expr: Arc::new(Column::new(name, index)),
            options: SortOptions { descending: false, nulls_first: false },
        });
        LexOrdering::new(keys)
    }
}

impl DisplayAs for IntervalExec {
    fn fmt_as(&self, _: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}Exec", self.operation.name())?;
        match &self.operation {
            Operation::Genotypes(analysis) if let Some(details) = analysis.details() => {
                write!(f, ": {details}")
            }
            Operation::ByKey(_) => write!(f, ": by key"),
            _ => Ok(()),
        }
    }
}

impl ExecutionPlan for IntervalExec {
    fn name(&self) -> &str {
        "IntervalExec"
    }

    fn properties(&self) -> &Arc<PlanProperties> {
        &self.properties
    }

    fn children(&self) -> Vec<&Arc<dyn ExecutionPlan>> {
        self.inputs.iter().collect()
    }

    fn input_distribution_requirements(&self) -> InputDistributionRequirements {
        let needed = if self.is_by_partition() {
            Distribution::UnspecifiedDistribution
        } else {
            Distribution::SinglePartition
        };
        InputDistributionRequirements::new(vec![needed; self.inputs.len()])
    }

    fn required_input_ordering(&self) -> Vec<Option<OrderingRequirements>> {
        let order = self.sort_columns().filter(|_| self.needs_sort).map(OrderingRequirements::from);
        let others = self.inputs.iter().skip(1).map(|_| None);
        std::iter::once(order).chain(others).collect()
    }

    fn benefits_from_input_partitioning(&self) -> Vec<bool> {
        vec![false; self.inputs.len()]
    }

    fn apply_expressions(
        &self,
        _: &mut dyn FnMut(&Arc<dyn PhysicalExpr>) -> Result<TreeNodeRecursion>,
    ) -> Result<TreeNodeRecursion> {
        Ok(TreeNodeRecursion::Continue)
    }

    fn with_new_children(
        self: Arc<Self>,
        children: Vec<Arc<dyn ExecutionPlan>>,
    ) -> Result<Arc<dyn ExecutionPlan>> {
        if children.len() != self.inputs.len() {
            return internal_err!(
                "a table function has {} inputs, not {}",
                self.inputs.len(),
                children.len()
            );
        }
        let operator = Self::new(self.operation.clone(), children, self.schema());
        let (regions, pieces, classes) = (self.regions.clone(), self.pieces.clone(), self.classes.clone());
        Ok(Arc::new(Self { needs_sort: self.needs_sort, regions, pieces, classes, ..operator }))
    }

    fn execute(&self, partition: usize, context: Arc<TaskContext>) -> Result<SendableRecordBatchStream> {
        let Some(first) = self.inputs.first() else { return internal_err!("a table function has an input") };
        let (operation, schema, classes) = (self.operation.clone(), self.schema(), self.classes.clone());
        let metrics = BaselineMetrics::new(&self.metrics, partition);
        if let Operation::Genotypes(Analysis::Cohort(options)) = operation {
            let (input, pieces) = (Arc::clone(first), self.pieces.clone());
            let sites =
                Cohort { options, input, is_scanned: !self.needs_sort, pieces, schema }.batches(context);
            let sites = sites.map_ok(move |batch| batch.record_output(&metrics));
            return Ok(make_cooperative(Box::pin(RecordBatchStreamAdapter::new(self.schema(), sites))));
        }
        let (second, regions) = (self.inputs.get(1).map(Arc::clone), self.regions.clone());
        let rows = first.execute(partition, Arc::clone(&context))?;
        let config = context.session_config();
        let limits = (config.batch_size(), config.target_partitions());
        let started = async move {
            let memory = MemoryConsumer::new(operation.name()).register(context.memory_pool());
            let mut other: Vec<RecordBatch> = Vec::new();
            if let Some(second) = second {
                let mut batches = second.execute(0, Arc::clone(&context))?;
                while let Some(batch) = batches.try_next().await? {
                    memory.try_grow(batch.get_array_memory_size())?;
                    other.push(batch);
                }
            }
            #[cfg(feature = "distributed")]
            if let Some((regions, gap)) = regions {
                regions.set(divided::stretches(&other, gap)?);
            }
            // An operation keeps less of the second table than its rows.
            let begun = sweep::begin(&operation, schema, (&other, classes), memory.new_empty()).await?;
            drop((other, memory));
            Ok::<_, DataFusionError>(sweep::batches(begun, rows, limits, metrics))
        };
        let stream = futures::stream::once(started).try_flatten().boxed();
        Ok(make_cooperative(Box::pin(RecordBatchStreamAdapter::new(self.schema(), stream))))
    }

    fn metrics(&self) -> Option<MetricsSet> {
        Some(self.metrics.clone_inner())
    }
}

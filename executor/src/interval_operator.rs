//! The operators of table functions: rows in coordinate order come in, intervals go out.
//!
//! Each operator sweeps over the genome once, and holds the intervals that reach beyond the position where it is. Only the
//! second table of `subtract` and `coverage` is in memory as a whole, as starts, ends and sums.

pub(crate) mod analysis;
mod annotation;
mod by_contig;
pub(crate) mod by_key;
mod cluster;
mod cover;
mod coverage;
mod depth;
mod depth_counter;
mod disjoin;
mod flags;
mod flagstat;
mod interval_columns;
mod kernel;
mod mates;
mod merge;
mod nearest;
mod order;
mod pairs;
mod pieces;
mod pileup;
mod planner;
mod read_counts;
mod read_stats;
mod rows;
mod runs;
mod signal;
mod subtract;
mod support;
mod sweep;
mod tally;
mod targets;
mod tile;
mod transcripts;

use std::{
    fmt,
    sync::{Arc, OnceLock},
};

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
use futures::{
    FutureExt as _, StreamExt, TryStreamExt,
    future::{BoxFuture, OptionFuture, Shared},
};
use genomdb_planner::table_functions::{COORDINATE_COLUMNS, Computation, Division, OperatorSpec};

use self::analysis::{SampleClasses, cohort::Cohort};
use crate::{
    resources::usage::Usage,
    scan::{DynamicRegions, pieces::Pieces},
};

pub(crate) use interval_columns::{IntervalColumns, merge_intervals};
pub(crate) use order::{in_genome_order, is_split, is_window_without_keys};
pub(crate) use planner::IntervalPlanner;
pub(crate) use sweep::{Begun, Finished, Staged, Sweep, Task};
pub(crate) use targets::positions;

/// Runs the operation of a table function.
#[derive(Debug)]
pub(crate) struct IntervalExec {
    pub(crate) spec: OperatorSpec,
    pub(crate) inputs: Vec<Arc<dyn ExecutionPlan>>,
    /// Whether the rows of the first table have to be sorted by their coordinates.
    pub(crate) needs_sort: bool,
    /// The regions under the second table, for the scan of the first, and the longest gap that is read with them.
    pub(crate) regions: Option<(DynamicRegions, i64)>,
    /// The pieces of the genome that it computes, if other tasks have the rest.
    pub(crate) pieces: Option<Pieces>,
    /// The sample sheet by which calls are counted.
    classes: Option<Arc<SampleClasses>>,
    /// The second table of `count_reads`, which the first partition to need it begins to read for all.
    exons: OnceLock<SharedExons>,
    properties: Arc<PlanProperties>,
    metrics: ExecutionPlanMetricsSet,
}

type SharedExons = Shared<BoxFuture<'static, Result<Arc<read_counts::Exons>, Arc<DataFusionError>>>>;

impl IntervalExec {
    pub(crate) fn new(spec: OperatorSpec, inputs: Vec<Arc<dyn ExecutionPlan>>, schema: SchemaRef) -> Self {
        let first = inputs.first().filter(|_| spec.division.is_by_partition());
        let properties = PlanProperties::new(
            EquivalenceProperties::new(schema),
            Partitioning::UnknownPartitioning(
                first.map_or(1, |first| first.properties().partitioning.partition_count()),
            ),
            EmissionType::Incremental,
            Boundedness::Bounded,
        );
        let (properties, metrics) = (Arc::new(properties), ExecutionPlanMetricsSet::new());
        Self {
            needs_sort: spec.needs_order,
            spec,
            inputs,
            regions: None,
            pieces: None,
            classes: None,
            exons: OnceLock::new(),
            properties,
            metrics,
        }
    }

    /// Whether each partition of the input gives one of the result.
    pub(crate) const fn is_by_partition(&self) -> bool {
        self.spec.division.is_by_partition()
    }

    /// Returns the features that reads are counted for, if there are any.
    fn exons(&self, context: &Arc<TaskContext>) -> Option<SharedExons> {
        let (Computation::CountReads(options), [_, features]) = (&self.spec.computation, &self.inputs[..])
        else {
            return None;
        };
        let read = || {
            let (features, options, context) = (Arc::clone(features), options.clone(), Arc::clone(context));
            let exons = async move {
                let memory = MemoryConsumer::new("Exons").register(context.memory_pool());
                let warnings = Usage::from_context(&context).warnings().clone();
                read_counts::Exons::read(features.execute(0, context)?, options, (memory, &warnings)).await
            };
            exons.map(|exons| exons.map(Arc::new).map_err(Arc::new)).boxed().shared()
        };
        Some(self.exons.get_or_init(read).clone())
    }

    fn sort_columns(&self) -> Option<LexOrdering> {
        let [order, chrom, start, _] = COORDINATE_COLUMNS;
        let keys = [order, chrom, start].into_iter().enumerate().map(|(index, name)| PhysicalSortExpr {
            expr: Arc::new(Column::new(name, index)),
            options: SortOptions { descending: false, nulls_first: false },
        });
        LexOrdering::new(keys)
    }
}

impl DisplayAs for IntervalExec {
    fn fmt_as(&self, _: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}Exec", self.spec.name)?;
        match self.spec.computation.details() {
            Some(details) => write!(f, ": {details}"),
            None if self.spec.is_by_key => write!(f, ": by key"),
            None => Ok(()),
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
        let needed = (0..self.inputs.len()).map(|input| match (input, self.spec.division) {
            (0, Division::ByPartition) => Distribution::UnspecifiedDistribution,
            (0, Division::ByContig) => {
                Distribution::KeyPartitioned(vec![Arc::new(Column::new(COORDINATE_COLUMNS[1], 1))])
            }
            _ => Distribution::SinglePartition,
        });
        InputDistributionRequirements::new(needed.collect())
    }

    fn required_input_ordering(&self) -> Vec<Option<OrderingRequirements>> {
        if self.spec.computation == Computation::ReadPairs {
            let order =
                PhysicalSortExpr::new_default(Arc::new(Column::new(pairs::ROW, 0))).asc().nulls_last();
            return vec![Some(OrderingRequirements::from(LexOrdering::from([order]))); self.inputs.len()];
        }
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
        let operator = Self::new(self.spec.clone(), children, self.schema());
        let (regions, pieces, classes) = (self.regions.clone(), self.pieces.clone(), self.classes.clone());
        Ok(Arc::new(Self { needs_sort: self.needs_sort, regions, pieces, classes, ..operator }))
    }

    fn execute(&self, partition: usize, context: Arc<TaskContext>) -> Result<SendableRecordBatchStream> {
        let Some(first) = self.inputs.first() else { return internal_err!("a table function has an input") };
        let (spec, schema, classes) = (self.spec.clone(), self.schema(), self.classes.clone());
        let metrics = BaselineMetrics::new(&self.metrics, partition);
        if let Computation::Cohort { options, is_multiallelic } = spec.computation {
            let (input, pieces) = (Arc::clone(first), self.pieces.clone());
            let (karyotype, positions) = (spec.karyotype, self.inputs.get(1).cloned());
            let sites = Cohort {
                options,
                is_multiallelic,
                karyotype,
                positions,
                input,
                is_scanned: !self.needs_sort,
                pieces,
                schema,
            }
            .batches(context);
            let sites = sites.map_ok(move |batch| batch.record_output(&metrics));
            return Ok(make_cooperative(Box::pin(RecordBatchStreamAdapter::new(self.schema(), sites))));
        }
        if spec.computation == Computation::ReadPairs {
            let inputs = self.inputs.iter().map(|input| input.execute(0, Arc::clone(&context)));
            let pairs = pairs::paired(inputs.collect::<Result<_>>()?, schema);
            let pairs = pairs.map_ok(move |batch| batch.record_output(&metrics));
            return Ok(make_cooperative(Box::pin(RecordBatchStreamAdapter::new(self.schema(), pairs))));
        }
        let (exons, regions) = (self.exons(&context), self.regions.clone());
        let second = self.inputs.get(1).filter(|_| exons.is_none()).map(Arc::clone);
        let (narrowed, of_second) = targets::narrowed(&spec, first)?.unzip();
        let rows = narrowed.as_ref().unwrap_or(first).execute(partition, Arc::clone(&context))?;
        let config = context.session_config();
        let limits = (config.batch_size(), config.target_partitions());
        let (keys, is_by_contig) = (self.inputs.get(2).cloned(), self.pieces.is_some());
        let started = async move {
            let memory = MemoryConsumer::new(spec.name).register(context.memory_pool());
            let mut other: Vec<RecordBatch> = Vec::new();
            if let Some(second) = second {
                let mut batches = second.execute(0, Arc::clone(&context))?;
                while let Some(batch) = batches.try_next().await? {
                    memory.try_grow(batch.get_array_memory_size())?;
                    other.push(batch);
                }
                other.extend(other.is_empty().then(|| RecordBatch::new_empty(second.schema())));
            }
            if let Some((regions, gap)) = regions {
                regions.set(targets::target_intervals(&other, gap)?);
            }
            if let Some(regions) = of_second {
                regions.set(targets::positions(&other)?);
            }
            // An operation keeps less of the second table than its rows.
            let warnings = Usage::from_context(&context).warnings().clone();
            let begun = if spec.is_by_key {
                let groups = by_key::ByKey::new(&spec, schema, &other, (memory.new_empty(), &warnings))?;
                groups.begin(keys.map(|keys| keys.execute(0, context)).transpose()?, is_by_contig).await?
            } else {
                let exons = OptionFuture::from(exons).await.transpose().map_err(DataFusionError::Shared)?;
                let input = kernel::Input { second: &other, classes, exons, threads: limits.1 };
                kernel::begin(&spec, schema, input, (memory.new_empty(), &warnings)).await?
            };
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

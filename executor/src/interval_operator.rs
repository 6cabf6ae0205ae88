//! The operators behind table functions: rows in the order of their places come in, intervals go out.
//!
//! Each operator sweeps over the genome once, and holds the intervals that reach beyond the place where it is. Only the
//! second table of `subtract` and `coverage` is in memory as a whole, as starts, ends and sums.

mod annotation;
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
mod flags;
mod flagstat;
mod mates;
mod merge;
mod nearest;
mod order;
mod pieces;
mod pileup;
mod places;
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
    execution::{
        SendableRecordBatchStream, TaskContext,
        memory_pool::{MemoryConsumer, MemoryReservation},
    },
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
    future::{BoxFuture, Shared},
};
use genomdb_planner::{
    Warnings,
    table_functions::{Analysis, Descriptor, Division, Kernel, Operation, PLACE_COLUMNS},
};

use crate::{
    analysis::{self, SampleClasses, cohort::Cohort, score::Score},
    distributed::Pieces,
    resources::usage::Usage,
    scan::DynamicRegions,
};
pub(crate) use order::in_genome_order;
pub(crate) use places::{Places, join_stretches};
pub(crate) use planner::IntervalPlanner;
pub(crate) use sweep::{Begun, Finished, Staged, Sweep, Task};
pub(crate) use targets::positions;

/// Runs the operation of a table function.
#[derive(Debug)]
pub(crate) struct IntervalExec {
    descriptor: Descriptor,
    inputs: Vec<Arc<dyn ExecutionPlan>>,
    /// Whether the rows of the first table have to be sorted by their places.
    needs_sort: bool,
    /// The regions under the second table, for the scan of the first, and the longest gap that is read with them.
    regions: Option<(DynamicRegions, i64)>,
    /// The pieces of the genome that it computes, if other tasks have the rest.
    pieces: Option<Pieces>,
    /// The sheet by which calls are counted.
    classes: Option<Arc<SampleClasses>>,
    /// The second table of `count_reads`, which the first partition to need it begins to read for all.
    exons: OnceLock<SharedExons>,
    properties: Arc<PlanProperties>,
    metrics: ExecutionPlanMetricsSet,
}

type SharedExons = Shared<BoxFuture<'static, Result<Arc<read_counts::Exons>, Arc<DataFusionError>>>>;

/// Starts a kernel, with the rows of its second table.
fn start(
    kernel: &Kernel,
    schema: SchemaRef,
    other: &[RecordBatch],
    (memory, warnings): (MemoryReservation, &Warnings),
) -> Result<Begun> {
    fn swept(sweep: impl Sweep + 'static) -> Begun {
        Begun::Sweep(Box::new(sweep))
    }
    Ok(match kernel {
        Kernel::Flagstat => swept(flagstat::Flagstat::new(schema)),
        Kernel::ReadStats(section) => swept(read_stats::ReadStats::new(schema, *section, memory)),
        Kernel::Signal { bins } => swept(signal::Signal::new(schema, *bins, other, memory)?),
        Kernel::Support { quality_min } => {
            swept(support::Support::new(schema, *quality_min, other, (memory, warnings))?)
        }
        Kernel::Transcripts => swept(transcripts::Transcripts::new(schema, memory, warnings.clone())),
        Kernel::Operation(operation) => match operation {
            Operation::Merge { distance, by_strand } => {
                swept(merge::Merge::new(schema, *distance, *by_strand))
            }
            Operation::Cluster { distance, by_strand } => {
                swept(cluster::Cluster::new(schema, *distance, *by_strand))
            }
            Operation::Subtract { by_strand } => {
                swept(subtract::Subtract::new(schema, *by_strand, other, memory)?)
            }
            Operation::Disjoin => swept(disjoin::Disjoin::new(schema)),
            Operation::Cover { min, max, mode } => swept(cover::Cover::new(schema, (*min, *max), *mode)),
            Operation::Depth(options) => swept(depth::Depth::new(schema, options.clone())),
            Operation::Coverage { depth, thresholds } => {
                swept(coverage::Coverage::new(schema, depth.clone(), thresholds, other, memory)?)
            }
            Operation::Tile { size, step } => Begun::Each(Arc::new(tile::Tile::new(schema, *size, *step))),
            Operation::Pileup { quality_min, within } => {
                Begun::Pileup(pileup::Pileup { schema, quality_min: *quality_min, within: within.clone() })
            }
            other => return internal_err!("no kernel computes {}", other.name()),
        },
        other => return internal_err!("no kernel computes {other:?}"),
    })
}

/// Starts an operator. Neighbours are indexed off the reactor, and analyses may have a table of samples.
async fn begin(
    descriptor: &Descriptor,
    schema: SchemaRef,
    (other, classes, exons): (&[RecordBatch], Option<Arc<SampleClasses>>, Option<SharedExons>),
    (memory, context): (MemoryReservation, &TaskContext),
) -> Result<Begun> {
    let warnings = Usage::of(context).warnings().clone();
    match &descriptor.kernel {
        Kernel::Score(options) => {
            let threads = context.session_config().target_partitions();
            Ok(Begun::Staged(Box::new(Score::new(schema, (*options, other), threads, (memory, warnings))?)))
        }
        Kernel::CountReads(options) => {
            let exons = futures::future::OptionFuture::from(exons)
                .await
                .transpose()
                .map_err(DataFusionError::Shared)?;
            let counts = read_counts::ReadCounts::new(options.clone(), exons);
            Ok(Begun::Sweep(Box::new(tally::Tally::new(counts, descriptor, schema, memory)?)))
        }
        Kernel::ReadCounters(section) => {
            let counters = read_stats::ReadCounters::new(*section);
            Ok(Begun::Sweep(Box::new(tally::Tally::new(counters, descriptor, schema, memory)?)))
        }
        Kernel::Operation(Operation::Nearest(options)) => {
            Ok(Begun::Each(Arc::new(nearest::Nearest::new(schema, options.clone(), other, memory).await?)))
        }
        Kernel::Operation(Operation::Genotypes(analysis)) => {
            analysis::begin((analysis, &descriptor.karyotype), classes, schema, (memory, warnings))
        }
        kernel => start(kernel, schema, other, (memory, &warnings)),
    }
}

impl IntervalExec {
    fn new(descriptor: Descriptor, inputs: Vec<Arc<dyn ExecutionPlan>>, schema: SchemaRef) -> Self {
        let first = inputs.first().filter(|_| descriptor.division.is_by_partition());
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
            needs_sort: descriptor.needs_order,
            descriptor,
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
        self.descriptor.division.is_by_partition()
    }

    /// Returns the features that reads are counted for, if there are any.
    fn exons(&self, context: &Arc<TaskContext>) -> Option<SharedExons> {
        let (Kernel::CountReads(options), [_, features]) = (&self.descriptor.kernel, &self.inputs[..]) else {
            return None;
        };
        let read = || {
            let (features, options, context) = (Arc::clone(features), options.clone(), Arc::clone(context));
            let exons = async move {
                let memory = MemoryConsumer::new("Exons").register(context.memory_pool());
                read_counts::Exons::of(features.execute(0, context)?, options, memory).await
            };
            exons.map(|exons| exons.map(Arc::new).map_err(Arc::new)).boxed().shared()
        };
        Some(self.exons.get_or_init(read).clone())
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
        write!(f, "{}Exec", self.descriptor.name)?;
        match &self.descriptor.kernel {
            Kernel::Operation(Operation::Genotypes(analysis)) if let Some(details) = analysis.details() => {
                write!(f, ": {details}")
            }
            _ if self.descriptor.is_by_key => write!(f, ": by key"),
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
        let needed = (0..self.inputs.len()).map(|input| match (input, self.descriptor.division) {
            (0, Division::ByPartition) => Distribution::UnspecifiedDistribution,
            (0, Division::ByContig) => {
                Distribution::KeyPartitioned(vec![Arc::new(Column::new(PLACE_COLUMNS[1], 1))])
            }
            _ => Distribution::SinglePartition,
        });
        InputDistributionRequirements::new(needed.collect())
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
        let operator = Self::new(self.descriptor.clone(), children, self.schema());
        let (regions, pieces, classes) = (self.regions.clone(), self.pieces.clone(), self.classes.clone());
        Ok(Arc::new(Self { needs_sort: self.needs_sort, regions, pieces, classes, ..operator }))
    }

    fn execute(&self, partition: usize, context: Arc<TaskContext>) -> Result<SendableRecordBatchStream> {
        let Some(first) = self.inputs.first() else { return internal_err!("a table function has an input") };
        let (descriptor, schema, classes) = (self.descriptor.clone(), self.schema(), self.classes.clone());
        let metrics = BaselineMetrics::new(&self.metrics, partition);
        if let Kernel::Operation(Operation::Genotypes(Analysis::Cohort(options))) = descriptor.kernel {
            let (input, pieces) = (Arc::clone(first), self.pieces.clone());
            let (karyotype, positions) = (descriptor.karyotype, self.inputs.get(1).cloned());
            let sites =
                Cohort { options, karyotype, positions, input, is_scanned: !self.needs_sort, pieces, schema }
                    .batches(context);
            let sites = sites.map_ok(move |batch| batch.record_output(&metrics));
            return Ok(make_cooperative(Box::pin(RecordBatchStreamAdapter::new(self.schema(), sites))));
        }
        let (exons, regions) = (self.exons(&context), self.regions.clone());
        let second = self.inputs.get(1).filter(|_| exons.is_none()).map(Arc::clone);
        let (narrowed, of_second) = targets::narrowed(&descriptor, first)?.unzip();
        let rows = narrowed.as_ref().unwrap_or(first).execute(partition, Arc::clone(&context))?;
        let config = context.session_config();
        let limits = (config.batch_size(), config.target_partitions());
        let (keys, is_by_contig) = (self.inputs.get(2).cloned(), self.pieces.is_some());
        let started = async move {
            let memory = MemoryConsumer::new(descriptor.name).register(context.memory_pool());
            let mut other: Vec<RecordBatch> = Vec::new();
            if let Some(second) = second {
                let mut batches = second.execute(0, Arc::clone(&context))?;
                while let Some(batch) = batches.try_next().await? {
                    memory.try_grow(batch.get_array_memory_size())?;
                    other.push(batch);
                }
                other.extend(other.is_empty().then(|| RecordBatch::new_empty(second.schema())));
            }
            #[cfg(feature = "distributed")]
            if let Some((regions, gap)) = regions {
                regions.set(divided::stretches(&other, gap)?);
            }
            if let Some(regions) = of_second {
                regions.set(targets::positions(&other)?);
            }
            // An operation keeps less of the second table than its rows.
            let begun = if descriptor.is_by_key {
                let groups = by_key::ByKey::new(
                    &descriptor,
                    schema,
                    &other,
                    (memory.new_empty(), &Usage::of(&context).warnings().clone()),
                )?;
                groups.begin(keys.map(|keys| keys.execute(0, context)).transpose()?, is_by_contig).await?
            } else {
                begin(&descriptor, schema, (&other, classes, exons), (memory.new_empty(), &context)).await?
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

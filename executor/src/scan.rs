//! The scan of a table: gets in key order, pages decoded off the reactor, rows filtered inside.

mod audit;
mod by_block;
mod calls;
mod decode;
mod display;
#[cfg(feature = "distributed")]
mod divided;
mod dynamic_regions;
mod feature;
mod files;
mod genotypes;
pub(crate) mod indexing;
pub(crate) mod join_names;
mod merge;
mod named_rows;
pub(crate) mod narrowing;
mod packed;
mod parts;
pub(crate) mod pieces;
mod plan;
mod read;
mod read_columns;
mod read_metrics;
mod repeated_calls;
mod samples;
pub(crate) mod selection;
pub(crate) mod short_extents;
mod sorted;
pub(crate) mod spans;
mod statistics;
mod stream;
mod top;
mod windows;
mod zones;

use std::{collections::BTreeSet, sync::Arc};

use datafusion::{
    common::{
        Result, Statistics, internal_err,
        tree_node::{Transformed, TreeNode, TreeNodeRecursion},
    },
    execution::{SendableRecordBatchStream, TaskContext},
    physical_expr::{EquivalenceProperties, PhysicalExpr, ScalarFunctionExpr, expressions::Column},
    physical_plan::{
        ExecutionPlan, Partitioning, PlanProperties,
        execution_plan::{Boundedness, EmissionType, SchedulingType, apply_expression_roots},
        metrics::{ExecutionPlanMetricsSet, MetricsSet},
        projection::{ProjectionExec, ProjectionExpr},
        statistics::StatisticsArgs,
    },
    prelude::SessionConfig,
};
use genomdb_layout::block::Field;
use genomdb_planner::{BlockGet, count_gets, functions::CONTIG_RANK};

use self::{
    join_names::JoinNames,
    selection::{Selection, Survey},
    spans::Dividing,
};
use crate::{
    columns::Origin,
    dataset::Dataset,
    resources::{phase::FILE_ROW_BYTES, usage::Usage},
};

pub(crate) use dynamic_regions::DynamicRegions;
pub(crate) use indexing::indexed_values;
pub(crate) use narrowing::{narrowed_below, origin_below, plain_column, scan_below};
pub(crate) use read_columns::ReadColumns;
pub(crate) use samples::{Counting, reading_less};
pub(crate) use top::TopRowsRule;
pub(crate) use zones::{retain_zones, zone_predicate};

/// Below this many blocks a scan is not worth dividing.
const PARTITION_BLOCKS_MIN: usize = 8;
/// The number of blocks from which the bytes of all are estimated.
const SAMPLED_BLOCKS: usize = 4;

/// The scan of some blocks, columns and rows of a table.
#[derive(Clone, Debug)]
pub struct TableScanExec {
    dataset: Arc<Dataset>,
    selection: Selection,
    survey: Arc<Survey>,
    /// Conditions on a row, over the table's schema; all of them hold for every row that is shown.
    filters: Vec<Arc<dyn PhysicalExpr>>,
    /// The number of leading filters that cannot fail. Each of the others sees only rows that passed those before it.
    safe_filters: usize,
    /// The columns of the output, as expressions over the table's schema.
    output: Vec<ProjectionExpr>,
    limit: Option<usize>,
    /// The first rows of a sort with a limit above.
    top: Option<Arc<top::Top>>,
    /// Whether the rows leave as one stream in their order, not as several in parallel: by contig and start, or
    /// as they came if they have no coordinates.
    ordered: bool,
    /// `None` unless this is a part of another scan.
    part: Option<parts::Part>,
    /// Whether the rows that are read count as progress of the query. Those of a search or a repeated read do not.
    is_progress: bool,
    target_partitions: usize,
    /// The partitions that even a few blocks are divided into.
    partitions_min: usize,
    dynamic: Option<DynamicRegions>,
    /// The columns of which joins above need only some names.
    join_names: Vec<(Origin, JoinNames)>,
    /// The columns of the table in which rows are tested for such names.
    named_rows: Vec<(usize, JoinNames)>,
    properties: Arc<PlanProperties>,
    metrics: ExecutionPlanMetricsSet,
}

impl TableScanExec {
    /// Plans the reading of a selection.
    pub(crate) fn try_new(
        (selection, survey): (Selection, Survey),
        (filters, safe_filters): (Vec<Arc<dyn PhysicalExpr>>, usize),
        projection: Option<&[usize]>,
        (limit, config): (Option<usize>, &SessionConfig),
    ) -> Result<Self> {
        let dataset = Arc::clone(&selection.dataset);
        let all: Vec<usize> = (0..dataset.columns.schema.fields().len()).collect();
        let schema = Arc::new(dataset.columns.schema.project(projection.unwrap_or(&all))?);
        let output = projection.unwrap_or(&all).iter().map(|&index| {
            let name = dataset.columns.schema.field(index).name();
            ProjectionExpr { expr: Arc::new(Column::new(name, index)), alias: name.clone() }
        });
        let mut scan = Self {
            output: output.collect(),
            dataset,
            selection,
            survey: Arc::new(survey),
            filters,
            safe_filters,
            limit,
            top: None,
            ordered: false,
            part: None,
            is_progress: true,
            target_partitions: config.target_partitions(),
            partitions_min: if config.get_extension::<Dividing>().is_some() { 2 } else { 1 },
            dynamic: None,
            join_names: Vec::new(),
            named_rows: Vec::new(),
            properties: Arc::new(properties(EquivalenceProperties::new(schema), 1)),
            metrics: ExecutionPlanMetricsSet::new(),
        };
        scan.set_partitions();
        Ok(scan)
    }

    /// Whether [`TableScanExec::blocks`] are all that are read.
    fn is_listed(&self) -> bool {
        self.survey.is_complete
    }

    /// Whether the running query may narrow the selection.
    pub(crate) fn is_dynamic(&self) -> bool {
        self.dynamic.is_some() || !self.join_names.is_empty()
    }

    /// Returns the number of blocks that are read, or an estimate.
    pub(crate) fn block_count(&self) -> usize {
        let all = self.survey.counts.blocks;
        match self.limit {
            _ if self.is_listed() => self.blocks().len(),
            Some(limit) if self.filters.is_empty() && !self.is_dynamic() => {
                let rows = (self.survey.counts.records / all.max(1) as u64).max(1) as usize;
                all.min(limit.div_ceil(rows).saturating_add(if self.merges() {
                    self.selection.source_count()
                } else {
                    0
                }))
            }
            _ => all,
        }
    }

    /// Returns the listed blocks that are read: up to the limit, if every row of them is shown in their order.
    fn blocks(&self) -> &[BlockGet] {
        let is_whole = self.filters.is_empty() && !self.is_dynamic() && !self.merges();
        let Some(limit) = self.limit.filter(|_| is_whole) else { return &self.survey.blocks };
        let mut before = 0;
        let wanted = self.survey.blocks.iter().take_while(|block| {
            let is_wanted = before < limit;
            before += block.records as usize;
            is_wanted
        });
        self.survey.blocks.get(..wanted.count()).unwrap_or_default()
    }

    /// Whether the rows of several blocks are merged into coordinate order.
    fn merges(&self) -> bool {
        // Files that are read directly come one after the other.
        let is_stored = self.dataset.files.is_none();
        self.ordered && is_stored && self.dataset.has_coordinates() && !self.dataset.is_in_order()
    }

    /// Estimates the bytes of values of a block from some blocks.
    fn block_bytes(&self) -> Result<u64> {
        let step = (self.blocks().len() / SAMPLED_BLOCKS).max(1);
        let sample = || self.blocks().iter().step_by(step).take(SAMPLED_BLOCKS);
        let count = sample().count().max(1) as u64;
        let columns = self.read_columns()?;
        let stored = self.count_gets(sample(), &columns).1;
        let calls = sample().map(|block| self.dataset.call_bytes(block, &columns)).sum();
        Ok(stored.max(calls) / count)
    }

    /// Estimates the bytes of values that the scan reads.
    pub(crate) fn bytes(&self) -> Result<u64> {
        if self.dataset.files.is_some() {
            let selection = &self.selection;
            return Ok(if self.dataset.is_direct() {
                selection.source_bytes().sum()
            } else {
                selection.linked_bytes()
            });
        }
        Ok(self.block_bytes()?.saturating_mul(self.block_count() as u64))
    }

    /// Estimates the work of the scan in bytes, where a row counts as at least 16.
    pub(crate) fn work_bytes(&self) -> Option<u64> {
        const ROW_BYTES_MIN: u64 = 16;
        Some(match self.bytes().ok()? {
            // No column is read, and the index knows the number of rows.
            0 => 0,
            bytes => bytes.max(self.rows().saturating_mul(ROW_BYTES_MIN)),
        })
    }

    /// Returns the number of rows that the scan reads.
    fn rows(&self) -> u64 {
        let listed: u64 = self.blocks().iter().map(|block| u64::from(block.records)).sum();
        if self.is_listed() {
            listed
        } else {
            (listed / self.blocks().len().max(1) as u64).saturating_mul(self.block_count() as u64)
        }
    }

    fn set_partitions(&mut self) {
        let linked = if self.dataset.entry.is_linked() { self.selection.source_count() } else { 0 };
        let worthwhile = (self.block_count() / PARTITION_BLOCKS_MIN).max(linked).max(self.partitions_min);
        let partitions = if self.ordered || self.dataset.is_direct() {
            1
        } else {
            worthwhile.clamp(1, self.target_partitions.max(1))
        };
        self.properties = Arc::new(properties(self.properties.eq_properties.clone(), partitions));
    }

    /// Counts the values, and their bytes, that reading columns of blocks takes.
    fn count_gets<'a>(
        &self,
        blocks: impl IntoIterator<Item = &'a BlockGet>,
        columns: &ReadColumns,
    ) -> (usize, u64) {
        count_gets(blocks, |block| self.dataset.fields_of(block, &columns.fields, &columns.samples))
    }

    /// Every column that is read.
    pub(crate) fn read_columns(&self) -> Result<ReadColumns> {
        let exprs = self.filters.iter().chain(self.output.iter().map(|output| &output.expr));
        ReadColumns::from_exprs(exprs, &self.dataset.columns)
    }

    /// Tells whether the rows leave in their order.
    pub(crate) const fn is_ordered(&self) -> bool {
        self.ordered
    }

    /// Whether the scan has more than so many rows, and can return them in coordinate order at little cost.
    pub(crate) fn is_worth_ordering(&self, rows_min: usize) -> bool {
        /// The most sources whose merge costs less than a hash table of their positions.
        const SOURCES_MAX: usize = 64;
        self.dataset.files.is_none()
            && !self.dataset.has_calls()
            && self.selection.source_count() <= SOURCES_MAX
            && self.rows() > rows_min as u64
    }

    /// Adds the blocks to those that the query is going to read.
    pub(crate) fn announce_blocks(&self, context: &TaskContext) {
        let usage = Usage::from_context(context);
        usage.plan_blocks(self.block_count() as u64, self.survey.counts.blocks_known);
        let of_files = || self.bytes().unwrap_or_default() / FILE_ROW_BYTES;
        usage.phases.plan_rows(if self.dataset.files.is_some() { of_files() } else { self.rows() });
    }

    pub(crate) fn source_count(&self) -> usize {
        self.selection.source_count()
    }

    pub(crate) const fn has_filters(&self) -> bool {
        !self.filters.is_empty()
    }

    /// The same scan as one stream in the order of its rows.
    pub(crate) fn ordered(&self) -> Self {
        let mut scan = self.fresh();
        scan.ordered = true;
        scan.set_partitions();
        scan
    }

    /// The same scan for only the sources or blocks in which a column may have a name that a join finds; `None` if
    /// there is nothing to leave out.
    pub(crate) fn with_join_names(&self, column: &Origin, names: &JoinNames) -> Option<Self> {
        let has_choice = match column {
            Origin::Source | Origin::Sample | Origin::SampleOfCall => {
                self.selection.source_count() > 1 || self.dataset.has_calls()
            }
            _ => self.selection.index_of(column).is_some(),
        };
        (has_choice && (self.dataset.files.is_none() || self.has_coordinates())).then(|| {
            let mut scan = self.with_named_rows(column, names).unwrap_or_else(|| self.fresh());
            scan.join_names.push((column.clone(), names.clone()));
            scan
        })
    }

    fn fresh(&self) -> Self {
        Self { metrics: ExecutionPlanMetricsSet::new(), ..self.clone() }
    }

    /// The origin of an output column that shows a column of the table as it is.
    pub(crate) fn origin(&self, index: usize) -> Option<&Origin> {
        let column = self.output.get(index)?.expr.downcast_ref::<Column>()?;
        self.dataset.columns.origin(column.index())
    }

    /// Tells whether the rows leave in the order of two expressions over the output, if they leave in their order: the
    /// rank of their contig, and their start.
    pub(crate) fn sorts_by(&self, order: &Arc<dyn PhysicalExpr>, start: &Arc<dyn PhysicalExpr>) -> bool {
        let of_table = |expr: &Arc<dyn PhysicalExpr>| {
            let rewritten = Arc::clone(expr).transform(|node| {
                let column = node.downcast_ref::<Column>().and_then(|column| self.output.get(column.index()));
                Ok(column.map_or_else(
                    || Transformed::no(node),
                    |output| Transformed::yes(Arc::clone(&output.expr)),
                ))
            });
            rewritten.ok().map(|rewritten| rewritten.data)
        };
        let origin = |expr: &Arc<dyn PhysicalExpr>| {
            let column = expr.downcast_ref::<Column>()?;
            self.dataset.columns.origin(column.index())
        };
        let (Some(order), Some(start)) = (of_table(order), of_table(start)) else { return false };
        let call = order.downcast_ref::<ScalarFunctionExpr>();
        let call = call.filter(|call| call.fun().name() == CONTIG_RANK);
        let contig = call.and_then(|call| call.args().first()).and_then(origin);
        // Files that are read directly may have their records in any order.
        self.dataset.files.is_none()
            && contig == Some(&Origin::Contig)
            && origin(&start) == Some(&Origin::Stored(Field::Start))
    }

    /// Whether the rows have coordinates.
    pub(crate) fn has_coordinates(&self) -> bool {
        self.dataset.has_coordinates()
    }
}

fn properties(equivalences: EquivalenceProperties, partitions: usize) -> PlanProperties {
    PlanProperties::new(
        equivalences,
        Partitioning::UnknownPartitioning(partitions),
        EmissionType::Incremental,
        Boundedness::Bounded,
    )
    .with_scheduling_type(SchedulingType::Cooperative)
}

impl ExecutionPlan for TableScanExec {
    fn name(&self) -> &str {
        "TableScanExec"
    }

    fn properties(&self) -> &Arc<PlanProperties> {
        &self.properties
    }

    fn children(&self) -> Vec<&Arc<dyn ExecutionPlan>> {
        Vec::new()
    }

    fn apply_expressions(
        &self,
        f: &mut dyn FnMut(&Arc<dyn PhysicalExpr>) -> Result<TreeNodeRecursion>,
    ) -> Result<TreeNodeRecursion> {
        apply_expression_roots(self.filters.iter().chain(self.output.iter().map(|output| &output.expr)), f)
    }

    fn with_new_children(
        self: Arc<Self>,
        children: Vec<Arc<dyn ExecutionPlan>>,
    ) -> Result<Arc<dyn ExecutionPlan>> {
        if children.is_empty() { Ok(self) } else { internal_err!("a scan has no inputs") }
    }

    fn execute(&self, partition: usize, context: Arc<TaskContext>) -> Result<SendableRecordBatchStream> {
        if partition == 0 && self.part.is_none() {
            self.announce_blocks(&context);
        }
        match &self.dataset.files {
            Some(files) => files::execute(self, (files, partition), &context),
            None => stream::execute(self, partition, &context),
        }
    }

    fn metrics(&self) -> Option<MetricsSet> {
        Some(self.metrics.clone_inner())
    }

    fn statistics_from_inputs(
        &self,
        _: &[Arc<Statistics>],
        args: &StatisticsArgs,
    ) -> Result<Arc<Statistics>> {
        Ok(Arc::new(self.estimates(args.partition().is_some())))
    }

    fn supports_limit_pushdown(&self) -> bool {
        false
    }

    fn with_fetch(&self, limit: Option<usize>) -> Option<Arc<dyn ExecutionPlan>> {
        let mut scan = self.fresh();
        scan.limit = limit.map(|limit| self.limit.map_or(limit, |own| own.min(limit)));
        Some(Arc::new(scan))
    }

    fn fetch(&self) -> Option<usize> {
        self.limit
    }

    fn try_swapping_with_projection(
        &self,
        projection: &ProjectionExec,
    ) -> Result<Option<Arc<dyn ExecutionPlan>>> {
        let (mut output, mut used) = (Vec::with_capacity(projection.expr().len()), BTreeSet::new());
        for ProjectionExpr { expr, alias } in projection.expr() {
            let Some(expr) = self.substituted(expr, &mut used)? else { return Ok(None) };
            output.push(ProjectionExpr { expr, alias: alias.clone() });
        }
        let mut scan = self.fresh();
        scan.output = output;
        // Sorts above may have been dropped because columns are constant or equal.
        scan.properties = Arc::clone(projection.properties());
        scan.set_partitions();
        Ok(Some(Arc::new(scan)))
    }
}

impl TableScanExec {
    /// Rewrites an expression over the output to one over the table; `None` where it must stay outside. `used` has the
    /// columns of the output that were named so far.
    fn substituted(
        &self,
        expr: &Arc<dyn PhysicalExpr>,
        used: &mut BTreeSet<usize>,
    ) -> Result<Option<Arc<dyn PhysicalExpr>>> {
        let mut inside = true;
        let rewritten = Arc::clone(expr).transform(|node| {
            inside &= !node.is_volatile_node();
            let index = node.downcast_ref::<Column>().map(Column::index);
            let Some((index, output)) = index.and_then(|index| Some((index, self.output.get(index)?))) else {
                return Ok(Transformed::no(node));
            };
            // An expression that was computed once would be computed again for each further use.
            inside &= used.insert(index) || is_free(&output.expr);
            Ok(Transformed::yes(Arc::clone(&output.expr)))
        })?;
        inside.then(|| reading_less(rewritten.data)).transpose()
    }
}

/// Whether an expression is a column, or a field of one: to name it twice costs nothing.
fn is_free(expr: &Arc<dyn PhysicalExpr>) -> bool {
    let field = |call: &ScalarFunctionExpr| call.fun().name() == "get_field";
    expr.is::<Column>() || expr.downcast_ref::<ScalarFunctionExpr>().is_some_and(field)
}

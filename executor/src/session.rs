//! The DataFusion session of a node: made once, used for every query.

pub(crate) mod host_function;

use std::{path::PathBuf, sync::Arc};

use datafusion::{
    common::{
        Result,
        config::{ConfigNonZeroUsize, ConfigOptions},
        tree_node::Transformed,
    },
    execution::{
        FunctionRegistry, SessionState, SessionStateBuilder,
        disk_manager::DiskManagerBuilder,
        runtime_env::{RuntimeEnv, RuntimeEnvBuilder},
    },
    logical_expr::LogicalPlan,
    optimizer::{Analyzer, AnalyzerRule, ApplyOrder, Optimizer, OptimizerConfig, OptimizerRule},
    physical_optimizer::optimizer::PhysicalOptimizer,
    prelude::SessionConfig,
};
use genomdb_planner::{
    ArithmeticRule, ContigNumberRule, DecorrelateRule, DistinctTuplesRule, ExistenceRule, FilterPushdownRule,
    GuardRule, LateralUnnestRule, LeafPushdownRule, NestedSubqueryRule, OverlapCountRule, SameTextRule,
    SampleRule, SingleDistinctRule, TagViewPlanner, WholeNumberRule, WideKeysRule, functions,
    genotypes::{CallCountsRule, PackRule},
};

use crate::{
    ByteCount, QueryOptions,
    interval_join::IntervalJoinRule,
    interval_operator::IntervalPlanner,
    relations::table::StoredTable,
    resources::{
        bounded_functions::BoundedFunctionsRule,
        memory::{NodeMemory, QueryMemory},
        spill::{SpillDirectory, SpillFactory},
    },
    rules::{
        genome_order::GenomeOrderRule, join_names::JoinNamesRule, lambda_variables::LambdaVariablesRule,
        large_limit::LargeLimitRule, projection_pushdown::GuardedProjectionPushdown, ranks::RanksRule,
        yielding::YieldingRule,
    },
    scan::TopRowsRule,
    settings::{GenomdbOptions, pushdown},
};

/// Settings of an [`Executor`](crate::Executor).
#[derive(Clone, Debug)]
pub struct Config {
    /// Streams in which a query runs, and blocks that are decoded at a time.
    ///
    /// Default: the number of processors. Bounds: 1..=1024.
    pub parallelism: usize,
    /// Rows of a record batch.
    ///
    /// Default: 8,192. Bounds: 128..=1,048,576.
    pub batch_rows: usize,
    /// Memory that one query may take, unless `query.max_memory` sets another.
    ///
    /// Default: 2 GiB. Bounds: 16 MiB..=1 TiB.
    pub query_memory_bytes_max: usize,
    /// Memory that all queries may take together; where it is short, each gets 128 MiB all the same. 0 is no limit.
    ///
    /// Default: 0.
    pub memory_bytes_max: usize,
    /// Memory for index roots and pages, of all queries together.
    ///
    /// Default: 256 MiB. Bounds: 1 MiB..=64 GiB.
    pub index_cache_bytes_max: usize,
    /// Memory for decoded numbers of records, as their flags and coordinates, which several queries have read.
    ///
    /// Default: 256 MiB. Bounds: 0..=64 GiB.
    pub column_cache_bytes_max: usize,
    /// The directory for data that queries cannot hold in memory; the first query that spills creates it.
    ///
    /// Default: the system's directory for temporary files.
    pub spill_folder: PathBuf,
}

impl Default for Config {
    fn default() -> Self {
        Self {
            parallelism: std::thread::available_parallelism().map_or(1, usize::from),
            batch_rows: 8192,
            query_memory_bytes_max: 2 << 30,
            memory_bytes_max: 0,
            index_cache_bytes_max: 256 << 20,
            column_cache_bytes_max: 256 << 20,
            spill_folder: std::env::temp_dir(),
        }
    }
}

/// Makes the session that every query of a node shares.
pub(crate) fn state(config: &Config, node: &Arc<NodeMemory>) -> Result<SessionState> {
    let memory = ByteCount(config.query_memory_bytes_max as u64);
    let query = QueryOptions { max_memory: memory, ..QueryOptions::default() };
    let pool = Arc::new(QueryMemory::new(query.max_memory, Arc::clone(node)));
    let mut options = SessionConfig::new()
        .with_target_partitions(config.parallelism.clamp(1, 1024))
        .with_batch_size(config.batch_rows.clamp(128, 1 << 20))
        .with_option_extension(GenomdbOptions::default())
        .with_option_extension(query.clone());
    let settings = options.options_mut();
    settings.sql_parser.map_string_types_to_utf8view = false;
    settings.sql_parser.collect_spans = true;
    // The planner decides which of these sorts are needed.
    settings.sql_parser.enable_subquery_sort_elimination = false;
    settings.optimizer.prefer_existing_sort = true;
    // Such a filter waits for all partitions of its join, for ever if a join above needs only some. Our scans get their
    // regions from joins in another way.
    settings.optimizer.enable_join_dynamic_filter_pushdown = false;
    // Repartitioning a scan of rows in memory loses their order.
    settings.optimizer.repartition_file_scans = false;
    settings.optimizer.expand_views_at_output = true;
    let mut state = SessionStateBuilder::new()
        .with_expr_planners(vec![Arc::new(TagViewPlanner)])
        .with_default_features()
        .with_config(options)
        .with_query_planner(Arc::new(IntervalPlanner))
        .with_runtime_env(runtime(pool, SpillDirectory::new(&config.spill_folder, Arc::default()))?)
        .with_analyzer_rules(analyzer_rules())
        .with_optimizer_rules(optimizer_rules())
        .with_physical_optimizer_rules(rules())
        .build();
    for function in functions::scalar_functions() {
        FunctionRegistry::register_udf(&mut state, function)?;
    }
    for function in functions::aggregate_functions() {
        FunctionRegistry::register_udaf(&mut state, function)?;
    }
    for function in functions::sample_functions() {
        FunctionRegistry::register_higher_order_function(&mut state, function)?;
    }
    Ok(state)
}

/// Returns a runtime with the memory of one query, and with files for it alone.
pub(crate) fn runtime(memory: Arc<QueryMemory>, directory: Arc<SpillDirectory>) -> Result<Arc<RuntimeEnv>> {
    let files = DiskManagerBuilder::default();
    let files = files.with_temp_file_factory(Arc::new(SpillFactory(directory)));
    let runtime = RuntimeEnvBuilder::new().with_memory_pool(memory).with_disk_manager_builder(files);
    Ok(Arc::new(runtime.build()?))
}

/// Limits batches, and the memory that sorts hold back for merging, to sizes that fit the memory of a query.
pub(crate) fn fit_memory(settings: &mut ConfigOptions, memory: ByteCount) -> Result<()> {
    /// All sorts together hold back one part in this many of the memory.
    const MERGE_PART: usize = 16;
    /// Memory for each row of a batch, of which operators hold several.
    const ROW_BYTES: usize = 16 << 10;
    let execution = &mut settings.execution;
    let Ok(memory @ 1..) = usize::try_from(memory.0) else { return Ok(()) };
    let share = memory / execution.target_partitions.max(1);
    execution.sort_spill_reservation_bytes = execution.sort_spill_reservation_bytes.min(share / MERGE_PART);
    let rows = (share / ROW_BYTES).max(128);
    if execution.batch_size.get() > rows {
        execution.batch_size = ConfigNonZeroUsize::try_new(rows)?;
    }
    Ok(())
}

fn analyzer_rules() -> Vec<Arc<dyn AnalyzerRule + Send + Sync>> {
    // These rules run before DataFusion decides in which type two columns are compared.
    let first: [Arc<dyn AnalyzerRule + Send + Sync>; 7] = [
        Arc::new(Optional(genomdb_planner::StoredCallsRule::new(StoredTable::calls_of))),
        Arc::new(LateralUnnestRule),
        Arc::new(ExistenceRule),
        Arc::new(Optional(OverlapCountRule)),
        Arc::new(DecorrelateRule),
        Arc::new(ContigNumberRule),
        Arc::new(WideKeysRule(StoredTable::has_coordinates)),
    ];
    // These rules run last: only then is `||` known to join text.
    let last: [Arc<dyn AnalyzerRule + Send + Sync>; 6] = [
        Arc::new(ArithmeticRule),
        Arc::new(DistinctTuplesRule),
        Arc::new(BoundedFunctionsRule),
        Arc::new(SampleRule),
        Arc::new(Optional(PackRule)),
        Arc::new(NestedSubqueryRule),
    ];
    first.into_iter().chain(Analyzer::new().rules).chain(last).collect()
}

fn optimizer_rules() -> Vec<Arc<dyn OptimizerRule + Send + Sync>> {
    let pushdown = Arc::new(FilterPushdownRule::default());
    let mut rules: Vec<Arc<dyn OptimizerRule + Send + Sync>> = Vec::new();
    for rule in Optimizer::new().rules {
        if rule.name() == pushdown.name() {
            rules.push(Arc::new(Optional(WholeNumberRule)));
            // Guards come before common subexpressions are moved out of their filters.
            rules.extend([Arc::clone(&pushdown) as _, Arc::new(GuardRule) as _]);
        } else if rule.name() == SingleDistinctRule::default().name() {
            rules.push(Arc::new(SingleDistinctRule::default()));
        } else if LeafPushdownRule::NAMES.contains(&rule.name()) {
            rules.push(Arc::new(LeafPushdownRule(rule)));
        } else {
            rules.push(rule);
        }
    }
    rules.push(Arc::new(Optional(SameTextRule)));
    rules.push(Arc::new(Optional(genomdb_planner::SeqLengthRule::default())));
    rules.push(Arc::new(Optional(genomdb_planner::ConsequencePartsRule::default())));
    rules.push(Arc::new(Optional(CallCountsRule(StoredTable::variants_of))));
    rules
}

/// A rule that only saves time, which `genomdb.pushdown = false` turns off.
#[derive(Debug)]
struct Optional<R>(R);

impl<R: AnalyzerRule> AnalyzerRule for Optional<R> {
    fn name(&self) -> &str {
        self.0.name()
    }

    fn analyze(&self, plan: LogicalPlan, config: &ConfigOptions) -> Result<LogicalPlan> {
        if pushdown(config) { self.0.analyze(plan, config) } else { Ok(plan) }
    }
}

impl<R: OptimizerRule> OptimizerRule for Optional<R> {
    fn name(&self) -> &str {
        self.0.name()
    }

    fn apply_order(&self) -> Option<ApplyOrder> {
        self.0.apply_order()
    }

    fn rewrite(&self, plan: LogicalPlan, config: &dyn OptimizerConfig) -> Result<Transformed<LogicalPlan>> {
        if pushdown(&config.options()) { self.0.rewrite(plan, config) } else { Ok(Transformed::no(plan)) }
    }
}

fn rules() -> Vec<Arc<dyn datafusion::physical_optimizer::PhysicalOptimizerRule + Send + Sync>> {
    let mut rules = PhysicalOptimizer::new().rules;
    // The interval join comes before streams are divided among the operators, so that it takes part in that.
    let index = rules.iter().position(|rule| rule.name() == "join_selection").map_or(0, |index| index + 1);
    rules.insert(index, Arc::new(IntervalJoinRule));
    rules.insert(index + 1, Arc::new(JoinNamesRule));
    let guarded: Arc<dyn datafusion::physical_optimizer::PhysicalOptimizerRule + Send + Sync> =
        Arc::new(GuardedProjectionPushdown::default());
    rules.iter_mut().filter(|rule| rule.name() == guarded.name()).for_each(|rule| *rule = guarded.clone());
    rules.insert(0, Arc::new(LambdaVariablesRule));
    rules.push(Arc::new(GenomeOrderRule));
    rules.push(Arc::new(LargeLimitRule));
    rules.push(Arc::new(TopRowsRule));
    rules.push(Arc::new(RanksRule));
    rules.push(Arc::new(YieldingRule));
    rules
}

//! A query from its physical plan on: its estimated work, and its stream of record batches.

use std::{borrow::Cow, cell::LazyCell, sync::Arc};

use datafusion::{
    common::{
        Result,
        config::ConfigNonZeroUsize,
        tree_node::{Transformed, TransformedResult as _, TreeNodeRecursion},
    },
    execution::{SendableRecordBatchStream, SessionState, TaskContext, runtime_env::RuntimeEnv},
    logical_expr::{ExplainFormat, LogicalPlan},
    physical_plan::{
        ExecutionPlan,
        aggregates::AggregateExec,
        analyze::AnalyzeExec,
        execute_stream,
        joins::{CrossJoinExec, NestedLoopJoinExec},
        memory::LazyMemoryExec,
        recursive_query::RecursiveQueryExec,
        sorts::sort::SortExec,
        streaming::StreamingTableExec,
    },
    prelude::SessionConfig,
};
use genomdb_planner::{WarningCode, Warnings};

use super::explain;
use crate::{
    QueryOptions, TableScanExec, Usage,
    quantiles::Quantiles,
    resources::{memory::QueryMemory, reactor::awaited_off_the_reactor},
    rules::{
        by_position, few_groups, for_stage, join_bounds, large_groups,
        large_join::{self, Reading},
        large_sort,
        large_values::Bounds,
        nulls_first, relative_ranks, whole_windows,
    },
    settings::pushdown,
};

/// A query with its physical plan, ready to start.
#[derive(Clone, Debug)]
pub struct Planned {
    pub(crate) plan: Arc<dyn ExecutionPlan>,
    pub(crate) context: Arc<TaskContext>,
    /// `None` if it runs with the memory of another query.
    pub(crate) memory: Option<Arc<QueryMemory>>,
    /// Whether parts of it run on other nodes.
    pub(crate) is_staged: bool,
    /// The logical plan and the session of the run, from which it is planned for several nodes.
    pub(crate) logical: Arc<LogicalPlan>,
    pub(crate) state: Arc<SessionState>,
}

impl Planned {
    /// Returns the columns of the result.
    pub fn schema(&self) -> arrow::datatypes::SchemaRef {
        self.plan.schema()
    }

    /// Tells whether the rows come as their table has them: nothing joins, groups or sorts them.
    pub fn keeps_order(&self) -> bool {
        let mut plan = &self.plan;
        loop {
            if let Some(scan) = plan.downcast_ref::<TableScanExec>() {
                return scan.is_ordered();
            }
            match plan.children().as_slice() {
                [only] if !reorders(plan) => plan = only,
                _ => return false,
            }
        }
    }

    /// Estimates the work of the query by the bytes of stored values that it reads, where each row counts as at
    /// least 16 bytes: a column may take less than one byte a row, and a join works on its rows all the same.
    /// `None` if the bytes say nothing: the query joins all rows of one side with all of another, repeats itself,
    /// or makes rows of its own, as `generate_series` does.
    pub fn bytes(&self) -> Option<u64> {
        bytes(&self.plan)
    }

    /// Starts the query.
    ///
    /// # Errors
    ///
    /// If the plan cannot begin.
    pub fn start(self) -> Result<Running> {
        let Some(clock) = Usage::from_context(&self.context).cpu_clock().cloned() else {
            return self.execute();
        };
        let running = clock.time(|| self.execute())?;
        Ok(Running { stream: clock.time_rows(running.stream), ..running })
    }

    /// Whether the query reads so much that its groups may exceed its memory.
    fn may_spill(&self) -> bool {
        /// A hash table takes up to about so many times the stored bytes of its values.
        const EXPANSION_MAX: u64 = 64;
        let limit = QueryOptions::from_config(self.context.session_config().options()).max_memory.0;
        limit > 0 && self.bytes().is_none_or(|bytes| bytes > limit / EXPANSION_MAX)
    }

    /// Returns the plan as it runs, and whether the `bounds` may start it again.
    fn with_last_rules(&self, bounds: &Arc<Bounds>) -> Result<Transformed<Arc<dyn ExecutionPlan>>> {
        let (mut plan, config) = (Arc::clone(&self.plan), self.context.session_config());
        match (self.is_staged, pushdown(config.options())) {
            // The metrics of a task are assigned to the operators that were planned.
            (true, true) if !plan.is::<AnalyzeExec>() => return for_stage(plan).map(Transformed::no),
            (true, _) => return Ok(Transformed::no(plan)),
            (false, false) => return bounds.apply(plan),
            (false, true) => {}
        }
        let own = Arc::clone(bounds);
        let bounded = move |plan| own.apply(plan)?.map_data(|plan| large_join::apply(plan, Reading::Both));
        let of_run = bounded.clone();
        let before = Arc::clone(&plan);
        plan = by_position::joins(plan, &self.context, Arc::new(move |join| of_run(join).data()))?;
        let has_runs = !Arc::ptr_eq(&plan, &before);
        plan = by_position::groups_and_sorts(join_bounds::apply(plan)?, config.batch_size())?;
        if large_groups::applies_to(&plan)? && self.may_spill() {
            plan = large_groups::apply(plan)?;
        }
        let Transformed { data, transformed, .. } = bounded(few_groups::apply(plan)?)?;
        Ok(Transformed::new_transformed(
            large_sort::apply(whole_windows::apply(data)?)?,
            transformed || has_runs,
        ))
    }

    fn execute(mut self) -> Result<Running> {
        if self.watches_nulls() {
            self.plan = nulls_first::watched(self.plan)?;
        }
        let bounds = Bounds::from_context(&self.context);
        let Transformed { data: plan, transformed: may_restart, .. } = self.with_last_rules(&bounds)?;
        let Self { context, memory, logical, state, is_staged, .. } = self;
        let mut stream = execute_stream(Arc::clone(&plan), Arc::clone(&context))?;
        let is_analysis =
            plan.downcast_ref::<AnalyzeExec>().is_some_and(|own| *own.format() == ExplainFormat::Indent);
        if let Some(memory) = memory.clone().filter(|_| is_analysis) {
            stream = explain::with_memory(stream, memory);
        }
        if may_restart {
            stream = bounds.or_again(stream, move |batch_rows| {
                Box::pin(async move {
                    let mut state = Arc::unwrap_or_clone(state);
                    state.config_mut().options_mut().execution.batch_size =
                        ConfigNonZeroUsize::try_new(batch_rows)?;
                    let (plan, context) = (
                        operators(&logical, &state, &context.runtime_env()).await?,
                        task_context(&state, context.runtime_env(), Usage::from_context(&context)),
                    );
                    Ok(Self { plan, context, memory, logical, state: Arc::new(state), is_staged }
                        .start()?
                        .stream)
                })
            });
        }
        Ok(Running { stream, plan })
    }
}

fn reorders(plan: &Arc<dyn ExecutionPlan>) -> bool {
    plan.is::<SortExec>()
        || plan.is::<AggregateExec>()
        || plan.properties().partitioning.partition_count() > 1
}

fn bytes(plan: &Arc<dyn ExecutionPlan>) -> Option<u64> {
    let multiplies = plan.is::<NestedLoopJoinExec>() || plan.is::<CrossJoinExec>();
    if multiplies
        || plan.is::<RecursiveQueryExec>()
        || plan.is::<LazyMemoryExec>()
        || plan.is::<StreamingTableExec>()
    {
        return None;
    }
    let own = plan.downcast_ref::<TableScanExec>().map_or(Some(0), TableScanExec::work_bytes)?;
    plan.children().into_iter().try_fold(own, |sum, child| Some(sum.saturating_add(bytes(child)?)))
}

/// A running query: its batches and its plan.
#[derive(derive_more::Debug)]
#[debug("Running {{ plan: {:?}, .. }}", self.plan.name())]
pub struct Running {
    /// The batches; dropping the stream stops the query.
    pub stream: SendableRecordBatchStream,
    /// The plan, whose metrics grow while the stream is read.
    pub plan: Arc<dyn ExecutionPlan>,
}

/// Returns the physical plan for a run in this process.
pub(crate) async fn operators(
    optimized: &LogicalPlan,
    state: &SessionState,
    runtime: &RuntimeEnv,
) -> Result<Arc<dyn ExecutionPlan>> {
    let optimized = &*with_bounded_functions(optimized, state.config(), runtime)?;
    // `SessionState::create_physical_plan` would optimize it again.
    let plan = awaited_off_the_reactor(state.query_planner().create_physical_plan(optimized, state)).await?;
    #[cfg(feature = "distributed")]
    if let Some(share) = state.config().get_extension::<crate::stages::view_share::ViewShare>() {
        return share.apply(&plan);
    }
    Ok(plan)
}

/// Returns the plan without the quantiles and ranks that hold all their rows.
fn with_bounded_functions<'p>(
    plan: &'p LogicalPlan,
    config: &SessionConfig,
    runtime: &RuntimeEnv,
) -> Result<Cow<'p, LogicalPlan>> {
    let search = plan.apply_with_subqueries(|node| {
        Ok(match node {
            LogicalPlan::Aggregate(_) | LogicalPlan::Window(_) => TreeNodeRecursion::Stop,
            _ => TreeNodeRecursion::Continue,
        })
    })?;
    if search != TreeNodeRecursion::Stop || !pushdown(config.options()) {
        return Ok(Cow::Borrowed(plan));
    }
    let quantiles = LazyCell::new(|| Some(Quantiles::new(&runtime.memory_pool, config.get_extension()?)));
    let replaced = plan.clone().transform_up_with_subqueries(|node| {
        let replacement = match &node {
            LogicalPlan::Aggregate(aggregate) if let Some(own) = &*quantiles => own.replaced(aggregate)?,
            LogicalPlan::Window(window) => relative_ranks::replaced(window)?,
            _ => None,
        };
        Ok(replacement.map_or(Transformed::no(node), Transformed::yes))
    });
    replaced.data().map(Cow::Owned)
}

pub(crate) fn task_context(
    state: &SessionState,
    runtime: Arc<RuntimeEnv>,
    usage: Arc<Usage>,
) -> Arc<TaskContext> {
    // Operators hold their functions, so the session's several hundred are not copied.
    let (scalar, higher_order, aggregate, window) = Default::default();
    let (id, config) = (state.session_id().to_owned(), state.config().clone().with_extension(usage));
    Arc::new(TaskContext::new(None, id, config, scalar, higher_order, aggregate, window, runtime))
}

impl Planned {
    /// Whether the statement returns rows, and has a descending sort that does not say where NULL goes.
    pub(crate) fn watches_nulls(&self) -> bool {
        let warnings = Warnings::from_options(self.context.session_config().options());
        warnings.watches(WarningCode::NullsFirst) && !self.plan.is::<AnalyzeExec>()
    }
}

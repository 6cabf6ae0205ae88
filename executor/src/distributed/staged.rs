//! A query that is planned for a set of nodes: its part for the coordinator, and its part for a worker.

use std::{collections::BTreeMap, sync::Arc};

use async_trait::async_trait;
use datafusion::{
    catalog::{Session, TableProvider as _},
    common::{
        Result,
        tree_node::{Transformed, TreeNode as _, TreeNodeRecursion},
    },
    datasource::source_as_provider,
    execution::{SessionState, SessionStateBuilder, TaskContext, context::QueryPlanner},
    logical_expr::{ExplainFormat, Expr, LogicalPlan},
    physical_plan::{ExecutionPlan, analyze::AnalyzeExec, displayable},
    prelude::SessionConfig,
};
use datafusion_distributed::{
    DistributedConfig, DistributedExt as _, DistributedTaskContext, RouteTasksEvent, RouteTasksEventResponse,
    SessionStateBuilderExt as _, Worker, WorkerQueryContext, display_plan_ascii,
};
use genomdb_layout::catalog::TableEntry;
use genomdb_planner::may_read_fasta;

use crate::{
    Planned, SystemTable, TableScanExec,
    executor::shared_view::{SharedView, ViewScans},
    resources::reactor::awaited_off_the_reactor,
    rules::large_values::Bounds,
    scan::{narrowing::with_input, spans::Dividing},
    stages::{
        self, task,
        view_share::{DividedView, ViewShare},
        worker_set::WorkerSet,
    },
};

/// The size from which a table of a shared view is worth dividing.
const LARGE_TABLE_BYTES: u64 = 64 << 20;

/// The kinds of EXPLAIN.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Explanation {
    /// The query is only planned.
    Plan,
    /// The query is run.
    Run,
}

/// A query that is divided into stages.
#[derive(Debug)]
pub struct Staged {
    /// The part that runs on the coordinator, and starts all tasks.
    head: Planned,
    /// The root of each stage, by its number.
    stages: BTreeMap<u32, Arc<dyn ExecutionPlan>>,
    description: String,
    undivided: Vec<String>,
    /// A hash of the scans of shared views, which the stages do not show.
    of_views: u64,
    restart: Option<Restart>,
}

/// The right of a node's tasks to fail at a row that needs smaller batches, so that their query starts again.
#[derive(Clone, Debug)]
pub struct Restart(Arc<Bounds>);

impl Restart {
    /// Ends the right, before the query returns its first row; false if a task has used it.
    pub fn rule_out(&self) -> bool {
        self.0.settle().is_none()
    }
}

impl Planned {
    /// Returns the tables that the query scans, and the bytes that it reads of them.
    ///
    /// # Errors
    ///
    /// The reason why no other node can plan the query.
    pub fn scans(&self) -> Result<(Vec<Arc<TableEntry>>, u64), &'static str> {
        let mut reason =
            (self.plan.is::<AnalyzeExec>() && self.explanation().is_none()).then_some("of its format");
        let (mut tables, mut bytes) = (BTreeMap::new(), 0_u64);
        let _complete = self.query().apply_with_subqueries(|node| {
            reason = reason.or_else(|| reason_to_stay_local(node));
            let hidden = underlying_tables(node);
            reason = reason.or(hidden.is_none().then_some("it reads a shared view"));
            for (table, is_whole) in hidden.into_iter().flatten() {
                // The reader of a view does not learn the size of its tables.
                let is_large =
                    table.sources.iter().map(|source| source.data_bytes()).sum::<u64>() >= LARGE_TABLE_BYTES;
                bytes = if is_whole && is_large { u64::MAX } else { bytes };
                tables.insert(table.id, table);
            }
            Ok(TreeNodeRecursion::Continue)
        });
        let _complete = self.plan.apply(|node| {
            if let Some(scan) = node.downcast_ref::<TableScanExec>().filter(|scan| scan.is_in_catalog()) {
                tables.insert(scan.table().id, Arc::clone(scan.table()));
                bytes = bytes.saturating_add(scan.work_bytes().unwrap_or_default());
            }
            Ok(TreeNodeRecursion::Continue)
        });
        reason.map_or(Ok((tables.into_values().collect(), bytes)), Err)
    }

    /// Returns the kind of EXPLAIN that the query is, if it is one in the format of text.
    pub fn explanation(&self) -> Option<Explanation> {
        match &*self.logical {
            LogicalPlan::Explain(explain) if explain.explain_format == ExplainFormat::Indent => {
                Some(Explanation::Plan)
            }
            LogicalPlan::Analyze(analyze) if analyze.format == ExplainFormat::Indent => {
                Some(Explanation::Run)
            }
            _ => None,
        }
    }

    /// Returns the query that an EXPLAIN would run; any other is returned as it is.
    ///
    /// # Errors
    ///
    /// If planning fails.
    pub async fn explained(&self) -> Result<Self> {
        if self.explanation() != Some(Explanation::Plan) {
            return Ok(self.clone());
        }
        let planning = self.state.query_planner().create_physical_plan(self.query(), self.state.as_ref());
        Ok(Self { plan: awaited_off_the_reactor(planning).await?, ..self.clone() })
    }

    /// Returns the query, without the EXPLAIN around it.
    fn query(&self) -> &LogicalPlan {
        match &*self.logical {
            LogicalPlan::Explain(explain) => &explain.plan,
            LogicalPlan::Analyze(analyze) => &analyze.input,
            query => query,
        }
    }

    /// Plans the query again for a set of workers; `None` if no part of it is worth dividing.
    ///
    /// # Errors
    ///
    /// If planning fails.
    pub async fn staged(&self, workers: &WorkerSet) -> Result<Option<Staged>> {
        let mut state = SessionState::clone(&self.state);
        // With one partition, DataFusion plans no partial aggregates and no repartitions.
        let partitions = state.config().target_partitions().max(2);
        state.config_mut().options_mut().execution.target_partitions = partitions;
        let scans = Arc::new(ViewScans::default());
        state.config_mut().set_extension(Arc::new(Dividing));
        state.config_mut().set_extension(Arc::clone(&scans));
        let plan =
            awaited_off_the_reactor(state.query_planner().create_physical_plan(self.query(), &state)).await?;
        let (scans, mut views) = (std::mem::take(&mut *scans.0.lock()), Vec::new());
        for rows in scans {
            // If its query cannot be planned, the scan reports that when it runs.
            let share = rows
                .operators(&self.context)
                .await
                .ok()
                .and_then(|plan| ViewShare::from_plan(&plan, workers).ok()?);
            views.extend(share.map(|share| (rows, share)));
        }
        let of_views = views.iter().fold(0_u64, |sum, (_, share)| sum.wrapping_add(share.fingerprint));
        let views = views
            .into_iter()
            .map(|(rows, share)| DividedView { share: Arc::new(rows.with_share(share)), whole: rows });
        let bounds = Bounds::from_context(&self.context);
        let Transformed { data: plan, transformed, .. } =
            bounds.apply(stages::divide(&plan, workers, views.collect())?)?;
        let stages = stages::roots(&plan)?;
        if stages.is_empty() {
            return Ok(None);
        }
        let undivided = stages::undivided(&plan);
        let is_analyzed = self.plan.is::<AnalyzeExec>();
        // The coordinator assigns the metrics of a task to the operators that it has planned itself.
        let takes_shortcuts = !is_analyzed && crate::settings::pushdown(state.config_options());
        let codec =
            task::StageCodec { stages: stages.clone(), watches_nulls: self.watches_nulls(), takes_shortcuts };
        let config = self.context.session_config().clone().with_target_partitions(partitions);
        let config = configured(config, workers, (codec, is_analyzed));
        let mut plan = numbered(plan, &config, self.query()).await?;
        let description = display_plan_ascii(plan.as_ref(), false);
        if is_analyzed {
            plan = numbered(with_input(&self.plan, plan)?, &config, self.query()).await?;
        }
        let context =
            TaskContext::default().with_session_config(config).with_runtime(self.context.runtime_env());
        Ok(Some(Staged {
            head: Self { plan, context: Arc::new(context), ..self.clone() },
            stages,
            description,
            undivided,
            of_views,
            restart: transformed.then_some(Restart(bounds)),
        }))
    }
}

fn reason_to_stay_local(node: &LogicalPlan) -> Option<&'static str> {
    match node {
        LogicalPlan::RecursiveQuery(_) => Some("it is recursive"),
        LogicalPlan::MaterializedCte(_) => Some("it has a materialized subquery"),
        LogicalPlan::TableScan(scan) => {
            source_as_provider(&scan.source).ok()?.is::<SystemTable>().then_some("it reads a system table")
        }
        _ => {
            let reads = |root: &Expr| root.exists(|expr| Ok(may_read_fasta(expr))).unwrap_or(true);
            node.expressions().iter().any(reads).then_some("it reads a reference that may be a file")
        }
    }
}

fn configured(
    config: SessionConfig,
    workers: &WorkerSet,
    (codec, collect_metrics): (task::StageCodec, bool),
) -> SessionConfig {
    /// The bytes that may wait in all connections of a shuffle to one node.
    const BUFFER_BYTES: usize = 16 << 20;
    let mut options = DistributedConfig::default();
    options.collect_metrics = collect_metrics;
    options.worker_connection_buffer_budget_bytes = (BUFFER_BYTES / workers.size).max(1 << 20);
    let route = |event: RouteTasksEvent<'_>| {
        Some(
            (0..event.task_count)
                .map(WorkerSet::url)
                .collect::<Result<_>>()
                .map(RouteTasksEventResponse::new),
        )
    };
    config
        .with_distributed_option_extension(options)
        .with_distributed_channel_resolver(Arc::clone(&workers.channels))
        .with_distributed_route_tasks_handler(route)
        .with_distributed_user_codec(codec)
}

/// Lets the library number the stages of a plan, and put its coordinator on top. It offers that only as a planner.
async fn numbered(
    plan: Arc<dyn ExecutionPlan>,
    config: &SessionConfig,
    query: &LogicalPlan,
) -> Result<Arc<dyn ExecutionPlan>> {
    #[derive(Debug)]
    struct Given(Arc<dyn ExecutionPlan>);

    #[async_trait]
    impl QueryPlanner for Given {
        async fn create_physical_plan(
            &self,
            _: &LogicalPlan,
            _: &dyn Session,
        ) -> Result<Arc<dyn ExecutionPlan>> {
            Ok(Arc::clone(&self.0))
        }
    }

    let state =
        SessionStateBuilder::new().with_config(config.clone()).with_query_planner(Arc::new(Given(plan)));
    let state = state.with_distributed_planner().build();
    state.query_planner().create_physical_plan(query, &state).await
}

impl Staged {
    /// Returns the stages as EXPLAIN shows them.
    pub fn description(&self) -> &str {
        &self.description
    }

    /// Names the scans, joins, windows and table functions that one node runs alone.
    pub fn undivided(&self) -> &[String] {
        &self.undivided
    }

    /// Returns the right to start again; `None` if no operator repeats values.
    pub fn restart(&self) -> Option<Restart> {
        self.restart.clone()
    }

    /// Returns a hash of the stages. Nodes work together only if theirs are equal.
    pub fn fingerprint(&self) -> u64 {
        let stage = |(number, plan): (&u32, &Arc<dyn ExecutionPlan>)| {
            format!("{number}\n{}", displayable(plan.as_ref()).set_show_schema(true).indent(true))
        };
        xxhash_rust::xxh3::xxh3_64(self.stages.iter().map(stage).collect::<String>().as_bytes())
            ^ self.of_views
    }

    /// Returns the part of the query that runs on the coordinator.
    pub fn into_head(self) -> Planned {
        Planned { is_staged: true, ..self.head }
    }

    /// Returns the service that runs this node's tasks. They share the memory and the counters of the query.
    pub fn into_worker(self) -> Worker {
        let (config, runtime) = (self.head.context.session_config().clone(), self.head.context.runtime_env());
        Worker::from_session_builder(move |mut task: WorkerQueryContext| {
            // The library's other extension refers to the worker, which would then never be dropped.
            let index = task
                .builder
                .config()
                .as_ref()
                .and_then(SessionConfig::get_extension::<DistributedTaskContext>);
            let config = index.into_iter().fold(config.clone(), SessionConfig::with_extension);
            let state = SessionStateBuilder::new().with_config(config).with_runtime_env(Arc::clone(&runtime));
            std::future::ready(Ok(state.build()))
        })
    }
}

/// Returns the tables of the view that a node scans, each with whether all of its genome is read; `None` if only
/// this process can run the view.
fn underlying_tables(node: &LogicalPlan) -> Option<Vec<(Arc<TableEntry>, bool)>> {
    let (mut tables, mut is_local) = (Vec::new(), false);
    if let LogicalPlan::TableScan(scan) = node
        && let Ok(table) = source_as_provider(&scan.source)
        && let Some(view) = table.downcast_ref::<SharedView>()
    {
        let filters = datafusion::logical_expr::expr_rewriter::unnormalize_cols(scan.filters.iter().cloned());
        view.prepare(&view.schema(), &filters, None)
            .ok()?
            .plan
            .apply_with_subqueries(|node| {
                is_local |= reason_to_stay_local(node).is_some();
                if let LogicalPlan::TableScan(scan) = node
                    && let Some(table) = source_as_provider(&scan.source)?
                        .downcast_ref::<crate::relations::table::StoredTable>()
                {
                    tables.push(table.extent(&scan.filters));
                }
                Ok(TreeNodeRecursion::Continue)
            })
            .ok()?;
    }
    tables.into_iter().collect::<Option<_>>().filter(|_| !is_local)
}

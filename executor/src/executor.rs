//! Runs queries: from a syntax tree and a catalog version to a stream of record batches.

mod contigs;
pub(crate) mod early_rows;
mod explain;
mod indexes;
pub(crate) mod origin;
pub(crate) mod parameters;
pub(crate) mod planned;
pub(crate) mod prepared;
mod records;
pub(crate) mod row_order;
mod run;
pub(crate) mod shared_view;
mod tables;

use std::{path::Path, sync::Arc};

use arrow::datatypes::Schema;
use datafusion::{
    common::{DataFusionError, Result},
    execution::{FunctionRegistry as _, SessionState},
    logical_expr::{ExplainFormat, ExplainOption, LogicalPlan, LogicalPlanBuilder},
};
use genomdb_layout::catalog::Catalog;
use genomdb_planner::{
    Bound, ColumnDefinition, Parameters, Purpose, Query, TableMetadata, Warnings, aggregate_in_table_order,
    bind_contigs, explain_call, needs_parameter_types, result_in_table_order,
};
use genomdb_storage::{Storage, ValueStore};
use parking_lot::Mutex;

use self::{contigs::of_source, parameters::Unbound, tables::SnapshotTables};
use crate::{
    AssumedTags, Config, HostFunction, Origin, Prepared, QueryOptions, SystemTable, TemporaryTables, Usage,
    cache::{Cache, columns::ColumnCache, index::IndexCache},
    dataset::{
        files::{FileTable, LinesOf, no_lines},
        store::Store,
    },
    relations::{
        files::{Files, ForbiddenFiles, NoFiles, QueryFiles},
        snapshot::Snapshot,
    },
    resources::{memory::NodeMemory, reactor::off_the_reactor},
    session,
    settings::{self, Setting, bounds},
};

/// A catalog version, with the data read of its tables.
type Latest = (Arc<Catalog>, Arc<Snapshot>);

/// Plans and runs the queries of a node; cheap to clone.
#[derive(Clone, derive_more::Debug)]
#[debug("Executor {{ config: {config:?}, .. }}")]
pub struct Executor {
    store: Store,
    config: Config,
    pub(crate) state: Arc<SessionState>,
    /// The session with the default settings.
    defaults: Arc<SessionState>,
    /// Whether it plans a shared view, which must not run what restricted users wrote.
    pub(crate) is_of_shared_view: bool,
    memory: Arc<NodeMemory>,
    pub(crate) system: Arc<Vec<SystemTable>>,
    temporary: Arc<TemporaryTables>,
    files: Arc<dyn Files>,
    /// The warnings of the statement for which [`Executor::plan`] plans, if anybody reads them.
    warnings: Option<Warnings>,
    assumed_tags: Option<AssumedTags>,
    /// The time and the seed of the statement, if they are fixed.
    pub(crate) origin: Option<Origin>,
    /// The values of the statement's parameters, if they are known before it is planned.
    pub(crate) parameters: Parameters,
    /// Whether these values become literals.
    pub(crate) has_literals: bool,
    pub(crate) purpose: Purpose,
    /// The admission and the usage for subqueries that run while a statement is planned.
    pub(crate) admit: Option<crate::Admit>,
    pub(crate) usage: Option<Arc<Usage>>,
    /// The newest catalog version that a query named, with the data read of its tables.
    latest: Arc<Mutex<Option<Latest>>>,
}

/// The options of EXPLAIN.
#[derive(Clone, Debug, Default)]
pub struct ExplainRequest {
    /// Whether the query is run, so that its metrics are shown.
    pub analyze: bool,
    /// Whether every step of planning is shown.
    pub verbose: bool,
    /// `indent`, `tree`, `pgjson` or `graphviz`.
    pub format: Option<String>,
}

impl Executor {
    /// Makes an executor over a store.
    ///
    /// # Errors
    ///
    /// If the session cannot be made, which is a bug.
    pub fn new(storage: Storage, config: Config) -> Result<Self> {
        let cache = Arc::new(Cache {
            index: IndexCache::new(config.index_cache_bytes_max),
            columns: ColumnCache::new(config.column_cache_bytes_max),
        });
        let memory = Arc::new(NodeMemory::new(config.memory_bytes_max));
        let state = Arc::new(session::state(&config, &memory)?);
        let (system, files, latest) = (Arc::default(), Arc::new(NoFiles), Arc::default());
        Ok(Self {
            store: Store {
                blocks: Arc::new(storage.clone()),
                storage,
                cache,
                lines: no_lines,
                packed_lines: None,
                sites: None,
                linked: None,
            },
            config,
            defaults: Arc::clone(&state),
            is_of_shared_view: false,
            state,
            memory,
            system,
            temporary: Arc::default(),
            files,
            warnings: None,
            assumed_tags: None,
            origin: None,
            parameters: Parameters::default(),
            has_literals: false,
            purpose: Purpose::Rows,
            admit: None,
            usage: None,
            latest,
        })
    }

    /// The same executor with a setting changed: `genomdb.pushdown`, `datafusion.execution.batch_size`, …
    ///
    /// # Errors
    ///
    /// If there is no such setting, or it does not take the value.
    pub fn with_setting(&self, name: &str, value: &str) -> Result<Self> {
        if bounds::ignored_setting(name, value).is_some() {
            return Ok(self.clone());
        }
        bounds::check(name, value, self.config.parallelism)?;
        let mut state = self.state.as_ref().clone();
        state.config_mut().options_mut().set(name, value)?;
        Ok(Self { state: Arc::new(state), ..self.clone() })
    }

    /// The same executor with tables of the dataset `system`.
    #[must_use]
    pub fn with_system_tables(&self, tables: Vec<SystemTable>) -> Self {
        Self { system: Arc::new(tables), ..self.clone() }
    }

    /// The same executor for a session with temporary tables, whose entries are in the catalogs of its queries.
    #[must_use]
    pub fn with_temporary_tables(self, temporary: Arc<TemporaryTables>) -> Self {
        Self { temporary, ..self }
    }

    /// The same executor with functions of the embedding program.
    #[must_use]
    pub fn with_functions(mut self, functions: &[HostFunction]) -> Self {
        for function in functions {
            // A session's registry takes every function.
            let _replaced = Arc::make_mut(&mut self.state).register_udf(Arc::new(function.clone().into()));
        }
        self
    }

    /// The same executor for queries that read files directly.
    #[must_use]
    pub fn with_files(&self, files: Arc<dyn Files>) -> Self {
        Self { files, ..self.clone() }
    }

    /// The same executor for a statement that collects the warnings of its plans.
    #[must_use]
    pub fn with_warnings(self, warnings: Warnings) -> Self {
        Self { warnings: Some(warnings), ..self }
    }

    /// Returns an executor whose plans may assume the types of tags. No result counts until [`AssumedTags::hold`].
    #[must_use]
    pub fn with_assumed_tags(self, assumed: AssumedTags) -> Self {
        Self { assumed_tags: Some(assumed), ..self }
    }

    /// The same executor for a query with another use than returning its rows.
    #[must_use]
    pub fn with_purpose(self, purpose: Purpose) -> Self {
        Self { purpose, ..self }
    }

    /// Plans a query only for the meanings of its names and for its columns; no rows are read.
    ///
    /// # Errors
    ///
    /// As [`Executor::plan`].
    pub fn meanings(&self, catalog: &Arc<Catalog>, query: &Query, text: &str) -> Result<Bound> {
        self.clone().with_purpose(Purpose::Meanings).bind(catalog, query, text)
    }

    /// The same executor for queries whose rows become files of variants or features again.
    #[must_use]
    pub fn with_lines(&self, lines: LinesOf) -> Self {
        Self { store: Store { lines, ..self.store.clone() }, latest: Arc::default(), ..self.clone() }
    }

    /// As [`Executor::with_packed_lines`], for lines from which the encoder takes no calls.
    #[doc(hidden)]
    #[must_use]
    pub fn with_sites(&self, sites: LinesOf) -> Self {
        Self {
            store: Store { sites: Some(sites), ..self.store.clone() },
            latest: Arc::default(),
            ..self.clone()
        }
    }

    /// As [`Executor::with_lines`], for the lines that only the encoder of a file sees.
    #[must_use]
    pub fn with_packed_lines(&self, lines: LinesOf) -> Self {
        Self {
            store: Store { packed_lines: Some(lines), ..self.store.clone() },
            latest: Arc::default(),
            ..self.clone()
        }
    }

    /// The same executor with a way to the files of linked tables.
    #[must_use]
    pub fn with_linked_files(&self, open: crate::OpenLinked) -> Self {
        Self {
            store: Store { linked: Some(open), ..self.store.clone() },
            latest: Arc::default(),
            ..self.clone()
        }
    }

    /// The same executor for tables whose blocks are read from here, such as the store with its archives.
    #[must_use]
    pub fn with_blocks(&self, blocks: Arc<dyn ValueStore>) -> Self {
        Self { store: Store { blocks, ..self.store.clone() }, latest: Arc::default(), ..self.clone() }
    }

    /// The same executor without the settings of its session, which could add raw columns to a view or change its meaning.
    pub(crate) fn for_shared_view(&self) -> Self {
        Self {
            state: Arc::clone(&self.defaults),
            is_of_shared_view: true,
            has_literals: false,
            warnings: None,
            assumed_tags: None,
            purpose: Purpose::Rows,
            ..self.clone()
        }
    }

    /// Opens files that queries read directly. Blocks.
    ///
    /// # Errors
    ///
    /// If they cannot be read, or the user may not read them.
    pub fn open_files(&self, address: &str) -> Result<Arc<dyn FileTable>> {
        self.files.open(address)
    }

    /// Whether a function or a table function has this name.
    pub fn has_function(&self, name: &genomdb_planner::Name) -> bool {
        genomdb_planner::macros::is_built_in(name, &self.state)
    }

    /// Returns every function that a query can call.
    #[doc(hidden)]
    pub fn functions(&self) -> Vec<genomdb_planner::function_list::ListedFunction> {
        genomdb_planner::function_list::list(&self.state)
    }

    /// Returns every setting: its name, its value and what it does.
    pub fn settings(&self) -> Vec<Setting> {
        settings::settings(self.state.config_options())
    }

    /// Returns the limits and the priority of one query, by the settings.
    pub fn query_options(&self) -> QueryOptions {
        QueryOptions::from_config(self.state.config_options())
    }

    /// Plans a query; `text` is what it was parsed from.
    ///
    /// # Errors
    ///
    /// If the query cannot be lowered or planned: an unknown name, a wrong type, …
    pub fn plan(&self, catalog: &Arc<Catalog>, query: &Query, text: &str) -> Result<LogicalPlan> {
        Ok(self.bind_and_warn(catalog, query, text)?.plan)
    }

    /// Returns the bytes of memory that all queries hold.
    pub fn memory_held(&self) -> usize {
        self.memory.held()
    }

    /// Returns the directory for data that a query cannot hold in memory.
    pub fn spill_directory(&self) -> &Path {
        &self.config.spill_folder
    }

    fn bind_and_warn(&self, catalog: &Arc<Catalog>, query: &Query, text: &str) -> Result<Bound> {
        let bound = self.with_or_without_values(|executor| {
            let bound = executor.bind(catalog, query, text)?;
            // Only the optimizer finds some of the types that do not fit.
            if executor.parameters.are_bound() {
                executor.optimize(catalog, bound.plan.clone())?;
            }
            Ok(bound)
        })?;
        self.adopt(&bound.warnings).map(|()| bound)
    }

    /// Adds warnings to those of the statement.
    ///
    /// # Errors
    ///
    /// If the settings make one of them an error.
    pub fn adopt(&self, found: &Warnings) -> Result<()> {
        self.warnings.iter().try_for_each(|warnings| warnings.adopt(found, &self.query_options().warnings))
    }

    pub(crate) fn bind(&self, catalog: &Arc<Catalog>, query: &Query, text: &str) -> Result<Bound> {
        let files = Arc::clone(&self.files);
        let files = if catalog.unrestricted.is_some() { Arc::new(ForbiddenFiles(files)) } else { files };
        let files = &QueryFiles::new(files);
        let tables = self.tables(catalog, files);
        off_the_reactor(|| {
            let plan = || {
                let mut bound = genomdb_planner::bind(query, text, &self.state, &tables)?;
                bound.plan = self.parameters.bind_single_run(bound.plan)?;
                Ok::<_, DataFusionError>(bound)
            };
            let first = plan();
            if !files.has_guesses() || first.is_err() && !files.expects_tags() {
                return first;
            }
            // Which tags the alignments of a file have is known when those that the query reads were looked at.
            let optimized = first.as_ref().ok().and_then(|first| self.state.optimize(&first.plan).ok());
            let optimized = optimized.map(|plan| bind_contigs(plan, &of_source)).transpose()?;
            if files.survey(optimized.as_ref(), tables.has_raw_tags, self.assumed_tags.as_ref())? {
                plan()
            } else {
                first
            }
        })
    }

    /// Returns the schema of columns that `CREATE TABLE` lists; `text` is what they were parsed from.
    ///
    /// # Errors
    ///
    /// If a type is unknown.
    pub fn columns(
        &self,
        catalog: &Arc<Catalog>,
        columns: &[ColumnDefinition],
        text: &str,
    ) -> Result<Schema> {
        let files = &QueryFiles::new(Arc::new(NoFiles));
        genomdb_planner::columns(columns, text, &self.state, &self.tables(catalog, files))
    }

    fn tables<'a>(&'a self, catalog: &'a Arc<Catalog>, files: &'a QueryFiles) -> SnapshotTables<'a> {
        let options = self.state.config_options();
        SnapshotTables {
            executor: self,
            snapshot: self.snapshot(catalog),
            shared_views: Mutex::default(),
            system: &self.system,
            temporary: &self.temporary,
            pushdown: settings::pushdown(options),
            has_raw_tags: settings::has_raw_tags(options),
            files,
            seed: self.origin().seed,
            early: crate::executor::early_rows::EarlyRows::new(self, catalog),
        }
    }

    /// Plans and optimises a query.
    ///
    /// # Errors
    ///
    /// As [`Executor::plan`].
    pub fn prepare(&self, catalog: &Arc<Catalog>, query: &Query, text: &str) -> Result<Prepared> {
        self.clone().with_origin(self.origin()).with_or_without_values(|executor| {
            let Bound { plan, metadata, warnings, needs_values, .. } = executor.bind(catalog, query, text)?;
            let unbound = (!self.parameters.are_bound() && (needs_values || needs_parameter_types(&plan)?))
                .then(|| Arc::new(Unbound::new(executor, query, text)));
            Ok(Prepared { metadata, warnings, unbound, ..executor.optimize(catalog, plan)? })
        })
    }

    /// Plans EXPLAIN of a query; running it yields the explanation.
    ///
    /// # Errors
    ///
    /// As [`Executor::plan`], or for an unknown format.
    pub fn explain(
        &self,
        catalog: &Arc<Catalog>,
        query: &Query,
        text: &str,
        request: &ExplainRequest,
    ) -> Result<Prepared> {
        let format = match &request.format {
            Some(name) => name.parse::<ExplainFormat>()?,
            None => self.state.config_options().explain.format.clone(),
        };
        let options = ExplainOption::default()
            .with_analyze(request.analyze)
            .with_verbose(request.verbose)
            .with_format(format);
        let plan =
            LogicalPlanBuilder::from(self.plan(catalog, query, text)?).explain_option_format(options)?;
        self.optimize(catalog, plan.build()?)
    }

    /// Optimises a plan that [`Executor::plan`] made, or one built on it.
    ///
    /// # Errors
    ///
    /// If a rule fails.
    pub fn optimize(&self, catalog: &Arc<Catalog>, plan: LogicalPlan) -> Result<Prepared> {
        let mut state = self.state.as_ref().clone();
        let origin = self.origin();
        state.mark_start_execution();
        state.execution_props_mut().query_execution_start_time = Some(origin.time.into());
        let plan = off_the_reactor(|| {
            let plan = state.optimize(&plan).map_err(|error| explain_call(error, &self.state))?;
            let plan = aggregate_in_table_order(plan)?;
            if settings::keeps_table_order(state.config_options()) {
                result_in_table_order(plan)
            } else {
                Ok(plan)
            }
        })?;
        Ok(Prepared {
            levels: crate::executor::shared_view::levels(&plan)?,
            schema: Arc::clone(plan.schema().inner()),
            plan,
            catalog: Arc::clone(catalog),
            metadata: TableMetadata::default(),
            warnings: Warnings::default(),
            origin,
            unbound: None,
        })
    }

    pub(crate) fn snapshot(&self, catalog: &Arc<Catalog>) -> Arc<Snapshot> {
        if let Some(whole) = &catalog.unrestricted {
            return Arc::new(self.snapshot(whole).restricted_to(Arc::clone(catalog)));
        }
        let mut latest = self.latest.lock();
        match &*latest {
            Some((known, snapshot)) if Arc::ptr_eq(known, catalog) => Arc::clone(snapshot),
            _ => {
                let snapshot = Arc::new(Snapshot::new(Arc::clone(catalog), self.store.clone()));
                *latest = Some((Arc::clone(catalog), Arc::clone(&snapshot)));
                snapshot
            }
        }
    }
}

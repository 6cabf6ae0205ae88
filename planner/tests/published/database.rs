//! One session of DataFusion, queried in SQL by its own planner, or in GQL by GenomDB's.

use std::sync::Arc;

use datafusion::{
    common::{DataFusionError, Result, TableReference, not_impl_err, plan_datafusion_err, plan_err},
    datasource::provider_as_source,
    execution::{FunctionRegistry, SessionState, SessionStateBuilder},
    logical_expr::{ExplainOption, LogicalPlan, LogicalPlanBuilder, TableSource},
    physical_plan::execute_stream,
    prelude::{DataFrame, SessionContext},
};
use futures::{FutureExt, future::BoxFuture};
use genomdb_grammar::statement::{self, StatementKind};
use genomdb_planner::{ContigNumberRule, ExistenceRule, SameTextRule, TableName, Tables, functions, plan};
use sqllogictest::{AsyncDB, DBOutput};

use crate::cells::{TypeCode, rows};

/// An error in the words that the files expect.
#[derive(Debug, thiserror::Error)]
#[error("DataFusion error: {}", .0.strip_backtrace())]
pub(crate) struct Refusal(#[from] DataFusionError);

/// The planner that a statement goes through.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Planner {
    DataFusion,
    Gql,
}

/// A session, and the planner that it is queried through.
pub(crate) struct Database {
    pub(crate) session: SessionContext,
    pub(crate) planner: Planner,
}

/// Without `async_trait`, for the compile time: see `docs/internals/decisions/020-build-times.md`.
impl AsyncDB for Database {
    type Error = Refusal;
    type ColumnType = TypeCode;

    fn run<'own: 'run, 'text: 'run, 'run>(
        &'own mut self,
        text: &'text str,
    ) -> BoxFuture<'run, Result<DBOutput<TypeCode>, Refusal>> {
        self.boxed_output(text)
    }

    fn shutdown<'own: 'run, 'run>(&'own mut self) -> BoxFuture<'run, ()> {
        std::future::ready(()).boxed()
    }

    fn engine_name(&self) -> &str {
        "DataFusion"
    }
}

impl Database {
    fn boxed_output<'a>(&'a self, text: &'a str) -> BoxFuture<'a, Result<DBOutput<TypeCode>, Refusal>> {
        self.output(text).boxed()
    }

    async fn output(&self, text: &str) -> Result<DBOutput<TypeCode>, Refusal> {
        let frame = match self.planner {
            Planner::DataFusion => self.session.sql(text).await?,
            Planner::Gql => {
                let state = with_rules(self.session.state())?;
                let plan = plan_gql(text, &state, &SessionTables(self.session.clone()))?;
                DataFrame::new(state, plan)
            }
        };
        let context = Arc::new(frame.task_ctx());
        let plan = frame.create_physical_plan().await?;
        let schema = plan.schema();
        let types: Vec<TypeCode> =
            schema.fields().iter().map(|field| TypeCode::from_type(field.data_type())).collect();
        let mut all = Vec::new();
        for batch in datafusion::physical_plan::common::collect(execute_stream(plan, context)?).await? {
            all.extend(rows(&batch)?);
        }
        if all.is_empty() && types.is_empty() {
            return Ok(DBOutput::StatementComplete(0));
        }
        Ok(DBOutput::Rows { types, rows: all })
    }
}

/// Adds what a session of GenomDB has and plain DataFusion has not.
fn with_rules(state: SessionState) -> Result<SessionState> {
    let mut rules = state.analyzer().rules.clone();
    rules.splice(0..0, [Arc::new(ExistenceRule) as _, Arc::new(ContigNumberRule) as _]);
    let mut state = SessionStateBuilder::new_from_existing(state)
        .with_analyzer_rules(rules)
        .with_optimizer_rule(Arc::new(SameTextRule))
        .build();
    for function in functions::scalar_functions() {
        state.register_udf(function)?;
    }
    Ok(state)
}

/// Plans a query, or EXPLAIN with a query, as GenomDB does.
fn plan_gql(text: &str, state: &SessionState, tables: &dyn Tables) -> Result<LogicalPlan> {
    let parsed = statement::parse(text, &Default::default())
        .map_err(|error| plan_datafusion_err!("{}", error.render(text)))?;
    match parsed.kind {
        StatementKind::Query(query) => plan(&query, text, state, tables),
        StatementKind::Explain(explain) => {
            let StatementKind::Query(query) = explain.statement.kind else {
                return not_impl_err!("EXPLAIN of anything but a query");
            };
            if let Some(option) = explain.options.first() {
                return plan_err!("`{}` is not an option of EXPLAIN", option.name);
            }
            let format = match explain.format.as_ref().and_then(|format| format.as_text()) {
                Some(name) => name.parse()?,
                None => state.config_options().explain.format.clone(),
            };
            let options = ExplainOption::default()
                .with_analyze(explain.analyze)
                .with_verbose(explain.verbose)
                .with_format(format);
            let plan = plan(&query, text, state, tables)?;
            LogicalPlanBuilder::from(plan).explain_option_format(options)?.build()
        }
        _ => plan_err!("no query"),
    }
}

/// The tables that the session has.
struct SessionTables(SessionContext);

impl Tables for SessionTables {
    fn table(&self, name: &TableName) -> Option<Arc<dyn TableSource>> {
        let found = match name.dataset.as_str() {
            genomdb_planner::DEFAULT_DATASET => {
                self.0.table_provider(TableReference::bare(name.name.clone())).now_or_never()
            }
            dataset => {
                let name = TableReference::partial(dataset.to_owned(), name.name.clone());
                self.0.table_provider(name).now_or_never()
            }
        };
        Some(provider_as_source(found?.ok()?))
    }

    fn view(&self, _: &TableName) -> Option<String> {
        None
    }

    fn names(&self) -> Vec<TableName> {
        Vec::new()
    }
}

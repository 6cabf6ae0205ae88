//! The stages of a statement after parsing and binding: authorize, admit, execute.

use std::{sync::Arc, time::Duration};

use datafusion::{physical_plan::stream::RecordBatchStreamAdapter, scalar::ScalarValue};
use futures::{StreamExt as _, future::BoxFuture};
use genomdb_executor::AssumedTags;
use genomdb_grammar::ast;
use genomdb_layout::erasure::Lineage;
use genomdb_loader::{Draft, catalog::latest_catalog};
use genomdb_planner::{Parameters, TableName};

use super::{autocommit, dispatch::execute, lineage, missing_directory};
use crate::{
    Context, Effect, Node, Observer, Outcome, QueryError, Registration, Role, Session, Statement,
    StatementResult,
    catalog::Pin,
    command::defaults,
    queries::Started,
    runtime::blocking::off_reactor,
    session::Access,
    statement::{
        Commit,
        bind::{Action, Need},
        stack::{may_be_deep, with_stack},
    },
};

impl Context<'_> {
    /// Runs the statement.
    ///
    /// # Errors
    ///
    /// If the statement is wrong or fails before its first row; later failures come out of the stream, and
    /// [`Statement::error`] makes them point into the text.
    pub async fn run(self) -> Result<StatementResult, QueryError> {
        let database = self.node.database();
        if let Err(error) = missing_directory::check(database, self.statement.kind()) {
            self.registration.query().fail(&error);
            return Err(error);
        }
        run(self).await.map_err(|error| missing_directory::explain(database, error))
    }
}

impl Node {
    /// Runs one statement.
    ///
    /// # Errors
    ///
    /// As [`Context::run`].
    pub async fn query(
        &self,
        session: &Session,
        statement: &Statement,
        observer: &Arc<dyn Observer>,
    ) -> Result<StatementResult, QueryError> {
        self.query_with(session, statement, (Vec::new(), None), observer).await
    }

    /// The same, with the values of `$1`, `$2`, … and, if it may not take for ever, so long.
    ///
    /// # Errors
    ///
    /// As [`Node::query`]; if a value is missing or does not fit; if the time is over.
    pub async fn query_with(
        &self,
        session: &Session,
        statement: &Statement,
        (parameters, timeout): (Vec<ScalarValue>, Option<Duration>),
        observer: &Arc<dyn Observer>,
    ) -> Result<StatementResult, QueryError> {
        let mut registration = self.queries().begin_for(statement.text.clone(), &session.identity());
        if let Some(timeout) = timeout {
            registration.set_timeout(timeout);
        }
        let parameters = Parameters::of_one_run(&parameters).map_err(|error| statement.error(error))?;
        let context = Context::new(self, session, statement, registration);
        context.with_parameters(parameters).with_observer(Arc::clone(observer)).run().await
    }
}

/// Runs a bound statement. As an `async fn`, all commands would be compiled again in each crate that awaits it.
fn run(context: Context<'_>) -> BoxFuture<'_, Result<StatementResult, QueryError>> {
    Box::pin(async move {
        let (Context { node, session, statement, .. }, access) = (&context, access(&context));
        let (statement, entering) = (*statement, session.enter(node, access, Some(statement)));
        let scope = match context.registration.unless_stopped(entering).await {
            Ok(scope) => scope,
            Err(error) => {
                if access != Access::Read {
                    session.abort_transaction();
                }
                return finish(Err(statement.error(error)), context.registration);
            }
        };
        let mut context = Context { node: scope.node(), ..context };
        // Only with the turn is it certain that the name stays that of a temporary object.
        if access == Access::WriteTemporary
            && context.session.is_kept_by_server()
            && context.bound.changes_only(&context.session.temporary())
        {
            (context.bound.role, context.bound.needs) = (Role::Reader, Vec::new());
        }
        let commits_itself = access == Access::Write && Draft::of(context.node.database()).is_none();
        let (begun, registration) = match admit(&mut context).await {
            Ok(()) if commits_itself => autocommit::run(context).await,
            Ok(()) => (begin(&mut context).await, { context }.registration),
            Err(error) => (Err(error), { context }.registration),
        };
        let result = finish(begun, registration);
        scope.end(result.map_err(|error| statement.error(error)), Some(statement))
    })
}

fn access(Context { bound, session, statement, .. }: &Context<'_>) -> Access {
    match statement.effect() {
        Effect::Setting | Effect::Kill | Effect::Transaction => Access::None,
        Effect::Write if bound.changes_only(&session.temporary()) => Access::WriteTemporary,
        Effect::Write if !matches!(bound.action, Action::Export) => Access::Write,
        _ => Access::Read,
    }
}

/// A statement that was begun.
pub(super) enum Begun {
    /// The whole result.
    StatementResult(StatementResult),
    /// A query whose rows are to come.
    Rows(Started),
}

impl Begun {
    pub(super) fn with_warnings(self, warnings: impl IntoIterator<Item = String>) -> Self {
        match self {
            Self::StatementResult(result) => Self::StatementResult(result.with_warnings(warnings)),
            rows @ Self::Rows(_) => rows,
        }
    }
}

/// Returns the result of a statement, and notes the outcome if the statement has ended.
pub(super) fn finish(
    begun: Result<Begun, QueryError>,
    registration: Registration,
) -> Result<StatementResult, QueryError> {
    match begun {
        Ok(Begun::Rows(started)) => Ok(StatementResult::Rows(registration.rows(started))),
        Ok(Begun::StatementResult(result)) => {
            registration.query().end(Outcome::Done);
            Ok(result)
        }
        Err(error) => {
            registration.query().fail(&error);
            Err(error)
        }
    }
}

/// Authorizes a statement, and starts its time. Quotas apply with its pin, and it queues when its plan is known.
pub(super) async fn admit(context: &mut Context<'_>) -> Result<(), QueryError> {
    let bound = &context.bound;
    let granted = context.node.authorize(context.session, context.registration.query(), bound).await;
    if context.parameters.are_bound() && context.node.queries().audit().is_on() {
        context.registration.query().noted.lock().set_parameters(&context.parameters);
    }
    context.session.allow(bound).and(granted)?;
    if context.statement.properties().commit == Commit::Irreversible
        && Draft::of(context.node.database()).is_some()
    {
        return Err(QueryError::at(context.statement.span(), "this statement cannot run in a transaction"));
    }
    if context.parameters.are_bound() && !bound.reads_rows() {
        return Err(QueryError::at(
            context.statement.span(),
            "only statements that read or write rows take parameters",
        ));
    }
    // The export of a whole file runs no query.
    if bound.reads_rows() && !matches!(bound.action, Action::Export) {
        context.limit_time();
    }
    Ok(())
}

/// Runs an admitted statement, in the transaction of its node if that has one.
pub(super) fn begin<'a>(context: &'a mut Context<'_>) -> BoxFuture<'a, Result<Begun, QueryError>> {
    Box::pin(begin_with_origin(context))
}

async fn begin_with_origin(context: &mut Context<'_>) -> Result<Begun, QueryError> {
    // A change pins a version for each of its runs.
    let mut is_deep = matches!(context.bound.action, Action::Change(_));
    if !is_deep && context.bound.query.is_some() {
        let pin = context.pin().await?;
        is_deep = may_be_deep(context.statement, pin.catalog());
        *context.pinned.get_mut() = Some(pin);
    }
    let origin = origin(context).await?;
    // A table that gets rows may have those of a sample from then on; a new one has its id only afterwards.
    let is_new = matches!(context.bound.action, Action::CreateTable);
    if let Some((table, origin, _)) =
        origin.as_ref().filter(|(_, origin, _)| !is_new && !origin.parents.is_empty())
    {
        lineage::record(context, table, origin).await?;
    }
    let usage = context.registration.usage();
    defaults::check_nodes(context).await?;
    let begun = with_stack(is_deep, usage.timed(execute(context))).await;
    if let Some((table, origin, _)) = origin.as_ref().filter(|_| is_new && begun.is_ok())
        && let Err(error) = lineage::record(context, table, origin).await
    {
        tracing::warn!(%error, "the origin of a new table was not recorded");
    }
    if context.statement.effect() == Effect::Report {
        let version = latest_catalog(context.node.database()).catalog.version;
        context.registration.query().noted.lock().show_version(version);
    }
    match (begun?, origin) {
        (begun, Some((table, _, pin))) => {
            Ok(begun.with_warnings(lineage::note_samples(context, pin, &table).await?))
        }
        (begun, None) => Ok(begun),
    }
}

/// Returns the stored table into which a statement writes the rows of a query, their origin, and the version that it reads.
async fn origin(context: &Context<'_>) -> Result<Option<(TableName, Lineage, Pin)>, QueryError> {
    let (
        Action::CreateTable | Action::Insert(_) | Action::Change(_),
        [Need::Write(table) | Need::Define(table)],
    ) = (context.bound.action, context.bound.needs.as_slice())
    else {
        return Ok(None);
    };
    if context.bound.changes_only(&context.session.temporary()) {
        return Ok(None);
    }
    let pinned = context.pinned.lock().clone();
    let pin = match pinned {
        Some(pin) => pin,
        None => context.node.pin_catalog(context.session, &context.bound).await?,
    };
    Ok(Some((table.clone(), lineage::of_query(context, &pin, table).await?, pin)))
}

/// Plans and starts a query. If its plan assumes the types of tags, its first rows wait until these are confirmed.
pub(super) async fn start(context: &mut Context<'_>, query: &ast::Query) -> Result<Started, QueryError> {
    let (assumed, pin) = (AssumedTags::default(), context.pin().await?);
    let executor = context.executor().with_assumed_tags(assumed.clone());
    let mut started = match executor.prepare(pin.catalog(), query, &context.statement.text) {
        Ok(prepared) => context.start_once(&prepared, pin).await,
        Err(error) => Err(error.into()),
    };
    if assumed.is_empty() {
        return started;
    }
    let confirming = async {
        let first = match &mut started {
            Ok(started) => started.rows.next().await,
            Err(_) => None,
        };
        Ok::<_, QueryError>((first, off_reactor(move || assumed.hold()).await?))
    };
    if let (first, true) = context.registration.unless_stopped(confirming).await? {
        let started = started?;
        let (schema, rows) = (started.rows.schema(), futures::stream::iter(first).chain(started.rows));
        return Ok(Started { rows: Box::pin(RecordBatchStreamAdapter::new(schema, rows)), ..started });
    }
    drop(started);
    context.registration.usage().warnings().clear();
    let pin = context.pin().await?;
    let prepared = context.prepare(&pin, query)?;
    context.start_once(&prepared, pin).await
}

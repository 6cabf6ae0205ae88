//! Statements: their description, and their execution.

use std::{collections::BTreeSet, sync::Arc};

use arrow::{
    array::RecordBatch,
    datatypes::{DataType, Field, Schema, SchemaRef},
};
use datafusion::common::ParamValues;
use futures::{StreamExt as _, TryStreamExt as _, stream, stream::BoxStream};
use genomdb_engine::{
    Context, Effect, Node, Outcome, Parameters, Prepared, QueryId, Registration, RunningQuery, Session,
    Statement, StatementResult, query::ParameterTypes,
};
use genomdb_grammar::{TokenKind, statement::StatementKind, tokens};
use tonic::{Code, Status};

use super::{Caller, Flight, handle::Handle, parameters, status, wire_schema};
use crate::server_files;

/// The rows of a statement, in the announced schema.
pub(super) type Rows = BoxStream<'static, Result<RecordBatch, Status>>;

/// Parses a statement, and refuses it if the caller may not run it.
pub(super) fn parse(text: &str, caller: &Caller) -> Result<Statement, Status> {
    let statement = Statement::parse(text).map_err(|error| status::of_text(&error, text))?;
    match server_files::refusal(&statement) {
        Some(reason) => Err(Status::permission_denied(reason)),
        None if statement.effect() == Effect::Setting && caller.sessions() == [None; 2] => {
            Err(Status::failed_precondition(
                "the connection has no session that could keep a setting; connect with a user name, or let \
                 the client keep cookies",
            ))
        }
        None => Ok(statement),
    }
}

/// Returns whether a statement has rows; one without rows is carried out as soon as it is requested.
pub(super) fn returns_rows(statement: &Statement) -> bool {
    matches!(statement.effect(), Effect::Query | Effect::Report) || statement.report_schema().is_some()
}

/// The description of a statement before it runs.
pub(super) struct Described {
    /// The columns of the result; none if the statement returns no rows.
    pub(super) schema: SchemaRef,
    /// The parameters of the statement.
    pub(super) parameters: Schema,
    /// The plan, if the statement is a query.
    pub(super) prepared: Option<Prepared>,
}

/// Describes a statement, without changing anything.
pub(super) async fn describe(
    node: &Node,
    session: &Session,
    statement: &Statement,
    handle: &Handle,
) -> Result<Described, Status> {
    let failed = |error| status::of_statement(&error, statement);
    let parameters = parameters::from_bytes(&handle.parameters)?;
    if statement.query().is_some() {
        let prepared =
            node.prepare_with(session, statement, single_run(&parameters)).await.map_err(failed)?;
        let names = prepared.parameters().map_err(failed)?;
        let values = runs(&parameters, &names)?;
        let schema = wire_schema(&prepared, values.into_iter().next().flatten(), statement)?;
        return Ok(Described { schema, parameters: schema_of(names), prepared: Some(prepared) });
    }
    let names = match statement.kind() {
        StatementKind::Insert(insert) => Some(node.insert_parameters(session, statement, insert).await),
        StatementKind::Change(change) => Some(node.change_parameters(session, statement, change).await),
        _ => None,
    };
    if let Some(names) = names.transpose().map_err(failed)? {
        return Ok(Described {
            schema: Arc::new(Schema::empty()),
            parameters: schema_of(names),
            prepared: None,
        });
    }
    let schema = match returns_rows(statement) {
        true if let Some(schema) = statement.report_schema() => wire_schema::of_any_run(&schema),
        true => {
            let registration = node.queries().begin_for(Arc::clone(statement.script()), &session.identity());
            match Context::new(node, session, statement, registration)
                .with_parameters(parameters)
                .run()
                .await
                .map_err(failed)?
            {
                StatementResult::Rows(rows) => wire_schema::of_any_run(&rows.schema()),
                StatementResult::Done(_) => Arc::new(Schema::empty()),
            }
        }
        false => Arc::new(Schema::empty()),
    };
    Ok(Described { schema, parameters: untyped_parameters(statement), prepared: None })
}

/// Describes a statement that may have a plan only with the values of its parameters, or else returns its error.
pub(super) fn without_plan(statement: &Statement, error: Status) -> Result<Described, Status> {
    let parameters = untyped_parameters(statement);
    if parameters.fields().is_empty()
        || !matches!(error.code(), Code::InvalidArgument | Code::Unimplemented | Code::Internal)
    {
        return Err(error);
    }
    let unknown = returns_rows(statement).then(|| Field::new("unknown", DataType::Null, true));
    Ok(Described { schema: Arc::new(Schema::new(Vec::from_iter(unknown))), parameters, prepared: None })
}

fn untyped_parameters(statement: &Statement) -> Schema {
    let text = statement.script();
    let written = tokens(text).into_iter().filter(|token| token.kind == TokenKind::Parameter);
    let names = written.zip(1_usize..).map(|(token, number)| match token.span.text(text) {
        "?" => number.to_string(),
        name => name.trim_start_matches('$').to_owned(),
    });
    let sorted = BTreeSet::from_iter(names.map(|name| (name.parse::<usize>().ok(), name)));
    schema_of(sorted.into_iter().map(|(_, name)| (name, None)).collect())
}

/// Returns the values that become part of a plan.
fn single_run(parameters: &Parameters) -> Parameters {
    if parameters.is_single_run() { parameters.clone() } else { Parameters::default() }
}

/// A statement that was begun.
pub(super) struct Run {
    pub(super) query: Arc<RunningQuery>,
    pub(super) schema: SchemaRef,
    pub(super) rows: Rows,
    /// The number of rows that the statement added to tables.
    pub(super) changed: i64,
}

impl Run {
    fn of(query: Arc<RunningQuery>, schema: SchemaRef, rows: Rows) -> Self {
        Self { query, schema, rows, changed: 0 }
    }
}

/// Lists the statement of a handle as running. The future carries it out, with the plan if there is one.
pub(super) fn begin(
    flight: &Flight,
    caller: &Caller,
    (statement, handle): (Statement, &Handle),
    planned: Option<Prepared>,
) -> Result<impl Future<Output = Result<Run, Status>> + Send + 'static, Status> {
    let (transaction, flight, caller) =
        (flight.transaction_of(caller, handle), flight.clone(), caller.clone());
    let parameters = parameters::from_bytes(&handle.parameters)?;
    let registration = register(&flight.node, handle, &caller);
    Ok(async move {
        let session = flight.session_to_run(&caller, Some(&statement), transaction).await?;
        run(&flight.node, &session, &statement, &parameters, planned, registration).await
    })
}

/// Carries out a statement, as often as there are rows of parameters.
pub(super) async fn run(
    node: &Arc<Node>,
    session: &Arc<Session>,
    statement: &Statement,
    parameters: &Parameters,
    planned: Option<Prepared>,
    registration: Registration,
) -> Result<Run, Status> {
    let failed = |error| status::of_statement(&error, statement);
    let listed = Arc::clone(registration.query());
    if statement.query().is_some() {
        let prepared = match planned {
            Some(prepared) => prepared,
            None => node.prepare_with(session, statement, single_run(parameters)).await.map_err(|error| {
                registration.query().fail(&error);
                failed(error)
            })?,
        };
        let bound = || {
            let names = prepared.parameters().map_err(failed)?;
            let runs = runs(parameters, &names)?;
            let schema = wire_schema(&prepared, runs.first().cloned().flatten(), statement)?;
            Ok((schema, runs))
        };
        let (schema, runs) = bound().inspect_err(|refusal: &Status| {
            registration.query().end(Outcome::Failed(refusal.message().to_owned()));
        })?;
        let query = Arc::new(Query { node: Arc::clone(node), session: Arc::clone(session), prepared });
        let rows = query.rows(Arc::clone(&schema), statement.clone(), runs, registration).await?;
        return Ok(Run::of(listed, schema, rows));
    }

    let context = Context::new(node, session, statement, registration);
    match context.with_parameters(parameters.clone()).run().await.map_err(failed)? {
        StatementResult::Rows(rows) => {
            let schema = wire_schema::of_any_run(&rows.schema());
            let statement = statement.clone();
            let rows = rows.map_err(move |error| status::of_statement(&statement.error(error), &statement));
            Ok(Run::of(listed, schema, rows.boxed()))
        }
        StatementResult::Done(_) => {
            let changed = i64::try_from(listed.written()).unwrap_or(i64::MAX);
            Ok(Run { changed, ..Run::of(listed, Arc::new(Schema::empty()), stream::empty().boxed()) })
        }
    }
}

/// A query that runs once for each row of parameters.
struct Query {
    node: Arc<Node>,
    session: Arc<Session>,
    prepared: Prepared,
}

impl Query {
    /// Returns the rows of all runs, one run after the other.
    async fn rows(
        self: Arc<Self>,
        schema: SchemaRef,
        statement: Statement,
        runs: Vec<Option<ParamValues>>,
        registration: Registration,
    ) -> Result<Rows, Status> {
        let mut runs = runs.into_iter();
        let Some(first) = runs.next() else { return Ok(stream::empty().boxed()) };
        // An error of the first run is reported before anything is sent.
        let first = Arc::clone(&self).begin(first, registration, &schema, &statement).await?;
        let rest = stream::iter(runs).then(move |values| {
            let (query, schema, statement) = (Arc::clone(&self), Arc::clone(&schema), statement.clone());
            async move {
                let sender = &query.session.identity();
                let registration = query.node.queries().begin_for(Arc::clone(statement.script()), sender);
                Arc::clone(&query).begin(values, registration, &schema, &statement).await
            }
        });
        Ok(first.chain(rest.try_flatten()).boxed())
    }

    async fn begin(
        self: Arc<Self>,
        values: Option<ParamValues>,
        registration: Registration,
        schema: &SchemaRef,
        statement: &Statement,
    ) -> Result<Rows, Status> {
        let rows = self.prepared.run_as(&self.node, &self.session, values, registration).await;
        let rows = rows.map_err(|error| status::of_statement(&error, statement))?;
        if rows.schema().fields().len() != schema.fields().len() {
            return Err(Status::internal("the query returned columns that differ from its announced schema"));
        }
        let statement = statement.clone();
        Ok(rows.map_err(move |error| status::of_statement(&statement.error(error), &statement)).boxed())
    }
}

fn wire_schema(
    prepared: &Prepared,
    values: Option<ParamValues>,
    statement: &Statement,
) -> Result<SchemaRef, Status> {
    let schema = prepared.schema_with(values).map_err(|error| status::of_statement(&error, statement))?;
    Ok(wire_schema::of(&schema))
}

/// Returns the values of each run; parameters are named, `$name`, or numbered, `$1`.
fn runs(parameters: &Parameters, names: &ParameterTypes) -> Result<Vec<Option<ParamValues>>, Status> {
    if names.is_empty() && parameters.is_single_run() {
        return Ok(vec![None]);
    }
    let runs = parameters.runs(names.iter().map(|(name, _)| name.as_str()));
    runs.map_err(|error| Status::invalid_argument(error.to_string()))
}

/// Describes parameters. One of unknown type becomes a text, which every client can bind.
fn schema_of(names: ParameterTypes) -> Schema {
    let fields = names.into_iter().map(|(name, data_type)| {
        let data_type = data_type.filter(|data_type| !data_type.is_null()).unwrap_or(DataType::Utf8);
        // DBI takes a name without `$` for that of a named parameter.
        let name = name.trim_start_matches('$');
        let sign = if name.parse::<usize>().is_ok() { "$" } else { "" };
        Field::new([sign, name].concat(), data_type, true)
    });
    wire_schema::of(&Schema::new(fields.collect::<Vec<_>>())).as_ref().clone()
}

/// Lists a query under the id of its handle, or under a new one if that was used before.
fn register(node: &Node, handle: &Handle, caller: &Caller) -> Registration {
    let (queries, text) = (node.queries(), Arc::<str>::from(handle.text.as_str()));
    let id = QueryId::from_number(handle.query);
    let named = queries.begin_with_id(id, Arc::clone(&text), &caller.sender);
    named.unwrap_or_else(|| queries.begin_for(text, &caller.sender))
}

/// Sets the id of the query that a ticket is made for.
pub(super) fn reserve(handle: &mut Handle) {
    handle.query = QueryId::random().number();
}

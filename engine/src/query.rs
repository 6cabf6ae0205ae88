//! The query path: a statement in, an answer out.

use std::sync::Arc;

use arrow::datatypes::{DataType, SchemaRef};
use datafusion::{common::ParamValues, execution::SendableRecordBatchStream, scalar::ScalarValue};
use futures::future::BoxFuture;
use genomdb_executor::ExplainRequest;
use genomdb_grammar::ast::{self, CopyTarget, OptionValue};
use genomdb_planner::{Parameters, Warning, Warnings};

use crate::{
    Answer, Context, Node, Outcome, QueryError, Registration, Session, Statement, command, context::Started,
};

/// Runs one statement. As an `async fn`, all commands would be compiled again in each crate that awaits it.
///
/// # Errors
///
/// If the statement is wrong, or fails before its first row.
pub(crate) fn run(mut context: Context<'_>) -> BoxFuture<'_, Result<Answer, QueryError>> {
    Box::pin(async move {
        let begun = begin(&mut context).await;
        finish(begun, context.registration)
    })
}

/// A statement that was begun.
enum Begun {
    /// The whole answer.
    Answer(Answer),
    /// A query whose rows are to come.
    Rows(Started),
}

/// Returns the answer to a statement, and notes the outcome if the statement has ended.
fn finish(begun: Result<Begun, QueryError>, registration: Registration) -> Result<Answer, QueryError> {
    match begun {
        Ok(Begun::Rows(started)) => Ok(Answer::Rows(registration.rows(started))),
        Ok(Begun::Answer(answer)) => {
            registration.query().end(Outcome::Done);
            Ok(answer)
        }
        Err(error) => {
            registration.query().fail(&error);
            Err(error)
        }
    }
}

async fn begin(context: &mut Context<'_>) -> Result<Begun, QueryError> {
    let Statement { ast: statement, .. } = context.statement;
    let granted = context.node.authorize(context.registration.query(), context.statement).await;
    context.session.allow(statement).and(granted)?;
    let takes_parameters = match statement {
        ast::Statement::Copy(copy) => matches!(copy.source, ast::CopySource::Query(_)),
        other => {
            matches!(other, ast::Statement::Query(_) | ast::Statement::Insert(_) | ast::Statement::Change(_))
        }
    };
    if context.parameters.are_bound() && !takes_parameters {
        return Err(QueryError::at(
            statement.at().0,
            "only a query, INSERT, UPDATE and DELETE take parameters",
        ));
    }
    let answer = match statement {
        ast::Statement::Query(query) => return rows(context, query).await,
        ast::Statement::Copy(copy) if copy.target == CopyTarget::ToClient => {
            return command::copy_to::send(context, copy).await.map(Begun::Rows);
        }
        ast::Statement::Explain(explain) => return self::explain(context, explain).await,
        ast::Statement::Describe(describe) => command::describe::run(context, describe).await,
        ast::Statement::Show(show) => command::show::run(context, show).await,
        ast::Statement::Create(create) => command::create::run(context, create).await,
        ast::Statement::Insert(insert) => command::insert::run(context, insert).await,
        ast::Statement::Drop(drop) => command::drop::run(context, drop).await,
        ast::Statement::Change(change) => command::change::run(context, change).await,
        ast::Statement::Copy(copy) => command::copy::run(context, copy).await,
        ast::Statement::Set(set) => command::set::set(context.session, set),
        ast::Statement::Reset(reset) => command::set::reset(context.session, reset),
        ast::Statement::Kill(kill) => command::kill::run(context, kill).await,
        ast::Statement::Maintain(maintain) => command::maintain::run(context, maintain).await,
    };
    answer.map(Begun::Answer)
}

async fn rows(context: &mut Context<'_>, query: &ast::Query) -> Result<Begun, QueryError> {
    // Planning may read files.
    if let Some(timeout) = context.session.query_options().timeout.limit() {
        context.registration.set_timeout(timeout);
    }
    let pin = context.pin().await?;
    let prepared = context.prepare(&pin, query)?;
    Ok(Begun::Rows(context.start_once(&prepared, pin).await?))
}

/// Returns the values of the one run of a query, unless its plan has them.
pub(crate) fn values(
    parameters: &Parameters,
    prepared: &genomdb_executor::Prepared,
) -> Result<Option<ParamValues>, QueryError> {
    if !parameters.are_bound() {
        return Ok(None);
    }
    let names = prepared.parameters()?;
    let runs = parameters.runs(names.iter().map(|(name, _)| name.as_str()))?;
    let [run] = <[_; 1]>::try_from(runs)
        .map_err(|runs| QueryError::invalid(format!("a query runs once, not {} times", runs.len())))?;
    Ok(run.filter(|_| !names.is_empty()))
}

/// A query that was planned once, to be run often.
#[derive(Clone, Debug)]
pub struct Prepared {
    statement: Statement,
    plan: genomdb_executor::Prepared,
    /// The user with whose rights it was planned.
    principal: crate::Principal,
}

/// The parameters of a statement, by name, with their types where these are known.
pub type ParameterTypes = Vec<(String, Option<DataType>)>;

/// Returns the parameters of an `INSERT`, without changing anything.
///
/// # Errors
///
/// If the statement is wrong.
pub async fn parameters_of_insert(
    node: &Node,
    session: &Session,
    statement: &Statement,
    insert: &ast::Insert,
) -> Result<ParameterTypes, QueryError> {
    let parameters = command::insert::parameters(node, session, statement, insert).await;
    parameters.map_err(|error| statement.error(error))
}

/// Returns the parameters of an `UPDATE` or `DELETE`, without changing anything.
///
/// # Errors
///
/// If the statement is wrong.
pub async fn parameters_of_change(
    node: &Node,
    session: &Session,
    statement: &Statement,
    change: &ast::Change,
) -> Result<ParameterTypes, QueryError> {
    let pin = node.pin_catalog(session, statement).await?;
    let plan = session.executor().prepare(pin.catalog(), &change.query(), &statement.text);
    plan.and_then(|plan| plan.parameters()).map_err(|error| statement.error(error))
}

/// Plans a query.
///
/// # Errors
///
/// If the statement is wrong or no query.
pub async fn prepare(node: &Node, session: &Session, statement: &Statement) -> Result<Prepared, QueryError> {
    let ast::Statement::Query(query) = &statement.ast else {
        return Err(QueryError::at(statement.ast.at().0, "only a query can be prepared"));
    };
    let pin = node.pin_catalog(session, statement).await?;
    let plan = session.executor().prepare(pin.catalog(), query, &statement.text).map_err(QueryError::from);
    if let Err(error) = &plan {
        node.audit_unplanned(session.principal(), statement, error).await;
    }
    Ok(Prepared { statement: statement.clone(), plan: plan?, principal: session.principal().clone() })
}

impl Prepared {
    /// Returns the columns of the result.
    pub fn schema(&self) -> &SchemaRef {
        self.plan.schema()
    }

    /// Returns the warnings that planning found, at the levels of a session; a run may find more.
    pub fn warnings(&self, session: &Session) -> Vec<Warning> {
        let warnings = Warnings::default();
        // A warning that is an error is reported when the query runs.
        let _error = warnings.adopt(self.plan.warnings(), &session.query_options().warnings);
        warnings.to_vec()
    }

    /// Returns the columns of the result with the values of parameters, which may decide their types.
    ///
    /// # Errors
    ///
    /// If a value is missing or does not fit.
    pub fn schema_with(&self, parameters: Option<ParamValues>) -> Result<SchemaRef, QueryError> {
        match parameters {
            Some(parameters) => match self.plan.bind(parameters) {
                Ok(bound) => Ok(Arc::clone(bound.schema())),
                Err(error) => Err(self.statement.error(error)),
            },
            None => Ok(Arc::clone(self.plan.schema())),
        }
    }

    /// Returns the parameters, `$1` or `$name`, with their types where these are known.
    ///
    /// # Errors
    ///
    /// If a parameter is used with two types.
    pub fn parameters(&self) -> Result<ParameterTypes, QueryError> {
        self.plan.parameters().map_err(|error| self.statement.error(error))
    }

    /// Runs the query with the values of `$1`, `$2`, …; on the newest data, planned anew if that changed.
    ///
    /// # Errors
    ///
    /// If a value is missing or does not fit, or the query fails before its first row.
    pub async fn run(
        &self,
        node: &Node,
        session: &Session,
        parameters: Vec<ScalarValue>,
    ) -> Result<SendableRecordBatchStream, QueryError> {
        let registration = node.queries().begin(self.statement.text.clone(), session.principal());
        let parameters = (!parameters.is_empty()).then(|| ParamValues::from(parameters));
        self.run_as(node, session, parameters, registration).await
    }

    /// Runs the query as [`Prepared::run`] does, under an entry that is listed already.
    ///
    /// # Errors
    ///
    /// As [`Prepared::run`].
    pub async fn run_as(
        &self,
        node: &Node,
        session: &Session,
        parameters: Option<ParamValues>,
        registration: Registration,
    ) -> Result<SendableRecordBatchStream, QueryError> {
        let mut context = Context::new(node, session, &self.statement, registration);
        let begun = self.begin(&mut context, parameters).await;
        match finish(begun.map(Begun::Rows), context.registration) {
            Ok(Answer::Rows(rows)) => Ok(rows),
            Ok(Answer::Done(message)) => Err(QueryError::invalid(message)),
            Err(error) => Err(self.statement.error(error)),
        }
    }

    async fn begin(
        &self,
        context: &mut Context<'_>,
        parameters: Option<ParamValues>,
    ) -> Result<Started, QueryError> {
        context.node.authorize(context.registration.query(), &self.statement).await?;
        let pin = context.pin().await?;
        let is_current = !pin.is_private() && pin.catalog().version == self.plan.catalog().version;
        let renewed;
        let prepared = if is_current && self.principal == *context.session.principal() {
            self
        } else {
            renewed = prepare(context.node, context.session, &self.statement).await?;
            &renewed
        };
        context.start(&prepared.plan, parameters, pin).await
    }
}

async fn explain(context: &mut Context<'_>, explain: &ast::Explain) -> Result<Begun, QueryError> {
    let ast::Statement::Query(query) = explain.statement.as_ref() else {
        return Err(QueryError::at(explain.statement.at().0, "EXPLAIN explains queries"));
    };
    if let Some(option) = explain.options.first() {
        let message = format!("`{}` is not an option of EXPLAIN", option.name);
        return Err(
            QueryError::at(option.at.0, message).with_hint("the options are ANALYZE, VERBOSE and FORMAT")
        );
    }
    let request = ExplainRequest {
        analyze: explain.analyze,
        verbose: explain.verbose,
        format: explain.format.as_ref().map(explain_format).transpose()?,
    };
    let pin = context.pin().await?;
    let text = &context.statement.text;
    let prepared =
        context.session.executor_for(&context.registration).explain(pin.catalog(), query, text, &request)?;
    Ok(Begun::Rows(context.start(&prepared, None, pin).await?))
}

/// The engine's name of a format; psql's names mean the same.
fn explain_format(format: &OptionValue) -> Result<String, QueryError> {
    let name = format.as_text().unwrap_or_default().to_lowercase();
    match name.as_str() {
        "json" => Ok("pgjson".to_owned()),
        "text" => Ok("indent".to_owned()),
        "pgjson" | "indent" | "tree" | "graphviz" => Ok(name),
        _ => Err(QueryError::at(format.at.0, format!("unknown EXPLAIN format `{name}`"))
            .with_hint("the formats are text, tree, json and graphviz")),
    }
}

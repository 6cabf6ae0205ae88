//! Statements that are planned before their parameters have values.

use std::sync::Arc;

use arrow::datatypes::SchemaRef;
use datafusion::{common::ParamValues, execution::SendableRecordBatchStream, scalar::ScalarValue};
use genomdb_executor::Executor;
use genomdb_grammar::statement::{Change, Insert};
use genomdb_planner::{Parameters, Warning, Warnings};

use super::{
    missing_directory,
    path::{Begun, admit, finish},
};
use crate::{
    Context, Node, QueryError, Registration, Session, Statement, StatementResult,
    catalog::Pin,
    command,
    queries::Started,
    session::Access,
    statement::{
        bind::ParameterTypes,
        stack::{Deep, may_be_deep, on_stack, with_stack},
    },
};

/// A query that was planned once, to be run often.
#[derive(Clone, Debug)]
pub struct Prepared {
    statement: Statement,
    plan: Arc<Deep<genomdb_executor::Prepared>>,
    /// The user with whose rights it was planned.
    principal: crate::Principal,
    /// Whether its catalog differs from the stored one of that version.
    is_private: bool,
    /// The values that are part of the plan.
    parameters: Parameters,
}

/// Plans a query.
///
/// # Errors
///
/// If the statement is wrong or no query.
pub async fn prepare(node: &Node, session: &Session, statement: &Statement) -> Result<Prepared, QueryError> {
    node.plan_query(session, statement, Parameters::default()).await
}

fn plan(
    (executor, session): (Executor, &Session),
    (statement, parameters): (&Statement, Parameters),
    pin: &Pin,
) -> Result<Prepared, QueryError> {
    let Some(query) = statement.query() else {
        return Err(QueryError::at(statement.span(), "only a query can be prepared"));
    };
    let is_deep = may_be_deep(statement, pin.catalog());
    let executor = executor.with_parameters(parameters.clone());
    let plan = on_stack(is_deep, || executor.prepare(pin.catalog(), query, &statement.text))?;
    Ok(Prepared {
        statement: statement.clone(),
        plan: Arc::new(Deep::new(is_deep, plan)),
        principal: session.principal().clone(),
        is_private: pin.is_private(),
        parameters,
    })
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
            Some(parameters) => on_stack(self.plan.is_deep, || {
                Ok(Arc::clone(
                    self.plan.bind(parameters).map_err(|error| self.statement.error(error))?.schema(),
                ))
            }),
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
        let registration = node.queries().begin_for(self.statement.text.clone(), &session.identity());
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
        let scope = session
            .enter(node, Access::Read, None)
            .await
            .inspect_err(|error| registration.query().fail(error))?;
        let mut context = Context::new(scope.node(), session, &self.statement, registration)
            .with_parameters(self.parameters.clone());
        let begun = self.begin(&mut context, parameters).await;
        match finish(begun.map(Begun::Rows), context.registration) {
            Ok(StatementResult::Rows(rows)) => Ok(rows),
            Ok(StatementResult::Done(message)) => Err(QueryError::invalid(message)),
            Err(error) => Err(self.statement.error(error)),
        }
    }

    async fn begin(
        &self,
        context: &mut Context<'_>,
        parameters: Option<ParamValues>,
    ) -> Result<Started, QueryError> {
        admit(context).await?;
        if let Some(values) = parameters.as_ref().filter(|_| context.node.queries().audit().is_on()) {
            context.registration.query().noted.lock().set_values(values);
        }
        let pin = context.pin().await?;
        let (then, now) = (self.plan.catalog(), pin.catalog());
        // A grant that expires hides its tables without a new version.
        let is_current = !pin.is_private()
            && !self.is_private
            && (then.version, then.tables.len(), then.views.len())
                == (now.version, now.tables.len(), now.views.len());
        let renewed;
        let prepared = if is_current && self.principal == *context.session.principal() {
            self
        } else {
            let executor = context.session.executor().with_usage(context.registration.usage());
            renewed = plan((executor, context.session), (&self.statement, self.parameters.clone()), &pin)?;
            &renewed
        };
        with_stack(prepared.plan.is_deep, context.start(&prepared.plan, parameters, pin)).await
    }
}

impl Node {
    /// Returns the parameters of an `INSERT`, without changing anything.
    ///
    /// # Errors
    ///
    /// If the statement is wrong.
    #[doc(hidden)]
    pub async fn insert_parameters(
        &self,
        session: &Session,
        statement: &Statement,
        insert: &Insert,
    ) -> Result<ParameterTypes, QueryError> {
        let pin = self.pin_to_plan(session, statement).await.map_err(|error| statement.error(error))?;
        let plan = |executor| {
            on_stack(true, || command::insert::parameters(executor, pin.catalog(), statement, insert))
        };
        self.plan_alone((session, statement), &pin, plan).await.map_err(|error| statement.error(error))
    }

    /// Returns the parameters of an `UPDATE` or `DELETE`, without changing anything.
    ///
    /// # Errors
    ///
    /// If the statement is wrong.
    #[doc(hidden)]
    pub async fn change_parameters(
        &self,
        session: &Session,
        statement: &Statement,
        change: &Change,
    ) -> Result<ParameterTypes, QueryError> {
        let pin = self.pin_to_plan(session, statement).await?;
        let plan = |executor: Executor| {
            on_stack(true, || {
                let table = command::names::table(pin.catalog(), &change.table)?;
                let query = command::defaults::in_change(change, table)?.query();
                Ok(executor.prepare(pin.catalog(), &query, &statement.text)?.parameters()?)
            })
        };
        self.plan_alone((session, statement), &pin, plan).await.map_err(|error| statement.error(error))
    }

    /// Plans a query once, to be run often: with other parameters for `$1`, `$2`, … each time.
    ///
    /// # Errors
    ///
    /// If the statement is wrong or no query.
    pub async fn prepare(&self, session: &Session, statement: &Statement) -> Result<Prepared, QueryError> {
        self.prepare_with(session, statement, Parameters::default()).await
    }

    /// Plans a query for one run with these values. [`Prepared::parameters`] lists those that it still needs.
    ///
    /// # Errors
    ///
    /// As [`Node::prepare`].
    pub async fn prepare_with(
        &self,
        session: &Session,
        statement: &Statement,
        values: Parameters,
    ) -> Result<Prepared, QueryError> {
        let prepared = self.plan_query(session, statement, values).await;
        prepared.map_err(|error| missing_directory::explain(self.database(), statement.error(error)))
    }

    async fn plan_query(
        &self,
        session: &Session,
        statement: &Statement,
        values: Parameters,
    ) -> Result<Prepared, QueryError> {
        let pin = self.pin_to_plan(session, statement).await?;
        self.plan_alone((session, statement), &pin, |executor| {
            plan((executor, session), (statement, values), &pin)
        })
        .await
    }
}

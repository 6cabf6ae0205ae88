//! The stages of a statement after parsing and binding: authorize, admit, execute.

use std::{sync::Arc, time::Duration};

use datafusion::scalar::ScalarValue;
use futures::future::BoxFuture;
use genomdb_grammar::ast::{self, CopyTarget};
use genomdb_planner::Parameters;

use crate::{
    Answer, Context, Node, Observer, Outcome, QueryError, Registration, Session, Statement,
    bind::Action,
    command, missing_directory,
    queries::Started,
    stack::{may_be_deep, with_stack},
};

impl Context<'_> {
    /// Runs the statement.
    ///
    /// # Errors
    ///
    /// If the statement is wrong or fails before its first row; later failures come out of the stream, and
    /// [`Statement::error`] makes them point into the text.
    pub async fn answer(self) -> Result<Answer, QueryError> {
        let (storage, statement) = (self.node.storage(), self.statement);
        if let Err(error) = missing_directory::check(storage, &self.statement.ast) {
            self.registration.query().fail(&error);
            return Err(error);
        }
        run(self).await.map_err(|error| missing_directory::explain(storage, statement.error(error)))
    }
}

impl Node {
    /// Runs one statement.
    ///
    /// # Errors
    ///
    /// As [`Context::answer`].
    pub async fn query(
        &self,
        session: &Session,
        statement: &Statement,
        observer: &Arc<dyn Observer>,
    ) -> Result<Answer, QueryError> {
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
    ) -> Result<Answer, QueryError> {
        let mut registration = self.queries().begin(statement.text.clone(), session.principal());
        if let Some(timeout) = timeout {
            registration.set_timeout(timeout);
        }
        let parameters = Parameters::of_one_run(&parameters).map_err(|error| statement.error(error))?;
        let context = Context::new(self, session, statement, registration);
        context.with_parameters(parameters).with_observer(Arc::clone(observer)).answer().await
    }
}

/// Runs a bound statement. As an `async fn`, all commands would be compiled again in each crate that awaits it.
fn run(mut context: Context<'_>) -> BoxFuture<'_, Result<Answer, QueryError>> {
    Box::pin(async move {
        let begun = begin(&mut context).await;
        finish(begun, context.registration)
    })
}

/// A statement that was begun.
pub(super) enum Begun {
    /// The whole answer.
    Answer(Answer),
    /// A query whose rows are to come.
    Rows(Started),
}

/// Returns the answer to a statement, and notes the outcome if the statement has ended.
pub(super) fn finish(
    begun: Result<Begun, QueryError>,
    registration: Registration,
) -> Result<Answer, QueryError> {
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

/// Authorizes a statement, and starts its time. Quotas apply with its pin, and it queues when its plan is known.
pub(super) async fn admit(context: &mut Context<'_>) -> Result<(), QueryError> {
    let bound = &context.bound;
    let granted = context.node.authorize(context.registration.query(), bound).await;
    context.session.allow(bound).and(granted)?;
    if context.parameters.are_bound() && !bound.takes_parameters() {
        return Err(QueryError::at(
            context.statement.span(),
            "only a query, INSERT, UPDATE and DELETE take parameters",
        ));
    }
    // The export of a whole file runs no query.
    if bound.reads_rows() && !matches!(bound.action, Action::Export) {
        context.limit_time();
    }
    Ok(())
}

async fn begin(context: &mut Context<'_>) -> Result<Begun, QueryError> {
    admit(context).await?;
    // A change pins its version only when it has its turn.
    let mut is_deep = matches!(context.bound.action, Action::Change(_));
    if !is_deep && context.bound.query.is_some() {
        let pin = context.pin().await?;
        is_deep = may_be_deep(context.statement, pin.catalog());
        *context.pinned.get_mut() = Some(pin);
    }
    with_stack(is_deep, execute(context)).await
}

async fn execute(context: &mut Context<'_>) -> Result<Begun, QueryError> {
    let answer = match &context.statement.ast {
        ast::Statement::Query(query) => {
            let pin = context.pin().await?;
            let prepared = context.prepare(&pin, query)?;
            return context.start_once(&prepared, pin).await.map(Begun::Rows);
        }
        ast::Statement::Copy(copy) if copy.target == CopyTarget::ToClient => {
            return command::copy_to::send(context, copy).await.map(Begun::Rows);
        }
        ast::Statement::Explain(explain) => {
            return command::explain::run(context, explain).await.map(Begun::Rows);
        }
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

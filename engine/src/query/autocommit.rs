//! A change outside of `BEGIN` and `COMMIT` is a transaction of one statement, which starts again after a conflict (TXN-4).

use std::time::Instant;

use genomdb_loader::{LoadError, catalog::latest_catalog};
use genomdb_planner::TableName;

use super::path::{Begun, begin};
use crate::{
    Context, Node, QueryError, QueryErrorKind, Registration,
    runtime::random,
    session::transaction::Transaction,
    statement::{Commit, bind::Need},
};

/// The longest pause before a statement begins again, in multiples of the time that its last attempt took.
const PAUSE_ATTEMPTS_MAX: u32 = 8;
/// The most attempts of an INSERT whose table gets other columns each time.
const APPEND_ATTEMPTS_MAX: u32 = 16;

impl Commit {
    fn new(Context { node, bound, statement, .. }: &Context<'_>) -> Self {
        match statement.properties().commit {
            Self::Append if !bound.reads(&latest_catalog(node.database()).catalog).is_empty() => Self::Draft,
            commit => commit,
        }
    }

    /// Whether another client came first, and nothing was changed.
    fn starts_again(self, error: &QueryError, attempts: u32) -> bool {
        match (self, error.kind()) {
            (Self::Direct | Self::Irreversible, _) => false,
            (_, QueryErrorKind::Load(LoadError::CatalogBusy { .. })) => true,
            (Self::Append, QueryErrorKind::Load(LoadError::TableChanged { .. })) => {
                attempts < APPEND_ATTEMPTS_MAX
            }
            _ => error.is_conflict(),
        }
    }
}

/// Runs an admitted statement that changes stored data, and returns its registration.
pub(super) async fn run(mut context: Context<'_>) -> (Result<Begun, QueryError>, Registration) {
    let (commit, locks) = (Commit::new(&context), &context.node.locks);
    let table: Option<&TableName> = context.bound.needs.iter().find_map(Need::changed);
    let waiting = async {
        let table = table.filter(|_| commit == Commit::DraftInTurn);
        Ok::<_, QueryError>(futures::future::OptionFuture::from(table.map(|table| locks.table(table))).await)
    };
    let _turn = match context.registration.unless_stopped(waiting).await {
        Ok(turn) => turn,
        Err(error) => return (Err(error), context.registration),
    };
    let (mut attempts, parameters) = (0, context.parameters.clone());
    loop {
        let (began, begun);
        (began, attempts) = (Instant::now(), attempts + 1);
        (begun, context) = match commit {
            Commit::Direct | Commit::Irreversible | Commit::Append => (begin(&mut context).await, context),
            Commit::Draft | Commit::DraftInTurn => in_transaction(context).await,
        };
        if !begun.as_ref().is_err_and(|error| commit.starts_again(error, attempts)) {
            return (begun, context.registration);
        }
        // Processes that began again at the same moment would meet again.
        let longest = began.elapsed() * attempts.min(PAUSE_ATTEMPTS_MAX);
        let paused = async {
            tokio::time::sleep(longest.mul_f64(random::number() as f64 / u64::MAX as f64)).await;
            Ok::<_, QueryError>(())
        };
        if let Err(error) = context.registration.unless_stopped(paused).await {
            return (Err(error), context.registration);
        }
        context.registration.query().start_again();
        (context.parameters, *context.pinned.get_mut()) = (parameters.clone(), None);
    }
}

/// Runs a statement between a `BEGIN` and a `COMMIT` of its own.
async fn in_transaction(context: Context<'_>) -> (Result<Begun, QueryError>, Context<'_>) {
    let (node, session, statement): (&Node, _, _) = (context.node, context.session, context.statement);
    let transaction = match context.registration.unless_stopped(Transaction::begin(node)).await {
        Ok(transaction) => transaction,
        Err(error) => return (Err(error), context),
    };
    transaction.draft.end_with_statement();
    let mut inner = Context { node: &transaction.node, ..context };
    let begun = begin(&mut inner).await;
    let Context { registration, observer, parameters, .. } = { inner };
    let committed = match begun {
        Ok(begun) => transaction.commit().await.map(|warnings| begun.with_warnings(warnings)),
        Err(error) => {
            // A transaction that is only dropped erases its data later, when the program may be closing the store.
            transaction.roll_back().await;
            Err(error)
        }
    };
    drop(transaction);
    node.compact_if_due();
    (
        committed,
        Context::new(node, session, statement, registration)
            .with_parameters(parameters)
            .with_observer(observer),
    )
}

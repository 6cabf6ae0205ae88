//! Runs a change of a table in one transaction, and again if another client came first.

use std::time::Instant;

use genomdb_grammar::ast::{Change, Insert, Name, OnConflict};
use genomdb_loader::{Draft, LoadError};
use genomdb_planner::Parameters;

use super::{attempt, turn};
use crate::{
    Context, QueryError, QueryErrorKind,
    command::{insert::conflict, names::full_name},
    ingest::copied::CopiedTable,
    random,
    transaction::Transaction,
};

/// The longest pause before a statement begins again, in multiples of the time that its last attempt took.
const PAUSE_ATTEMPTS_MAX: u32 = 8;

/// A statement that reads the table which it writes.
#[derive(Clone, Copy)]
pub(in crate::command) enum Work<'s> {
    Change(&'s Change),
    /// The change of a copy of variants, which becomes a plain table first.
    ChangeOfCopy(&'s Change),
    Upsert(&'s Insert, &'s OnConflict),
}

/// Returns the number of rows that the statement has chosen or added.
pub(in crate::command) async fn run(
    context: &mut Context<'_>,
    table: &Name,
    work: Work<'_>,
) -> Result<u64, QueryError> {
    let (storage, name) = (context.node.storage(), full_name(table)?);
    let waiting = async { Ok::<_, QueryError>(turn::take(storage, &name).await) };
    let _turn = context.registration.unless_stopped(waiting).await?;
    let (mut conflicts, parameters) = (0, context.parameters.clone());
    let count = loop {
        let began = Instant::now();
        match attempt_runs(context, work, &parameters).await {
            Err(error) if is_conflict(&error) && Draft::of(storage).is_none() => {
                conflicts = PAUSE_ATTEMPTS_MAX.min(conflicts + 1)
            }
            ended => break ended?,
        }
        // Processes that began again at the same moment would meet again.
        let pause = (began.elapsed() * conflicts).mul_f64(random::number() as f64 / u64::MAX as f64);
        let paused = async {
            tokio::time::sleep(pause).await;
            Ok::<_, QueryError>(())
        };
        context.registration.unless_stopped(paused).await?;
    };
    context.registration.query().count_written(count);
    Ok(count)
}

/// Whether another client came first, and nothing was changed.
fn is_conflict(error: &QueryError) -> bool {
    error.is_conflict()
        || matches!(
            error.kind(),
            QueryErrorKind::Load(LoadError::TableChanged { .. } | LoadError::CatalogBusy { .. })
        )
}

/// Runs the statement once for each row of parameters, in one transaction; returns the number of chosen rows.
async fn attempt_runs(
    context: &mut Context<'_>,
    work: Work<'_>,
    parameters: &Parameters,
) -> Result<u64, QueryError> {
    let (node, session, from) = (context.node, context.session, &context.statement.clauses.from[..]);
    let is_single = !parameters.are_bound() || parameters.is_single_run();
    if let (true, Work::Change(change)) = (is_single, work) {
        return attempt(context, node, (change, from), None).await;
    }
    let before = Some(session.temporary()).filter(|own| context.bound.changes_only(own));
    let mut own = None;
    if before.is_none() && Draft::of(node.storage()).is_none() {
        own = Some(Transaction::begin(node).await?);
    }
    let node = own.as_ref().map_or(node, |own| &own.node);
    let runs = async {
        if let Work::ChangeOfCopy(change) = work
            && let Some(copy) = CopiedTable::find(node, &full_name(&change.table)?).await?
        {
            context.registration.unless_stopped(copy.make_plain(node, session)).await?;
        }
        let mut count = 0;
        for run in if is_single { vec![parameters.clone()] } else { parameters.each_run().collect() } {
            context.parameters = run;
            let chosen = match work {
                Work::Change(change) | Work::ChangeOfCopy(change) => {
                    attempt(context, node, (change, from), None).await
                }
                Work::Upsert(insert, conflict) => {
                    Box::pin(conflict::attempt(context, node, (insert, conflict))).await
                }
            };
            count +=
                chosen.inspect_err(|_| before.iter().for_each(|before| session.restore_temporary(before)))?;
        }
        Ok::<_, QueryError>(count)
    };
    let count = runs.await;
    match &own {
        Some(own) if count.is_ok() => own.commit().await?,
        // A transaction that is only dropped erases its data later, when the program may be closing the store.
        Some(own) => own.roll_back().await,
        None => {}
    }
    count
}

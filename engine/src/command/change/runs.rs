//! Runs a change of a table once for each row of its parameters.

use genomdb_grammar::{
    ast::OnConflict,
    statement::{Change, Insert},
};

use super::run_once;
use crate::{
    Context, QueryError,
    command::{insert::conflict, names::full_name},
    load::ingest::copied::CopiedTable,
};

/// A statement that reads the table which it writes.
#[derive(Clone, Copy)]
pub(in crate::command) enum Work<'s> {
    Change(&'s Change),
    /// The change of a copy of variants, which becomes a plain table first.
    ChangeOfCopy(&'s Change),
    Upsert(&'s Insert, &'s OnConflict),
}

/// Returns the number of rows that the statement has chosen or added. A stored table is changed in a transaction.
pub(in crate::command) async fn run(context: &mut Context<'_>, work: Work<'_>) -> Result<u64, QueryError> {
    let (node, session) = (context.node, context.session);
    let before = Some(session.temporary()).filter(|own| context.bound.changes_only(own));
    if let Work::ChangeOfCopy(change) = work
        && let Some(copy) = CopiedTable::find(node, &full_name(&change.table)?).await?
    {
        context.registration.unless_stopped(copy.make_plain(node, session)).await?;
    }
    let (mut count, parameters) = (0, context.parameters.clone());
    let is_single = !parameters.are_bound() || parameters.is_single_run();
    for run in if is_single { vec![parameters.clone()] } else { parameters.each_run().collect() } {
        context.parameters = run;
        let chosen = match work {
            Work::Change(change) | Work::ChangeOfCopy(change) => run_once(context, change, None).await,
            Work::Upsert(insert, conflict) => Box::pin(conflict::run_once(context, (insert, conflict))).await,
        };
        count +=
            chosen.inspect_err(|_| before.iter().for_each(|before| session.restore_temporary(before)))?;
    }
    context.registration.query().count_written(count);
    Ok(count)
}

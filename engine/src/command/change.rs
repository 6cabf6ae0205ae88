//! `UPDATE`, `DELETE`, and `ALTER TABLE` of a column: a query reads each source of a plain table, and a changed copy
//! takes its place.

mod edit;

use std::sync::Arc;

use futures::TryStreamExt as _;
use genomdb_grammar::ast::{Change, ChangeKind, Ident, Name};
use genomdb_layout::catalog::{TableEntry, TableKind};
use genomdb_loader::{CancelToken, LoadError, Rewrite, Rewritten};
use tokio::sync::mpsc;

use self::edit::Edit;
pub(super) use self::edit::without_samples;
use super::{full_name, table};
use crate::{
    Answer, Context, QueryError, QueryErrorKind,
    catalog::{Pin, retain},
};

/// A statement begins again so often if other clients change its table.
const ATTEMPTS_MAX: usize = 20;
/// The bytes of a source that are held back while the statement has chosen none of its rows.
const HELD_BYTES_MAX: usize = 16 << 20;
/// The dataset in which a statement sees one source of its table.
const ONE_SOURCE: &str = "\u{a0}source";

/// Returns the message of a statement that took effect.
pub(super) const fn done(kind: &ChangeKind) -> &'static str {
    match kind {
        ChangeKind::Update(_) => "UPDATE",
        ChangeKind::Delete => "DELETE",
        _ => "ALTER TABLE",
    }
}

/// Changes all chosen rows, or none.
pub(crate) async fn run(context: &mut Context<'_>, change: &Change) -> Result<Answer, QueryError> {
    let mut attempts = 1..ATTEMPTS_MAX;
    let count = loop {
        match attempt(context, change).await {
            Err(error)
                if matches!(error.kind(), QueryErrorKind::Load(LoadError::TableChanged { .. }))
                    && attempts.next().is_some() => {}
            ended => break ended?,
        }
    };
    context.registration.query().count_written(count);
    Ok(match change.kind {
        ChangeKind::Update(_) | ChangeKind::Delete => Answer::wrote(done(&change.kind), count),
        ChangeKind::AddColumn { default: Some(_), .. } => {
            let warning = "DEFAULT fills the existing rows; a later INSERT without the column stores NULL";
            Answer::done(done(&change.kind)).with_warnings([warning.to_owned()])
        }
        _ => Answer::done(done(&change.kind)),
    })
}

/// Returns the number of chosen rows.
async fn attempt(context: &mut Context<'_>, change: &Change) -> Result<u64, QueryError> {
    let pin = context.pin().await?;
    let entry = table(pin.catalog(), &change.table)?.clone();
    if entry.kind != TableKind::Rows {
        let message = format!(
            "`{}` is a table of {}, whose records stay as they were loaded",
            entry.name,
            entry.kind.name()
        );
        let hint = "CREATE TABLE new AS SELECT … makes a changed copy, and DROP SOURCE removes a file";
        return Err(QueryError::at(change.table.at.0, message).with_hint(hint));
    }
    let Some(mut edit) = Edit::of(change, &entry)? else { return Ok(0) };
    let prepared = context.prepare(&pin, &change.query())?;
    edit.take_types(prepared.schema());
    let (name, schema) = (full_name(&change.table)?, edit.schema());
    if context.session.temporary().has(&name) {
        let started = context.start_once(&prepared, pin).await?;
        let batches: Vec<_> = context.gather(&name, Vec::new(), started.rows).await?.0;
        let edited = batches.iter().map(|batch| edit.apply(batch)).collect::<Result<Vec<_>, _>>()?;
        let count = edited.iter().map(|(_, count)| count).sum();
        let rows = edited.into_iter().map(|(batch, _)| batch).collect();
        context.session.change_temporary(|own| own.put(&name, schema, rows))?;
        return Ok(count);
    }
    let (node, cancel) = (context.node, CancelToken::new());
    let transaction =
        context.session.request().map(|request| request.once(node.storage())).unwrap_or_default();
    let rewrite = Rewrite { table: entry.clone(), schema, transaction, config: node.loader_config() };
    let (sender, mut receiver) = mpsc::channel(1);
    let read = pin.clone();
    let writer = node.run_writer(&cancel, move |storage, cancel| {
        let garbage =
            rewrite.run(storage, &mut || receiver.blocking_recv().ok_or(LoadError::Cancelled), cancel)?;
        drop(read);
        garbage.into_iter().for_each(retain);
        Ok(())
    });
    match tokio::join!(feed(context, change, (&entry, &edit), pin, sender), writer) {
        (Err(error), Err(LoadError::Cancelled)) => Err(error),
        (count, written) => written.map_err(QueryError::from).and(count),
    }
}

/// Sends the new rows of each source; returns the number of chosen rows.
async fn feed(
    context: &mut Context<'_>,
    change: &Change,
    (entry, edit): (&TableEntry, &Edit),
    pin: Pin,
    sender: mpsc::Sender<Rewritten>,
) -> Result<u64, QueryError> {
    let (at, mut total) = (change.table.at, 0);
    let table = Name { parts: [ONE_SOURCE, &entry.name].map(|part| Ident::quoted(part, at.0)).into(), at };
    let query = Change { table, ..change.clone() }.query();
    // All sources see the same time.
    let executor = context.session.executor_for(&context.registration);
    for source in &entry.sources {
        let one = TableEntry {
            dataset: ONE_SOURCE.to_owned(),
            sources: vec![source.clone()],
            ..entry.without_sources()
        };
        let pin = pin.clone().with(vec![Arc::new(one)], Vec::new());
        let prepared = executor.prepare(pin.catalog(), &query, &context.statement.text)?;
        let mut started = context.start_once(&prepared, pin).await?;
        let (mut held, mut bytes, mut chosen) = (Vec::new(), 0, 0);
        while let Some(batch) = context.registration.unless_stopped(started.rows.try_next()).await? {
            let (batch, count) = edit.apply(&batch)?;
            (bytes, chosen) = (bytes + batch.get_array_memory_size(), chosen + count);
            held.push(batch);
            if chosen > 0 || bytes > HELD_BYTES_MAX {
                for batch in std::mem::take(&mut held) {
                    send(context, &sender, Rewritten::Rows(batch)).await?;
                }
            }
        }
        drop(started);
        send(context, &sender, if chosen > 0 { Rewritten::Changed } else { Rewritten::Unchanged }).await?;
        total += chosen;
    }
    Ok(total)
}

async fn send(
    context: &Context<'_>,
    sender: &mpsc::Sender<Rewritten>,
    step: Rewritten,
) -> Result<(), QueryError> {
    context
        .registration
        .unless_stopped(async { sender.send(step).await.map_err(|_| LoadError::Cancelled.into()) })
        .await
}

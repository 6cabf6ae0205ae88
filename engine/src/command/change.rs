//! `UPDATE`, `DELETE`, and `ALTER TABLE` of a column: one query reads all rows of a plain table, and changed copies take
//! the place of its sources.

mod edit;
mod turn;

use std::time::Instant;

use arrow::{array::AsArray as _, datatypes::UInt64Type};
use datafusion::{common::internal_datafusion_err, execution::SendableRecordBatchStream};
use futures::TryStreamExt as _;
use genomdb_grammar::ast::{CastStyle, Change, ChangeKind, DataType, DataTypeKind, ExprKind, Query};
use genomdb_layout::catalog::{TableEntry, TableKind};
use genomdb_loader::{CancelToken, Draft, EditedRows, LoadError, Rewrite};
use genomdb_planner::{Parameters, column_index};
use tokio::sync::mpsc;

use self::edit::Edit;
use super::names::{full_name, table};
use crate::ingest::copied::{CopiedTable, is_copy};
use crate::{
    Answer, Context, Node, QueryError, QueryErrorKind, catalog::retain, queries::Started, random,
    transaction::Transaction,
};

pub(super) use self::edit::without_samples;

/// The longest pause before a statement begins again, in multiples of the time that its last attempt took.
const PAUSE_ATTEMPTS_MAX: u32 = 8;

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
    let (storage, name) = (context.node.storage(), full_name(&change.table)?);
    let waiting = async { Ok::<_, QueryError>(turn::take(storage, &name).await) };
    let _turn = context.registration.unless_stopped(waiting).await?;
    let (mut conflicts, parameters) = (0, context.parameters.clone());
    // A copy of some samples was a plain table in 089b5a2c, and so takes changes.
    let becomes_plain = !context.session.temporary().has(&name)
        && context
            .node
            .catalog()
            .await?
            .table(&name.dataset, &name.name)
            .is_some_and(|table| table.kind == TableKind::Variants && is_copy(table));
    let count = loop {
        let began = Instant::now();
        match attempt_runs(context, (change, becomes_plain), &parameters).await {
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
    let answer = match change.kind {
        ChangeKind::Update(_) | ChangeKind::Delete => Answer::wrote(done(&change.kind), count),
        _ => Answer::done(done(&change.kind)),
    };
    let default = matches!(change.kind, ChangeKind::AddColumn { default: Some(_), .. })
        .then(|| "DEFAULT fills the existing rows; a later INSERT without the column stores NULL".to_owned());
    let converted = becomes_plain
        .then(|| format!("`{}` is now a plain table, not one of variants, and takes more space", name.name));
    Ok(answer.with_warnings(default.into_iter().chain(converted)))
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
    (change, becomes_plain): (&Change, bool),
    parameters: &Parameters,
) -> Result<u64, QueryError> {
    let (node, session) = (context.node, context.session);
    let is_single = !parameters.are_bound() || parameters.is_single_run();
    if is_single && !becomes_plain {
        return attempt(context, node, change).await;
    }
    let before = Some(session.temporary()).filter(|own| context.bound.changes_only(own));
    let mut own = None;
    if before.is_none() && Draft::of(node.storage()).is_none() {
        own = Some(Transaction::begin(node).await?);
    }
    let node = own.as_ref().map_or(node, |own| &own.node);
    let runs = async {
        if becomes_plain && let Some(copy) = CopiedTable::find(node, &full_name(&change.table)?).await? {
            context.registration.unless_stopped(copy.make_plain(node, session)).await?;
        }
        let mut count = 0;
        for run in if is_single { vec![parameters.clone()] } else { parameters.each_run().collect() } {
            context.parameters = run;
            let chosen = attempt(context, node, change).await;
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

/// Returns the query of a change. A parameter that becomes a cell of text is text, so that `1.10` keeps its zero.
fn query(change: &Change, table: &TableEntry) -> Query {
    let mut change = change.clone();
    if let ChangeKind::Update(assignments) = &mut change.kind {
        for (column, value) in assignments {
            if matches!(value.kind, ExprKind::Placeholder(_))
                && column_index(table, column)
                    .is_ok_and(|index| table.schema.field(index).data_type().is_string())
            {
                let kind = DataTypeKind::Named {
                    name: "VARCHAR".to_owned(),
                    arguments: Vec::new(),
                    time_zone: None,
                };
                let (operand, data_type) = (Box::new(value.clone()), DataType { kind, at: value.at });
                value.kind = ExprKind::Cast { operand, data_type, style: CastStyle::Cast, format: None };
            }
        }
    }
    change.query()
}

/// Returns the number of chosen rows.
async fn attempt(context: &mut Context<'_>, node: &Node, change: &Change) -> Result<u64, QueryError> {
    // Workers on other nodes plan only queries and inserts.
    let pin = context.pin_on(node).await?.with(Vec::new(), Vec::new());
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
    let prepared = context.executor().prepare_in_row_order(
        pin.catalog(),
        &query(change, &entry),
        &context.statement.text,
    )?;
    edit.take_types(prepared.schema());
    let (name, schema) = (full_name(&change.table)?, edit.schema());
    if context.session.temporary().has(&name) {
        let started = context.start_once(&prepared, pin).await?;
        let batches: Vec<_> = context.gather(&name, Vec::new(), started.rows).await?.0;
        let edited = batches.iter().map(|batch| edit.apply(batch)).collect::<Result<Vec<_>, _>>()?;
        let rows = edited.iter().map(EditedRows::remaining).collect::<Result<_, _>>()?;
        context.session.change_temporary(|own| own.put(&name, schema, rows))?;
        return Ok(edited.iter().map(EditedRows::chosen).sum());
    }
    let cancel = CancelToken::new();
    let transaction =
        context.session.request().map(|request| request.once(node.storage())).unwrap_or_default();
    let rewrite = Rewrite { table: entry, schema, transaction, config: node.loader_config() };
    // The query keeps its permit until its rows are written.
    let Started { rows, permit: _permit, .. } = context.start_once(&prepared, pin.clone()).await?;
    let (sender, mut receiver) = mpsc::channel(1);
    let writer = node.run_writer(Some(context.identity()), &cancel, move |storage, cancel| {
        let garbage =
            rewrite.edit(storage, &mut || receiver.blocking_recv().ok_or(LoadError::Cancelled), cancel)?;
        drop(pin);
        garbage.into_iter().for_each(retain);
        Ok(())
    });
    match tokio::join!(context.registration.unless_stopped(feed(rows, &edit, sender)), writer) {
        (Err(error), Err(LoadError::Cancelled)) => Err(error),
        (count, written) => written.map_err(QueryError::from).and(count),
    }
}

/// Sends all rows of the table with their new values, and then `None`; returns the number of chosen rows.
async fn feed(
    mut rows: SendableRecordBatchStream,
    edit: &Edit,
    sender: mpsc::Sender<Option<EditedRows>>,
) -> Result<u64, QueryError> {
    let (mut chosen, mut last) = (0, None);
    while let Some(batch) = rows.try_next().await? {
        // EDIT-1: the rows are divided among the sources by their order.
        let positions = batch.columns().last().and_then(|column| column.as_primitive_opt::<UInt64Type>());
        if !positions
            .is_some_and(|positions| positions.iter().all(|next| std::mem::replace(&mut last, next) < next))
        {
            return Err(internal_datafusion_err!("the rows of a change are out of order").into());
        }
        let edited = edit.apply(&batch)?;
        chosen += edited.chosen();
        sender.send(Some(edited)).await.map_err(|_| LoadError::Cancelled)?;
    }
    // The stream keeps the old rows from being deleted.
    drop(rows);
    sender.send(None).await.map_err(|_| LoadError::Cancelled)?;
    Ok(chosen)
}

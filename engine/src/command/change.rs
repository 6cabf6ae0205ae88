//! `UPDATE`, `DELETE`, and `ALTER TABLE` of a column: one query reads all rows of a plain table, and changed copies take
//! the place of its sources.

mod edit;
mod matches;
pub(super) mod runs;

use datafusion::execution::SendableRecordBatchStream;
use futures::TryStreamExt as _;
use genomdb_grammar::{
    ast::{CastStyle, DataType, DataTypeKind, ExprKind, Query},
    statement::{Change, ChangeKind},
};
use genomdb_layout::catalog::{TableEntry, TableKind};
use genomdb_loader::{CancelToken, Draft, EditedRows, LoadError, Rewrite};
use genomdb_planner::column_index;
use tokio::sync::mpsc;

use self::{edit::Edit, matches::Matches, runs::Work};
use super::{
    defaults,
    names::{full_name, table},
};
use crate::{
    Context, QueryError, StatementResult, catalog::retain, load::ingest::copied::is_copy, queries::Started,
    temporary::Temporary,
};

pub(super) use self::edit::without_samples;

/// Changes all chosen rows, or none.
pub(crate) async fn run(context: &mut Context<'_>, change: &Change) -> Result<StatementResult, QueryError> {
    let name = full_name(&change.table)?;
    // A copy of some samples was a plain table in 089b5a2c, and so takes changes.
    let becomes_plain = !context.session.temporary().has(&name)
        && context
            .node
            .catalog()
            .await?
            .table(&name.dataset, &name.name)
            .is_some_and(|table| table.kind == TableKind::Variants && is_copy(table));
    let work = if becomes_plain { Work::ChangeOfCopy(change) } else { Work::Change(change) };
    context.copied.extend(matches!(change.kind, ChangeKind::Delete).then(|| name.clone()));
    let count = runs::run(context, work).await?;
    let result = match change.kind {
        ChangeKind::Update(_) | ChangeKind::Delete => StatementResult::wrote(context.tag(), count),
        _ => StatementResult::done(context.tag()),
    };
    let default = matches!(change.kind, ChangeKind::AddColumn { default: Some(_), .. })
        .then(|| "DEFAULT fills the existing rows; a later INSERT without the column stores NULL, unless you also run ALTER COLUMN … SET DEFAULT".to_owned());
    let converted = becomes_plain
        .then(|| format!("`{}` is now a plain table, not one of variants, and takes more space", name.name));
    Ok(result.with_warnings(default.into_iter().chain(converted)))
}

/// Returns the query of a change. A parameter that becomes a cell of text is text, so that `1.10` keeps its zero.
fn query(change: &Change, table: &TableEntry) -> Result<Query, QueryError> {
    let mut change = defaults::in_change(change, table)?;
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
    Ok(change.query())
}

/// Returns the number of chosen rows. FROM may name further `tables`.
pub(super) async fn run_once(
    context: &mut Context<'_>,
    change: &Change,
    tables: Option<&Temporary>,
) -> Result<u64, QueryError> {
    // Workers on other nodes plan only queries and inserts.
    let further = tables.and_then(Temporary::catalog).map(|own| own.tables.clone());
    let (node, pin) = (context.node, context.pin().await?.with(further.unwrap_or_default(), Vec::new()));
    let executor = tables
        .into_iter()
        .fold(context.executor(), |executor, own| executor.with_temporary_tables(own.tables().clone()));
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
    let (text, mut matches) = (&*context.statement.text, Matches::after(entry.schema.fields().len()));
    let Some(mut edit) = Edit::of(change, &entry)? else { return Ok(0) };
    if let ChangeKind::SetDefault(column, value) = &change.kind {
        let index = column_index(&entry, column).map_err(datafusion::error::DataFusionError::from)?;
        let field = entry.schema.field(index);
        edit.set_default(
            index,
            defaults::text_of((&executor, pin.catalog()), (value, text), field.data_type())?,
        );
    }
    let prepared = executor.with_purpose(edit.purpose()).prepare_in_row_order(
        pin.catalog(),
        &query(change, &entry)?,
        text,
    )?;
    edit.take_types(prepared.schema());
    let (name, schema) = (full_name(&change.table)?, edit.schema());
    if context.session.temporary().has(&name) {
        let started = context.start_once(&prepared, pin).await?;
        let batches: Vec<_> = context.gather(&name, Vec::new(), started.rows).await?.0;
        let edited = batches
            .into_iter()
            .map(|batch| edit.apply(&matches.first_of_each(batch)?))
            .collect::<Result<Vec<_>, _>>()?;
        let rows = edited.iter().map(EditedRows::remaining).collect::<Result<_, _>>()?;
        context.session.change_temporary(|own| own.put(&name, schema, rows))?;
        return Ok(edited.iter().map(EditedRows::chosen).sum());
    }
    let cancel = CancelToken::new();
    if let Some((draft, request)) = Draft::of(node.database()).zip(context.session.request()) {
        draft.defer(request.once(node.database()));
    }
    let rewrite =
        Rewrite { table: entry, schema, transaction: Default::default(), config: node.loader_config() };
    // The query keeps its permit until its rows are written.
    let Started { rows, permit: _permit, .. } = context.start_once(&prepared, pin.clone()).await?;
    let (sender, mut receiver) = mpsc::channel(1);
    let writer = node.run_writer(Some(context.identity()), &cancel, move |database, cancel| {
        let garbage = rewrite.edit_rows(
            database,
            &mut || receiver.blocking_recv().ok_or(LoadError::Cancelled),
            cancel,
        )?;
        drop(pin);
        garbage.into_iter().for_each(retain);
        Ok(())
    });
    match tokio::join!(context.registration.unless_stopped(feed(rows, (&edit, matches), sender)), writer) {
        (Err(error), Err(LoadError::Cancelled)) => Err(error),
        (count, written) => written.map_err(QueryError::from).and(count),
    }
}

/// Sends all rows of the table with their new values, and then `None`; returns the number of chosen rows.
async fn feed(
    mut rows: SendableRecordBatchStream,
    (edit, mut matches): (&Edit, Matches),
    sender: mpsc::Sender<Option<EditedRows>>,
) -> Result<u64, QueryError> {
    let mut chosen = 0;
    while let Some(batch) = rows.try_next().await? {
        let edited = edit.apply(&matches.first_of_each(batch)?)?;
        chosen += edited.chosen();
        sender.send(Some(edited)).await.map_err(|_| LoadError::Cancelled)?;
    }
    // The stream keeps the old rows from being deleted.
    drop(rows);
    sender.send(None).await.map_err(|_| LoadError::Cancelled)?;
    Ok(chosen)
}

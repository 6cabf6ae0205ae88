//! `INSERT … ON CONFLICT`: the rows are read into memory once. Those whose key is taken update the table, or are left out;
//! the others are added.

use std::{collections::HashSet, sync::Arc};

use arrow::{
    array::{Array as _, ArrayRef, BooleanArray, RecordBatch},
    compute::{cast, concat_batches, filter_record_batch},
    row::{RowConverter, Rows, SortField},
};
use datafusion::{error::DataFusionError, physical_plan::memory::MemoryStream};
use futures::TryStreamExt as _;
use genomdb_grammar::{
    ast::{self, ConflictAction, Expr, Name, OnConflict, Query, SelectItem, TableFactor},
    statement::Insert,
};
use genomdb_layout::catalog::{TableEntry, unique_keys};
use genomdb_loader::CancelToken;
use genomdb_planner::{TableName, column_index, quote_identifier};

use super::{prepare_resolved, resolved};
use crate::{
    Context, IngestMode, IngestRequest, QueryError,
    catalog::Pin,
    command::{
        change,
        names::{full_name, table},
    },
    load::ingest::plain::plain_schema,
    queries::Started,
    temporary::Temporary,
};

/// The table of the inserted rows; no statement can name it.
const INSERTED: &str = "$inserted rows";

/// The values of one key in the inserted rows.
struct KeyValues {
    values: Rows,
    /// Whether a row has no NULL in the key; only then can it conflict.
    is_whole: Vec<bool>,
    /// The values that the table has, too.
    stored: HashSet<Vec<u8>>,
}

/// Runs the statement with one row of parameters; returns the number of added and updated rows.
pub(in crate::command) async fn run_once(
    context: &mut Context<'_>,
    (insert, conflict): (&Insert, &OnConflict),
) -> Result<u64, QueryError> {
    // Workers on other nodes do not see the transaction.
    let pin = context.pin().await?.with(Vec::new(), Vec::new());
    let (entry, name) = (table(pin.catalog(), &insert.rows.table)?, full_name(&insert.rows.table)?);
    if let Some(rows) = context.session.rows_before(pin.catalog(), &name.dataset, &name.name) {
        return Ok(rows);
    }
    let (keys, (executor, statement)) = (keys_of(entry, conflict)?, (context.executor(), context.statement));
    let complete = resolved(&executor, (pin.catalog(), entry), (insert, &statement.text))?;
    let listed = complete.columns.clone();
    let prepared = prepare_resolved(
        &executor,
        (pin.catalog(), entry),
        (complete, &statement.text),
        &context.parameters,
    )?;
    let (started, inserted) =
        (context.start(&prepared, None, pin.clone()).await?, TableName::new(None, INSERTED));
    let schema = plain_schema(&started.rows.schema(), Default::default());
    let (batches, _) = context.gather(&inserted, Vec::new(), started.rows).await?;
    drop(started.permit);
    let rows = concat_batches(&schema, &{ batches }).map_err(DataFusionError::from)?;
    let mut values = Vec::new();
    for key in &keys {
        values.push(KeyValues::read(context, (&pin, &insert.rows.table), &rows, key).await?);
    }
    let new = filter_record_batch(&rows, &new_rows(&values, rows.num_rows(), conflict)?)
        .map_err(DataFusionError::from)?;
    let name_of = |index: usize| entry.schema.field(index).name().as_str();
    let key = Vec::from_iter(keys.concat().into_iter().map(name_of));
    let is_given = |index: &usize| {
        listed.is_empty()
            || listed.iter().any(|name| column_index(entry, name).is_ok_and(|own| own == *index))
    };
    let given = Vec::from_iter((0..entry.schema.fields().len()).filter(is_given).map(name_of));
    let mut count = new.num_rows() as u64;
    if conflict.action != ConflictAction::Nothing {
        let mut tables = Temporary::clone(&context.session.readable());
        tables.put(&inserted, schema, vec![rows])?;
        let update = conflict.to_change(
            &insert.rows.table,
            ast::TableKind::Table(Name::exact([INSERTED]), false),
            &key,
            &given,
        );
        count += change::run_once(context, &update, Some(&tables)).await?;
    }
    if new.num_rows() > 0 {
        let request = IngestRequest { dataset: name.dataset, table: name.name, mode: IngestMode::Append };
        let (cancel, new) =
            (CancelToken::new(), MemoryStream::try_new(vec![new.clone()], new.schema(), None)?);
        context
            .registration
            .write(&cancel, context.node.write_rows(context.session, request, Box::pin(new), &cancel))
            .await?;
    }
    Ok(count)
}

/// Returns the columns of the keys on which rows may conflict.
fn keys_of(table: &TableEntry, conflict: &OnConflict) -> Result<Vec<Vec<usize>>, QueryError> {
    let all = unique_keys(&table.schema);
    let named = conflict.key.iter().map(|name| column_index(table, name));
    let mut named = named.collect::<Result<Vec<_>, _>>().map_err(DataFusionError::from)?;
    named.sort_unstable();
    let wrong = |message: &str, hint: String| {
        Err(QueryError::at(conflict.at.0, format!("`{}` {message}", table.name)).with_hint(hint))
    };
    let listed = all.iter().map(|key| {
        Vec::from_iter(key.iter().map(|index| quote_identifier(table.schema.field(*index).name()))).join(", ")
    });
    let choice = format!("write ON CONFLICT ({})", Vec::from_iter(listed).join(") or ("));
    match &all[..] {
        [] => wrong(
            "has no key, so that no row can conflict",
            "create it with a PRIMARY KEY, or write UPDATE … FROM".to_owned(),
        ),
        _ if all.contains(&named) => Ok(vec![named]),
        _ if !named.is_empty() => wrong("has no key of these columns", choice),
        [_, _, ..] if conflict.action != ConflictAction::Nothing => {
            wrong("has several keys, and an update needs one", choice)
        }
        _ => Ok(all),
    }
}

impl KeyValues {
    /// Looks for the values of a key of some rows in their table.
    async fn read(
        context: &mut Context<'_>,
        (pin, table): (&Pin, &Name),
        rows: &RecordBatch,
        key: &[usize],
    ) -> Result<Self, QueryError> {
        let failed = |error| QueryError::from(DataFusionError::from(error));
        let own = rows.project(key).map_err(failed)?;
        let fields = own.schema_ref().fields();
        let converter =
            RowConverter::new(fields.iter().map(|field| SortField::new(field.data_type().clone())).collect())
                .map_err(failed)?;
        let values = converter.convert_columns(own.columns()).map_err(failed)?;
        let nulls = Vec::from_iter(own.columns().iter().filter_map(|column| column.logical_nulls()));
        let is_whole =
            (0..rows.num_rows()).map(|row| nulls.iter().all(|nulls| nulls.is_valid(row))).collect();
        let (wanted, mut stored) =
            (HashSet::<&[u8]>::from_iter(values.iter().map(|row| row.data())), HashSet::new());
        let items = fields.iter().map(|field| SelectItem::Expr(Expr::column(field.name()), None)).collect();
        let query = Query::select(
            items,
            TableFactor::of(ast::TableKind::Table(table.clone(), false), table.at),
            None,
        );
        let prepared = context.prepare(pin, &query)?;
        let Started { rows: mut found, permit: _permit, .. } =
            context.start(&prepared, None, pin.clone()).await?;
        while let Some(batch) = context.registration.unless_stopped(found.try_next()).await? {
            let typed =
                |(column, field): (&ArrayRef, &Arc<arrow::datatypes::Field>)| cast(column, field.data_type());
            let columns = batch
                .columns()
                .iter()
                .zip(fields)
                .map(typed)
                .collect::<Result<Vec<_>, _>>()
                .map_err(failed)?;
            let present = converter.convert_columns(&columns).map_err(failed)?;
            stored.extend(
                present
                    .iter()
                    .map(|row| row.data())
                    .filter(|value| wanted.contains(value))
                    .map(<[u8]>::to_vec),
            );
        }
        Ok(Self { values, is_whole, stored })
    }

    fn of_row(&self, row: usize) -> Option<&[u8]> {
        (self.is_whole.get(row) == Some(&true)).then(|| self.values.row(row).data())
    }
}

/// Returns the rows that conflict neither with the table nor with an earlier one that is added.
fn new_rows(keys: &[KeyValues], rows: usize, conflict: &OnConflict) -> Result<BooleanArray, QueryError> {
    let (mut seen, updates) = (HashSet::new(), conflict.action != ConflictAction::Nothing);
    let is_new = |row| {
        let values = keys.iter().enumerate().filter_map(|(number, key)| Some((number, key.of_row(row)?)));
        let is_repeated = values.clone().any(|value| seen.contains(&value));
        if is_repeated && updates {
            let message = format!("row {} of the statement has the key of an earlier one", row + 1);
            return Err(QueryError::at(conflict.at.0, message)
                .with_hint("choose one row for each key, as with DISTINCT ON (key)"));
        }
        let is_new = !is_repeated
            && !keys.iter().any(|key| key.of_row(row).is_some_and(|value| key.stored.contains(value)));
        seen.extend(values.filter(|_| is_new || updates));
        Ok(Some(is_new))
    };
    (0..rows).map(is_new).collect()
}

//! `INSERT INTO table query`: the rows of a query become rows of a table.

pub(super) mod conflict;

use std::{borrow::Cow, sync::Arc};

use genomdb_executor::{Executor, Prepared};
use genomdb_grammar::{
    ast::{self, Ident, QueryBody},
    statement::Insert,
};
use genomdb_layout::catalog::{Catalog, TableEntry, TableKind};
use genomdb_planner::{Parameters, Purpose, check_insert, fit_insert, insert_warnings, types_of_cells};

use super::{
    change::{
        runs::{self, Work},
        without_samples,
    },
    copy_to, defaults,
    names::{full_name, table},
};
use crate::{
    Context, ErrorClass, IngestMode, IngestRequest, QueryError, Statement, StatementResult,
    catalog::Pin,
    load::ingest::copied::{CopiedTable, is_copy},
    statement::bind::ParameterTypes,
};

/// Adds the rows of the query to the table, all of them or none.
pub(crate) async fn run(context: &mut Context<'_>, insert: &Insert) -> Result<StatementResult, QueryError> {
    let (pin, statement) = (context.pin().await?, context.statement);
    let entry = table(pin.catalog(), &insert.rows.table)?;
    check_insert(entry, &insert.rows)?;
    if let Some(conflict) = &insert.on_conflict {
        drop(pin);
        return Ok(StatementResult::wrote(
            "INSERT",
            runs::run(context, Work::Upsert(insert, conflict)).await?,
        ));
    }
    let entry = entry.clone();
    if entry.kind == TableKind::Rows {
        return Ok(StatementResult::wrote("INSERT", append(context, insert, &entry, pin).await?));
    }
    let of_records = resolved(&context.executor(), (pin.catalog(), &entry), (insert, &statement.text))?;
    let error = match copy_to::table::insert(context, &of_records, (entry.clone(), pin.clone())).await {
        Ok((count, warnings)) => return Ok(StatementResult::wrote("INSERT", count).with_warnings(warnings)),
        Err(error) if is_copy(&entry) && matches!(error.class(), ErrorClass::Invalid | ErrorClass::Load) => {
            error
        }
        Err(error) => return Err(error),
    };
    let Some(copy) = CopiedTable::find(context.node, &full_name(&insert.rows.table)?).await? else {
        return Err(error);
    };
    // Workers on other nodes would plan the rows as records.
    match append(context, insert, &copy.as_plain()?, pin.with(Vec::new(), Vec::new())).await {
        Ok(count) => {
            let warning =
                format!("`{}` is now a plain table, not one of {}: {error}", entry.name, entry.kind.name());
            Ok(StatementResult::wrote("INSERT", count).with_warnings([warning]))
        }
        Err(other) if other.class() == ErrorClass::Invalid => Err(error),
        Err(other) => Err(other),
    }
}

/// Adds the rows of the query to a plain table; returns their number.
async fn append(
    context: &mut Context<'_>,
    insert: &Insert,
    entry: &TableEntry,
    pin: Pin,
) -> Result<u64, QueryError> {
    let query = (insert, context.statement);
    let prepared = prepare(&context.executor(), (pin.catalog(), entry), query, &context.parameters)?;
    let (name, schema) = (full_name(&insert.rows.table)?, Arc::clone(&entry.schema));
    // The query keeps its permit until its rows are written.
    let started = context.start(&prepared, None, pin).await?;
    if context.session.temporary().has(&name) {
        let first = context.session.temporary().rows(&name);
        let (rows, count) = context.gather(&name, first, started.rows).await?;
        context.session.change_temporary(|own| own.put(&name, Arc::new(without_samples(&schema)), rows))?;
        return Ok(count);
    }
    let request = IngestRequest { dataset: name.dataset, table: name.name, mode: IngestMode::Append };
    let count = context.ingest(request, started.rows).await?;
    drop(started.permit);
    Ok(count)
}

/// Returns the statement with the columns that `BY NAME` stands for, and with values in place of the word DEFAULT.
pub(super) fn resolved<'i>(
    executor: &Executor,
    (catalog, entry): (&Arc<Catalog>, &TableEntry),
    (Insert { rows, by_name, .. }, text): (&'i Insert, &str),
) -> Result<Cow<'i, ast::Insert>, QueryError> {
    let (mut insert, at) = (Cow::Borrowed(rows), rows.query.at.0);
    if *by_name {
        let (plan, known) = (executor.plan(catalog, &insert.query, text)?, entry.columns(false));
        let names = plan.schema().fields().iter().map(|field| match known.index_of(field.name()) {
            Ok(_) => Ident::quoted(field.name(), at),
            Err(_) => Ident::new(field.name(), at),
        });
        // Records with `chrom` are matched by name anyway, and their further columns become fields.
        if entry.kind == TableKind::Rows || !plan.schema().has_column_with_unqualified_name("chrom") {
            insert.to_mut().columns = names.collect();
        }
    }
    if matches!(&insert.query.body, QueryBody::Values(values) if values.rows.iter().flatten().any(defaults::is_keyword))
    {
        defaults::in_values(insert.to_mut(), entry)?;
    }
    Ok(insert)
}

/// Plans the rows that go into a plain table.
pub(crate) fn prepare(
    executor: &Executor,
    (catalog, entry): (&Arc<Catalog>, &TableEntry),
    (insert, statement): (&Insert, &Statement),
    parameters: &Parameters,
) -> Result<Prepared, QueryError> {
    let insert = resolved(executor, (catalog, entry), (insert, &statement.text))?;
    prepare_resolved(executor, (catalog, entry), (insert, &statement.text), parameters)
}

fn prepare_resolved(
    executor: &Executor,
    (catalog, entry): (&Arc<Catalog>, &TableEntry),
    (mut insert, text): (Cow<'_, ast::Insert>, &str),
    parameters: &Parameters,
) -> Result<Prepared, QueryError> {
    let mut plan = executor.clone().with_purpose(Purpose::of_insert(entry, &insert)).plan(
        catalog,
        &insert.query,
        text,
    )?;
    if parameters.are_bound() {
        plan = parameters.bind(plan)?;
    }
    executor.adopt(&insert_warnings(&plan, entry, &insert)?)?;
    let plan = defaults::add_missing((executor, catalog), (plan, text), &mut insert, entry)?;
    Ok(executor.optimize(catalog, fit_insert(plan, entry, &insert)?)?)
}

/// Returns the parameters of the query, by name; one that is a whole cell has the type of its column.
pub(crate) fn parameters(
    executor: Executor,
    catalog: &Arc<Catalog>,
    statement: &Statement,
    insert: &Insert,
) -> Result<ParameterTypes, QueryError> {
    let entry = table(catalog, &insert.rows.table)?;
    check_insert(entry, &insert.rows)?;
    let (rows, mut of_update) =
        (&*resolved(&executor, (catalog, entry), (insert, &statement.text))?, Vec::new());
    if let Some(conflict) = &insert.on_conflict {
        // The inserted rows have the columns of their table.
        let update =
            conflict.to_change(&rows.table, ast::TableKind::Table(rows.table.clone(), false), &[], &[]);
        let query = defaults::in_change(&update, entry)?.query();
        of_update = executor.prepare(catalog, &query, &statement.text)?.parameters()?;
    }
    let executor = executor.with_purpose(Purpose::of_insert(entry, rows));
    let plan = executor.plan(catalog, &rows.query, &statement.text)?;
    let known = types_of_cells(&plan, entry, rows)?;
    let mut found = executor.optimize(catalog, plan)?.parameters()?;
    for (name, is) in &mut found {
        if let Some(column) = known.get(name) {
            *is = Some(column.clone());
        }
    }
    of_update.retain(|(name, _)| found.iter().all(|(known, _)| known != name));
    found.extend(of_update);
    found.sort_by_key(|(name, _)| name.trim_start_matches('$').parse::<usize>().ok());
    Ok(found)
}

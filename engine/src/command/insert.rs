//! `INSERT INTO table query`: the rows of a query become rows of a table.

use std::sync::Arc;

use genomdb_executor::{Executor, Prepared};
use genomdb_grammar::ast::Insert;
use genomdb_layout::catalog::{Catalog, TableEntry, TableKind};
use genomdb_planner::{Parameters, Purpose, check_insert, fit_insert, insert_warnings, types_of_cells};

use super::{
    change::without_samples,
    copy_to,
    names::{full_name, table},
};
use crate::{
    Answer, Context, ErrorClass, IngestMode, IngestRequest, QueryError, Statement,
    bind::ParameterTypes,
    catalog::Pin,
    ingest::copied::{CopiedTable, is_copy},
};

/// Adds the rows of the query to the table, all of them or none.
pub(crate) async fn run(context: &mut Context<'_>, insert: &Insert) -> Result<Answer, QueryError> {
    let pin = context.pin().await?;
    let entry = table(pin.catalog(), &insert.table)?;
    check_insert(entry, insert)?;
    let entry = entry.clone();
    if entry.kind == TableKind::Rows {
        return Ok(Answer::wrote("INSERT", append(context, insert, &entry, pin).await?));
    }
    let error = match copy_to::table::insert(context, insert, (entry.clone(), pin.clone())).await {
        Ok((count, warnings)) => return Ok(Answer::wrote("INSERT", count).with_warnings(warnings)),
        Err(error) if is_copy(&entry) && matches!(error.class(), ErrorClass::Invalid | ErrorClass::Load) => {
            error
        }
        Err(error) => return Err(error),
    };
    let Some(copy) = CopiedTable::find(context.node, &full_name(&insert.table)?).await? else {
        return Err(error);
    };
    // Workers on other nodes would plan the rows as records.
    match append(context, insert, &copy.as_plain()?, pin.with(Vec::new(), Vec::new())).await {
        Ok(count) => {
            let warning =
                format!("`{}` is now a plain table, not one of {}: {error}", entry.name, entry.kind.name());
            Ok(Answer::wrote("INSERT", count).with_warnings([warning]))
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
    let query = (insert, &*context.statement.text);
    let prepared = prepare(&context.executor(), (pin.catalog(), entry), query, &context.parameters)?;
    let (name, schema) = (full_name(&insert.table)?, Arc::clone(&entry.schema));
    // The query keeps its place until its rows are written.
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

/// Plans the rows that go into a plain table.
pub(crate) fn prepare(
    executor: &Executor,
    (catalog, entry): (&Arc<Catalog>, &TableEntry),
    (insert, text): (&Insert, &str),
    parameters: &Parameters,
) -> Result<Prepared, QueryError> {
    let mut plan = executor.clone().with_purpose(Purpose::of_insert(entry, insert)).plan(
        catalog,
        &insert.query,
        text,
    )?;
    if parameters.are_bound() {
        plan = parameters.bind(plan)?;
    }
    executor.adopt(&insert_warnings(&plan, entry, insert)?)?;
    Ok(executor.optimize(catalog, fit_insert(plan, entry, insert)?)?)
}

/// Returns the parameters of the query, by name; one that is a whole cell has the type of its column.
pub(crate) fn parameters(
    executor: Executor,
    catalog: &Arc<Catalog>,
    statement: &Statement,
    insert: &Insert,
) -> Result<ParameterTypes, QueryError> {
    let entry = table(catalog, &insert.table)?;
    check_insert(entry, insert)?;
    let executor = executor.with_purpose(Purpose::of_insert(entry, insert));
    let plan = executor.plan(catalog, &insert.query, &statement.text)?;
    let known = types_of_cells(&plan, entry, insert)?;
    let mut found = executor.optimize(catalog, plan)?.parameters()?;
    for (name, is) in &mut found {
        if let Some(column) = known.get(name) {
            *is = Some(column.clone());
        }
    }
    Ok(found)
}

//! The defaults of columns: their definition, and their use by `INSERT` and `UPDATE`.

use std::sync::Arc;

use arrow::datatypes::DataType;
use datafusion::logical_expr::{Expr as Planned, LogicalPlan, LogicalPlanBuilder};
use genomdb_executor::Executor;
use genomdb_grammar::{
    At,
    ast::{Expr, ExprKind, Ident, Insert, Query, QueryBody, Select, SelectItem},
    parse_default,
    statement::{Change, ChangeKind, Create, CreateKind, StatementKind},
};
use genomdb_layout::catalog::{Catalog, TableEntry, column_default};
use genomdb_planner::{TableName, check_whole, column_index, macros};

use crate::{Context, QueryError, runtime::blocking::off_reactor};

/// Refuses a statement that stores a default while a node of the cluster could not read it.
pub(crate) async fn check_nodes(context: &Context<'_>) -> Result<(), QueryError> {
    let stores_default = match context.statement.kind() {
        StatementKind::Create(Create { kind: CreateKind::PlainTable { columns, .. }, .. }) => {
            columns.iter().any(|column| column.default.is_some())
        }
        StatementKind::Change(change) => matches!(change.kind, ChangeKind::SetDefault(..)),
        _ => false,
    };
    if !stores_default || context.bound.changes_only(&context.session.temporary()) {
        return Ok(());
    }
    let database = context.node.database().clone();
    off_reactor(move || genomdb_loader::catalog::upgrade::expect_layout_16(&database, "defaults of columns"))
        .await
}

fn select(values: impl IntoIterator<Item = Expr>, at: At) -> Query {
    let items = values.into_iter().zip(0..).map(|(value, index)| {
        SelectItem::Expr(value, Some(Ident::quoted(format!("__default{index}"), at.0)))
    });
    Query::of(QueryBody::Select(Box::new(Select::of(items.collect(), None, at))), at)
}

fn parsed(text: &str, at: At) -> Result<Expr, QueryError> {
    parse_default(text, at.0).map_err(|error| QueryError::at(at.0, error.message()))
}

/// Checks a default for a column of a type, and returns its text; `None` for NULL.
///
/// The text has the bodies of macros: it runs with the rights of whoever inserts, so that a query must not hide in one.
pub(super) fn text_of(
    (executor, catalog): (&Executor, &Arc<Catalog>),
    (value, text): (&Expr, &str),
    data_type: &DataType,
) -> Result<Option<String>, QueryError> {
    let stored = |name: TableName| Some(catalog.view(&name.dataset, &name.name)?.text.clone());
    // SHOW CREATE adds parentheses.
    let value = match &value.kind {
        ExprKind::Nested(inner) => inner,
        _ => value,
    };
    let query = select([value.clone()], value.at);
    let expanded = macros::expanded(&query, text, &stored)?;
    let default = match &expanded.body {
        QueryBody::Select(select) if let [SelectItem::Expr(expanded, _)] = &select.items[..] => {
            expanded.to_string()
        }
        _ => value.to_string(),
    };
    let plan = executor.plan(catalog, &select([parsed(&default, value.at)?], value.at), text)?;
    let constant = plan.expressions().pop().map(Planned::unalias);
    if let Some(constant) = constant.as_ref().and_then(Planned::as_literal) {
        if constant.cast_to(data_type).is_err() || data_type.is_integer() && check_whole(constant).is_err() {
            let message = format!("{default} is no value of type {}", genomdb_planner::type_name(data_type));
            return Err(QueryError::at(value.at.0, message));
        }
        return Ok((!constant.is_null()).then_some(default));
    }
    Ok(Some(default))
}

fn of_column(table: &TableEntry, column: usize, at: At) -> Result<Expr, QueryError> {
    parsed(column_default(&table.schema, column).unwrap_or("NULL"), at)
}

/// Whether a value is the word DEFAULT.
pub(super) fn is_keyword(value: &Expr) -> bool {
    matches!(&value.kind, ExprKind::Column(parts) if matches!(&parts[..], [only] if only.quote.is_none() && only.is("default")))
}

/// Returns an `UPDATE` with the defaults of its columns in place of the word DEFAULT, unless a column has that name.
pub(crate) fn in_change(change: &Change, table: &TableEntry) -> Result<Change, QueryError> {
    let mut change = change.clone();
    if let ChangeKind::Update(assignments) = &mut change.kind {
        for (column, value) in assignments.iter_mut().filter(|(_, value)| is_keyword(value)) {
            if let (Ok(index), Err(_)) =
                (column_index(table, column), column_index(table, &Ident::new("default", value.at.0)))
            {
                *value = of_column(table, index, value.at)?;
            }
        }
    }
    Ok(change)
}

/// Replaces the word DEFAULT in the VALUES of an `INSERT`.
pub(super) fn in_values(insert: &mut Insert, table: &TableEntry) -> Result<(), QueryError> {
    let QueryBody::Values(values) = &mut insert.query.body else { return Ok(()) };
    for (index, value) in values
        .rows
        .iter_mut()
        .flat_map(|row| row.iter_mut().enumerate())
        .filter(|(_, value)| is_keyword(value))
    {
        let column = insert.columns.get(index).map_or(Ok(index), |name| column_index(table, name));
        *value = of_column(table, column.unwrap_or(usize::MAX), value.at)?;
    }
    Ok(())
}

/// Adds the defaults of the columns that an `INSERT` does not name to its rows, and their names to its columns.
pub(super) fn add_missing(
    (executor, catalog): (&Executor, &Arc<Catalog>),
    (plan, text): (LogicalPlan, &str),
    insert: &mut std::borrow::Cow<'_, Insert>,
    table: &TableEntry,
) -> Result<LogicalPlan, QueryError> {
    let given = Vec::from_iter(insert.columns.iter().filter_map(|name| column_index(table, name).ok()));
    let is_missing =
        |column: &usize| column_default(&table.schema, *column).is_some() && !given.contains(column);
    let (missing, at) =
        (Vec::from_iter((0..table.schema.fields().len()).filter(is_missing)), insert.table.at);
    if given.is_empty() || missing.is_empty() {
        return Ok(plan);
    }
    let values = missing.iter().map(|column| of_column(table, *column, at)).collect::<Result<Vec<_>, _>>()?;
    let defaults = executor.plan(catalog, &select(values, at), text)?.expressions();
    insert
        .to_mut()
        .columns
        .extend(missing.iter().map(|column| Ident::quoted(table.schema.field(*column).name(), at.0)));
    let columns = plan.schema().columns().into_iter().map(Planned::Column);
    Ok(LogicalPlanBuilder::from(plan).project(columns.chain(defaults))?.build()?)
}

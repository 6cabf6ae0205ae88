//! `DESCRIBE`: the columns of a table or a query, as rows.

use std::sync::Arc;

use arrow::{
    array::{ArrayRef, BooleanArray, StringArray},
    datatypes::{DataType, Fields, Schema},
};
use genomdb_grammar::ast::{Describe, DescribeTarget, Query};
use genomdb_planner::Relation;

use super::names::full_name;
use crate::{Context, QueryError, StatementResult, statement::bind::rows_of};

/// Describes the table, view or query of the statement.
pub(crate) async fn run(context: &Context<'_>, describe: &Describe) -> Result<StatementResult, QueryError> {
    let pin = context.pin().await?;
    let catalog = pin.catalog();
    let of_query = |query: &Query| {
        schema(context.session.executor().plan(catalog, query, &context.statement.text)?.schema().as_arrow())
    };
    let name = match &describe.target {
        DescribeTarget::Query(query) => return of_query(query),
        DescribeTarget::Table(name) => name,
    };
    // A table also lists each tag of several types once more for each type, as `tags['XS:A']`.
    let relation = Relation::resolve(catalog, full_name(name)?);
    let columns =
        catalog.table(&relation.name().dataset, &relation.name().name).and_then(|table| match relation {
            Relation::Calls(_) => table.call_columns(),
            _ => Some(table.columns(false)),
        });
    columns.map_or_else(|| of_query(&rows_of(name)), |columns| schema(&columns))
}

/// Describes the columns of a schema; the fields of a struct, or of structs in a map, follow it.
pub(crate) fn schema(schema: &Schema) -> Result<StatementResult, QueryError> {
    let mut rows: Vec<(String, String, bool)> = Vec::new();
    for field in schema.fields() {
        rows.push((field.name().clone(), type_name(field.data_type()), field.is_nullable()));
        if let Some(inner) = fields_of_entries(field.data_type()) {
            let name = |inner: &str| format!("{}['…'].{inner}", field.name());
            rows.extend(inner.iter().map(|inner| (name(inner.name()), type_name(inner.data_type()), true)));
        }
        if let DataType::Struct(inner) = field.data_type() {
            // The name of the field in queries.
            let name = |inner: &str| match inner.contains(':') {
                true => format!("{}['{inner}']", field.name()),
                false => format!("{}.{inner}", field.name()),
            };
            rows.extend(inner.iter().map(|inner| (name(inner.name()), type_name(inner.data_type()), true)));
        }
    }
    StatementResult::from_columns([
        ("column", Arc::new(StringArray::from_iter_values(rows.iter().map(|row| &row.0))) as ArrayRef),
        ("type", Arc::new(StringArray::from_iter_values(rows.iter().map(|row| &row.1)))),
        ("nullable", Arc::new(BooleanArray::from_iter(rows.iter().map(|row| Some(row.2))))),
    ])
}

/// Returns the fields of the values of a map, if these are structs.
fn fields_of_entries(data_type: &DataType) -> Option<&Fields> {
    let DataType::Map(entries, _) = data_type else { return None };
    let DataType::Struct(entry) = entries.data_type() else { return None };
    match entry.get(1)?.data_type() {
        DataType::Struct(fields) => Some(fields),
        _ => None,
    }
}

/// Returns a short name of a type, without its encoding, which does not concern users.
fn type_name(data_type: &DataType) -> String {
    match data_type {
        DataType::Dictionary(_, values) => type_name(values),
        DataType::Struct(_) => "Struct".to_owned(),
        DataType::Map(..) => "Map".to_owned(),
        DataType::List(item) => format!("List({})", type_name(item.data_type())),
        other => other.to_string(),
    }
}

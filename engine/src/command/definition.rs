//! `SHOW CREATE TABLE` and `SHOW CREATE VIEW`: the statement that would create an object again.

use genomdb_grammar::{Quoted, ast::Name};
use genomdb_layout::catalog::{Catalog, TableEntry, TableKind, ViewEntry, column_default, unique_keys};
use genomdb_planner::{TableName, quote_identifier, type_name};

use super::names::{full_name, table};
use crate::{Context, QueryError, StatementResult, output::result::strings};

pub(crate) async fn run(context: &Context<'_>, given: &Name) -> Result<StatementResult, QueryError> {
    let (pin, name) = (context.pin().await?, full_name(given)?);
    let (catalog, temporary) =
        (pin.catalog(), if context.session.temporary().has(&name) { "TEMP " } else { "" });
    if catalog.is_shared_view(&name.dataset, &name.name) {
        return Err(QueryError::denied(format!(
            "the definition of `{name}` is hidden from restricted users; DESCRIBE lists its columns"
        )));
    }
    let text = match catalog.view(&name.dataset, &name.name) {
        Some(view) => {
            format!("VIEW {} AS {}", name.written(), view.text.trim_end_matches(ViewEntry::UNTRUSTED))
        }
        None => of_table(catalog, table(catalog, given)?),
    };
    StatementResult::from_columns([("statement", strings([format!("CREATE {temporary}{text};")]))])
}

fn of_table(catalog: &Catalog, table: &TableEntry) -> String {
    let name_of = |table: &TableEntry| TableName::new(Some(&table.dataset), &table.name).written();
    match table.kind {
        TableKind::Rows => {
            format!("TABLE {} (\n  {}\n)", name_of(table), columns_and_keys(table).join(",\n  "))
        }
        TableKind::Sequences => {
            let file = table.sources.first().map_or("", |source| &source.name);
            format!("REFERENCE {} FROM {}", name_of(table), Quoted(file, '\''))
        }
        kind => {
            let reference = catalog.reference_of(table).map(|own| format!(" REFERENCE {}", name_of(own)));
            format!(
                "TABLE {} TYPE {}{}",
                name_of(table),
                kind.name().to_uppercase(),
                reference.unwrap_or_default()
            )
        }
    }
}

fn columns_and_keys(TableEntry { schema, .. }: &TableEntry) -> Vec<String> {
    let column = |(index, field): (usize, &arrow::datatypes::FieldRef)| {
        let default =
            column_default(schema, index).map(|text| format!(" DEFAULT ({text})")).unwrap_or_default();
        let not_null = if field.is_nullable() { "" } else { " NOT NULL" };
        format!("{} {}{not_null}{default}", quote_identifier(field.name()), type_name(field.data_type()))
    };
    let mut lines = Vec::from_iter(schema.fields().iter().enumerate().map(column));
    let keys = unique_keys(schema);
    let primary = genomdb_layout::catalog::primary_key(schema);
    lines.extend(keys.iter().map(|key| {
        let names = Vec::from_iter(key.iter().map(|index| quote_identifier(schema.field(*index).name())));
        format!(
            "{} ({})",
            if Some(key) == primary.as_ref() { "PRIMARY KEY" } else { "UNIQUE" },
            names.join(", ")
        )
    }));
    lines
}

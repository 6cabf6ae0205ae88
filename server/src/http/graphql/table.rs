//! Tables and columns under the names and types that GraphQL allows.

use std::collections::HashSet;

use arrow::datatypes::{DataType, FieldRef, Fields};
use genomdb_engine::{Node, Session, Statement};
use genomdb_layout::catalog::Catalog;
use genomdb_planner::TableName;

/// The scalar of 64-bit integers; `Int` has 32 bits.
pub(super) const LONG: &str = "Long";
pub(super) const JSON: &str = "JSON";

pub(super) struct Table {
    /// The name of its field in the root type.
    pub(super) field: String,
    pub(super) name: TableName,
    pub(super) is_view: bool,
    /// Whether the user may read its earlier versions.
    pub(super) has_history: bool,
    pub(super) columns: Vec<Column>,
}

pub(super) struct Column {
    pub(super) field: String,
    /// The expression in GQL.
    pub(super) gql: String,
    pub(super) kind: Kind,
}

pub(super) enum Kind {
    Scalar(&'static str),
    /// A string in GraphQL, so that it keeps all digits.
    Decimal,
    List(&'static str),
    /// A map of strings, such as `attributes`.
    Strings,
    Json,
    Struct(Vec<Column>),
}

/// Returns the tables and views of a user, but for views that cannot be planned.
pub(super) async fn all(node: &Node, session: &Session, catalog: &Catalog) -> Vec<Table> {
    let mut found = Vec::new();
    for table in &catalog.tables {
        let name = |name: &str| TableName::new(Some(&table.dataset), name);
        found.push((name(&table.name), table.columns(false), false));
        let calls = name(&format!("{}_calls", table.name));
        let columns = table.call_columns().filter(|_| !catalog.has_name(&calls.dataset, &calls.name));
        found.extend(columns.map(|columns| (calls, columns, false)));
    }
    for view in &catalog.views {
        let name = TableName::new(Some(&view.dataset), &view.name);
        if let Ok(statement) = Statement::parse(&format!("SELECT * FROM {}", name.written()))
            && let Ok(plan) = node.prepare(session, &statement).await
        {
            found.push((name, plan.schema().clone(), true));
        }
    }
    found.retain(|(_, schema, _)| !schema.fields().is_empty());
    let fields = field_names(found.iter().map(|(name, ..)| name.to_string()).collect());
    let tables = found.into_iter().zip(fields).map(|((name, schema, is_view), field)| {
        let has_history = !is_view || catalog.unrestricted.is_none();
        Table { field, name, is_view, has_history, columns: columns(schema.fields(), None) }
    });
    tables.collect()
}

fn columns(fields: &Fields, parent: Option<&str>) -> Vec<Column> {
    let column = |(own, field): (&FieldRef, String)| {
        let gql = match parent {
            Some(parent) => format!("{parent}[{}]", quoted(own.name(), '\'')),
            None => quoted(own.name(), '"'),
        };
        let kind = match own.data_type() {
            DataType::Struct(inner) if parent.is_none() && !inner.is_empty() => {
                Kind::Struct(columns(inner, Some(&gql)))
            }
            DataType::List(item) => scalar(item.data_type()).map_or(Kind::Json, Kind::List),
            DataType::Map(entry, _) if has_only_strings(entry.data_type()) => Kind::Strings,
            other if other.is_decimal() => Kind::Decimal,
            other => scalar(other).map_or(Kind::Json, Kind::Scalar),
        };
        Column { field, gql, kind }
    };
    fields
        .iter()
        .zip(field_names(fields.iter().map(|field| field.name().clone()).collect()))
        .map(column)
        .collect()
}

fn has_only_strings(entry: &DataType) -> bool {
    matches!(entry, DataType::Struct(parts) if parts.iter().all(|part| scalar(part.data_type()) == Some("String")))
}

fn scalar(data_type: &DataType) -> Option<&'static str> {
    Some(match data_type {
        DataType::Dictionary(_, values) => return scalar(values),
        DataType::Boolean => "Boolean",
        DataType::UInt32 | DataType::Int64 | DataType::UInt64 => LONG,
        other if other.is_integer() => "Int",
        other if other.is_floating() => "Float",
        other if other.is_string() || other.is_temporal() => "String",
        _ => return None,
    })
}

pub(super) fn quoted(text: &str, quote: char) -> String {
    format!("{quote}{}{quote}", text.replace(quote, &String::from_iter([quote; 2])))
}

/// Returns distinct, valid names. Those that are valid already stay, so no other name can take their place.
fn field_names(names: Vec<String>) -> Vec<String> {
    let valid = |name: &str| {
        let words =
            name.split(|letter: char| !letter.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
        let plain = Vec::from_iter(words).join("_");
        if plain.starts_with(char::is_alphabetic) { plain } else { format!("x{plain}") }
    };
    let mut taken: HashSet<String> = names.iter().filter(|name| valid(name) == **name).cloned().collect();
    let field = |name: String| {
        let plain = valid(&name);
        let mut candidates =
            std::iter::once(plain.clone()).chain((2..).map(|number| format!("{plain}_{number}")));
        if plain == name {
            name
        } else {
            candidates.find(|free| taken.insert(free.clone())).unwrap_or_default()
        }
    };
    names.into_iter().map(field).collect()
}

//! Tables and columns under the names and types that GraphQL allows.

use std::{collections::HashSet, hash::Hash as _};

use arrow::datatypes::{DataType, FieldRef, Fields};
use genomdb_engine::{Node, Session, Statement};
use genomdb_grammar::ast::{Expr, Query};
use genomdb_layout::catalog::Catalog;
use genomdb_planner::{Relation, TableName};
use xxhash_rust::xxh3::Xxh3;

/// The scalar of 64-bit integers; `Int` has 32 bits.
pub(super) const LONG: &str = "Long";
pub(super) const JSON: &str = "JSON";

pub(super) struct Table {
    /// The name of its field in the root type.
    pub(super) field: String,
    pub(super) name: TableName,
    pub(super) is_view: bool,
    /// For a view whose earlier versions the user may not read, a number that changes with its rows.
    pub(super) revision: Option<u64>,
    pub(super) columns: Vec<Column>,
}

pub(super) struct Column {
    pub(super) field: String,
    pub(super) expr: Expr,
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
    for view in catalog.named_queries() {
        let name = TableName::new(Some(&view.dataset), &view.name);
        if let Ok(plan) =
            node.prepare(session, &Statement::from(Query::select_all(name.to_table(), None))).await
        {
            found.push((name, plan.schema().clone(), true));
        }
    }
    found.retain(|(_, schema, _)| !schema.fields().is_empty());
    let fields = field_names(found.iter().map(|(name, ..)| name.to_string()).collect());
    let tables = found.into_iter().zip(fields).map(|((name, schema, is_view), field)| {
        let revision = catalog.unrestricted.as_ref().filter(|_| is_view).map(|whole| revision(whole, &name));
        Table { field, name, is_view, revision, columns: columns(schema.fields(), None) }
    });
    tables.collect()
}

fn revision(whole: &Catalog, view: &TableName) -> u64 {
    let mut hash = Xxh3::new();
    whole.views.iter().for_each(|view| (&view.name, &view.text).hash(&mut hash));
    for relation in Relation::closure(whole, [Relation::View(view.clone())]) {
        if let Some(table) = whole.table(&relation.name().dataset, &relation.name().name) {
            table.schema.hash(&mut hash);
            table
                .sources
                .iter()
                .for_each(|source| (source.id.0, source.loaded_at_ms, &source.samples).hash(&mut hash));
        }
    }
    hash.digest()
}

fn columns(fields: &Fields, parent: Option<&Expr>) -> Vec<Column> {
    let column = |(own, field): (&FieldRef, String)| {
        let expr = match parent {
            Some(parent) => parent.clone().element(Expr::string(own.name())),
            None => Expr::column(own.name()),
        };
        let kind = match own.data_type() {
            DataType::Struct(inner) if parent.is_none() && !inner.is_empty() => {
                Kind::Struct(columns(inner, Some(&expr)))
            }
            DataType::List(item) => scalar(item.data_type()).map_or(Kind::Json, Kind::List),
            DataType::Map(entry, _) if has_only_strings(entry.data_type()) => Kind::Strings,
            other if other.is_decimal() => Kind::Decimal,
            other => scalar(other).map_or(Kind::Json, Kind::Scalar),
        };
        Column { field, expr, kind }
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

/// Returns distinct, valid names. Those that are valid already stay, so no other name can take their place.
fn field_names(names: Vec<String>) -> Vec<String> {
    let valid = |name: &str| {
        let words =
            name.split(|character: char| !character.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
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

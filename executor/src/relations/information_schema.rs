//! The dataset `information_schema` of the SQL standard, in which programs look up tables and columns.

use std::sync::Arc;

use arrow::{
    array::{ArrayRef, Int32Array, RecordBatch, StringArray},
    datatypes::{Field, Fields, Schema},
};
use genomdb_layout::catalog::Catalog;
use genomdb_planner::{CATALOG, type_name};

use crate::{SYSTEM_DATASET, SystemTable};

/// The name of the dataset.
pub(crate) const DATASET: &str = "information_schema";

/// The names of its tables.
pub(crate) const TABLES: [&str; 3] = ["schemata", "tables", "columns"];

/// Returns a table of the dataset for a catalog version; `None` if there is none of that name.
pub(crate) fn table(name: &str, catalog: &Catalog, system: &[SystemTable]) -> Option<SystemTable> {
    let name = TABLES.into_iter().find(|known| *known == name)?;
    let rows = match name {
        "schemata" => schemata(catalog),
        "tables" => tables(catalog, system),
        _ => columns(catalog, system),
    };
    let rows = rows.ok()?;
    Some(SystemTable::new(name, rows.schema(), move |_| Ok(rows.clone())))
}

type Rows = arrow::error::Result<RecordBatch>;

fn batch(columns: Vec<(&str, ArrayRef)>) -> Rows {
    let fields: Fields =
        columns.iter().map(|(name, array)| Field::new(*name, array.data_type().clone(), true)).collect();
    let arrays = columns.into_iter().map(|(_, array)| array).collect();
    RecordBatch::try_new(Arc::new(Schema::new(fields)), arrays)
}

fn strings<'a>(strings: impl Iterator<Item = &'a str>) -> ArrayRef {
    Arc::new(StringArray::from_iter_values(strings))
}

fn schemata(catalog: &Catalog) -> Rows {
    let own = [SYSTEM_DATASET, DATASET].into_iter();
    let names: Vec<&str> = catalog.datasets.iter().map(String::as_str).chain(own).collect();
    batch(vec![
        ("catalog_name", strings(names.iter().map(|_| CATALOG))),
        ("schema_name", strings(names.iter().copied())),
    ])
}

fn tables(catalog: &Catalog, system: &[SystemTable]) -> Rows {
    let stored = catalog.tables.iter().map(|table| (&*table.dataset, &*table.name, "BASE TABLE"));
    let views = catalog.named_queries().map(|view| (&*view.dataset, &*view.name, "VIEW"));
    let system = system.iter().map(|table| (SYSTEM_DATASET, table.name(), "VIEW"));
    let own = TABLES.into_iter().map(|name| (DATASET, name, "VIEW"));
    let all: Vec<_> = stored.chain(views).chain(system).chain(own).collect();
    batch(vec![
        ("table_catalog", strings(all.iter().map(|_| CATALOG))),
        ("table_schema", strings(all.iter().map(|table| table.0))),
        ("table_name", strings(all.iter().map(|table| table.1))),
        ("table_type", strings(all.iter().map(|table| table.2))),
    ])
}

/// Returns the columns of tables. The columns of a view are known only when the view is planned, so DESCRIBE
/// shows them.
fn columns(catalog: &Catalog, system: &[SystemTable]) -> Rows {
    let stored = catalog
        .tables
        .iter()
        .map(|table| (table.dataset.as_str(), table.name.as_str(), table.columns(false)));
    let system = system.iter().map(|table| (SYSTEM_DATASET, table.name(), Arc::clone(table.schema())));
    let tables: Vec<_> = stored.chain(system).collect();
    let fields = |(dataset, name, schema): &'_ (&'_ str, &'_ str, Arc<Schema>)| {
        let (dataset, name) = ((*dataset).to_owned(), (*name).to_owned());
        let fields = schema.fields().iter().cloned().zip(1_i32..).collect::<Vec<_>>();
        fields.into_iter().map(move |(field, position)| (dataset.clone(), name.clone(), field, position))
    };
    let all: Vec<_> = tables.iter().flat_map(fields).collect();
    let nullable = |is_nullable| if is_nullable { "YES" } else { "NO" };
    let types: Vec<String> = all.iter().map(|column| type_name(column.2.data_type())).collect();
    batch(vec![
        ("table_catalog", strings(all.iter().map(|_| CATALOG))),
        ("table_schema", strings(all.iter().map(|column| column.0.as_str()))),
        ("table_name", strings(all.iter().map(|column| column.1.as_str()))),
        ("column_name", strings(all.iter().map(|column| column.2.name().as_str()))),
        ("ordinal_position", Arc::new(Int32Array::from_iter_values(all.iter().map(|column| column.3)))),
        ("is_nullable", strings(all.iter().map(|column| nullable(column.2.is_nullable())))),
        ("data_type", strings(types.iter().map(String::as_str))),
    ])
}

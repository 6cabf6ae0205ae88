//! The reference of columns lists the columns that the code has.

use arrow::datatypes::DataType;
use genomdb_genome::schema::{Column, alignment, feature, sequence, variant};
use genomdb_planner::type_name;
use genomdb_test_support::check_generated_parts;

fn table(columns: &[Column]) -> String {
    let head = "| column | type | field in the file | description | NULL if |\n|---|---|---|---|---|\n";
    let rows = columns.iter().map(|column| {
        let data_type = match (column.data_type)() {
            // The fields depend on the files.
            DataType::Struct(_) => "STRUCT".to_owned(),
            other => type_name(&other),
        };
        let null = column.null.unwrap_or("never");
        let Column { name, origin, meaning, .. } = column;
        format!("| `{name}` | {data_type} | {origin} | {meaning} | {null} |\n")
    });
    [head.to_owned()].into_iter().chain(rows).collect()
}

#[test]
fn the_page_lists_every_column() {
    let tables =
        [alignment::COLUMNS, variant::COLUMNS, variant::CALL_COLUMNS, feature::COLUMNS, sequence::COLUMNS];
    check_generated_parts("docs/reference/columns.md", tables.map(table));
}

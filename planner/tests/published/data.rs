//! The directory in which the files expect to run, with the data that they name.
//!
//! Most of that data is published with DataFusion's repository alone. Instead, it has rows made here, of the columns
//! that the statements list: what matters is that both planners give the same results.

use std::{fs, os::unix::fs::symlink, path::Path};

use datafusion::sql::{
    parser::{CreateExternalTable, DFParser, Statement},
    sqlparser::ast::{OrderBySort, Value},
};
use tempfile::TempDir;

/// The table of most files, some of which do not list its columns.
const LISTED: &str = "CREATE EXTERNAL TABLE t (c1 VARCHAR, c2 INT, c3 INT, c4 INT, c5 INT, c6 INT, c7 INT, c8 INT, \
    c9 INT, c10 INT, c11 FLOAT, c12 DOUBLE, c13 VARCHAR) STORED AS CSV \
    LOCATION '../../testing/data/csv/aggregate_test_100.csv' OPTIONS ('format.has_header' 'true')";
const ROWS: usize = 100;

/// Makes the directory, and goes there.
pub(crate) fn enter(crates: &Path, files: &str) -> TempDir {
    let root = tempfile::tempdir().unwrap();
    let here = root.path().join("datafusion/sqllogictest");
    fs::create_dir_all(here.join("test_files/scratch")).unwrap();
    symlink(crates.join(files).join("data"), here.join("data")).unwrap();
    std::env::set_current_dir(here).unwrap();
    make_rows(LISTED);
    root
}

/// Writes the file of a `CREATE EXTERNAL TABLE` that lists its columns, if there is none.
pub(crate) fn make_rows(text: &str) {
    if !text.to_uppercase().contains("EXTERNAL TABLE") {
        return;
    }
    let Ok(mut statements) = DFParser::parse_sql(text) else { return };
    let Some(Statement::CreateExternalTable(table)) = statements.pop_front() else { return };
    let [location] = table.locations.as_slice() else { return };
    let path = Path::new(location);
    let is_made =
        [".csv", ".tbl"].iter().any(|ending| location.ends_with(ending)) && !location.contains("scratch");
    if !is_made || table.columns.is_empty() || path.try_exists().unwrap() {
        return;
    }
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    // Another file may name the same data at the same time.
    let new = tempfile::NamedTempFile::new_in(path.parent().unwrap()).unwrap();
    fs::write(new.path(), rows(&table)).unwrap();
    new.persist(path).unwrap();
}

fn rows(table: &CreateExternalTable) -> String {
    let option = |name: &str| table.options.iter().find(|(known, _)| known == name).map(|(_, value)| value);
    let is = |value: &Value, text: &str| value.clone().into_string().is_some_and(|value| value == text);
    let separator = if option("format.delimiter").is_some_and(|value| is(value, "|")) { "|" } else { "," };
    let mut lines = Vec::with_capacity(ROWS + 1);
    if !option("format.has_header").is_some_and(|value| is(value, "false")) {
        let names = table.columns.iter().map(|column| column.name.value.clone());
        lines.push(names.collect::<Vec<_>>().join(separator));
    }
    let mut random = Random(1);
    for row in 0..ROWS {
        let cells = table.columns.iter().enumerate().map(|(column_place, column)| {
            let name = column.name.to_string();
            let sorted = table.order_exprs.iter().find_map(|order| {
                let place = order.iter().position(|key| key.expr.to_string() == name)?;
                // Of `a, b, c`, the last has another value in each row, the others have fewer.
                let value = row / [1, 25, 50].get(order.len() - 1 - place).unwrap_or(&ROWS);
                Some(if order[place].options.sort == Some(OrderBySort::Desc) { ROWS - value } else { value })
            });
            // Every other column has another value in each row, so that an order by it leaves no choice.
            let is_distinct = column_place > 0 && column_place % 2 == 0;
            let distinct = is_distinct.then_some((row * 37 + column_place * 11) % ROWS + 1);
            cell(&column.data_type.to_string().to_uppercase(), sorted.or(distinct), (row, random.next()))
        });
        lines.push(cells.collect::<Vec<_>>().join(separator));
    }
    lines.join("\n") + "\n"
}

/// Returns a value of a type: the one for this `number`, or a random one.
fn cell(data_type: &str, number: Option<usize>, (row, random): (usize, u64)) -> String {
    let is_given = number.is_some();
    let number = number.unwrap_or((random % 20) as usize + 1);
    match data_type.split(['(', ' ']).next().unwrap_or_default() {
        "DATE" => format!("1995-01-{:02}", number % 28 + 1),
        "TIMESTAMP" => format!("2020-01-01T00:{:02}:{:02}", number / 60, number % 60),
        "BOOLEAN" | "BOOL" => number.is_multiple_of(2).to_string(),
        "DOUBLE" | "FLOAT" | "REAL" | "DECIMAL" => format!("{number}.{row:02}"),
        kind if kind.contains("INT") => number.to_string(),
        _ if is_given => format!("{number:03}"),
        _ => ["a", "b", "c", "d", "e"][(random % 5) as usize].to_owned(),
    }
}

/// Numbers that look random, the same each time (Knuth's MMIX).
struct Random(u64);

impl Random {
    fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        self.0 >> 33
    }
}

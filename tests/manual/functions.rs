//! `SHOW FUNCTIONS` and the reference list the same functions, and each table function has its section.

use std::fs;

use super::{genomdb, repository};

fn page(name: &str) -> String {
    fs::read_to_string(repository().join(format!("docs/reference/{name}.md"))).unwrap()
}

fn table_pages() -> String {
    ["intervals", "reads", "variants", "files"]
        .map(|name| page(&format!("table-functions/{name}")))
        .join("\n")
}

/// A row of `SHOW FUNCTIONS`.
struct Shown {
    name: String,
    parameters: String,
    is_table: bool,
    columns: String,
}

fn shown() -> Vec<Shown> {
    let row = |line: &str| {
        let [usage, returns, _, _, columns] = Vec::from_iter(line.split('\t'))[..] else { panic!("{line}") };
        let (name, parameters) = usage.strip_suffix(')').unwrap().split_once('(').unwrap();
        let [name, parameters, columns] = [name, parameters, columns].map(str::to_owned);
        Shown { name, parameters, is_table: returns == "Table", columns }
    };
    genomdb(&["query", "--no-header", "SHOW FUNCTIONS"]).lines().map(row).collect()
}

#[test]
fn every_function_of_the_reference_is_shown() {
    let (shown, values, tables) = (shown(), page("functions"), table_pages());
    let calls = values.lines().filter_map(|line| Some(line.strip_prefix("| `")?.split_once('(')?.0));
    let headings = tables.lines().filter_map(|line| line.strip_prefix("## "));
    let names = Vec::from_iter(calls.chain(headings.filter(|heading| !heading.contains(char::is_uppercase))));
    assert!(["abs", "depth", "normalize", "consequences"].iter().all(|name| names.contains(name)));
    let missing = names.into_iter().filter(|name| shown.iter().all(|function| function.name != *name));
    assert_eq!(Vec::from_iter(missing), [""; 0]);
}

#[test]
fn every_shown_function_is_in_the_reference() {
    let (values, tables) = (page("functions"), table_pages());
    let is_listed = |Shown { name, is_table, .. }: &Shown| {
        let page = if *is_table { &tables } else { &values };
        page.contains(&format!("`{name}(")) || page.contains(&format!("`{name}`"))
    };
    let missing = shown().into_iter().filter(|function| !is_listed(function));
    assert_eq!(Vec::from_iter(missing.map(|function| function.name)), [""; 0]);
}

/// Returns the first two cells of each row of the table whose first heading is `heading`.
fn rows<'s>(section: &'s str, heading: &str) -> Vec<(&'s str, &'s str)> {
    let table = section.lines().skip_while(|line| !line.starts_with(&format!("| {heading} |"))).skip(2);
    let cells = |row: &'s str| {
        let mut cells = row.split('|').skip(1).map(|cell| cell.trim().trim_matches('`'));
        (cells.next().unwrap(), cells.next().unwrap())
    };
    table.take_while(|line| line.starts_with('|')).map(cells).collect()
}

#[test]
fn every_table_function_has_an_example_its_arguments_and_its_columns() {
    let (pages, index) = (table_pages(), page("table-functions/index"));
    // The readers of files share their sections.
    let functions = shown().into_iter().filter(|own| own.is_table && !own.parameters.starts_with("path"));
    for Shown { name, parameters, columns, .. } in functions {
        let section = pages.split("\n## ").find(|section| section.starts_with(&format!("{name}\n")));
        let section = section.unwrap_or_else(|| panic!("`{name}` has no heading"));
        assert!(index.contains(&format!(".md#{name})")), "the index lacks `{name}`");
        assert!(section.contains("```sql") && section.contains("```text"), "`{name}` has no example");
        let parameters =
            parameters.split(", ").map(|own| own.split_once(" => ").unwrap_or((own, "required")));
        assert_eq!(rows(section, "argument"), Vec::from_iter(parameters), "the arguments of `{name}`");
        assert!(!rows(section, "column").is_empty(), "`{name}` has no table of columns");
        for column in columns.split([',', ';']).map(str::trim).filter(|own| !own.contains([' ', '`'])) {
            assert!(section.contains(&format!("`{column}`")), "`{name}` lacks the column `{column}`");
        }
    }
}

//! The page `docs/reference/sql-coverage.md`, and the reasons that it names.

use std::{collections::BTreeMap, fmt::Write};

use crate::run::Outcome;

/// Files or directories that are left out, with the reason.
const LEFT_OUT: [(&str, &str); 8] = [
    ("spark/", "functions of Spark, which are not part of DataFusion itself"),
    ("aggregate_memory_spill.slt", "takes minutes in a build without optimisation"),
    ("aggregate_skip_partial.slt", "takes minutes in a build without optimisation"),
    ("nested_loop_join_spill.slt", "takes minutes in a build without optimisation"),
    ("ordered_aggregate_spill.slt", "takes minutes in a build without optimisation"),
    ("sort_merge_join_spill.slt", "takes minutes in a build without optimisation"),
    ("avro.slt", "reads only Avro files"),
    ("async_udf.slt", "tests a function of its own"),
];

/// Returns why a file is left out.
pub(crate) fn left_out(file: &str) -> Option<&'static str> {
    LEFT_OUT.iter().find(|(start, _)| file.starts_with(start)).map(|(_, reason)| *reason)
}

/// The start of a file's path, a piece of the query, and why GQL's result differs.
fn reasons() -> impl Iterator<Item = [&'static str; 3]> {
    let lines = include_str!("reasons.tsv").lines().filter(|line| !line.starts_with('#'));
    lines.map(|line| line.split('\t').collect::<Vec<_>>().try_into().expect("three columns"))
}

/// Returns why GQL's result of a query differs, if that is on purpose.
pub(crate) fn reason(file: &str, query: &str) -> Option<&'static str> {
    reasons()
        .find(|[start, piece, _]| file.starts_with(start) && query.contains(piece))
        .map(|[.., reason]| reason)
}

/// Returns the text of the page.
pub(crate) fn page(outcomes: &BTreeMap<String, Outcome>) -> String {
    let (mut answered, mut same) = (0, 0);
    let mut others: BTreeMap<&str, usize> = BTreeMap::new();
    let mut files = String::new();
    let (mut plain_files, mut plain_queries) = (0, 0);
    for (name, outcome) in outcomes {
        let all = outcome.same + outcome.different.len();
        (answered, same) = (answered + all, same + outcome.same);
        for reason in outcome.different.iter().filter_map(|(_, sql, _)| reason(name, sql)) {
            *others.entry(reason).or_default() += 1;
        }
        if all > outcome.same {
            writeln!(files, "| {name} | {all} | {} |", outcome.same).unwrap();
        } else if all > 0 {
            (plain_files, plain_queries) = (plain_files + 1, plain_queries + all);
        }
    }
    let mut text = format!(
        "# SQL coverage\n\n\
        This page shows how closely GQL follows the SQL of DataFusion 56, on which GenomDB is built. We run the published test queries of DataFusion 55.2 (its `.slt` files) in both DataFusion and GQL. The number of queries with the same result is {same} of \
        {answered}, or {:.1} %. `UPDATE_EXPECT=1 cargo test -p genomdb-planner --test published` updates this page.\n",
        // Rounded down.
        (same * 1000 / answered) as f64 / 10.0
    );
    text += "\n## Different results\n\n| queries | reason |\n|---|---|\n";
    for (reason, count) in others {
        writeln!(text, "| {count} | {reason} |").unwrap();
    }
    text += "\n## Files\n\nThe following test files are not run:\n\n| file | reason |\n|---|---|\n";
    for (file, reason) in LEFT_OUT {
        writeln!(text, "| {file} | {reason} |").unwrap();
    }
    text += "\nThe next table lists the other files. Queries that need Parquet or unpublished data are not counted.\n\n\
        | file | queries | same result |\n|---|---|---|\n";
    text += &files;
    writeln!(text, "| {plain_files} others | {plain_queries} | {plain_queries} |").unwrap();
    text
}

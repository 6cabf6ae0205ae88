//! Checks the page `docs/reference/functions.md` against the lists in the code, and the values of its examples.
//!
//! `UPDATE_EXPECT=1 cargo test -p genomdb-planner --test planning` updates the page.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::{
    collections::BTreeMap,
    fmt::Write,
    sync::{Arc, LazyLock},
};

use arrow::{
    array::{ArrayRef, DictionaryArray, Int64Array, RecordBatch},
    datatypes::Int32Type,
    util::display::{ArrayFormatter, FormatOptions},
};
use datafusion::{
    common::Result,
    datasource::{MemTable, provider_as_source},
    execution::{FunctionRegistry, SessionState, SessionStateBuilder},
    logical_expr::{Documentation, TableSource, Volatility},
    physical_plan::collect,
    prelude::SessionConfig,
};
use genomdb_genome::{Contig, Contigs};
use genomdb_grammar::statement::parse_query;
use genomdb_layout::{
    catalog::{TableEntry, TableKind},
    key::TableId,
};
use genomdb_planner::{
    ContigNames, ReferenceLocus, References, SampleRule, TableName, Tables, bind_contigs, function_list,
    functions::{self, Function, Parameter},
    macros, usage_of,
};
use genomdb_test_support::check_generated_parts;

/// The topics of GQL's functions. A function belongs to the first topic that has one of its parameters.
const TOPICS: [(&str, &[Parameter]); 6] = [
    ("Genotypes", &[Parameter::Genotypes, Parameter::Genotype, Parameter::Condition]),
    ("Alleles", &[Parameter::Ref]),
    ("Reads, CIGARs and qualities", &[Parameter::Read, Parameter::Cigar, Parameter::Qual]),
    ("SAM flags", &[Parameter::Flag]),
    ("Sequences", &[Parameter::Seq, Parameter::Reference]),
    (
        "Intervals, contigs and attributes",
        &[Parameter::Chrom, Parameter::Contig, Parameter::Position, Parameter::Name, Parameter::Attributes],
    ),
];

/// Examples of functions for which DataFusion has none.
const EXAMPLES: &[(&str, &str)] = &[
    ("arrow_cast", "arrow_cast(-5, 'Int8')"),
    ("arrow_metadata", "arrow_metadata(with_metadata(5, 'unit', 'ms'), 'unit')"),
    ("arrow_try_cast", "arrow_try_cast('many', 'Int64')"),
    ("arrow_typeof", "arrow_typeof(5)"),
    ("bit_and", "bit_and(x)"),
    ("bit_or", "bit_or(x)"),
    ("bit_xor", "bit_xor(x)"),
    ("bool_or", "bool_or(x > 1)"),
    ("covar_pop", "covar_pop(x, y)"),
    ("cume_dist", "cume_dist() OVER (ORDER BY x)"),
    ("date_bin", "date_bin(INTERVAL '1 day', TIMESTAMP '2023-01-03 19:00:03')"),
    ("decode", "decode('Zm9v', 'base64')"),
    ("dense_rank", "dense_rank() OVER (ORDER BY x)"),
    ("encode", "encode('foo', 'base64')"),
    ("first_value", "first_value(y ORDER BY x DESC, y)"),
    ("get_field", "get_field({a: 1}, 'a')"),
    ("grouping", "SELECT grouping(x) FROM t GROUP BY ROLLUP (x) ORDER BY x"),
    ("lag", "lag(x) OVER (ORDER BY y)"),
    ("last_value", "last_value(y ORDER BY x DESC, y)"),
    ("lead", "lead(x) OVER (ORDER BY y)"),
    ("named_struct", "named_struct('a', 1, 'b', 2)"),
    ("nth_value", "nth_value(y, 2) OVER (ORDER BY y)"),
    ("ntile", "ntile(2) OVER (ORDER BY y)"),
    ("percent_rank", "percent_rank() OVER (ORDER BY x)"),
    ("pi", "pi()"),
    ("rank", "rank() OVER (ORDER BY x)"),
    ("regr_avgx", "regr_avgx(y, x)"),
    ("regr_avgy", "regr_avgy(y, x)"),
    ("regr_count", "regr_count(y, x)"),
    ("regr_intercept", "regr_intercept(y, x)"),
    ("regr_r2", "regr_r2(y, x)"),
    ("regr_slope", "regr_slope(y, x)"),
    ("regr_sxx", "regr_sxx(y, x)"),
    ("regr_sxy", "regr_sxy(y, x)"),
    ("regr_syy", "regr_syy(y, x)"),
    ("row_number", "row_number() OVER (ORDER BY y)"),
    ("sqrt", "sqrt(16)"),
    ("string_agg", "string_agg(x::TEXT, '-' ORDER BY y)"),
    ("struct", "struct(1, 2)"),
    ("try_cast_to_type", "try_cast_to_type('many', NULL::INTEGER)"),
    ("var", "var(x)"),
    ("var_pop", "var_pop(x)"),
    ("with_metadata", "with_metadata(5, 'unit', 'ms')"),
];

/// The session in which the examples run.
static STATE: LazyLock<SessionState> = LazyLock::new(|| {
    let mut config = SessionConfig::new().with_target_partitions(1);
    config.options_mut().sql_parser.map_string_types_to_utf8view = false;
    let state = SessionStateBuilder::new().with_default_features().with_config(config);
    let mut state = state.with_analyzer_rule(Arc::new(SampleRule)).build();
    for function in functions::scalar_functions() {
        FunctionRegistry::register_udf(&mut state, function).unwrap();
    }
    for function in functions::aggregate_functions() {
        FunctionRegistry::register_udaf(&mut state, function).unwrap();
    }
    for function in functions::sample_functions() {
        FunctionRegistry::register_higher_order_function(&mut state, function).unwrap();
    }
    state
});

/// The tables of the examples: `reads`, with one read on the first contig, and `t`.
#[derive(Debug)]
struct Examples;

impl References for Examples {
    fn letters(&self, reference: &str, locus: ReferenceLocus<'_>) -> Result<String> {
        assert_eq!((reference, locus), ("grch38", ReferenceLocus::Region("chr1:10,001-10,010")));
        Ok("TAACCCTAAC".to_owned())
    }
}

impl Tables for Examples {
    fn table(&self, name: &TableName) -> Option<Arc<dyn TableSource>> {
        let numbers = |numbers: &[i64]| Arc::new(Int64Array::from(numbers.to_vec())) as ArrayRef;
        let chrom: DictionaryArray<Int32Type> = ["chr1"].into_iter().collect();
        let columns: Vec<(&str, ArrayRef)> = match name.name.as_str() {
            "reads" => vec![("chrom", Arc::new(chrom))],
            "t" => vec![("x", numbers(&[1, 2, 4, 4])), ("y", numbers(&[2, 4, 5, 9]))],
            _ => return None,
        };
        let batch = RecordBatch::try_from_iter(columns).unwrap();
        let table = MemTable::try_new(batch.schema(), vec![vec![batch]]).unwrap();
        Some(provider_as_source(Arc::new(table)))
    }

    fn view(&self, _: &TableName) -> Option<String> {
        None
    }

    fn names(&self) -> Vec<TableName> {
        Vec::new()
    }

    fn references(&self) -> Option<Arc<dyn References>> {
        Some(Arc::new(Examples))
    }
}

/// The values of a query of one column; `None` if it has others.
async fn value(text: &str) -> Result<Option<String>> {
    let statement = parse_query(text);
    let Ok(Some(query)) = statement else { return Ok(None) };
    let plan = STATE.optimize(&genomdb_planner::plan(&query, text, &STATE, &Examples)?)?;
    let mut table = TableEntry::new(TableId(1), "main", "reads", TableKind::Alignments);
    table.contigs = Contigs::new([Contig { name: "chr1".into(), length: None, md5: None }]).unwrap();
    let names = Arc::new(ContigNames::new(Arc::new(table), Box::new(|| Ok(Vec::new()))));
    let plan = bind_contigs(plan, &|_| Some(Arc::clone(&names)))?;
    let plan = STATE.create_physical_plan(&plan).await?;
    let batches = collect(plan, STATE.task_ctx()).await?;
    let options = FormatOptions::default().with_null("NULL");
    let mut values = Vec::new();
    for batch in batches.iter().filter(|batch| batch.num_rows() > 0) {
        let [column] = batch.columns() else { return Ok(None) };
        let column = ArrayFormatter::try_new(column, &options)?;
        for row in 0..batch.num_rows() {
            values.push(column.value(row).try_to_string()?);
        }
    }
    Ok(Some(values.join(", ")))
}

#[tokio::test]
async fn examples_are_true() {
    for function in functions::all() {
        let (call, expected) = function.example;
        let found = value(&format!("SELECT {call} FROM reads")).await.unwrap();
        assert_eq!(found.as_deref(), Some(expected), "{call}");
    }
}

#[tokio::test]
async fn the_page_matches_the_code() {
    let mut page = String::new();
    write_own_functions(&mut page);
    for (section, functions) in datafusion_functions() {
        begin(&mut page, heading(&section));
        for (name, documentation, constant) in functions {
            let usage = usage_of(name, &STATE).unwrap();
            let (example, gives) = example(name, documentation, constant).await;
            let mut others = Vec::from_iter(aliases(name).iter().map(String::as_str).chain([name]));
            others.retain(|other| !usage.starts_with(&format!("{other}(")));
            let does = format!("{}{}", function_list::purpose(name, documentation), also(&others));
            row(&mut page, &[&code(&usage), &does, &code(&example), &code(&gives)]);
        }
    }
    check_generated_parts("docs/reference/functions.md", [page, rewritten_calls(), built_in_macros()]);
}

fn write_own_functions(page: &mut String) {
    let topic = |function: &Function| {
        let has = |parameter| function.forms.iter().any(|form| form.contains(parameter));
        TOPICS.iter().position(|(_, parameters)| parameters.iter().any(has)).unwrap_or(TOPICS.len())
    };
    let headings =
        TOPICS.iter().map(|(heading, _)| *heading).chain(["Formatting, patterns, dates and tests"]);
    for (index, heading) in headings.enumerate() {
        begin(page, heading);
        for function in functions::all().into_iter().filter(|function| topic(function) == index) {
            let (call, result) = function.example;
            let usages = Vec::from_iter(functions::forms_with_types(function).iter().map(|form| code(form)));
            let description = format!("{}{}", function.purpose, also(function.aliases));
            row(page, &[&usages.join("<br>"), &description, &code(call), &code(result)]);
        }
    }
}

fn rewritten_calls() -> String {
    let mut table = "| call | description | example |\n|---|---|---|\n".to_owned();
    for call in function_list::rewritten_values() {
        let usages = Vec::from_iter(call.usage.split(" or ").map(code));
        row(&mut table, &[&usages.join("<br>"), &call.purpose, &code(call.example)]);
    }
    table
}

fn built_in_macros() -> String {
    let mut table = "| macro | other names | stands for |\n|---|---|---|\n".to_owned();
    for known in macros::BUILT_IN {
        let (name, others) = known.names.split_first().unwrap();
        let others = Vec::from_iter(others.iter().map(|other| code(other))).join(", ");
        row(&mut table, &[&code(&format!("{name}({})", known.parameters)), &others, &code(known.body)]);
    }
    table
}

/// Returns the heading for a section of DataFusion's documentation.
fn heading(section: &str) -> &str {
    match section.trim_end_matches(" Functions") {
        "Analytical" => "Window functions",
        "Approximate" => "Approximate aggregates",
        "Array" => "Lists",
        "Binary String" => "Binary strings",
        "Conditional" => "Conditions",
        "General" => "Aggregates",
        "Hashing" => "Hashes",
        "Map" => "Maps",
        "Math" => "Mathematics",
        "Other" => "Other functions",
        "Ranking" => "Ranks",
        "Regular Expression" => "Regular expressions",
        "Statistical" => "Statistical aggregates",
        "String" => "Strings",
        "Struct" => "Structs",
        "Time and Date" => "Dates and times",
        other => other,
    }
}

/// A function's name, its documentation, and whether the same call always has the same value.
type Documented = (&'static str, &'static Documentation, bool);

/// DataFusion's functions by section.
fn datafusion_functions() -> BTreeMap<String, Vec<Documented>> {
    let mut all: BTreeMap<&str, (&Documentation, bool)> = BTreeMap::new();
    for function in STATE.scalar_functions().values() {
        let constant =
            function.signature().volatility == Volatility::Immutable && function.name() != "version";
        all.extend(function.documentation().map(|known| (function.name(), (known, constant))));
    }
    for function in STATE.aggregate_functions().values() {
        all.extend(function.documentation().map(|known| (function.name(), (known, true))));
    }
    for function in STATE.window_functions().values() {
        all.extend(function.documentation().map(|known| (function.name(), (known, true))));
    }
    for function in STATE.higher_order_functions().values() {
        all.extend(function.documentation().map(|known| (function.name(), (known, true))));
    }
    all.retain(|name, _| !function_list::UNREACHABLE.contains(name));
    let mut sections: BTreeMap<String, Vec<_>> = BTreeMap::new();
    for (name, (documentation, constant)) in all {
        let functions = sections.entry(documentation.doc_section.label.to_owned()).or_default();
        functions.push((name, documentation, constant));
    }
    sections
}

/// A call of a function, and its value.
async fn example(name: &str, documentation: &Documentation, constant: bool) -> (String, String) {
    let own = EXAMPLES.iter().find(|(function, _)| *function == name).map(|(_, call)| (*call).to_owned());
    let shown = documentation.sql_example.as_deref().unwrap_or_default();
    let call = own.or_else(|| first_call(shown)).unwrap_or_else(|| panic!("{name} has no example"));
    if name == "version" {
        return (call, format!("Apache DataFusion {}, …", datafusion::DATAFUSION_VERSION));
    }
    if !constant {
        let mut rows = shown.lines().filter_map(|line| line.trim().strip_prefix('|')?.strip_suffix('|'));
        return (call, rows.next_back().unwrap_or_default().trim().to_owned());
    }
    let condition = call.replace("(x)", "(x > 1)");
    let queries = [
        (&call, call.clone()),
        (&call, format!("SELECT {call}")),
        (&call, format!("SELECT {call} FROM t")),
        (&condition, format!("SELECT {condition} FROM t")),
    ];
    let mut said = String::new();
    for (call, query) in queries {
        match value(&query).await {
            Ok(Some(gives)) => return (call.clone(), short(gives)),
            Ok(None) => {}
            Err(error) => write!(said, "\n{query}: {}", error.strip_backtrace()).unwrap(),
        }
    }
    panic!("{name} has an example that gives nothing:{said}")
}

/// A number without the digits in which machines differ.
fn short(value: String) -> String {
    match value.parse::<f64>() {
        Ok(number) if value.split_once('.').is_some_and(|(_, decimals)| decimals.len() > 6) => {
            format!("{number:.6}").trim_end_matches('0').to_owned()
        }
        _ => value,
    }
}

/// The first call of an example, over the columns of this page's table.
fn first_call(example: &str) -> Option<String> {
    let lines = example.lines().map(|line| line.trim().trim_start_matches('>').trim());
    let query = lines.skip_while(|line| !line.to_lowercase().starts_with("select"));
    let query: Vec<_> = query.take_while(|line| !line.starts_with(['+', '`'])).collect();
    let query = query.join(" ");
    let call = query.split(';').next()?.get("select ".len()..)?.trim();
    let call = call.split(" FROM ").next()?;
    // The text after the call names the column.
    let call = call.get(..=call.rfind(')')?)?;
    let columns = [
        ("column_name", "x"),
        ("column1", "x"),
        ("other_column", "y"),
        ("column2", "y"),
        ("weight_column", "y"),
    ];
    Some(columns.iter().fold(call.to_owned(), |call, (from, to)| call.replace(from, to)))
}

/// The other names of a function of DataFusion.
fn aliases(name: &str) -> &'static [String] {
    let scalar = STATE.scalar_functions().get(name).map(|function| function.aliases());
    let aggregate = || STATE.aggregate_functions().get(name).map(|function| function.aliases());
    let window = || STATE.window_functions().get(name).map(|function| function.aliases());
    let lambda = || STATE.higher_order_functions().get(name).map(|function| function.aliases());
    scalar.or_else(aggregate).or_else(window).or_else(lambda).unwrap_or_default()
}

fn also<S: AsRef<str>>(aliases: &[S]) -> String {
    let aliases: Vec<_> = aliases.iter().map(|alias| code(alias.as_ref())).collect();
    if aliases.is_empty() { String::new() } else { format!(" Other names: {}.", aliases.join(", ")) }
}

fn begin(page: &mut String, section: &str) {
    write!(page, "\n## {section}\n\n| function | description | example | result |\n|---|---|---|---|\n")
        .unwrap();
}

fn code(text: &str) -> String {
    if text.is_empty() { String::new() } else { format!("`{text}`") }
}

fn row(page: &mut String, cells: &[&str]) {
    let cells: Vec<_> = cells.iter().map(|cell| cell.replace('|', "\\|").replace('\n', " ")).collect();
    writeln!(page, "| {} |", cells.join(" | ")).unwrap();
}

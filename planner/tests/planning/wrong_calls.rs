//! Every function of the session, called in every wrong way: the message speaks of the function, in words of a query.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::{collections::BTreeSet, sync::Arc};

use datafusion::{
    execution::{SessionState, SessionStateBuilder},
    logical_expr::TableSource,
    prelude::SessionConfig,
};
use genomdb_grammar::statement::parse_query;
use genomdb_planner::{TableName, Tables, explain_call, functions, in_plain_words};
use genomdb_test_support::sized;

/// Arguments of which no function takes all.
const ARGUMENTS: [&str; 12] = [
    "",
    "1",
    "true",
    "'x'",
    "DATE '2020-01-01'",
    "[1, 2]",
    "X'00'",
    "'x', true",
    "1, 'x'",
    "[1], {a: 1}",
    "1, 'x', true",
    "1, 2, 3, 4, 5, 6, 7, 8, 9",
];

/// Words that no query can write, and no user knows.
const INTERNAL: [&str; 18] = [
    "Span",
    "DataFusion",
    "bug report",
    "Utf8",
    "Int64",
    "Float64",
    "Dictionary",
    "signature",
    "Signature",
    "coerc",
    "Coerc",
    "udf",
    "UDF",
    "UserDefined",
    "Internal",
    "DataType",
    "NativeType",
    "Some(",
];

struct NoTables;

impl Tables for NoTables {
    fn table(&self, _: &TableName) -> Option<Arc<dyn TableSource>> {
        None
    }

    fn view(&self, _: &TableName) -> Option<String> {
        None
    }

    fn names(&self) -> Vec<TableName> {
        Vec::new()
    }
}

fn session() -> SessionState {
    let mut config = SessionConfig::new();
    config.options_mut().sql_parser.map_string_types_to_utf8view = false;
    let mut state = SessionStateBuilder::new().with_default_features().with_config(config).build();
    for function in functions::scalar_functions() {
        datafusion::execution::FunctionRegistry::register_udf(&mut state, function).unwrap();
    }
    state
}

/// Returns the message for a query that cannot be planned.
fn error_message(text: &str, state: &SessionState) -> Option<String> {
    let Ok(Some(query)) = parse_query(text) else { return None };
    let plan = genomdb_planner::plan(&query, text, state, &NoTables);
    let plan = plan.and_then(|plan| state.optimize(&plan).map_err(|error| explain_call(error, state)));
    plan.err().map(|error| in_plain_words(&error.find_root().strip_backtrace()))
}

#[test]
fn a_wrong_call_gets_the_right_usage() {
    let state = session();
    let scalar = state.scalar_functions().keys().chain(state.higher_order_functions().keys());
    let scalar = scalar.map(|name| (name, ""));
    let aggregate = state.aggregate_functions().keys().map(|name| (name, ""));
    let window = state.window_functions().keys().map(|name| (name, " OVER ()"));
    let mut wrong = BTreeSet::new();
    let (mut functions, step) = (Vec::from_iter(scalar.chain(aggregate).chain(window)), sized(4, 1));
    functions.sort();
    for (index, (name, over)) in functions.into_iter().enumerate() {
        for arguments in ARGUMENTS.iter().skip(index % step).step_by(step) {
            let query = format!("SELECT {name}({arguments}){over}");
            let Some(error_message) = error_message(&query, &state) else { continue };
            if let Some(word) = INTERNAL.iter().find(|word| error_message.contains(**word)) {
                wrong.insert(format!("{query}: {word}: {error_message}"));
            }
        }
    }
    assert!(wrong.is_empty(), "{}:\n{}", wrong.len(), Vec::from_iter(wrong).join("\n"));
}

#[test]
fn operators_name_types_that_a_query_can_write() {
    let state = session();
    let mut wrong = Vec::new();
    for text in [
        "SELECT 1 & 'x'",
        "SELECT 'x' + true",
        "SELECT [1] = 1",
        "SELECT 1 AND 'x'",
        "SELECT -'x'",
        "SELECT NOT 5",
        "SELECT 'a' ~ 5",
        "SELECT {a: 1} < 5",
        "SELECT CAST([1] AS DATE)",
        "SELECT CASE WHEN true THEN [1] ELSE 5 END",
        "SELECT 1 BETWEEN [1] AND 5",
        "SELECT 1 IN ([1], [2])",
        "SELECT 1 LIKE [1]",
        "SELECT 1 UNION SELECT [1]",
        "SELECT [1][true]",
        "SELECT X'00' || 5",
        "SELECT substring('x')",
        "SELECT position([1] IN 5)",
        "SELECT trim([1])",
        "SELECT overlay(1 PLACING 2 FROM 'x')",
        "SELECT extract(year FROM [1])",
        "SELECT ceil('x')",
        "SELECT floor(true)",
    ] {
        let Some(error_message) = error_message(text, &state) else { continue };
        wrong.extend(
            INTERNAL
                .iter()
                .find(|word| error_message.contains(**word))
                .map(|word| (word, text, error_message.clone())),
        );
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

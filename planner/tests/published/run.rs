//! One file, run by DataFusion and through GQL.

use std::{fs, path::Path, time::Duration};

use datafusion::{
    execution::SessionStateBuilder,
    prelude::{SessionConfig, SessionContext},
    sql::{
        parser::Statement as Parsed,
        sqlparser::ast::{DescribeAlias, SetExpr, Statement},
    },
};
use sqllogictest::{
    ExpectedError, MakeConnection, QueryExpect, Record, RecordOutput, Runner, SortMode, StatementExpect,
    TestErrorKind, parse_file, strict_column_validator,
};

use crate::{
    cells::TypeCode,
    data::make_rows,
    database::{Database, Planner, Refusal},
};

/// The time that DataFusion has for a statement.
const LIMIT: Duration = Duration::from_secs(60);
/// A mark in an expected result that stands for anything.
const ANYTHING: &str = "<slt:ignore>";

/// The outcome of a file.
#[derive(Debug, Default)]
pub(crate) struct Outcome {
    /// Records that DataFusion itself cannot run here, with its errors.
    pub(crate) unanswered: Vec<String>,
    /// Queries that GQL evaluates as DataFusion does.
    pub(crate) same: usize,
    /// Queries that it does not: the line, the text and the difference.
    pub(crate) different: Vec<(u32, String, String)>,
}

/// Runs a file in a session of its own.
pub(crate) async fn run(path: &Path) -> Outcome {
    let config = SessionConfig::new().with_target_partitions(4);
    let state = SessionStateBuilder::new().with_config(config).with_default_features().build();
    let session = SessionContext::new_with_state(state);
    fs::create_dir_all(Path::new("test_files/scratch").join(path.file_stem().unwrap())).unwrap();
    let (mut control, mut gql) = (runner(&session, Planner::DataFusion), runner(&session, Planner::Gql));
    let mut outcome = Outcome::default();
    for record in parse_file::<TypeCode>(path).unwrap() {
        let (loc, sql) = match &record {
            Record::Halt { .. } => break,
            Record::Query { loc, sql, .. } | Record::Statement { loc, sql, .. } => (loc.clone(), sql.clone()),
            _ => {
                let _ = control.run_async(record.clone()).await;
                let _ = gql.run_async(record).await;
                continue;
            }
        };
        make_rows(&sql);
        let is_query = is_query(&sql, &session);
        let given = tokio::time::timeout(LIMIT, expected_record(&mut control, record, is_query)).await;
        match given.unwrap_or_else(|_| Err(format!("too slow: {sql}"))) {
            Ok(Some(record)) if is_query => {
                let error = match tokio::time::timeout(3 * LIMIT, gql.run_async(record.clone())).await {
                    Ok(Ok(_)) => {
                        outcome.same += 1;
                        continue;
                    }
                    Ok(Err(error)) => error.to_string(),
                    Err(_) => "too slow".to_owned(),
                };
                // A result may depend on which stream was the first.
                match is_steady(&mut control, record).await {
                    true => outcome.different.push((loc.line(), sql, error)),
                    false => outcome.unanswered.push(format!("another answer each time: {sql}")),
                }
            }
            Ok(_) => {}
            Err(error) => outcome.unanswered.push(error),
        }
    }
    outcome
}

/// Has DataFusion run a record. Returns the record as GQL has to reproduce it; `None` if it is not for DataFusion.
///
/// The result is that of the file. Where DataFusion gives another one to a query, because its data or its version
/// differ, that one counts if DataFusion gives it each time.
async fn expected_record<M>(
    control: &mut Runner<Database, M>,
    mut record: Record<TypeCode>,
    is_query: bool,
) -> Result<Option<Record<TypeCode>>, String>
where
    M: MakeConnection<Conn = Database, MakeFuture = Made>,
{
    let refusal = match control.run_async(record.clone()).await {
        Ok(RecordOutput::Nothing) => return Ok(None),
        Ok(_) => return Ok(Some(in_own_words(record))),
        Err(refusal) => refusal,
    };
    if let TestErrorKind::ErrorMismatch { .. } = refusal.kind() {
        return Ok(Some(in_own_words(record)));
    }
    let again = if is_query { control.apply_record(record.clone()).await } else { RecordOutput::Nothing };
    let Record::Query { sql, expected: QueryExpect::Results { types, sort_mode, results, .. }, .. } =
        &mut record
    else {
        return Err(refusal.to_string());
    };
    let RecordOutput::Query { types: given, rows, error: None } = again else {
        return Err(refusal.to_string());
    };
    let (mut rows, text) = (rows, sql.trim_start().to_uppercase());
    if !text.contains("ORDER BY") && !text.starts_with("EXPLAIN") {
        rows.sort_unstable();
        *sort_mode = Some(SortMode::RowSort);
    }
    (*types, *results) = (given, rows.iter().map(|row| row.join(" ")).collect());
    match control.run_async(record.clone()).await {
        Ok(_) => Ok(Some(record)),
        Err(error) => Err(error.to_string()),
    }
}

/// Whether DataFusion gives a result again and again.
async fn is_steady<M>(control: &mut Runner<Database, M>, record: Record<TypeCode>) -> bool
where
    M: MakeConnection<Conn = Database, MakeFuture = Made>,
{
    for _ in 0..5 {
        if control.run_async(record.clone()).await.is_err() {
            return false;
        }
    }
    true
}

/// Leaves the text of an error open: GQL says its own.
fn in_own_words(mut record: Record<TypeCode>) -> Record<TypeCode> {
    match &mut record {
        Record::Query { expected: QueryExpect::Error(error), .. }
        | Record::Statement { expected: StatementExpect::Error(error), .. } => *error = ExpectedError::Empty,
        _ => {}
    }
    record
}

/// A future that is done: making a connection waits for nothing.
type Made = std::future::Ready<Result<Database, Refusal>>;

fn runner(
    session: &SessionContext,
    planner: Planner,
) -> Runner<Database, impl MakeConnection<Conn = Database, MakeFuture = Made> + Send + use<>> {
    let session = session.clone();
    let mut runner =
        Runner::new(move || std::future::ready(Ok(Database { session: session.clone(), planner })));
    runner.add_label("Datafusion");
    runner.with_column_validator(strict_column_validator);
    runner.with_normalizer(|text| text.trim_end().to_owned());
    runner.with_validator(|normalizer, actual, expected| {
        let actual: Vec<String> = actual.iter().map(|row| row.join(" ").trim_end().to_owned()).collect();
        let expected: Vec<String> = expected.iter().map(normalizer).collect();
        if !expected.iter().any(|line| line.contains(ANYTHING)) {
            let mut lines = actual.iter().zip(&expected);
            return actual.len() == expected.len()
                && lines.all(|(actual, expected)| is_same(actual, expected));
        }
        let (actual, expected) = (actual.join("\n"), expected.join("\n"));
        let mut rest = actual.as_str();
        expected.split(ANYTHING).enumerate().all(|(place, piece)| match rest.find(piece) {
            Some(at) if place > 0 || at == 0 => {
                rest = &rest[at + piece.len()..];
                true
            }
            _ => false,
        })
    });
    runner
}

/// Whether two lines are the same, but for the last digits of fractions: streams add them up in any order.
fn is_same(actual: &str, expected: &str) -> bool {
    let fraction = |word: &str| word.parse::<f64>().ok().filter(|_| word.contains('.'));
    let is_same = |(actual, expected): (&str, &str)| match (fraction(actual), fraction(expected)) {
        (Some(actual), Some(expected)) => (actual - expected).abs() <= 1e-12 * expected.abs(),
        _ => actual == expected,
    };
    actual == expected
        || actual.split(' ').count() == expected.split(' ').count()
            && actual.split(' ').zip(expected.split(' ')).all(is_same)
}

/// Whether a statement is a query that stores nothing.
fn reads(statement: &Statement) -> bool {
    let Statement::Query(query) = statement else { return false };
    !matches!(query.body.as_ref(), SetExpr::Select(select) if select.into.is_some())
}

/// Whether a statement is a query, or explains one.
fn is_query(text: &str, session: &SessionContext) -> bool {
    let state = session.state();
    let dialect = state.config_options().sql_parser.dialect;
    let mut statement = match state.sql_to_statement(text, &dialect) {
        Ok(Parsed::Explain(explain)) => *explain.statement,
        Ok(statement) => statement,
        Err(_) => return false,
    };
    if let Parsed::Explain(explain) = statement {
        statement = *explain.statement;
    }
    match statement {
        Parsed::Statement(statement) => match *statement {
            Statement::Explain { statement, describe_alias: DescribeAlias::Explain, .. } => reads(&statement),
            statement => reads(&statement),
        },
        _ => false,
    }
}

//! `EXPLAIN`: the plan of the query of a statement.

use genomdb_executor::ExplainRequest;
use genomdb_grammar::{
    ast::OptionValue,
    statement::{Explain, StatementKind},
};
use genomdb_planner::Purpose;

use crate::{
    Context, QueryError,
    queries::Started,
    statement::bind::{Action, BoundStatement},
};

pub(crate) async fn run(context: &mut Context<'_>, explain: &Explain) -> Result<Started, QueryError> {
    let (explained, at) =
        (BoundStatement::of_part(context.statement, &explain.statement.kind), explain.statement.at.0);
    let Some(query) = explained.query.as_deref().filter(|_| explained.reads_rows()) else {
        return Err(QueryError::at(at, "EXPLAIN explains queries, and statements that run one"));
    };
    if explain.analyze && !matches!(explained.action, Action::Return) {
        return Err(QueryError::at(at, "EXPLAIN ANALYZE runs only queries")
            .with_hint("leave ANALYZE out, or give it the query alone"));
    }
    if let Some(option) = explain.options.first() {
        let message = format!("`{}` is not an option of EXPLAIN", option.name);
        return Err(
            QueryError::at(option.at.0, message).with_hint("the options are ANALYZE, VERBOSE and FORMAT")
        );
    }
    let request = ExplainRequest {
        analyze: explain.analyze,
        verbose: explain.verbose,
        format: explain.format.as_ref().map(explain_format).transpose()?,
    };
    let pin = context.pin().await?;
    let table = explained.target().map(|name| super::names::table(pin.catalog(), name)).transpose()?;
    let executor = context.executor();
    let (purpose, query) = match (table, explained.action, &explain.statement.kind) {
        (Some(table), Action::Insert(insert), _) => {
            let insert = super::insert::resolved(
                &executor,
                (pin.catalog(), table),
                (insert, &context.statement.text),
            )?;
            (Purpose::of_insert(table, &insert), *insert.into_owned().query)
        }
        (Some(table), _, StatementKind::Change(change)) => {
            (Purpose::Rows, super::defaults::in_change(change, table)?.query())
        }
        _ => (explained.purpose(), query.clone()),
    };
    let prepared =
        executor.with_purpose(purpose).explain(pin.catalog(), &query, &context.statement.text, &request)?;
    context.start_once(&prepared, pin).await
}

/// DataFusion's name of a format; psql's names mean the same.
fn explain_format(format: &OptionValue) -> Result<String, QueryError> {
    let name = format.as_text().unwrap_or_default().to_lowercase();
    match name.as_str() {
        "json" => Ok("pgjson".to_owned()),
        "text" => Ok("indent".to_owned()),
        "pgjson" | "indent" | "tree" | "graphviz" => Ok(name),
        _ => Err(QueryError::at(format.at.0, format!("unknown EXPLAIN format `{name}`"))
            .with_hint("the formats are text, tree, json and graphviz")),
    }
}

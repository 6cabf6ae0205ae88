//! Help for editors of GQL: names at the cursor, and errors before a statement runs.

use std::sync::Arc;

use axum::{Extension, Json, body::Bytes, extract::State, http::HeaderMap};
use futures::TryStreamExt as _;
use genomdb_engine::{
    Effect, Identity, Session, Statement,
    completion::{self, CompletionItem},
};
use genomdb_planner::Relation;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{
    App, on_behalf,
    openapi::Operating,
    problem::{Details, Problem},
    request_body, session,
};

/// The most statements that one request plans, or runs to list one kind of names.
const STATEMENTS_MAX: usize = 32;

/// The text of an editor, with its cursor.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct Cursor {
    /// Statements, finished or not.
    query: String,
    /// Byte offset of the cursor; by default the end.
    offset: Option<usize>,
}

/// The completions at a cursor.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct Completions {
    /// Start of the text that a name replaces, as a byte offset.
    offset: usize,
    /// The names, the most likely first.
    names: Vec<Completion>,
}

/// A completion at a cursor.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct Completion {
    name: String,
    /// A type, a length or a purpose; may be empty.
    about: String,
}

/// Lists the completions at a cursor, as the shell does at Tab.
#[utoipa::path(
    post, path = "/v1/complete", tag = "queries",
    request_body = Cursor,
    responses((status = 200, description = "The names that begin with the typed text.", body = Completions), Operating),
)]
pub(super) async fn complete(
    State(app): State<App>,
    Extension(sender): Extension<Identity>,
    headers: HeaderMap,
    body: Bytes,
) -> Result<Json<Completions>, Problem> {
    let Cursor { query, offset } = request_body::json(&headers, &body)?;
    let offset = offset.unwrap_or(query.len());
    if !query.is_char_boundary(offset) {
        return Err(Problem::bad_request("`offset` is inside a character, or past the end of the text"));
    }
    let session = session::of_request(&app, &sender, &headers)?;
    let context = completion::context(&query, offset);
    let mut items = Vec::new();
    for wanted in &context.wanted {
        let mut batches = Vec::new();
        for text in wanted.statements().iter().take(STATEMENTS_MAX) {
            // A table whose name is misspelt has no names to offer.
            if let Ok(statement) = Statement::parse(text)
                && let Ok(rows) = on_behalf::rows(&app, Arc::clone(&session), statement).await
            {
                batches.extend(rows.try_collect::<Vec<_>>().await.unwrap_or_default());
            }
        }
        items.extend(wanted.items(&batches, &context.prefix));
    }
    let names = completion::fitting(items, &context.prefix).into_iter();
    let names = names.map(|CompletionItem { name, about }| Completion { name, about }).collect();
    Ok(Json(Completions { offset: context.begin, names }))
}

/// The text of an editor.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct Script {
    /// Statements separated by `;`.
    query: String,
}

/// The statements of a script, and its first error.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct CheckedScript {
    /// The statements; none if the script has a syntax error.
    statements: Vec<CheckedStatement>,
    problem: Option<Details>,
}

/// A statement of a script.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct CheckedStatement {
    /// Start of the statement, as a byte offset.
    offset: u32,
    /// End of the statement; exclusive.
    end: u32,
    kind: StatementKind,
    /// Present if the statement runs only in a session.
    #[serde(skip_serializing_if = "Option::is_none")]
    needs_session: Option<bool>,
}

/// A `query`, another statement that only reads (`report`), or one that may make a `change`.
#[derive(Debug, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
enum StatementKind {
    Query,
    Report,
    Change,
}

impl StatementKind {
    fn of(statement: &Statement) -> Self {
        match statement.effect() {
            Effect::Query => Self::Query,
            Effect::Report => Self::Report,
            _ => Self::Change,
        }
    }
}

/// Splits a script into statements and finds its first error, without running anything.
///
/// Names and types are checked in the queries before the first change, unless they read files.
#[utoipa::path(
    post, path = "/v1/check", tag = "queries",
    request_body = Script,
    responses((status = 200, description = "The statements, and the first error.", body = CheckedScript), Operating),
)]
pub(super) async fn check_script(
    State(app): State<App>,
    Extension(sender): Extension<Identity>,
    headers: HeaderMap,
    body: Bytes,
) -> Result<Json<CheckedScript>, Problem> {
    let Script { query } = request_body::json(&headers, &body)?;
    let (statements, problem) = match Statement::parse_script(&query) {
        Ok(statements) => {
            let problem = plan(&app, session::of_request(&app, &sender, &headers)?, &statements).await.err();
            (statements, problem)
        }
        Err(error) => (Vec::new(), Some(Problem::of_statement(&error, &query))),
    };
    let statements = statements.iter().map(|statement| CheckedStatement {
        offset: statement.span().start,
        end: statement.span().end,
        kind: StatementKind::of(statement),
        needs_session: (statement.needs_session() || statement.effect() == Effect::Setting).then_some(true),
    });
    Ok(Json(CheckedScript { statements: statements.collect(), problem: problem.map(Problem::into_details) }))
}

async fn plan(app: &App, session: Arc<Session>, statements: &[Statement]) -> Result<(), Problem> {
    // A change may create the tables of the queries after it.
    let before =
        statements.iter().take_while(|statement| StatementKind::of(statement) != StatementKind::Change);
    let queries = Vec::from_iter(
        before.take(STATEMENTS_MAX).filter_map(|statement| Some((statement, statement.query()?))),
    );
    // An aborted transaction has no catalog, and its ROLLBACK must pass.
    if queries.is_empty() {
        return Ok(());
    }
    let catalog = app.node.catalog_in(&session).await.map_err(|error| Problem::of_statement(&error, ""))?;
    for (statement, query) in queries {
        // Planning reads files for their columns, which takes too long for each keystroke.
        let read = Relation::closure(&catalog, Relation::named_by(&catalog, query, statement.script()));
        if !read.iter().any(|relation| matches!(relation, Relation::File(..))) {
            on_behalf::plan(app, Arc::clone(&session), statement.clone()).await?;
        }
    }
    Ok(())
}

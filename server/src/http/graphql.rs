//! `/graphql`: tables and views as types. Each page is one GQL query, with the rights and quotas of its user.

mod document;
mod filter;
mod operation;
mod page;
mod schema;
mod table;

use std::{
    collections::HashMap,
    hash::{DefaultHasher, Hash as _, Hasher as _},
    sync::Arc,
};

use async_graphql::{
    Request, Response, ServerError, Variables, dynamic::Schema, parser::types::ExecutableDocument,
};
use axum::{
    Extension, Json,
    body::Bytes,
    extract::{State, rejection::BytesRejection},
    http::HeaderMap,
};
use genomdb_engine::{Identity, OwnedTask};
use genomdb_layout::catalog::{Attachment, Catalog};
use parking_lot::Mutex;
use serde::Deserialize;
use serde_json::{Map, Value};
use utoipa::ToSchema;

use self::{operation::Operation, page::Run, schema::ValidateOnly};
use super::{App, openapi::StatementErrors, problem::Problem, request_body};

const BODY_BYTES_MAX: usize = 256 << 10;

/// The schemas of one catalog version. A restricted user has its own, as introspection shows names.
#[derive(Clone, Debug, Default)]
pub(super) struct Schemas(Arc<Mutex<HashMap<SchemaKey, Schema>>>);

/// A catalog version, a restricted user with the number of its relations, which an expired grant lowers, and a digest of
/// the attached relations, which change without a new version.
type SchemaKey = (u64, Option<(u64, usize)>, u64);

/// A GraphQL request.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(super) struct GraphqlRequest {
    /// The document.
    query: String,
    /// The operation to run, if the document has several.
    operation_name: Option<String>,
    /// The values of its variables.
    #[schema(value_type = Option<Object>)]
    variables: Option<Map<String, Value>>,
}

/// Reads tables by GraphQL.
#[utoipa::path(
    post, path = "/graphql", tag = "queries", request_body = GraphqlRequest,
    responses((status = 200, description = "`data`, `errors`, and warnings in `extensions`.", body = Value), StatementErrors),
)]
pub(super) async fn graphql(
    State(app): State<App>,
    Extension(sender): Extension<Identity>,
    headers: HeaderMap,
    body: Result<Bytes, BytesRejection>,
) -> Result<Json<Response>, Problem> {
    let body = request_body::whole(body)?;
    if body.len() > BODY_BYTES_MAX {
        return Err(Problem::too_large(format!("a GraphQL request has at most {BODY_BYTES_MAX} bytes")));
    }
    let work = execute(app.clone(), sender, request_body::json(&headers, &body)?);
    let done = OwnedTask::spawn(&app.queries, work).await;
    done.map_err(|_| Problem::internal("the query failed in an unexpected way"))?.map(Json)
}

async fn execute(app: App, sender: Identity, sent: GraphqlRequest) -> Result<Response, Problem> {
    let document = match document::parse(&sent.query) {
        Ok(document) => document,
        Err(error) => return Ok(Response::from_errors(vec![error])),
    };
    let catalog = app.node.catalog_for(&sender).await.map_err(|error| Problem::of_statement(&error, ""))?;
    let key = (
        catalog.version,
        catalog.unrestricted.as_ref().map(|_| (sender.id(), catalog.tables.len() + catalog.views.len())),
        digest_of_attached(&catalog),
    );
    let session = app.node.session_of(&sender);
    let known = app.schemas.0.lock().get(&key).cloned();
    let schema = match known {
        Some(schema) => schema,
        None => {
            let tables = table::all(&app.node, &session, &catalog).await;
            let schema = schema::build(tables).map_err(|error| Problem::internal(&error.to_string()))?;
            let mut schemas = app.schemas.0.lock();
            schemas.retain(|(version, user, attached), _| {
                *version == key.0 && (*user != key.1 || *attached == key.2)
            });
            schemas.entry(key).or_insert(schema).clone()
        }
    };
    let run = Arc::new(Run::new(app.node, session, catalog.version));
    let response = respond(&schema, &document, sent, &run).await.unwrap_or_else(Response::from_errors);
    Ok(match run.warnings() {
        warnings if warnings.is_empty() => response,
        warnings => response.extension("warnings", warnings.into()),
    })
}

/// Returns a digest of the attached tables and views. The number of a source stands for its content (ATTACH-1).
fn digest_of_attached(catalog: &Catalog) -> u64 {
    let mut hasher = DefaultHasher::new();
    for table in catalog.tables.iter().filter(|table| Attachment::has_table(table.id)) {
        (&table.dataset, &table.name, table.kind.name(), table.schema.fields()).hash(&mut hasher);
        table.sources.iter().for_each(|source| source.id.hash(&mut hasher));
    }
    for view in catalog.views.iter().filter(|view| Attachment::is_view_text(&view.text)) {
        (&view.dataset, &view.name, &view.text).hash(&mut hasher);
    }
    hasher.finish()
}

/// Validates a document as it was written, and executes its expanded operation.
async fn respond(
    schema: &Schema,
    document: &ExecutableDocument,
    sent: GraphqlRequest,
    run: &Arc<Run>,
) -> Result<Response, Vec<ServerError>> {
    let request = |document| {
        let mut request = Request::new("");
        request.set_parsed_query(document);
        request
    };
    let mut validation = request(document.clone()).data(ValidateOnly);
    validation.operation_name.clone_from(&sent.operation_name);
    schema.execute(validation).await.into_result()?;
    let variables = Variables::from_json(sent.variables.unwrap_or_default().into());
    let operation = Operation::expand(document, sent.operation_name.as_deref(), &variables)
        .map_err(|error| vec![error])?;
    Ok(operation.complete(schema.execute(request(operation.document()).data(Arc::clone(run))).await))
}

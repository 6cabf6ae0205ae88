//! The description of all routes: OpenAPI, made from the handlers themselves.

use std::collections::BTreeMap;

use axum::{Json, Router, http::StatusCode, routing};
use genomdb_engine::output::ResultFormat;
use utoipa::{
    IntoResponses, OpenApi,
    openapi::{
        ContentBuilder, HeaderBuilder, OpenApi as OpenApiDocument, Ref, RefOr, Required, Response,
        ResponseBuilder,
        path::{ParameterBuilder, ParameterIn},
        schema::{ObjectBuilder, Type},
        security::{Http, HttpAuthScheme, SecurityRequirement, SecurityScheme},
    },
};
use utoipa_axum::router::OpenApiRouter;

use super::{App, auth::needs_token, format, problem};

/// The path of the description.
pub(super) const PATH: &str = "/openapi.json";
/// The paths whose requests may name a session.
const WITH_SESSION: [&str; 5] = ["/v1/query", "/v1/load", "/v1/downloads", "/v1/check", "/v1/complete"];

#[derive(OpenApi)]
#[openapi(
    info(
        title = "GenomDB",
        description = "A database for genomic files, with queries in GQL. An error before the first byte of a result is `application/problem+json` (RFC 9457); a later error breaks the connection.",
    ),
    components(schemas(problem::Details)),
    tags(
        (name = "queries", description = "Statements in GQL"),
        (name = "htsget", description = "Whole records of a region, following GA4GH htsget 1.3"),
        (name = "refget", description = "Sequences by their digests, following GA4GH refget 2.0"),
        (name = "loads", description = "Loads of files into tables"),
        (name = "keys and values", description = "Key-value store for clients, separate from the tables"),
        (name = "cluster", description = "Nodes and ranges"),
        (name = "tokens", description = "Tokens, which identify users"),
        (name = "state", description = "Health and metrics of the node"),
    ),
)]
struct Document;

/// Adds the document to routes that describe themselves.
pub(super) fn with_document(routes: OpenApiRouter<App>) -> Router<App> {
    let (router, mut document) =
        OpenApiRouter::with_openapi(Document::openapi()).merge(routes).split_for_parts();
    add_common_responses(&mut document);
    name_apart(&mut document);
    router.route(PATH, routing::get(async move || Json(document.clone())))
}

/// Names operations with the same id by their methods and paths: generated clients use these names.
fn name_apart(document: &mut OpenApiDocument) {
    let mut named = BTreeMap::<String, Vec<(&str, &str, &mut Option<String>)>>::new();
    for (path, item) in &mut document.paths.paths {
        let operations = [
            ("get", &mut item.get),
            ("put", &mut item.put),
            ("post", &mut item.post),
            ("delete", &mut item.delete),
        ];
        for (method, operation) in operations {
            if let Some(operation) = operation {
                let id = &mut operation.operation_id;
                named.entry(id.clone().unwrap_or_default()).or_default().push((method, path, id));
            }
        }
    }
    for (method, path, id) in named.into_values().filter(|alike| alike.len() > 1).flatten() {
        let words =
            path.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty() && *word != "v1");
        *id = Some(std::iter::once(method).chain(words).collect::<Vec<_>>().join("_"));
    }
}

/// Adds the responses that come before a handler runs.
fn add_common_responses(document: &mut OpenApiDocument) {
    let token = SecurityScheme::Http(Http::new(HttpAuthScheme::Bearer));
    document.components.get_or_insert_default().add_security_scheme("token", token);
    // A server without authentication takes requests without a token.
    let nobody = SecurityRequirement::default();
    document.security = Some(vec![nobody, SecurityRequirement::new("token", Vec::<String>::new())]);
    for (path, item) in &mut document.paths.paths {
        let operations = [&mut item.get, &mut item.put, &mut item.post, &mut item.delete];
        for operation in operations.into_iter().flatten() {
            if needs_token(path) {
                for (status, response) in problems(&[401, 403, 429]) {
                    operation.responses.responses.entry(status).or_insert(response);
                }
            }
            if WITH_SESSION.contains(&path.as_str()) {
                let header = ParameterBuilder::new()
                    .name("X-GenomDB-Session")
                    .parameter_in(ParameterIn::Header)
                    .required(Required::False)
                    .description(Some("The id of a session from `/v1/sessions`."))
                    .schema(Some(ObjectBuilder::new().schema_type(Type::String)));
                operation.parameters.get_or_insert_default().push(header.build().into());
                operation.responses.responses.extend(problems(&[410]));
            }
            if operation.request_body.is_some() {
                operation.responses.responses.extend(problems(&[408]));
            }
        }
    }
}

/// The errors of requests that read.
pub(super) struct Reading;

impl IntoResponses for Reading {
    fn responses() -> BTreeMap<String, RefOr<Response>> {
        problems(&[400, 406, 500, 503])
    }
}

/// The errors of requests that change keys.
pub(super) struct Changing;

impl IntoResponses for Changing {
    fn responses() -> BTreeMap<String, RefOr<Response>> {
        problems(&[400, 403, 409, 412, 413, 415, 422, 500, 503, 507])
    }
}

/// The errors of an operator's requests.
pub(super) struct Operating;

impl IntoResponses for Operating {
    fn responses() -> BTreeMap<String, RefOr<Response>> {
        problems(&[400, 403, 404, 409, 413, 415, 500, 503])
    }
}

/// The errors of a load.
pub(super) struct Loading;

impl IntoResponses for Loading {
    fn responses() -> BTreeMap<String, RefOr<Response>> {
        problems(&[400, 403, 404, 406, 409, 413, 415, 422, 500, 503, 507])
    }
}

/// The errors of a statement.
pub(super) struct StatementErrors;

impl IntoResponses for StatementErrors {
    fn responses() -> BTreeMap<String, RefOr<Response>> {
        problems(&[400, 403, 406, 409, 413, 415, 422, 429, 500, 503, 504, 507])
    }
}

/// The errors of refget.
pub(super) struct OfSequences;

impl IntoResponses for OfSequences {
    fn responses() -> BTreeMap<String, RefOr<Response>> {
        problems(&[400, 403, 404, 406, 416, 500, 501, 503])
    }
}

/// The response to a statement: rows in the requested format, or a problem.
pub(super) struct StatementResponses;

impl IntoResponses for StatementResponses {
    fn responses() -> BTreeMap<String, RefOr<Response>> {
        let text =
            |what: &str| ObjectBuilder::new().schema_type(Type::String).description(Some(what)).build();
        let string = || ObjectBuilder::new().schema_type(Type::String);
        let mut rows = ResponseBuilder::new()
            .description("The rows, followed by trailers with their number and the elapsed time.");
        for format in ResultFormat::ALL {
            let media_type = format::bare(format);
            let content = match format {
                // The document has either rows, or the message of a statement without rows.
                ResultFormat::Json | ResultFormat::JsonQuoted => {
                    ContentBuilder::new().schema(Some(ObjectBuilder::new().schema_type(Type::Object)))
                }
                _ => ContentBuilder::new().schema(Some(text(format.description()))),
            };
            rows = rows.content(media_type, content.build());
        }
        let id =
            HeaderBuilder::new().schema(Some(string())).description(Some("The id of the query.")).build();
        let about = "A JSON array of the warnings up to the first rows, if there are any; the trailer of this name has all.";
        let warnings = HeaderBuilder::new().schema(Some(string())).description(Some(about)).build();
        let rows = rows.header("X-GenomDB-Query-Id", id).header("X-GenomDB-Warnings", warnings).build();
        let mut all = StatementErrors::responses();
        all.insert("200".to_owned(), RefOr::T(rows));
        all
    }
}

/// Returns the problems with these statuses.
pub(super) fn problems(statuses: &[u16]) -> BTreeMap<String, RefOr<Response>> {
    let problem = |status: &u16| (status.to_string(), RefOr::T(problem(*status)));
    statuses.iter().map(problem).collect()
}

fn problem(status: u16) -> Response {
    let schema = Ref::from_schema_name("Problem");
    let content = ContentBuilder::new().schema(Some(schema)).build();
    let mut response =
        ResponseBuilder::new().description(meaning(status)).content("application/problem+json", content);
    if matches!(status, 429 | 503) {
        let seconds = ObjectBuilder::new().schema_type(Type::Integer);
        let header = HeaderBuilder::new().schema(Some(seconds)).description(Some("Seconds to wait.")).build();
        response = response.header("Retry-After", header);
    }
    response.build()
}

/// Returns the meaning of a status in this API.
fn meaning(status: u16) -> &'static str {
    match status {
        400 => "The request is invalid.",
        401 => "The request has no valid token.",
        403 => "The request is not allowed.",
        404 => "The named object does not exist.",
        406 => "The response cannot have the requested format.",
        408 => "The body of the request came too slowly.",
        409 => "The request conflicts with the present state.",
        410 => "The session has ended.",
        412 => "A condition does not hold; nothing was changed.",
        413 => "The request is too large.",
        415 => "The media type of the request is not supported.",
        429 => {
            "A quota is used up, too many queries are queued, or the running ones hold all memory; try again."
        }
        422 => "The request is well-formed, but cannot be carried out.",
        503 => "The cluster does not respond, or has no capacity left; try again.",
        504 => "The query took longer than its timeout.",
        507 => "The disk is full.",
        _ => {
            StatusCode::from_u16(status).ok().and_then(|status| status.canonical_reason()).unwrap_or("Error")
        }
    }
}

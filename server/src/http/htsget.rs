//! htsget 1.3: whole records of a region, for samtools, IGV and igv.js.
//!
//! A client requests a ticket, which says where the file is. Here that is a query whose response is a file, so that the
//! server keeps nothing. An id is a table, a view, or a query in parentheses.

use std::{collections::BTreeMap, sync::Arc};

use axum::{
    Extension, Json,
    extract::{Path, Query, State, rejection::JsonRejection},
    http::{HeaderMap, StatusCode, Uri, header},
    response::{IntoResponse, Response},
};
use genomdb_engine::{ExportRequest, Identity, Statement};
use genomdb_grammar::{
    At,
    ast::{self, Expr, Ident, LiteralKind, TableFactor},
};
use genomdb_layout::catalog::{Catalog, TableEntry, TableKind};
use genomdb_planner::{Relation, TableName};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde::Deserialize;
use serde_json::{Value, json};
use utoipa::{
    IntoResponses, ToSchema,
    openapi::{self, ContentBuilder, Object, RefOr, ResponseBuilder},
};

use super::{App, on_behalf, own_address, problem::Problem};

const MEDIA_TYPE: &str = "application/vnd.ga4gh.htsget.v1.3.0+json; charset=utf-8";
/// The most regions of a ticket, whose address names them all.
const REGIONS_MAX: usize = 500;
/// The end of a region that has none: no contig of a BAM is longer.
const POSITION_MAX: u64 = (1 << 31) - 1;
/// The name that stands for reads without a position.
const UNPLACED: &str = "*";

/// Records that are served: their name in the path, the kind of their tables, and their formats, the default first.
struct Records {
    name: &'static str,
    kind: TableKind,
    /// A column that no other kind has.
    column: &'static str,
    formats: [&'static str; 2],
}

const ALL: [Records; 2] = [
    Records { name: "reads", kind: TableKind::Alignments, column: "cigar", formats: ["BAM", "CRAM"] },
    Records { name: "variants", kind: TableKind::Variants, column: "alt", formats: ["VCF", "BCF"] },
];

/// The records that a client wants.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(super) struct HtsgetRequest {
    /// `BAM` or `CRAM` for reads, `VCF` or `BCF` for variants.
    format: Option<String>,
    /// `header`: the header alone.
    class: Option<String>,
    /// One of the loaded files of the table; an addition to the specification.
    source: Option<String>,
    /// Names of tags to include; all tags are sent.
    #[serde(default)]
    tags: Vec<String>,
    /// Names of tags to leave out; all tags are sent.
    #[serde(default)]
    notags: Vec<String>,
    /// Regions; a record that overlaps several is sent once.
    regions: Option<Vec<Region>>,
}

/// A region.
#[derive(Debug, Deserialize, ToSchema)]
#[schema(as = HtsgetRegion)]
#[serde(rename_all = "camelCase")]
struct Region {
    /// The contig; `*` for unplaced reads.
    reference_name: String,
    /// Start position, 0-based.
    start: Option<u64>,
    /// End position, 0-based and exclusive.
    end: Option<u64>,
    /// The specification allows `start = end` in a GET only.
    #[serde(skip)]
    may_be_empty: bool,
}

/// An error as the specification has it.
#[derive(Debug)]
pub(super) struct Refused(StatusCode, &'static str, String);

impl Refused {
    fn input(message: impl Into<String>) -> Self {
        Self(StatusCode::BAD_REQUEST, "InvalidInput", message.into())
    }

    fn absent(message: impl Into<String>) -> Self {
        Self(StatusCode::NOT_FOUND, "NotFound", message.into())
    }
}

impl From<Problem> for Refused {
    fn from(problem: Problem) -> Self {
        match problem.is_server_error() {
            true => Self(StatusCode::SERVICE_UNAVAILABLE, "InternalError", problem.detail().to_owned()),
            false => Self::input(problem.detail()),
        }
    }
}

impl IntoResponse for Refused {
    fn into_response(self) -> Response {
        let Self(status, error, message) = self;
        respond(status, &json!({ "error": error, "message": message }))
    }
}

fn respond(status: StatusCode, content: &Value) -> Response {
    let body = json!({ "htsget": content }).to_string();
    (status, [(header::CONTENT_TYPE, MEDIA_TYPE)], body).into_response()
}

/// The responses to a request for a ticket, for the description of the interface.
struct Ticketed;

impl IntoResponses for Ticketed {
    fn responses() -> BTreeMap<String, RefOr<openapi::Response>> {
        let described = |(status, description): (&str, &str)| {
            let content = ContentBuilder::new().schema(Some(Object::new())).build();
            let media_type = MEDIA_TYPE.split(';').next().unwrap_or_default();
            (
                status.to_owned(),
                ResponseBuilder::new().description(description).content(media_type, content).into(),
            )
        };
        let all = [
            ("200", "A ticket."),
            ("400", "The request is invalid."),
            ("404", "There is no such table, source or contig."),
        ];
        all.map(described).into()
    }
}

/// Returns a ticket for the records of a table, or of one region.
#[utoipa::path(
    get, path = "/htsget/{records}/{id}", tag = "htsget",
    params(
        ("records" = String, Path, description = "`reads` or `variants`."),
        ("id" = String, Path, description = "A table or view, as `reads` or `dataset.reads`, or a query in parentheses."),
        ("format" = Option<String>, Query, description = "`BAM` or `CRAM` for reads, `VCF` or `BCF` for variants."),
        ("class" = Option<String>, Query, description = "`header`: the header alone."),
        ("source" = Option<String>, Query, description = "One of the loaded files of the table; an addition to the specification."),
        ("referenceName" = Option<String>, Query, description = "A contig; `*` for unplaced reads."),
        ("start" = Option<u64>, Query, description = "Start position, 0-based."),
        ("end" = Option<u64>, Query, description = "End position, 0-based and exclusive."),
    ),
    responses(Ticketed),
)]
pub(super) async fn get(
    State(app): State<App>,
    Extension(sender): Extension<Identity>,
    Path((records, id)): Path<(String, String)>,
    Query(parameters): Query<BTreeMap<String, String>>,
    (uri, headers): (Uri, HeaderMap),
) -> Result<Response, Refused> {
    ticket(&app, &sender, (&records, &id), HtsgetRequest::of(parameters)?, (&uri, &headers)).await
}

/// The same, for any number of regions.
#[utoipa::path(
    post, path = "/htsget/{records}/{id}", tag = "htsget",
    params(
        ("records" = String, Path, description = "`reads` or `variants`."),
        ("id" = String, Path, description = "A table or view, as `reads` or `dataset.reads`, or a query in parentheses."),
    ),
    request_body = HtsgetRequest,
    responses(Ticketed),
)]
pub(super) async fn post(
    State(app): State<App>,
    Extension(sender): Extension<Identity>,
    Path((records, id)): Path<(String, String)>,
    (uri, headers): (Uri, HeaderMap),
    htsget: Result<Json<HtsgetRequest>, JsonRejection>,
) -> Result<Response, Refused> {
    let Json(htsget) = htsget.map_err(|error| Refused::input(error.body_text()))?;
    ticket(&app, &sender, (&records, &id), htsget, (&uri, &headers)).await
}

/// Describes the service (GA4GH service-info).
#[utoipa::path(
    get, path = "/htsget/{records}/service-info", tag = "htsget",
    params(("records" = String, Path, description = "`reads` or `variants`.")),
    responses(
        (status = 200, description = "The formats of the service.", body = Value),
        (status = 404, description = "There are no such records.", body = Value, content_type = "application/vnd.ga4gh.htsget.v1.3.0+json"),
    ),
)]
pub(super) async fn service_info(
    State(app): State<App>,
    Path(name): Path<String>,
    (uri, headers): (Uri, HeaderMap),
) -> Result<Json<Value>, Refused> {
    let records = records(&name)?;
    Ok(Json(json!({
        "id": format!("genomdb.htsget.{name}"),
        "name": format!("GenomDB, {name}"),
        "type": { "group": "org.ga4gh", "artifact": "htsget", "version": "1.3.0" },
        "version": env!("CARGO_PKG_VERSION"),
        "organization": own_address::organization(&app, &uri, &headers),
        "htsget": {
            "datatype": name,
            "formats": records.formats,
            "fieldsParameterEffective": false,
            // Released builds had only this spelling.
            "fieldsParametersEffective": false,
            "tagsParametersEffective": false,
        },
    })))
}

fn records(name: &str) -> Result<&'static Records, Refused> {
    let known = ALL.iter().find(|records| records.name == name);
    known.ok_or_else(|| Refused::absent(format!("`{name}` are not served, but reads and variants are")))
}

impl HtsgetRequest {
    /// Reads the parameters of a GET.
    fn of(mut parameters: BTreeMap<String, String>) -> Result<Self, Refused> {
        let mut take = |name: &str| parameters.remove(name);
        let list = |names: Option<String>| {
            names.map(|names| names.split(',').map(str::to_owned).collect()).unwrap_or_default()
        };
        let number = |text: Option<String>| {
            let number = text.map(|text| text.parse::<u64>()).transpose();
            number.map_err(|_| Refused::input("`start` and `end` must be non-negative integers"))
        };
        let (start, end) = (number(take("start"))?, number(take("end"))?);
        let regions = match take("referenceName") {
            Some(reference_name) => Some(vec![Region { reference_name, start, end, may_be_empty: true }]),
            None if start.or(end).is_some() => {
                return Err(Refused::input("`start` and `end` need a `referenceName`"));
            }
            None => None,
        };
        let (format, class, source) = (take("format"), take("class"), take("source"));
        Ok(Self { format, class, source, tags: list(take("tags")), notags: list(take("notags")), regions })
    }
}

async fn ticket(
    app: &App,
    sender: &Identity,
    (name, id): (&str, &str),
    htsget: HtsgetRequest,
    (uri, headers): (&Uri, &HeaderMap),
) -> Result<Response, Refused> {
    let records = records(name)?;
    let format = match &htsget.format {
        None => Some(records.formats[0]),
        Some(wished) => records.formats.into_iter().find(|format| format.eq_ignore_ascii_case(wished)),
    };
    let Some(format) = format else {
        let message = format!("{name} are available as {}", records.formats.join(" or "));
        return Err(Refused(StatusCode::BAD_REQUEST, "UnsupportedFormat", message));
    };
    if let Some(tag) = htsget.tags.iter().find(|tag| htsget.notags.contains(tag)) {
        return Err(Refused::input(format!("the tag {tag} is both included and excluded")));
    }
    let catalog = app.node.catalog_for(sender).await;
    let catalog = catalog
        .map_err(|error| Refused(StatusCode::SERVICE_UNAVAILABLE, "InternalError", error.to_string()))?;
    let from = relation(&catalog, id)?;
    let all = ast::Query::select_all(from.clone(), None);
    let (session, statement) = (super::session::unnamed(app, sender), Statement::from(all.clone()));
    let catalog = match on_behalf::catalog(app, Arc::clone(&session), statement.clone()).await {
        Err(problem) if !problem.is_server_error() => return Err(Refused::absent(problem.detail())),
        catalog => catalog?,
    };
    let read = Relation::closure(&catalog, Relation::named_by(&catalog, &all, id));
    let mut stored = read.iter().filter_map(|relation| match relation {
        Relation::Table(table) => catalog.table(&table.dataset, &table.name),
        _ => None,
    });
    let entry = stored.find(|entry| entry.kind == records.kind);
    let plan = || on_behalf::plan(app, session, statement);
    if entry.is_none() && !read.iter().any(|relation| matches!(relation, Relation::File(..))) {
        // Only its columns tell the kind of a shared view.
        if catalog.unrestricted.is_none()
            || !plan().await.is_ok_and(|plan| plan.schema().index_of(records.column).is_ok())
        {
            return Err(Refused::absent(format!("there is no table `{id}` of {name}")));
        }
    } else if id.starts_with('(') {
        plan().await?;
    }
    if let Some((table, source)) = entry.zip(htsget.source.as_deref())
        && table.sources.iter().all(|known| known.name != source)
    {
        return Err(Refused::absent(format!("the table has no source `{source}`")));
    }
    let condition = match htsget.class.as_deref() {
        None => htsget.regions.as_deref().map(|regions| condition(entry, regions)).transpose()?,
        Some("header") => Some(LiteralKind::Boolean(false).into()),
        Some(class) => return Err(Refused::input(format!("invalid class: `{class}`"))),
    };
    // The address is the only state, so the ticket has the text of the statement.
    let request = ExportRequest::of_query(&ast::Query::select_all(from, condition).to_string())
        .with_text("format", Some(format));
    let query = request.without("program").with_text("source", htsget.source.as_deref()).to_string();
    let origin = own_address::origin(app, uri, headers);
    let url = format!("{origin}/v1/query?q={}", utf8_percent_encode(&query, NON_ALPHANUMERIC));
    let file = match headers.get(header::AUTHORIZATION).and_then(|token| token.to_str().ok()) {
        Some(token) => json!({ "url": url, "headers": { "Authorization": token } }),
        // htsjdk 3 fails without `headers`.
        None => json!({ "url": url, "headers": {} }),
    };
    Ok(respond(StatusCode::OK, &json!({ "format": format, "urls": [file] })))
}

/// Returns the table of an id. A dot follows a dataset, unless only a name with the dot exists.
fn relation(catalog: &Catalog, id: &str) -> Result<TableFactor, Refused> {
    let exists = |TableName { dataset, name }: &TableName| catalog.has_name(dataset, name);
    let whole = TableName::new(None, id);
    let divided = id.split_once('.').map(|(dataset, name)| TableName::new(Some(dataset), name));
    match divided.filter(exists) {
        Some(name) => Ok(name.to_table()),
        None if id.starts_with('(') && !exists(&whole) => {
            let statement = Statement::parse(id).map_err(|error| Problem::of_statement(&error, id))?;
            let Some(query) = statement.query() else {
                return Err(Refused::input("the id is not a query"));
            };
            Ok(TableFactor::of(ast::TableKind::Query(query.clone().into()), At::default())
                .or_named(Ident::exact("records")))
        }
        None => Ok(whole.to_table()),
    }
}

/// Returns the condition for the records of some regions. Files in place have no `table` that knows their contigs.
fn condition(table: Option<&TableEntry>, regions: &[Region]) -> Result<Expr, Refused> {
    if regions.is_empty() {
        return Err(Refused::input("`regions` is empty"));
    }
    if regions.len() > REGIONS_MAX {
        let message =
            format!("a ticket has at most {REGIONS_MAX} regions, but {} were requested", regions.len());
        return Err(Refused(StatusCode::PAYLOAD_TOO_LARGE, "PayloadTooLarge", message));
    }
    let (mut placed, mut unplaced) = (Vec::new(), false);
    for Region { reference_name: contig, start, end, may_be_empty } in regions {
        if contig == UNPLACED {
            if start.or(*end).is_some() {
                return Err(Refused::input("unplaced reads have no `start` and `end`"));
            }
            unplaced = true;
            continue;
        }
        if table.is_some_and(|table| table.contigs.id(contig).is_none()) {
            return Err(Refused::absent(format!("the table has no contig `{contig}`")));
        }
        let (start, end) = (start.unwrap_or(0), end.unwrap_or(POSITION_MAX));
        if start == end && *may_be_empty {
            continue;
        }
        if start >= end {
            let message = format!("the region starts at {start} and ends at {end}");
            return Err(Refused(StatusCode::BAD_REQUEST, "InvalidRange", message));
        }
        placed.push(Expr::string(format!("{{{contig}}}:{}-{end}", start.saturating_add(1))));
    }
    let placed = (!placed.is_empty()).then(|| Expr::in_regions(placed));
    Ok(Expr::any(placed.into_iter().chain(unplaced.then(|| Expr::column("chrom").null_test(true)))))
}

//! refget 2.0: the bases of sequences by their digests, of every reference that is stored.
//!
//! A reference is a table of pieces, which leave as they are read: a chromosome takes no memory.

use std::{collections::BTreeMap, ops::Range};

use axum::{
    Extension, Json,
    body::{Body, Bytes},
    extract::{Path, Query, State},
    http::{HeaderMap, HeaderValue, StatusCode, Uri, header},
    response::{IntoResponse as _, Response},
};
use datafusion::{
    arrow::{
        array::{AsArray as _, RecordBatch},
        compute::cast,
        datatypes::{DataType, Int64Type},
    },
    execution::SendableRecordBatchStream,
};
use futures::{SinkExt as _, StreamExt as _, channel::mpsc};
use genomdb_engine::{Identity, OwnedTask};
use genomdb_grammar::ast::{self, Expr, Name, SelectItem, ShowObject, ShowWhat};
use genomdb_layout::catalog::{TableEntry, TableKind};
use genomdb_planner::TableName;
use serde_json::{Value, json};

use super::{App, format, on_behalf::rows, openapi::OfSequences, own_address, problem::Problem, session};

const JSON: &str = "application/vnd.ga4gh.refget.v2.0.0+json";
const PLAIN: &str = "text/vnd.ga4gh.refget.v2.0.0+plain; charset=us-ascii";
/// The pieces that wait for a slow reader.
const PIECES_AHEAD: usize = 4;

/// A sequence of a stored reference.
#[derive(Debug)]
struct Sequence {
    /// Its reference.
    table: TableName,
    name: String,
    length: u64,
    md5: String,
    /// The GA4GH digest, `SQ.…`.
    ga4gh: Option<String>,
}

/// Returns the bases of a sequence, or of a part of it.
#[utoipa::path(
    get, path = "/refget/sequence/{id}", tag = "refget",
    params(
        ("id" = String, Path, description = "The MD5 or the GA4GH digest (`SQ.…`) of the sequence, also as `md5:…` or `ga4gh:…`."),
        ("start" = Option<u64>, Query, description = "Start position, 0-based."),
        ("end" = Option<u64>, Query, description = "End position, 0-based and exclusive."),
        ("Range" = Option<String>, Header, description = "`bytes=FIRST-LAST`, 0-based, instead of `start` and `end`."),
    ),
    responses(
        (status = 206, description = "The bases of `Range`.", body = String, content_type = "text/vnd.ga4gh.refget.v2.0.0+plain"),
        (status = 200, description = "The bases, in upper case.", body = String, content_type = "text/vnd.ga4gh.refget.v2.0.0+plain"),
        OfSequences,
    ),
)]
pub(super) async fn get(
    State(app): State<App>,
    Extension(sender): Extension<Identity>,
    Path(id): Path<String>,
    Query(parameters): Query<BTreeMap<String, String>>,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    accept(&headers, "text", "plain")?;
    let sequence = find(&app, &sender, &id).await?;
    let Range { start, end } = match headers.get(header::RANGE) {
        None => of_parameters(&parameters, sequence.length)?,
        Some(_) if parameters.contains_key("start") || parameters.contains_key("end") => {
            return Err(Problem::bad_request("a request has either `Range`, or `start` and `end`"));
        }
        Some(range) => of_header(range, sequence.length)?,
    };
    let region = Expr::string(format!("{{{}}}:{}-{}", sequence.name, start + 1, end.max(start + 1)));
    let columns = ["start", "seq"].map(|name| SelectItem::Expr(Expr::column(name), None));
    let query =
        ast::Query::select(columns.into(), sequence.table.to_table(), Some(Expr::in_regions(vec![region])));
    let rows = rows(&app, session::unnamed(&app, &sender), query.into()).await?;
    let (sender, letters) = mpsc::channel(PIECES_AHEAD);
    // Dropping the response ends the work.
    let work = OwnedTask::spawn(&app.queries, send(rows, start..end, sender));
    let letters = letters.map(move |piece| {
        let _work = &work;
        piece
    });
    let mut response = (Extension(super::Unpacked), Body::from_stream(letters)).into_response();
    response.headers_mut().insert(header::CONTENT_TYPE, HeaderValue::from_static(PLAIN));
    response.headers_mut().insert(header::CONTENT_LENGTH, (end - start).into());
    if headers.contains_key(header::RANGE) {
        let part = [(header::CONTENT_RANGE, format!("bytes {start}-{}/{}", end - 1, sequence.length))];
        return Ok((StatusCode::PARTIAL_CONTENT, part, response).into_response());
    }
    Ok(response)
}

/// Refuses a client that takes neither the media type `kind/form` nor refget's own name for it.
fn accept(headers: &HeaderMap, kind: &str, form: &str) -> Result<(), Problem> {
    let fits = |wish: &String| {
        let subtype = wish.strip_prefix(kind).and_then(|rest| rest.strip_prefix('/'));
        wish == "*/*" || subtype.is_some_and(|subtype| subtype == "*" || subtype.ends_with(form))
    };
    let media_ranges = format::media_ranges(headers)?;
    match media_ranges.is_empty() || media_ranges.iter().any(fits) {
        true => Ok(()),
        false => Err(Problem::not_acceptable(format!("the response is {kind}/{form}"))),
    }
}

/// Reads the interval of `start` and `end`.
fn of_parameters(parameters: &BTreeMap<String, String>, length: u64) -> Result<Range<u64>, Problem> {
    let number = |name: &str| {
        let number = parameters.get(name).map(|text| text.parse::<u64>()).transpose();
        number.map_err(|_| Problem::bad_request(format!("`{name}` must be a non-negative integer")))
    };
    let (start, end) = (number("start")?.unwrap_or(0), number("end")?.unwrap_or(length));
    if start > length {
        return Err(Problem::bad_request(format!(
            "`start` is greater than the length of the sequence, {length}"
        )));
    }
    if start == length || end > length {
        return Err(beyond(start, end, length));
    }
    if end < start {
        let detail = "`start` is greater than `end`; circular sequences are not supported";
        return Err(Problem::new(StatusCode::NOT_IMPLEMENTED, "not_implemented", detail));
    }
    Ok(start..end)
}

/// Reads the interval of a `Range`, whose last base may be left out or be after the sequence.
fn of_header(range: &HeaderValue, length: u64) -> Result<Range<u64>, Problem> {
    let numbers = || {
        let (first, last) = range.to_str().ok()?.strip_prefix("bytes=")?.split_once('-')?;
        Some((first.parse::<u64>().ok()?, if last.is_empty() { length } else { last.parse().ok()? }))
    };
    let (first, last) =
        numbers().ok_or_else(|| Problem::bad_request("`Range` must have the form bytes=10-19"))?;
    match first < length && first <= last {
        true => Ok(first..last.min(length - 1) + 1),
        false => Err(beyond(first, last, length)),
    }
}

fn beyond(start: u64, end: u64, length: u64) -> Problem {
    let detail = format!("the sequence has {length} bases, and none from {start} to {end}");
    Problem::new(StatusCode::RANGE_NOT_SATISFIABLE, "range_not_satisfiable", detail)
}

/// Describes a sequence.
#[utoipa::path(
    get, path = "/refget/sequence/{id}/metadata", tag = "refget",
    params(("id" = String, Path, description = "The MD5 or the GA4GH digest of the sequence.")),
    responses(
        (status = 200, description = "The digests, the length and the name of the sequence.", content(
            (Value = "application/vnd.ga4gh.refget.v2.0.0+json"),
            (Value = "application/json"),
        )),
        OfSequences,
    ),
)]
pub(super) async fn metadata(
    State(app): State<App>,
    Extension(sender): Extension<Identity>,
    Path(id): Path<String>,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    accept(&headers, "application", "json")?;
    let Sequence { table, name, length, md5, ga4gh } = find(&app, &sender, &id).await?;
    let aliases = [json!({ "alias": name, "naming_authority": format!("{}.{}", table.dataset, table.name) })];
    let body =
        Json(json!({ "metadata": { "md5": md5, "ga4gh": ga4gh, "length": length, "aliases": aliases } }));
    let wants_plain_json =
        format::media_ranges(&headers)?.first().is_some_and(|first| first == "application/json");
    Ok(([(header::CONTENT_TYPE, if wants_plain_json { "application/json" } else { JSON })], body)
        .into_response())
}

/// Describes the service (GA4GH service-info).
#[utoipa::path(
    get, path = "/refget/sequence/service-info", tag = "refget",
    responses((status = 200, description = "The digests that the service knows.", body = Value)),
)]
pub(super) async fn service_info(State(app): State<App>, uri: Uri, headers: HeaderMap) -> Json<Value> {
    Json(json!({
        "id": "genomdb.refget",
        "name": "GenomDB, sequences",
        "type": { "group": "org.ga4gh", "artifact": "refget", "version": "2.0.0" },
        "version": env!("CARGO_PKG_VERSION"),
        "organization": own_address::organization(&app, &uri, &headers),
        "refget": {
            "circular_supported": false,
            "subsequence_limit": null,
            "algorithms": ["md5", "ga4gh"],
            "identifier_types": [],
        },
    }))
}

/// Finds a sequence in the references by one of its digests.
async fn find(app: &App, sender: &Identity, id: &str) -> Result<Sequence, Problem> {
    let unread = |error: genomdb_engine::QueryError| Problem::unavailable(error.to_string());
    let catalog = app.node.catalog_for(sender).await.map_err(unread)?;
    let digest = id.strip_prefix("md5:").or_else(|| id.strip_prefix("ga4gh:")).unwrap_or(id);
    let is_md5 = digest.len() == 32 && digest.bytes().all(|character| character.is_ascii_hexdigit());
    for table in catalog.tables.iter().filter(|table| table.kind == TableKind::Sequences) {
        let has_md5 = || {
            let mut digests = table.contigs.iter().filter_map(|contig| contig.md5.as_deref());
            digests.any(|md5| md5.eq_ignore_ascii_case(digest))
        };
        // Only the header has the other digest.
        if is_md5 && !has_md5() {
            continue;
        }
        let found = sequences(app, sender, table).await?.into_iter();
        let mut found = found.filter(|sequence| match is_md5 {
            true => sequence.md5.eq_ignore_ascii_case(digest),
            false => sequence.ga4gh.as_deref() == Some(digest),
        });
        if let Some(sequence) = found.next() {
            return Ok(sequence);
        }
    }
    Err(Problem::not_found(format!("no reference has a sequence `{id}`")))
}

/// Returns the sequences of a reference, as its header lists them.
async fn sequences(app: &App, sender: &Identity, table: &TableEntry) -> Result<Vec<Sequence>, Problem> {
    let from = Some(Name::exact([table.dataset.as_str(), &table.name]));
    let mut rows = rows(
        app,
        session::unnamed(app, sender),
        ShowWhat::Objects { object: ShowObject::Header, from, like: None }.into(),
    )
    .await?;
    let mut sequences = Vec::new();
    while let Some(batch) = rows.next().await {
        let batch = batch.map_err(|error| Problem::unavailable(error.to_string()))?;
        let Some(lines) = batch.column_by_name("line") else { continue };
        let lines = cast(lines, &DataType::Utf8).map_err(|error| Problem::internal(&error.to_string()))?;
        for line in lines.as_string::<i32>().iter().flatten().filter_map(|line| line.strip_prefix("@SQ\t")) {
            let fields: BTreeMap<&str, &str> =
                line.split('\t').filter_map(|field| field.split_once(':')).collect();
            let field = |name: &str| fields.get(name).map(|value| (*value).to_owned());
            sequences.extend(field("SN").zip(field("M5")).map(|(contig, md5)| Sequence {
                table: TableName::new(Some(&table.dataset), &table.name),
                name: contig,
                length: field("LN").and_then(|length| length.parse().ok()).unwrap_or(0),
                md5,
                ga4gh: field("sq"),
            }));
        }
    }
    Ok(sequences)
}

/// Sends the bases of pieces that are in an interval, until nobody takes them.
async fn send(
    mut rows: SendableRecordBatchStream,
    stretch: Range<u64>,
    mut letters: mpsc::Sender<Result<Bytes, String>>,
) {
    while let Some(batch) = rows.next().await {
        let pieces = batch.map_err(|error| error.to_string()).and_then(|batch| cut(&batch, &stretch));
        let is_last = pieces.is_err();
        let pieces = match pieces {
            Ok(pieces) => pieces.into_iter().map(Ok).collect(),
            Err(error) => vec![Err(error)],
        };
        for piece in pieces {
            if letters.send(piece).await.is_err() {
                return;
            }
        }
        if is_last {
            return;
        }
    }
}

/// Cuts the pieces of a batch to an interval of their sequence.
fn cut(batch: &RecordBatch, stretch: &Range<u64>) -> Result<Vec<Bytes>, String> {
    let column = |place: usize, data_type| {
        cast(batch.column(place), data_type)
            .map_err(|error: datafusion::arrow::error::ArrowError| error.to_string())
    };
    let (starts, letters) = (column(0, &DataType::Int64)?, column(1, &DataType::Utf8)?);
    let starts = starts.as_primitive::<Int64Type>().iter().flatten().map(i64::cast_unsigned);
    let pieces = starts.zip(letters.as_string::<i32>().iter().flatten()).map(|(start, letters)| {
        let place = |position: u64| position.saturating_sub(start).min(letters.len() as u64) as usize;
        let wanted = letters.as_bytes().get(place(stretch.start)..place(stretch.end)).unwrap_or_default();
        Bytes::from(wanted.to_ascii_uppercase())
    });
    Ok(pieces.collect())
}

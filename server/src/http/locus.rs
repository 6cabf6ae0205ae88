//! `/v1/locus`: the meaning of the text in a search field. No table is read.

use axum::{Json, http::Uri};
use genomdb_engine::{Locus, contig_spellings};
use serde::Serialize;
use utoipa::ToSchema;

use super::{openapi::Operating, parameters::Parameters, problem::Problem};

/// The two ways to read a text.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct Readings {
    /// The text as the name of a contig, followed by the aliases that other files may have for it.
    spellings: Vec<String>,
    /// The text as coordinates, if it has any.
    locus: Option<Coordinates>,
    /// The reason why its coordinates are no interval.
    mistake: Option<String>,
}

/// An interval, 0-based and half-open.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct Coordinates {
    chrom: String,
    start: u64,
    end: u64,
    /// Whether the text names a position or a variant, and not a range.
    is_site: bool,
}

/// Reads a region, a position, cells of a BED or a VCF, or the ID of a variant such as `1-10500-A-G`.
#[utoipa::path(
    get, path = "/v1/locus", tag = "queries",
    params(("text" = String, Query, description = "What a person has typed or pasted.")),
    responses((status = 200, description = "Its meanings.", body = Readings), Operating),
)]
pub(super) async fn read_locus(uri: Uri) -> Result<Json<Readings>, Problem> {
    let mut parameters = Parameters::of(&uri)?;
    let text =
        parameters.text("text")?.ok_or_else(|| Problem::bad_request("the parameter `text` is missing"))?;
    parameters.finish()?;
    let read = Locus::read(&text);
    let mistake = read.as_ref().err().map(ToString::to_string);
    let locus = read.ok().flatten().map(|Locus { contig, interval, is_site }| Coordinates {
        chrom: contig,
        start: interval.start(),
        end: interval.end(),
        is_site,
    });
    Ok(Json(Readings { spellings: contig_spellings(&text), locus, mistake }))
}

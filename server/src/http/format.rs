//! The format of a response: the one that `format=` or the JSON body names, or the first choice of `Accept`.

use axum::http::{HeaderMap, HeaderValue, header};
use genomdb_engine::output::ResultFormat;
use genomdb_formats::FileType;

use super::problem::Problem;

/// The format for clients that accept any.
const DEFAULT: ResultFormat = ResultFormat::Json;

/// Returns the formats of files with whole records and their header, and their media types.
fn files() -> impl Iterator<Item = (&'static str, &'static str)> {
    // SAM and BED are formats of results, which have no header.
    let of_records = |known: &&FileType| {
        known.is_written && known.format.has_coordinates() && known.name.parse::<ResultFormat>().is_err()
    };
    let known = FileType::all().iter().filter(of_records).map(|known| (known.name, known.media_type));
    known.chain([("vcf.gz", "application/x-vcf+gzip")])
}

/// Returns the `Content-Type` of a file that a statement sends.
pub(super) fn media_type_of_file(format: &str) -> &'static str {
    let known = files().find(|(name, _)| *name == format).map(|(_, media_type)| media_type);
    known
        .or_else(|| format.parse().ok().map(ResultFormat::media_type))
        .unwrap_or(ResultFormat::Bytes.media_type())
}

/// Returns whether files of a media type are compressed already.
pub(super) fn is_packed(media_type: &HeaderValue) -> bool {
    let of_results =
        ResultFormat::ALL.into_iter().filter(|format| format.is_compressed()).map(ResultFormat::media_type);
    let mut all =
        of_results.chain(["bam", "cram", "bcf", "vcf.gz", "bigwig", "bigbed"].map(media_type_of_file));
    all.any(|compressed| media_type == compressed)
}

/// Returns the format of a file with whole records that a request names, or requests before any other format.
pub(super) fn file(named: Option<&str>, headers: &HeaderMap) -> Result<Option<&'static str>, Problem> {
    let media_ranges = if named.is_some() { Vec::new() } else { media_ranges(headers)? };
    let is_wanted = |(name, media_type): &(&str, &str)| match named {
        Some(named) => named.eq_ignore_ascii_case(name),
        None => media_ranges.first().map(String::as_str) == media_type.split(';').next(),
    };
    Ok(files().find(is_wanted).map(|(name, _)| name))
}

/// Returns the media type without its parameters.
pub(super) fn bare(format: ResultFormat) -> &'static str {
    format.media_type().split(';').next().unwrap_or_default()
}

/// Returns the requested format; `named` wins over the header.
pub(super) fn choose(named: Option<&str>, headers: &HeaderMap) -> Result<ResultFormat, Problem> {
    if let Some(name) = named {
        return name.parse().map_err(Problem::bad_request);
    }
    let media_ranges = media_ranges(headers)?;
    if media_ranges.is_empty() {
        return Ok(DEFAULT);
    }
    media_ranges.iter().find_map(|media_type| matching(media_type)).ok_or_else(|| {
        let mut known = ResultFormat::ALL.map(bare).to_vec();
        known.dedup();
        Problem::not_acceptable(format!("the response can be {}", known.join(", ")))
    })
}

/// Returns the media ranges of `Accept`, the preferred ones first; equal ones keep their order.
pub(super) fn media_ranges(headers: &HeaderMap) -> Result<Vec<String>, Problem> {
    let mut media_ranges = Vec::new();
    for value in headers.get_all(header::ACCEPT) {
        let text = value.to_str().map_err(|_| Problem::bad_request("the Accept header is not valid text"))?;
        media_ranges.extend(text.split(',').filter_map(media_range));
    }
    media_ranges.sort_by(|(_, a), (_, b)| b.total_cmp(a));
    Ok(media_ranges.into_iter().map(|(media_type, _)| media_type).collect())
}

/// Returns a media range and its weight; `None` if it is empty or not wanted.
fn media_range(text: &str) -> Option<(String, f32)> {
    let mut parts = text.split(';').map(str::trim);
    let media_type = parts.next().filter(|media_type| !media_type.is_empty())?.to_ascii_lowercase();
    let weight =
        parts.filter_map(|part| part.split_once('=')).find(|(name, _)| name.eq_ignore_ascii_case("q"));
    let quality = weight.and_then(|(_, weight)| weight.parse().ok()).filter(|q| (0.0..=1.0).contains(q));
    let quality = quality.unwrap_or(1.0);
    (quality > 0.0).then_some((media_type, quality))
}

fn matching(media_type: &str) -> Option<ResultFormat> {
    match media_type {
        "*/*" | "application/*" => return Some(DEFAULT),
        "text/*" => return Some(ResultFormat::Table),
        "application/jsonl" | "application/ndjson" => return Some(ResultFormat::Ndjson),
        _ => {}
    }
    ResultFormat::ALL.into_iter().find(|format| bare(*format) == media_type)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn chosen(accept: &str) -> Option<ResultFormat> {
        let mut headers = HeaderMap::new();
        headers.insert(header::ACCEPT, accept.parse().unwrap());
        choose(None, &headers).ok()
    }

    #[test]
    fn the_best_liked_that_there_is() {
        assert_eq!(choose(None, &HeaderMap::new()).ok(), Some(ResultFormat::Json));
        assert_eq!(chosen("*/*"), Some(ResultFormat::Json));
        assert_eq!(chosen("text/csv"), Some(ResultFormat::Csv));
        assert_eq!(chosen("image/png, text/tab-separated-values;q=0.5, */*;q=0.1"), Some(ResultFormat::Tsv));
        assert_eq!(
            chosen("text/csv;q=0.2, application/vnd.apache.arrow.stream;q=0.9"),
            Some(ResultFormat::Arrow)
        );
        assert_eq!(chosen("TEXT/CSV; charset=utf-8"), Some(ResultFormat::Csv));
        assert_eq!(chosen("text/csv;Q=0.2, application/json;q=0.9"), Some(ResultFormat::Json));
        assert_eq!(chosen("text/csv;q=nan, application/json;q=0.9"), Some(ResultFormat::Csv));
        assert_eq!(chosen("application/jsonl"), Some(ResultFormat::Ndjson));
        assert_eq!(chosen("image/png"), None);
        assert_eq!(chosen("text/csv;q=0"), Some(ResultFormat::Json), "nothing is wanted less than nothing");
    }

    #[test]
    fn a_name_wins() {
        assert_eq!(choose(Some("parquet"), &HeaderMap::new()).ok(), Some(ResultFormat::Parquet));
        assert!(choose(Some("gif"), &HeaderMap::new()).is_err());
    }
}

//! `\plot`: the last result as a drawing, in the terminal or in a file.

mod canvas;
mod chart;
mod picture;
mod text;
mod track;

use std::path::Path;

use super::meta::PlotRequest;
use crate::last_result::{LastResult, ROWS_MAX, bytes_max};

/// Draws a result, and returns the text to print.
///
/// # Errors
///
/// With a message, if the columns cannot be drawn, or the file cannot be written.
pub(super) fn plot(last: Option<&LastResult>, request: &PlotRequest, width: usize) -> Result<String, String> {
    let last = last.ok_or("there is no result to draw yet")?;
    let batches = last.batches().ok_or_else(|| {
        let mebibytes = bytes_max(genomdb_engine::cgroup_memory_bytes()) >> 20;
        format!(
            "the last result was too large to keep: at most {ROWS_MAX} rows and {mebibytes} MiB are drawn; count or \
             sample in the query"
        )
    })?;
    let chart = chart::Chart::new(last.schema(), batches, request)?;
    match &request.file {
        None => Ok(text::draw(&chart, width)),
        Some(file) => {
            picture::write(&chart, Path::new(file))?;
            Ok(format!("drawn into {file}"))
        }
    }
}

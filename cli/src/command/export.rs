//! `genomdb export`: a table as a file.

use std::process::ExitCode;

use genomdb_engine::ExportRequest;

use super::query::run_made;
use crate::args::{Export, ExportArgs};
#[expect(deprecated)]
pub use crate::compat::run_export as run;

/// Runs `genomdb export`.
pub(crate) fn execute(ExportArgs { export, read_only }: &ExportArgs) -> ExitCode {
    run_made(&export.reach, read_only.mode(), true, async |_| Ok(statement(export)))
}

/// Returns the statement that the arguments describe.
fn statement(arguments: &Export) -> String {
    let request = ExportRequest::new(&arguments.table)
        .to_file(arguments.file.to_string_lossy())
        .with_text("source", arguments.source.as_deref())
        .with_text("samples", arguments.samples.as_deref())
        .with_text("tags", arguments.tags.as_deref())
        .with_text("reference", arguments.reference.as_deref())
        .with_text("version", arguments.cram_version.as_deref())
        .with_text("partition_by", arguments.partition_by.as_deref());
    let off = [("program", arguments.no_program), ("index", arguments.no_index)];
    off.into_iter()
        .filter(|(_, is_off)| *is_off)
        .fold(request, |request, (name, _)| request.without(name))
        .to_string()
}

//! The HTTP errors of failed loads.

use std::io;

use axum::http::StatusCode;
use genomdb_engine::LoadError;
use genomdb_formats::FormatError;

use crate::http::problem::Problem;

/// Returns the problem of a failed load, with the file, the record and the field if they are known.
pub(super) fn problem(error: &LoadError) -> Problem {
    let problem = without_hint(error);
    match error.is_of_bad_record() {
        true => problem
            .with_hint("with `on_bad_record=skip` unreadable records are rejected, and the rest is loaded"),
        false => problem,
    }
}

fn without_hint(error: &LoadError) -> Problem {
    let (status, code) = class(error);
    match error {
        LoadError::Storage(error) => Problem::of_storage(error),
        LoadError::Format(FormatError::Record { file, record, fault, .. })
        | LoadError::Rows(FormatError::Record { file, record, fault, .. }) => {
            Problem::new(status, code, error.to_string()).of_record(file, *record, Some(&fault.field))
        }
        LoadError::Record { file, record, .. } => {
            Problem::new(status, code, error.to_string()).of_record(file, *record, None)
        }
        LoadError::Format(format) | LoadError::Rows(format) => {
            Problem::new(status, code, error.to_string()).of_file(format.file())
        }
        _ => Problem::new(status, code, error.to_string()).with_retry(),
    }
}

fn class(error: &LoadError) -> (StatusCode, &'static str) {
    match error {
        LoadError::Format(FormatError::Io { source, .. })
        | LoadError::Rows(FormatError::Io { source, .. }) => match source.kind() {
            io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => {
                (StatusCode::INSUFFICIENT_STORAGE, "disk_full")
            }
            io::ErrorKind::UnexpectedEof => (StatusCode::BAD_REQUEST, "upload_broke_off"),
            _ => (StatusCode::UNPROCESSABLE_ENTITY, "unreadable"),
        },
        LoadError::Format(_)
        | LoadError::Rows(_)
        | LoadError::Record { .. }
        | LoadError::FileChanged { .. } => (StatusCode::UNPROCESSABLE_ENTITY, "damaged_file"),
        LoadError::Quota { .. } => (StatusCode::UNPROCESSABLE_ENTITY, "limit"),
        LoadError::Contigs { .. } => (StatusCode::CONFLICT, "contigs"),
        LoadError::Duplicate { .. } => (StatusCode::CONFLICT, "duplicate"),
        LoadError::NameTaken { .. }
        | LoadError::SeveralOfName { .. }
        | LoadError::WrongKind { .. }
        | LoadError::SeveralSamples { .. }
        | LoadError::SourceBusy { .. }
        | LoadError::Refused { .. }
        | LoadError::TableChanged { .. } => (StatusCode::CONFLICT, "conflict"),
        LoadError::UnknownDataset { .. }
        | LoadError::UnknownTable { .. }
        | LoadError::UnknownSource { .. } => (StatusCode::NOT_FOUND, "not_found"),
        LoadError::CatalogBusy { .. } | LoadError::LeaseLost => {
            (StatusCode::SERVICE_UNAVAILABLE, "unavailable")
        }
        LoadError::Cancelled => (StatusCode::CONFLICT, "cancelled"),
        LoadError::Spill { .. } => (StatusCode::INSUFFICIENT_STORAGE, "spill"),
        // These errors come from statements that write rows, not from loads of files.
        LoadError::NotRows { .. } | LoadError::TableExists { .. } | LoadError::Columns { .. } => {
            (StatusCode::CONFLICT, "conflict")
        }
        LoadError::Row { .. } => (StatusCode::UNPROCESSABLE_ENTITY, "damaged_file"),
        // These errors come from queries that read files directly.
        LoadError::NoFile { .. } => (StatusCode::NOT_FOUND, "not_found"),
        LoadError::SeveralKinds { .. } | LoadError::FilesDiffer { .. } | LoadError::UnknownColumns { .. } => {
            (StatusCode::CONFLICT, "conflict")
        }
        LoadError::Storage(_) | LoadError::Layout(_) | LoadError::MissingValue { .. } => {
            (StatusCode::INTERNAL_SERVER_ERROR, "corrupt")
        }
    }
}

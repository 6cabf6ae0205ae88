//! Loads of files, in this process or by a server.

use std::{path::PathBuf, sync::Arc};

use genomdb_cli::connection::Connection;
use genomdb_client::{Client, Load};
use genomdb_engine::{CancelToken, ErrorClass, FileLoad, Node, Observer, Progress, Session};
use genomdb_formats::{Aliases, OnBadRecord};
use parking_lot::Mutex;
use pyo3::prelude::*;

use crate::{
    error::Error,
    session::{Open, lost},
    wait::{wait, wait_briefly},
};

/// The table, the source, the number of records, and the warnings.
pub(crate) type Report = (String, String, u64, Vec<String>);
type Options = Vec<(String, String)>;

/// The records and bytes that a load has read, and the bytes of its file.
#[derive(Default)]
struct Latest(Mutex<(u64, u64, Option<u64>)>);

impl Observer for Latest {
    fn loading(&self, _: &str, progress: &Progress) {
        *self.0.lock() = (progress.records, progress.bytes_read, progress.bytes_total);
    }
}

/// Loads a file. At Ctrl-C, it returns when the load is taken back.
pub(crate) fn run(
    py: Python<'_>,
    open: &Open,
    file: PathBuf,
    options: Options,
    progress: &Bound<'_, PyAny>,
) -> PyResult<Report> {
    let (latest, cancel) = (Arc::new(Latest::default()), CancelToken::new());
    let (connection, observer, watched) = (Arc::clone(&open.connection), Arc::clone(&latest), cancel.clone());
    let mut work = open.threads.spawn(async move {
        match &*connection {
            Connection::Embedded(own) => here((own.node(), own.session()), file, options, observer, &watched).await,
            Connection::Remote(remote) => tokio::select! {
                () = watched.cancelled() => Err(Error::new(ErrorClass::Cancelled.code(), "the load was cancelled")),
                report = upload(remote.client(), file, options) => report,
            },
        }
    });
    let interruption = loop {
        match wait_briefly(py, &mut work) {
            Ok(Some(report)) => return Ok(report.map_err(lost)??),
            Ok(None) => {}
            Err(error) => break error,
        }
        let known = *latest.0.lock();
        if let Err(error) = progress.call1(known) {
            break error;
        }
    };
    cancel.cancel();
    if let Ok(Ok((table, ..))) = wait(py, work)? {
        py.import("genomdb.errors")?
            .call_method1("_warn_of_effect", (format!("the load into `{table}`"),))?;
    }
    Err(interruption)
}

async fn here(
    (node, session): (&Node, &Session),
    file: PathBuf,
    given: Options,
    observer: Arc<dyn Observer>,
    cancel: &CancelToken,
) -> Result<Report, Error> {
    let mut request = FileLoad { path: Some(file), ..FileLoad::default() };
    let invalid = |reason: String| Error::new(ErrorClass::Invalid.code(), reason);
    for (name, value) in given {
        let is_on = value == "true";
        match name.as_str() {
            "table" => request.table = value,
            "dataset" => request.dataset = value,
            "name" => request.name = Some(value),
            "sample" => request.sample = Some(value),
            "reference" => request.reference = Some(value.into()),
            "as_reference" => request.assembly = is_on.then(Aliases::default),
            "header" => request.read.header = Some(is_on),
            "force" => request.force = is_on,
            "strict" => request.strict = is_on,
            "replace" => request.replace = is_on,
            "on_bad_record" => {
                let action = OnBadRecord::of_name(&value);
                request.on_bad_record =
                    action.ok_or_else(|| invalid(format!("`{name}` must be fail or skip")))?;
            }
            _ => request.read.set(&name, &value).map_err(invalid)?,
        }
    }
    let report = node.load_file_in(session, &request, None, &observer, cancel).await?;
    let warnings = report.warnings();
    Ok((report.table_name, report.name, report.records, warnings))
}

async fn upload(client: &Client, file: PathBuf, options: Options) -> Result<Report, Error> {
    let is_named = options.iter().any(|(option, _)| option == "name");
    let name = file.file_name().filter(|_| !is_named).map(|name| name.to_string_lossy().into_owned());
    let report = client.load_with(&Load { name, ..Load::default() }, &options, &file).await?;
    let warnings = report.warnings();
    Ok((report.table, report.loaded.source, report.loaded.records, warnings))
}

//! One run of a statement.

use std::sync::Arc;

use arrow_pyarrow::ToPyArrow as _;
use genomdb_cli::connection::{Download, Event, Running, Watcher};
use genomdb_engine::ErrorClass;
use parking_lot::Mutex;
use pyo3::{IntoPyObjectExt as _, prelude::*};

use crate::{
    error::Error,
    process_local::ProcessLocal,
    session::Threads,
    wait::{wait, wait_briefly},
};

/// One run of a statement; dropping it ends the statement.
#[pyclass(module = "genomdb._native")]
pub(crate) struct Rows(
    /// Never locked: it only makes the class `Sync`.
    Mutex<ProcessLocal<Option<Run>>>,
);

struct Run {
    running: Running,
    /// The file that the rows are the bytes of, for a `COPY … TO` on a server.
    download: Option<Download>,
    watcher: Option<Watcher>,
    threads: Arc<Threads>,
}

impl Rows {
    pub(crate) fn new(running: Running, download: Option<Download>, threads: Arc<Threads>) -> Self {
        Self(Mutex::new(ProcessLocal::new(Some(Run { running, download, watcher: None, threads }))))
    }

    fn run(&mut self) -> Result<&mut Run, Error> {
        self.0
            .get_mut()
            .get_mut()?
            .as_mut()
            .ok_or_else(|| Error::new(ErrorClass::Cancelled.code(), "the query was cancelled"))
    }
}

impl Run {
    /// Waits for the next event, and reports the progress while none comes.
    fn event(&mut self, py: Python<'_>, progress: &Bound<'_, PyAny>) -> PyResult<Event> {
        loop {
            if let Some(event) = wait_briefly(py, self.running.next())? {
                return Ok(event);
            }
            self.report_progress(progress)?;
        }
    }

    fn report_progress(&mut self, progress: &Bound<'_, PyAny>) -> PyResult<()> {
        let _entered = self.threads.handle.enter();
        let watcher = self.watcher.get_or_insert_with(|| self.running.watch());
        let (known, phase) =
            (watcher.progress(), watcher.phase().map(|phase| (phase.to_string(), phase.percent)));
        progress.call1((known.rows, known.bytes_read, None::<u64>, phase)).map(drop)
    }
}

#[pymethods]
impl Rows {
    /// Returns what comes next: the schema and then batches, or the message of a statement without rows; `None` at the end.
    fn next(&mut self, py: Python<'_>, progress: &Bound<'_, PyAny>) -> PyResult<Py<PyAny>> {
        let run = self.run()?;
        let unwritten = |error: &dyn std::error::Error| Error::with_class(ErrorClass::Storage, error);
        loop {
            return match (run.event(py, progress)?, &mut run.download) {
                (Event::Failed(failure), _) => Err(Error::from(failure).into()),
                (Event::Done(message), _) => message.into_py_any(py),
                (Event::Columns(schema), None) => schema.to_pyarrow(py).map(Bound::unbind),
                (Event::Batch(batch), None) => batch.to_pyarrow(py).map(Bound::unbind),
                (Event::Columns(_), Some(_)) => continue,
                (Event::Batch(batch), Some(file)) => {
                    py.detach(|| file.write(&batch)).map_err(|error| unwritten(&error))?;
                    continue;
                }
                (Event::End, download) => {
                    let file = download.take();
                    let records = py
                        .detach(|| file.map(Download::finish))
                        .transpose()
                        .map_err(|error| unwritten(&error))?;
                    records.map(|records| format!("COPY {records}")).into_py_any(py)
                }
            };
        }
    }

    /// Returns the warnings so far.
    fn warnings(&mut self) -> Result<Vec<String>, Error> {
        Ok(self.run()?.running.warning_messages())
    }

    /// Stops the statement. One that writes is waited for; its message is returned if it took effect all the same.
    fn cancel(&mut self, py: Python<'_>) -> PyResult<Option<String>> {
        let Some(Run { running, threads, .. }) = self.0.get_mut().get_mut().ok().and_then(Option::take)
        else {
            return Ok(None);
        };
        let last = wait(py, threads.spawn(running.cancel()))?;
        Ok(if let Ok(Some(Event::Done(message))) = last { Some(message) } else { None })
    }
}

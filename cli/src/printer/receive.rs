//! Writes a file whose bytes a server sends in rows.

use std::path::Path;

use tokio::signal::unix::{SignalKind, signal};

use super::{RunError, copying::next};
use crate::{
    connection::{Download, Event, Running},
    progress_line::ProgressLine,
};

/// Writes the file: whole, or not at all. Returns the number of its records. Ctrl-C ends the statement.
pub(super) async fn receive(mut running: Running, path: &Path, quiet: bool) -> Result<u64, RunError> {
    let mut file = Download::create(path)?;
    let mut line = ProgressLine::new(&running, quiet);
    let mut interrupts = signal(SignalKind::interrupt())?;
    loop {
        match next(&mut running, &mut line, &mut interrupts, file.records()).await {
            Some(Event::Batch(batch)) => file.write(&batch)?,
            Some(Event::End) => break,
            Some(Event::Failed(failure)) => {
                line.end();
                return Err(failure.into());
            }
            Some(Event::Columns(_) | Event::Done(_)) => {}
            None => {
                line.end();
                let _only_reads = running.cancel().await;
                return Err(RunError::Interrupted);
            }
        }
    }
    line.end();
    running.warnings().print();
    Ok(file.finish()?)
}

//! Copies the rows of a running statement to a writer, until the last or Ctrl-C.

use std::io::Write;

use arrow::datatypes::SchemaRef;
use genomdb_engine::output::{ResultFormat, ResultWriter};
use tokio::signal::unix::Signal;

use super::{
    RunError,
    header::{Header, HeaderSkipper},
    lines::Lines,
};
use crate::{
    connection::{Event, Running},
    last_result::LastResult,
    progress_line::ProgressLine,
};

/// Whether a result was written to its end, or its reader left before.
pub(super) enum Completeness {
    Yes,
    No,
}

/// A running statement, and the state of copying its rows.
pub(super) struct RowCopier<'a> {
    pub(super) running: &'a mut Running,
    /// The format whose losses are reported.
    pub(super) checked: Option<ResultFormat>,
    /// The header that is left out.
    pub(super) header: Header,
    /// The copy of the rows that is kept for later, if one is.
    pub(super) last: Option<&'a mut LastResult>,
    /// The rows copied so far.
    pub(super) rows: u64,
    pub(super) line: &'a mut ProgressLine,
    pub(super) interrupts: &'a mut Signal,
}

impl RowCopier<'_> {
    /// Writes the rows as they come, up to the last.
    pub(super) async fn copy(&mut self, writer: &mut (dyn ResultWriter + '_)) -> Result<(), RunError> {
        loop {
            match next(self.running, self.line, self.interrupts, self.rows).await {
                Some(Event::Batch(batch)) => {
                    self.rows += batch.num_rows() as u64;
                    if let Some(last) = self.last.as_mut() {
                        last.push(&batch);
                    }
                    if let Some(loss) = self.checked.and_then(|format| format.loss(&batch)) {
                        self.running.warnings().add_loss(loss)?;
                    }
                    writer.write(&batch)?;
                }
                Some(Event::End) => return Ok(()),
                Some(Event::Failed(failure)) => {
                    self.line.end();
                    return Err(failure.into());
                }
                Some(Event::Columns(_) | Event::Done(_)) => {}
                None => return Err(RunError::Interrupted),
            }
        }
    }
}

/// Writes a result for a program or a file.
pub(super) async fn print_as_it_is(
    format: ResultFormat,
    schema: &SchemaRef,
    output: impl Write + Send,
    copying: &mut RowCopier<'_>,
) -> Result<Completeness, RunError> {
    let mut lines = Lines::new(output);
    let mut writer = format.writer(schema.clone(), HeaderSkipper(copying.header, &mut lines))?;
    let copied = copying.copy(writer.as_mut()).await;
    let finished = match &copied {
        Ok(()) => writer.finish(),
        Err(_) => {
            drop(writer);
            Ok(())
        }
    };
    // The last line ends after a failure, too, so that the error begins on a line of its own.
    let ended = if format.is_text() { lines.end() } else { lines.flush() };
    copied?;
    finished?;
    ended?;
    Ok(Completeness::Yes)
}

/// Returns the next event, or nothing at Ctrl-C. The progress line is drawn meanwhile.
pub(super) async fn next(
    running: &mut Running,
    line: &mut ProgressLine,
    interrupts: &mut Signal,
    rows: u64,
) -> Option<Event> {
    loop {
        tokio::select! {
            biased;
            _ = interrupts.recv() => return None,
            event = running.next() => return Some(event),
            () = line.due() => line.draw(running, rows),
        }
    }
}

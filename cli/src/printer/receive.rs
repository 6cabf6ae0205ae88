//! Writes a file whose bytes a server sends in rows.

use std::path::Path;

use arrow::{array::AsArray as _, datatypes::UInt64Type};
use genomdb_engine::output::{self, FileFormat, Format, ResultFile};
use tokio::signal::unix::{SignalKind, signal};

use super::{RunError, copying::next};
use crate::{
    connection::{Event, Running},
    progress_line::ProgressLine,
};

/// Writes the file: whole, or not at all. Returns the number of its records. Ctrl-C ends the statement.
pub(super) async fn receive(mut running: Running, path: &Path, quiet: bool) -> Result<u64, RunError> {
    let format = FileFormat { format: Some(Format::Bytes), is_compressed: false };
    let mut file = ResultFile::create_as(path, format)?;
    let mut line = ProgressLine::new(&running, quiet);
    let (mut interrupts, mut records) = (signal(SignalKind::interrupt())?, 0);
    loop {
        match next(&mut running, &mut line, &mut interrupts, records).await {
            Some(Event::Batch(batch)) => {
                output::writer(Format::Bytes, batch.schema(), &mut file)?.write(&batch)?;
                let counts =
                    batch.columns().get(1).and_then(|column| column.as_primitive_opt::<UInt64Type>());
                records += counts.into_iter().flatten().flatten().sum::<u64>();
            }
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
    file.finish()?;
    Ok(records)
}

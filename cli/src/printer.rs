//! Writes the results of statements: on a terminal as they fit the screen, elsewhere in full.

mod control_filter;
mod copying;
mod error;
mod header;
mod lines;
mod messages;
mod receive;
mod screen;
mod style;

use std::{
    io::{self, BufWriter, IsTerminal as _, Write},
    path::{Path, PathBuf},
};

use arrow::{array::RecordBatch, datatypes::SchemaRef};
use genomdb_engine::{
    Statement, is_record_format,
    output::{OutputError, ResultFile, ResultFormat},
};
use tokio::signal::unix::{Signal, SignalKind, signal};

pub use self::{
    error::RunError,
    style::{Expanded, OutputStyle},
};
#[expect(deprecated)]
pub use crate::compat::{Printer, Style};

use self::{
    control_filter::ControlFilter,
    copying::{Completeness, RowCopier, next, print_as_it_is},
    header::{Header, HeaderSkipper},
    lines::Lines,
    receive::receive,
    screen::{paged, screen, screen_writer},
};
use crate::{
    connection::{Connection, Event, QueryRequest, Running},
    last_result::LastResult,
    pager::Paged,
    progress_line::ProgressLine,
};

/// Bytes gathered before they are written, so that a million short rows are not a million system calls.
const BUFFER_BYTES: usize = 256 * 1024;

enum Target {
    Standard,
    File(Box<ResultFile>),
    /// A file with a header, which the statement itself writes; `true` once it has.
    Records(PathBuf, bool),
    /// Results are kept, and not shown.
    Nowhere,
}

/// Writes the results of statements.
#[doc(hidden)]
pub struct ResultPrinter {
    /// How results are written.
    pub style: OutputStyle,
    target: Target,
    /// The number of results in the target.
    results: usize,
    /// Whether a statement has failed since the target was chosen.
    has_failure: bool,
    /// The last result, if results are kept.
    last: Option<LastResult>,
    keeps_last: bool,
    /// Rows of the last result.
    rows: u64,
    pub(crate) has_header: bool,
    /// The format of the file that the running statement sends.
    sent: Option<String>,
}

/// The target of a printer before it was redirected.
pub struct Before {
    target: Target,
    results: usize,
    has_failure: bool,
}

impl ResultPrinter {
    /// Creates a printer for a file or standard output. The file is there after [`ResultPrinter::finish`], and not
    /// before.
    ///
    /// # Errors
    ///
    /// If the file cannot be created, or no result can be written in the format of its name.
    pub fn new(style: OutputStyle, path: Option<&Path>) -> Result<Self, RunError> {
        let mut printer = Self {
            style,
            target: Target::Standard,
            results: 0,
            has_failure: false,
            last: None,
            keeps_last: false,
            rows: 0,
            has_header: true,
            sent: None,
        };
        printer.write_to(path)?;
        Ok(printer)
    }

    /// Tells the printer that `text` is all that is to run for the file at `path`. A single query then writes a BED
    /// as COPY does, with the lines and the header of whole features.
    pub fn expect_only(&mut self, text: &str, path: Option<&Path>) {
        let is_bed = self.style.format.is_none()
            && matches!(&self.target, Target::File(file) if file.result_format() == Some(ResultFormat::Bed));
        if let Some(path) = path.filter(|_| is_bed)
            && Statement::parse(text).is_ok_and(|only| only.query().is_some())
        {
            self.target = Target::Records(path.to_owned(), false);
        }
    }

    /// Keeps the last result of those that follow.
    pub const fn keep_last(&mut self) {
        self.keeps_last = true;
    }

    /// Returns the last result.
    pub const fn last(&self) -> Option<&LastResult> {
        self.last.as_ref()
    }

    /// Returns the number of rows of the last result.
    pub const fn rows(&self) -> u64 {
        self.rows
    }

    /// Returns the width of the terminal, if results are written on one.
    pub fn width(&self) -> Option<usize> {
        self.is_on_terminal().then(|| usize::from(screen().0))
    }

    /// Writes the following results into a file, until [`ResultPrinter::restore`].
    ///
    /// # Errors
    ///
    /// If the file cannot be created, or no result can be written in the format of its name.
    pub fn redirect(&mut self, path: &Path) -> Result<Before, RunError> {
        self.flush()?;
        let file = self.create(path)?;
        Ok(Before {
            target: std::mem::replace(&mut self.target, file),
            results: std::mem::take(&mut self.results),
            has_failure: std::mem::take(&mut self.has_failure),
        })
    }

    /// Hides the following results until [`ResultPrinter::restore`]; the last one is kept all the same.
    pub const fn hide(&mut self) -> Before {
        Before {
            target: std::mem::replace(&mut self.target, Target::Nowhere),
            results: std::mem::replace(&mut self.results, 0),
            has_failure: self.has_failure,
        }
    }

    /// Finishes the target, and returns to the one before it.
    ///
    /// # Errors
    ///
    /// If the file cannot be finished.
    pub fn restore(&mut self, before: Before) -> Result<(), RunError> {
        let finished = self.finish();
        (self.target, self.results, self.has_failure) = (before.target, before.results, before.has_failure);
        finished
    }

    /// Writes the following results into a file, or on standard output.
    ///
    /// # Errors
    ///
    /// If the file cannot be created, or the one before it cannot be finished.
    pub fn write_to(&mut self, path: Option<&Path>) -> Result<(), RunError> {
        // The old target stays if the new file cannot be created.
        let next = path.map(|path| self.create(path)).transpose()?;
        self.finish()?;
        self.target = next.unwrap_or(Target::Standard);
        Ok(())
    }

    fn create(&self, path: &Path) -> Result<Target, RunError> {
        if self.style.format.is_none() && is_record_format(path) {
            return Ok(Target::Records(path.to_owned(), false));
        }
        Ok(Target::File(Box::new(ResultFile::new(path, self.style.format)?)))
    }

    /// Finishes the target: a file gets its name. The following results are written on standard output.
    ///
    /// # Errors
    ///
    /// If the output refuses the bytes.
    pub fn finish(&mut self) -> Result<(), RunError> {
        self.flush()?;
        let lacks_result = std::mem::take(&mut self.has_failure) & (std::mem::take(&mut self.results) == 0);
        match std::mem::replace(&mut self.target, Target::Standard) {
            Target::File(file) if !lacks_result => file.finish().map_err(RunError::from),
            _ => Ok(()),
        }
    }

    /// Notes an error after which the work goes on: a file that gets no result is then not written.
    pub(crate) const fn note_failure(&mut self) {
        self.has_failure = true;
    }

    /// Drops the unfinished file, if there is one; an older file of its name stays as it was.
    pub fn give_up(&mut self) {
        self.target = Target::Nowhere;
    }

    /// Flushes the target.
    ///
    /// # Errors
    ///
    /// If the output refuses the bytes.
    pub fn flush(&mut self) -> Result<(), RunError> {
        match &mut self.target {
            Target::File(file) => file.flush()?,
            Target::Standard => io::stdout().flush()?,
            Target::Records(..) | Target::Nowhere => {}
        }
        Ok(())
    }

    /// Returns whether results go to a terminal.
    fn is_on_terminal(&self) -> bool {
        matches!(self.target, Target::Standard) && io::stdout().is_terminal()
    }

    /// Returns the format of the next result.
    pub fn format(&self) -> ResultFormat {
        self.format_in(&self.style)
    }

    pub(crate) fn format_in(&self, style: &OutputStyle) -> ResultFormat {
        let named = match &self.target {
            Target::File(file) => file.result_format(),
            Target::Standard | Target::Records(..) | Target::Nowhere => None,
        };
        let default =
            if self.is_on_terminal() && self.has_header { ResultFormat::Table } else { ResultFormat::Tsv };
        match style.format.or(named).or(style.format_usual).unwrap_or(default) {
            ResultFormat::Table if style.expanded == Expanded::On => ResultFormat::Vertical,
            format => format,
        }
    }

    /// Executes a request, and writes its result.
    ///
    /// # Errors
    ///
    /// As [`ResultPrinter::print`].
    pub async fn execute(
        &mut self,
        connection: &Connection,
        mut request: QueryRequest,
    ) -> Result<(), RunError> {
        if let Target::Records(path, is_written) = &mut self.target
            && let Some(statement) = request.statement.into_file(&path.to_string_lossy())
        {
            if !self.has_header {
                return Err(RunError::Usage(
                    "a file of this format has a header; `genomdb view --no-header` prints its records"
                        .to_owned(),
                ));
            }
            if std::mem::replace(is_written, true) {
                return Err(RunError::Usage("a file of this format holds the rows of one query".to_owned()));
            }
            request.statement = statement;
        }
        if connection.client().is_some()
            && let Some((statement, path)) = request.statement.to_client()
        {
            let request = QueryRequest { statement, quiet: self.style.quiet, ..request };
            let records = receive(connection.execute(request), &path, self.style.quiet).await?;
            return self.print_status(&format!("COPY {records}"));
        }
        self.sent = request.statement.sent_format();
        if self.sent.is_some() {
            let style = OutputStyle { format: Some(ResultFormat::Bytes), ..self.style.clone() };
            let style = std::mem::replace(&mut self.style, style);
            let printed = self.print(connection.execute(request)).await;
            (self.style, self.sent) = (style, None);
            return printed;
        }
        let (quiet, setting) = (self.style.quiet, self.format().setting());
        self.print(connection.execute(QueryRequest { quiet, setting, ..request })).await
    }

    /// Writes the result of a statement. Ctrl-C ends the statement.
    ///
    /// # Errors
    ///
    /// If the statement fails or is interrupted, or its result cannot be written.
    pub async fn print(&mut self, running: Running) -> Result<(), RunError> {
        let warnings = running.warnings();
        let printed = self.print_result(running).await;
        warnings.print();
        printed
    }

    async fn print_result(&mut self, mut running: Running) -> Result<(), RunError> {
        let mut line = ProgressLine::new(&running, self.style.quiet);
        let mut interrupts = signal(SignalKind::interrupt())?;
        let event = next(&mut running, &mut line, &mut interrupts, 0).await;
        match event {
            Some(Event::Columns(schema)) => {
                let end = self.print_rows(&schema, &mut running, &mut line, &mut interrupts).await;
                if matches!(end, Err(RunError::Interrupted | RunError::Output(_)) | Ok(Completeness::No)) {
                    line.end();
                    let _only_reads = running.cancel().await;
                }
                end.map(drop)
            }
            Some(Event::Done(message)) => {
                line.end();
                self.print_status(&message)
            }
            Some(Event::Failed(failure)) => Err(failure.into()),
            Some(Event::Batch(_) | Event::End) => Ok(()),
            None => {
                line.end();
                let last = tokio::select! {
                    last = running.cancel() => last,
                    _ = interrupts.recv() => None,
                };
                match last {
                    Some(Event::Done(message)) => self.print_status(&message)?,
                    Some(Event::Failed(failure)) => eprintln!("{failure}"),
                    _ => {}
                }
                // Ctrl-C also ends the rest of the script, whether the statement was done or not.
                Err(RunError::Interrupted)
            }
        }
    }

    async fn print_rows(
        &mut self,
        schema: &SchemaRef,
        running: &mut Running,
        line: &mut ProgressLine,
        interrupts: &mut Signal,
    ) -> Result<Completeness, RunError> {
        let format = self.format();
        format.check(schema)?;
        self.begin_result(format)?;
        let mut last = self.keeps_last.then(|| LastResult::new(schema.clone()));
        // An empty line of TSV is a row to the tools of a pipe.
        let checked = Some(format).filter(|format| {
            *format != ResultFormat::Tsv
                || schema.fields().len() > 1
                || matches!(self.target, Target::File(_))
        });
        let header = if self.has_header {
            Header::Over
        } else {
            Header::of(self.sent.as_deref().unwrap_or(format.name()))?
        };
        let mut copying =
            RowCopier { checked, header, running, last: last.as_mut(), rows: 0, line, interrupts };
        let done = if self.is_on_terminal() {
            self.print_on_screen(format, schema, &mut copying).await
        } else {
            match &mut self.target {
                Target::File(file) => {
                    let done = print_as_it_is(format, schema, &mut **file, &mut copying).await;
                    if done.is_err() {
                        file.take_back();
                        self.results = self.results.saturating_sub(1);
                    }
                    done
                }
                Target::Records(..) | Target::Nowhere => {
                    print_as_it_is(format, schema, io::sink(), &mut copying).await
                }
                Target::Standard => {
                    let standard = BufWriter::with_capacity(BUFFER_BYTES, io::stdout());
                    print_as_it_is(format, schema, standard, &mut copying).await
                }
            }
        };
        self.rows = copying.rows;
        let whole = done?;
        if let Completeness::Yes = whole {
            self.last = last;
        }
        Ok(whole)
    }

    /// Writes a result on the terminal, where its reader may leave before its end.
    async fn print_on_screen(
        &self,
        format: ResultFormat,
        schema: &SchemaRef,
        copying: &mut RowCopier<'_>,
    ) -> Result<Completeness, RunError> {
        let mut paged = paged(&self.style);
        let mut lines = Lines::new(ControlFilter::new(&mut paged, true));
        let mut writer =
            screen_writer(&self.style, format, schema, HeaderSkipper(copying.header, &mut lines))?;
        // The progress line would run into rows that are written at once.
        let waits = format == ResultFormat::Table && self.style.rows_max.is_some();
        if !waits {
            copying.line.end();
        }
        let copied = copying.copy(writer.as_mut()).await;
        copying.line.end();
        let finished = match &copied {
            Ok(()) => writer.finish(),
            // A table is written after its last row; without that row, no part of it is shown.
            Err(_) => {
                drop(writer);
                Ok(())
            }
        };
        let finished = finished.and(lines.end().map_err(OutputError::from));
        let was_left = |error: &OutputError| paged.is_paged() && error.is_broken_pipe();
        match (copied, finished) {
            // A reader who leaves the pager has seen enough.
            (Err(RunError::Output(error)), _) | (Ok(()), Err(error)) if was_left(&error) => {
                Ok(Completeness::No)
            }
            (Err(error), _) => Err(error),
            (Ok(()), Err(error)) => Err(error.into()),
            (Ok(()), Ok(())) => {
                paged.end()?;
                Ok(Completeness::Yes)
            }
        }
    }

    /// Writes a result whose rows are in memory.
    ///
    /// # Errors
    ///
    /// If the result cannot be written.
    pub fn show(&mut self, schema: &SchemaRef, batches: &[RecordBatch]) -> Result<(), RunError> {
        let format = self.format();
        format.check(schema)?;
        self.begin_result(format)?;
        if matches!(self.target, Target::Nowhere) {
            return Ok(());
        }
        let is_on_terminal = self.is_on_terminal();
        let mut paged = if is_on_terminal { paged(&self.style) } else { Paged::new(None) };
        let mut lines = Lines::new(ControlFilter::new(&mut paged, is_on_terminal));
        let mut writer = match &mut self.target {
            Target::File(file) => format.writer(schema.clone(), &mut **file)?,
            _ if is_on_terminal => screen_writer(&self.style, format, schema, &mut lines)?,
            _ => format.writer(schema.clone(), &mut lines)?,
        };
        batches.iter().try_for_each(|batch| writer.write(batch))?;
        writer.finish()?;
        lines.end()?;
        paged.end()?;
        Ok(())
    }

    fn begin_result(&mut self, format: ResultFormat) -> Result<(), RunError> {
        if let Target::File(file) = &mut self.target {
            file.keep()?;
        }
        let name = self.sent.as_deref().unwrap_or(format.name());
        if !format.is_text() && Header::of(name).is_err() && self.is_on_terminal() {
            let message = format!("{name} is for files: \\o FILE, or --output FILE");
            return Err(RunError::Usage(message));
        }
        if self.results > 0 && messages::holds_one_result(format) && !self.is_on_terminal() {
            return Err(RunError::Usage(
                "a file of this format holds one result; run one query at a time, or choose csv, tsv, \
                 ndjson or table"
                    .to_owned(),
            ));
        }
        // On a terminal, prompts and boxes separate the results.
        let needs_line =
            matches!(format, ResultFormat::Table | ResultFormat::Markdown) && !self.is_on_terminal();
        if self.results > 0 && needs_line {
            match &mut self.target {
                Target::Standard => writeln!(io::stdout())?,
                Target::File(file) => writeln!(file)?,
                Target::Records(..) | Target::Nowhere => {}
            }
        }
        self.results += 1;
        Ok(())
    }
}

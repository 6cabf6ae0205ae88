//! The released printer, whose style has the released list of formats.

#![allow(missing_docs, reason = "each method forwards to that of `ResultPrinter`")]

use std::path::Path;

use arrow::{array::RecordBatch, datatypes::SchemaRef};
use genomdb_engine::output::Format;

use crate::{
    connection::{Connection, QueryRequest, Running},
    last_result::LastResult,
    printer::{Before, Expanded, OutputStyle, ResultPrinter, RunError},
    script::{self, Context},
};

/// The style of results.
#[derive(Clone, Debug)]
pub struct Style {
    /// The requested format: it wins over the extension of a file. `None` is `format_usual`, or else a
    /// table on a terminal, and TSV elsewhere.
    pub format: Option<Format>,
    /// The format if neither `format` nor a file's name gives one.
    pub format_usual: Option<Format>,
    /// Whether tables are written one value a line.
    pub expanded: Expanded,
    /// Rows of a table that a terminal shows; `None` shows all.
    pub rows_max: Option<usize>,
    /// The widest table on a terminal; `None` is the width of the terminal.
    pub width_max: Option<usize>,
    /// Whether output taller than the screen goes through a pager.
    pub has_pager: bool,
    /// Whether nothing but results and errors is printed.
    pub quiet: bool,
}

impl Default for Style {
    fn default() -> Self {
        let OutputStyle { expanded, rows_max, width_max, has_pager, quiet, .. } = OutputStyle::default();
        Self { format: None, format_usual: None, expanded, rows_max, width_max, has_pager, quiet }
    }
}

impl Style {
    fn current(&self) -> OutputStyle {
        let Self { format, format_usual, expanded, rows_max, width_max, has_pager, quiet } = *self;
        let [format, format_usual] = [format, format_usual].map(|format| format.map(Format::current));
        #[allow(clippy::needless_update, reason = "a new field has its default")]
        OutputStyle {
            format,
            format_usual,
            expanded,
            rows_max,
            width_max,
            has_pager,
            quiet,
            ..OutputStyle::default()
        }
    }
}

/// Writes the results of statements.
pub struct Printer {
    /// How results are written.
    pub style: Style,
    inner: ResultPrinter,
}

impl Printer {
    /// Returns the product's printer, with the changes of the style so far.
    fn current(&mut self) -> &mut ResultPrinter {
        self.inner.style = self.style.current();
        &mut self.inner
    }

    pub fn new(style: Style, path: Option<&Path>) -> Result<Self, RunError> {
        Ok(Self { inner: ResultPrinter::new(style.current(), path)?, style })
    }

    pub const fn keep_last(&mut self) {
        self.inner.keep_last();
    }

    pub const fn last(&self) -> Option<&LastResult> {
        self.inner.last()
    }

    pub const fn rows(&self) -> u64 {
        self.inner.rows()
    }

    pub const fn hide(&mut self) -> Before {
        self.inner.hide()
    }

    pub fn width(&self) -> Option<usize> {
        self.inner.width()
    }

    pub fn format(&self) -> Format {
        Format::released(self.inner.format_in(&self.style.current())).unwrap_or(Format::Bytes)
    }

    pub fn expect_only(&mut self, text: &str, _: &Context, path: Option<&Path>) {
        self.current().expect_only(text, path);
    }

    pub fn redirect(&mut self, path: &Path) -> Result<Before, RunError> {
        self.current().redirect(path)
    }

    pub fn restore(&mut self, before: Before) -> Result<(), RunError> {
        self.current().restore(before)
    }

    pub fn write_to(&mut self, path: Option<&Path>) -> Result<(), RunError> {
        self.current().write_to(path)
    }

    pub fn finish(&mut self) -> Result<(), RunError> {
        self.current().finish()
    }

    pub fn give_up(&mut self) {
        self.current().give_up();
    }

    pub fn flush(&mut self) -> Result<(), RunError> {
        self.current().flush()
    }

    pub fn show(&mut self, schema: &SchemaRef, batches: &[RecordBatch]) -> Result<(), RunError> {
        self.current().show(schema, batches)
    }

    pub fn tell(&mut self, text: &str) -> Result<(), RunError> {
        self.current().print_message(text)
    }

    pub fn say(&mut self, message: &str) -> Result<(), RunError> {
        self.current().print_status(message)
    }

    pub async fn print(&mut self, running: Running) -> Result<(), RunError> {
        self.current().print(running).await
    }

    pub async fn answer(&mut self, connection: &Connection, request: QueryRequest) -> Result<(), RunError> {
        self.current().execute(connection, request).await
    }
}

/// Runs every statement of a text in turn, and stops at the first that fails.
pub async fn run_script(
    connection: &Connection,
    printer: &mut Printer,
    text: &str,
    context: &Context,
) -> Result<(), RunError> {
    script::execute(connection, printer.current(), text, context).await
}

//! `\copy`: rows into a file, whole or not at all, and files into tables.

use std::path::Path;

use genomdb_client::Load;
use genomdb_engine::{ExportRequest, is_record_format, output::ResultFormat};

use super::{Shell, Stop};
use crate::{
    connection::Failure,
    printer::{OutputStyle, ResultPrinter},
    script,
    shell::meta::{Copy, table_name},
};

impl Shell<'_> {
    pub(super) fn copy(&mut self, copy: Copy) -> Result<(), Stop> {
        match copy {
            Copy::To { subject, file, format } => self.copy_to(&subject, Path::new(&file), format),
            Copy::From { table, file } => {
                self.copy_from(&table, &file).inspect_err(|_| self.connection.abort_transaction())
            }
        }
    }

    /// Writes a table, or the rows of a query in parentheses, into a file.
    fn copy_to(&mut self, subject: &str, file: &Path, format: Option<ResultFormat>) -> Result<(), Stop> {
        if format.is_none() && is_record_format(file) {
            return self.run_own(&ExportRequest::new(subject).to_file(file.to_string_lossy()).to_string());
        }
        let query = subject.strip_prefix('(').and_then(|query| query.strip_suffix(')'));
        let query = query.map_or_else(|| format!("SELECT * FROM {subject}"), str::to_owned);
        let style = OutputStyle { format, quiet: self.printer.style.quiet, ..OutputStyle::default() };
        let mut printer = ResultPrinter::new(style, Some(file))?;
        printer.expect_only(&query, Some(file));
        self.runtime.block_on(script::execute(&self.connection, &mut printer, &query, &self.context))?;
        printer.finish()?;
        Ok(self.printer.print_status(&format!("COPY {}", printer.rows()))?)
    }

    /// Loads a file in this process, or sends it to the server.
    fn copy_from(&mut self, table: &str, file: &str) -> Result<(), Stop> {
        self.names.forget();
        let Some(client) = self.connection.client() else {
            return self.run_own(&format!("COPY {table} FROM '{}'", file.replace('\'', "''")));
        };
        let (dataset, table) =
            table_name(table).ok_or_else(|| Failure::new(format_args!("invalid table name: `{table}`")))?;
        let name = Path::new(file).file_name().map(|name| name.to_string_lossy().into_owned());
        let load = Load { dataset, name, ..Load::into_table(table) };
        // After Ctrl-C, the server takes back the rows of the load.
        let report = self.wait_for(async {
            client
                .load_with(&load, &[], Path::new(file))
                .await
                .map_err(|error| Failure::of_server(&error, "", 0))
        })?;
        let warnings: String =
            report.warnings().iter().flat_map(|warning| ["\nwarning: ", warning]).collect();
        Ok(self.printer.print_status(&format!("COPY {}{warnings}", report.loaded.records))?)
    }
}

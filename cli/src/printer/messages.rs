//! Messages for people, apart from the results. None of them goes into a result file, or between the bytes of a document.

use std::io::{self, Write as _};

use genomdb_engine::output::ResultFormat;

use super::{ControlFilter, ResultPrinter, RunError, Target};

impl ResultPrinter {
    /// Writes a line on standard output, or on standard error if it would damage a result there.
    ///
    /// # Errors
    ///
    /// If the output refuses the bytes.
    pub fn print_message(&mut self, text: &str) -> Result<(), RunError> {
        let is_safe = match &self.target {
            Target::Nowhere => return Ok(()),
            Target::Standard => self.is_on_terminal() || !holds_one_result(self.format()),
            Target::File(file) => file.is_regular(),
            Target::Records(..) => true,
        };
        if is_safe {
            writeln!(io::stdout(), "{text}")?
        } else {
            eprintln!("{text}")
        }
        self.flush()
    }

    /// Reports what a statement without rows did: between tables, or on standard error with other formats.
    ///
    /// # Errors
    ///
    /// If the output refuses the bytes.
    pub fn print_status(&mut self, message: &str) -> Result<(), RunError> {
        match self.format() {
            _ if self.style.quiet => message
                .lines()
                .filter(|line| line.starts_with("warning: "))
                .for_each(|line| eprintln!("{line}")),
            ResultFormat::Table | ResultFormat::Vertical => self.print_message(message)?,
            _ => eprintln!("{message}"),
        }
        Ok(())
    }

    /// Writes a drawing, which is the result of a text file without rows.
    pub(crate) fn draw(&mut self, drawing: &str) -> Result<(), RunError> {
        let format = self.format();
        match &mut self.target {
            Target::File(file)
                if format == ResultFormat::Table || format == ResultFormat::Tsv && self.results == 0 =>
            {
                Ok(writeln!(file, "{drawing}")?)
            }
            _ => self.print_message(drawing),
        }
    }

    /// Writes bytes as a line, unless a file or a format was chosen; returns whether it did.
    pub(crate) fn print_plain(&self, bytes: &[u8]) -> Result<bool, RunError> {
        let is_plain = matches!(self.target, Target::Standard) && self.style.format.is_none();
        if is_plain {
            ControlFilter::new(io::stdout(), self.is_on_terminal()).write_all(&[bytes, b"\n"].concat())?;
        }
        Ok(is_plain)
    }
}

pub(super) const fn holds_one_result(format: ResultFormat) -> bool {
    !format.is_text() || matches!(format, ResultFormat::Json | ResultFormat::JsonQuoted)
}

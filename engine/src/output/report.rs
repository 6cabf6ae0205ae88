//! A report, such as that of `read_stats`.

use std::io::Write;

use arrow::{
    array::{AsArray as _, RecordBatch},
    compute::cast,
    datatypes::{DataType, Schema},
};

use super::{OutputError, ResultWriter};

/// Writes the values of the column `line` as they are, each on a line.
pub(crate) struct ReportWriter<W> {
    column: usize,
    /// The first line, which would begin a second report.
    title: Option<String>,
    output: W,
}

impl<W> ReportWriter<W> {
    pub(crate) fn new(schema: &Schema, output: W) -> Result<Self, OutputError> {
        let missing = OutputError::NoColumn {
            format: "a report",
            columns: "`line`, as read_stats(…, 'report') has",
            missing: "line",
        };
        Ok(Self { column: schema.index_of("line").map_err(|_| missing)?, title: None, output })
    }
}

impl<W: Write + Send> ResultWriter for ReportWriter<W> {
    fn write(&mut self, batch: &RecordBatch) -> Result<(), OutputError> {
        let lines = cast(batch.column(self.column), &DataType::Utf8)?;
        for line in lines.as_string::<i32>().iter().map(Option::unwrap_or_default) {
            match &self.title {
                None => self.title = Some(line.to_owned()),
                Some(title) if title == line => {
                    let reason = "a file takes one report; add (PARTITION_BY …) with the column of `by`";
                    return Err(std::io::Error::new(std::io::ErrorKind::InvalidInput, reason).into());
                }
                Some(_) => {}
            }
            writeln!(self.output, "{line}")?;
        }
        Ok(())
    }

    fn finish(mut self: Box<Self>) -> Result<(), OutputError> {
        Ok(self.output.flush()?)
    }
}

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
    output: W,
}

impl<W> ReportWriter<W> {
    pub(crate) fn new(schema: &Schema, output: W) -> Result<Self, OutputError> {
        let missing = OutputError::NoColumn {
            format: "a report",
            columns: "`line`, as read_stats(…, 'report') has",
            missing: "line",
        };
        Ok(Self { column: schema.index_of("line").map_err(|_| missing)?, output })
    }
}

impl<W: Write + Send> ResultWriter for ReportWriter<W> {
    fn write(&mut self, batch: &RecordBatch) -> Result<(), OutputError> {
        let lines = cast(batch.column(self.column), &DataType::Utf8)?;
        lines
            .as_string::<i32>()
            .iter()
            .try_for_each(|line| Ok(writeln!(self.output, "{}", line.unwrap_or_default())?))
    }

    fn finish(mut self: Box<Self>) -> Result<(), OutputError> {
        Ok(self.output.flush()?)
    }
}

//! The Arrow IPC file format.

use std::io::Write;

use arrow::{array::RecordBatch, datatypes::SchemaRef, ipc::writer::FileWriter};

use super::{OutputError, ResultWriter, distinct, portable::Limits, renamed};

pub(super) struct FeatherWriter<W: Write>(FileWriter<W>, SchemaRef);

impl<W: Write> FeatherWriter<W> {
    pub(super) fn new(schema: &SchemaRef, output: W) -> Result<Self, OutputError> {
        let schema = distinct(schema);
        let written = Limits::All.apply(&RecordBatch::new_empty(schema.clone()))?.schema();
        Ok(Self(FileWriter::try_new(output, &written)?, schema))
    }
}

impl<W: Write + Send> ResultWriter for FeatherWriter<W> {
    fn write(&mut self, batch: &RecordBatch) -> Result<(), OutputError> {
        Ok(self.0.write(&Limits::All.apply(&renamed(batch, &self.1)?)?)?)
    }

    fn finish(mut self: Box<Self>) -> Result<(), OutputError> {
        self.0.finish()?;
        Ok(self.0.get_mut().flush()?)
    }
}

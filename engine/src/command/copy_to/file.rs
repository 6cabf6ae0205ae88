//! One file with the rows of a query: rows of any columns, alignments, or the lines of variants or features.

use std::{
    io::{self, Write},
    sync::Arc,
};

use arrow::{array::RecordBatch, datatypes::SchemaRef};
use genomdb_formats::{
    AlignmentFile, AlignmentForm, AlignmentWriter, BigFile, BigWriter, LineFile, LineWriter, UsedNames,
};
use genomdb_genome::notes::{Note, without_notes};
use genomdb_genome::{Lines, alignment::Records};
use parking_lot::Mutex;

use super::{
    failed, finish,
    layout::{Encoder, Layout},
    not_delimited,
    sink::Sink,
    target::AnalysisFile,
};
use crate::{
    QueryError,
    output::{self, Dialect, ReportWriter, ResultFile, ResultFormat, ResultWriter},
};

/// A file that is shared with the writer of its format.
#[derive(Clone)]
struct Shared(Arc<Mutex<ResultFile>>);

impl Write for Shared {
    fn write(&mut self, new: &[u8]) -> io::Result<usize> {
        self.0.lock().write(new)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.lock().flush()
    }
}

/// Some rows, in the form that their file takes.
pub(super) enum Piece {
    Rows(RecordBatch),
    Reads(Records),
    Lines(Lines),
}

/// The writer of a file's format.
enum Writer {
    Rows(Box<dyn ResultWriter>),
    Reads(Box<AlignmentWriter<Shared>>),
    Lines(Box<LineWriter<Shared>>),
    Big(Box<BigWriter<Shared>>),
}

/// A file to which rows are added.
pub(super) struct OpenFile {
    file: Shared,
    writer: Writer,
    /// `None` for rows of any columns.
    pub(super) layout: Option<Arc<Layout>>,
}

impl OpenFile {
    /// Begins a file of rows with any columns.
    pub(super) fn of_rows(
        file: ResultFile,
        (format, Sink { target, options, .. }): (ResultFormat, &Sink),
        schema: SchemaRef,
    ) -> Result<Self, QueryError> {
        let file = Shared(Arc::new(Mutex::new(file)));
        let dialect = &options.dialect;
        let writer = match *dialect == Dialect::default() {
            _ if target.analysis == Some(AnalysisFile::Report) => {
                ReportWriter::new(&schema, file.clone()).map(|own| Box::new(own) as _)
            }
            true => format.writer(schema, file.clone()),
            false => output::writer_of_dialect((format, dialect), &schema, file.clone())
                .ok_or_else(not_delimited)?,
        };
        let writer = Writer::Rows(writer.map_err(failed)?);
        Ok(Self { file, writer, layout: None })
    }

    /// Begins a file of records, which has only some `samples` of its layout if these are given.
    pub(super) fn of_records(
        file: ResultFile,
        (layout, used, samples): (Arc<Layout>, &UsedNames, Option<Vec<usize>>),
        Sink { target, options, spill_folder, .. }: &Sink,
    ) -> Result<Self, QueryError> {
        let file = Shared(Arc::new(Mutex::new(file)));
        let Layout { header, contigs, listed, encoder, .. } = &*layout;
        let [columns] = Vec::from_iter(Note::Columns.all(header)).try_into().unwrap_or_default();
        let header = &if target.takes_notes() { header.into() } else { without_notes(header) };
        let has_index = target.can_have_index() && options.index != Some(false);
        let writer = if let (Some(format), Encoder::Features(encoder, _)) = (target.big, encoder) {
            let own = columns.into_iter().skip_while(|name| name.is_empty()).map(str::to_owned);
            let names: Vec<_> = own.chain(encoder.layout.added.clone()).collect();
            let lines = (encoder.format, names.as_slice());
            let big = BigFile { format, lines, contigs, directory: spill_folder };
            Writer::Big(Box::new(BigWriter::new(file.clone(), big).map_err(failed)?))
        } else if !matches!(encoder, Encoder::Alignments(_)) {
            let format = target.kind.and_then(|kind| kind.format.indexed());
            let (contigs, used, has_program) = (Some(contigs), used.clone(), options.has_program);
            let lines = LineFile { format, header, contigs, listed, used, samples, has_program, has_index };
            Writer::Lines(Box::new(
                LineWriter::new(file.clone(), lines)
                    .map_err(failed)?
                    .keeping_packed_lines(target.takes_notes()),
            ))
        } else {
            let form = match target.ending.as_str() {
                "bam" => AlignmentForm::Bam,
                "cram" => AlignmentForm::Cram(options.cram.clone()),
                _ => AlignmentForm::Sam,
            };
            let (contigs, tags) = (contigs.clone(), options.tags.clone());
            let reads = AlignmentFile { form, header, contigs, listed, tags, has_index };
            Writer::Reads(Box::new(AlignmentWriter::new(file.clone(), reads).map_err(failed)?))
        };
        Ok(Self { file, writer, layout: Some(layout) })
    }

    /// Writes rows; returns the number of records.
    pub(super) fn write(&mut self, piece: &Piece) -> Result<u64, QueryError> {
        match (&mut self.writer, piece, &self.layout) {
            (Writer::Rows(writer), Piece::Rows(batch), _) => {
                let before = writer.skipped_rows();
                writer.write(batch).map_err(failed)?;
                Ok(batch.num_rows() as u64 - (writer.skipped_rows() - before))
            }
            (Writer::Reads(writer), Piece::Reads(records), _) => {
                records.iter().try_for_each(|record| writer.write(&record)).map_err(failed)?;
                Ok(records.len() as u64)
            }
            (Writer::Lines(writer), Piece::Lines(lines), Some(layout)) => {
                for line in lines.iter() {
                    let contig = line.contig.and_then(|id| Some((id, &*layout.contigs.get(id)?.name)));
                    let interval = contig.map(|(id, name)| (id, name, line.start, line.end));
                    writer.write(line.text, interval).map_err(failed)?;
                }
                Ok(lines.len() as u64)
            }
            (Writer::Big(writer), Piece::Lines(lines), _) => {
                lines.iter().try_for_each(|line| writer.write(&line)).map_err(failed)?;
                Ok(lines.len() as u64)
            }
            _ => Err(QueryError::invalid("the rows are not in the form of their file")),
        }
    }

    /// Ends the format; returns the step that gives the file its name, and its index if that is `wanted` or possible.
    pub(super) fn end(
        self,
        wanted: Option<bool>,
    ) -> Result<impl FnOnce() -> Result<(), QueryError>, QueryError> {
        let index = match self.writer {
            Writer::Rows(writer) => writer.finish().map(|()| None).map_err(failed)?,
            Writer::Reads(writer) => writer.finish().map_err(failed)?,
            Writer::Lines(writer) => writer.finish(b"").map_err(failed)?,
            Writer::Big(writer) => writer.finish().map(|()| None).map_err(failed)?,
        };
        let file = Arc::into_inner(self.file.0).map(Mutex::into_inner);
        let file = file.ok_or_else(|| QueryError::invalid("the file is still being written"))?;
        Ok(move || finish(file, index, wanted))
    }
}

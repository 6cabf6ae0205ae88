//! One file with the rows of a query: rows of any columns, alignments, or the lines of variants or features.

use std::{
    io::{self, Write},
    sync::Arc,
};

use arrow::{array::RecordBatch, datatypes::SchemaRef};
use genomdb_formats::{
    AlignmentFile, AlignmentForm, AlignmentWriter, BigFile, BigWriter, LineFile, LineWriter, SidecarFile,
    UsedNames,
};
use genomdb_genome::notes::{Note, without_notes};
use genomdb_genome::{Lines, alignment::Records};
use parking_lot::Mutex;

use super::{
    failed, finish,
    indexed_bed::IndexedBed,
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
struct Shared<W = ResultFile>(Arc<Mutex<W>>);

impl<W> Shared<W> {
    fn new(file: W) -> Self {
        Self(Arc::new(Mutex::new(file)))
    }

    fn into_inner(self) -> Result<W, QueryError> {
        Arc::into_inner(self.0)
            .map(Mutex::into_inner)
            .ok_or_else(|| QueryError::invalid("the file is still being written"))
    }
}

impl<W> Clone for Shared<W> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<W: Write> Write for Shared<W> {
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
    /// With the index of a BED, through which its lines pass.
    Rows(Box<dyn ResultWriter>, Option<Shared<IndexedBed<Shared>>>),
    Reads(Box<AlignmentWriter<Shared>>),
    Lines(Box<LineWriter<Shared>>),
    Big(Box<BigWriter<Shared>>),
}

/// A file to which rows are added.
pub(super) struct OpenFile {
    file: Shared,
    writer: Writer,
    /// The file of the second mates, if this one has the first mates of pairs.
    mates: Option<Box<Self>>,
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
        let file = Shared::new(file);
        let dialect = &options.dialect;
        let has_index = format == ResultFormat::Bed && !target.is_bedpe() && target.has_index(options);
        let index =
            has_index.then(|| IndexedBed::new(file.clone()).map(Shared::new)).transpose().map_err(failed)?;
        let writer = match *dialect == Dialect::default() {
            true if let Some(index) = &index => format.writer(schema, index.clone()),
            _ if target.analysis == Some(AnalysisFile::Report) => {
                ReportWriter::new(&schema, file.clone()).map(|own| Box::new(own) as _)
            }
            true => format.writer(schema, file.clone()),
            false => output::writer_of_dialect((format, dialect), &schema, file.clone())
                .ok_or_else(not_delimited)?,
        };
        let writer = Writer::Rows(writer.map_err(failed)?, index);
        Ok(Self { file, writer, mates: None, layout: None })
    }

    /// Makes this the file of the first mates of pairs.
    pub(super) fn with_mates(self, second: Self) -> Self {
        Self { mates: Some(Box::new(second)), ..self }
    }

    /// Begins a file of records, which has only some `samples` of its layout if these are given.
    pub(super) fn of_records(
        file: ResultFile,
        (layout, used, samples): (Arc<Layout>, &UsedNames, Option<Vec<usize>>),
        Sink { target, options, spill_folder, .. }: &Sink,
    ) -> Result<Self, QueryError> {
        let file = Shared::new(file);
        let Layout { header, contigs, listed, encoder, .. } = &*layout;
        let [columns] = Vec::from_iter(Note::Columns.all(header)).try_into().unwrap_or_default();
        let header = &if target.takes_notes() { header.into() } else { without_notes(header) };
        let has_index = target.has_index(options);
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
        Ok(Self { file, writer, mates: None, layout: Some(layout) })
    }

    /// Writes rows; returns the number of records.
    pub(super) fn write(&mut self, piece: &Piece) -> Result<u64, QueryError> {
        match (&mut self.writer, piece, &self.layout) {
            (Writer::Rows(writer, _), Piece::Rows(pairs), _) if let Some(mates) = &mut self.mates => {
                let [first, second] = output::mates::split(pairs).map_err(failed)?;
                writer.write(&first).map_err(failed)?;
                mates.write(&Piece::Rows(second))
            }
            (Writer::Rows(writer, _), Piece::Rows(batch), _) => {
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
        mut self,
        wanted: Option<bool>,
    ) -> Result<Box<dyn FnOnce() -> Result<(), QueryError>>, QueryError> {
        let (mates, (file, index)) = (self.mates.take(), self.close()?);
        let Some(mates) = mates else { return Ok(Box::new(move || finish(file, index, wanted))) };
        if wanted == Some(true) {
            return Err(QueryError::invalid("the files of mates cannot have an index"));
        }
        let files = [file, mates.close()?.0];
        Ok(Box::new(move || ResultFile::finish_all(files).map_err(failed)))
    }

    /// Ends the format; returns the file and its index.
    fn close(self) -> Result<(ResultFile, Option<SidecarFile>), QueryError> {
        let index = match self.writer {
            Writer::Rows(writer, index) => {
                writer.finish().map_err(failed)?;
                index.map_or(Ok(None), |index| index.into_inner()?.finish().map_err(failed))?
            }
            Writer::Reads(writer) => writer.finish().map_err(failed)?,
            Writer::Lines(writer) => writer.finish(b"").map_err(failed)?,
            Writer::Big(writer) => writer.finish().map(|()| None).map_err(failed)?,
        };
        Ok((self.file.into_inner()?, index))
    }
}

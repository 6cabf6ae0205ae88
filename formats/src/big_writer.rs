//! Writes bigWig and bigBed with bigtools, from the lines of bedGraph and BED.
//!
//! Both formats begin with offsets and a definition of their columns that only all records tell. So the lines are
//! checked and kept in a temporary file, and converted at the end.

mod columns;
mod index;

use std::{
    collections::HashMap,
    fs::{self, File},
    io::{self, BufRead as _, BufReader, BufWriter, Seek as _, Write},
    os::unix::fs::FileExt as _,
    path::{Path, PathBuf},
};

use bigtools::{
    BBIProcessError, BedEntry, BigBedWrite, BigWigWrite, Value, bed::bedparser::BedValueError,
    beddata::BedParserStreamingIterator,
};
use genomdb_genome::{ContigId, Contigs, Line, feature::FeatureFormat};

use crate::{Fault, FormatError};
use columns::Columns;

/// The records of one block of the file.
const BLOCK_RECORDS: u32 = 1024;
/// The offset of the number of standard BED columns in the header.
const STANDARD_COLUMNS_OFFSET: u64 = 34;

/// The binary formats of genome browser tracks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BigFormat {
    /// bigWig: a number for each interval, and no overlaps.
    Wig,
    /// bigBed: features with the columns of BED.
    Bed,
}

/// The file that lines become.
#[derive(Clone, Copy, Debug)]
pub struct BigFile<'a> {
    /// The format of the file.
    pub format: BigFormat,
    /// The format of the lines, and the names of the columns that follow those of this format.
    pub lines: (FeatureFormat, &'a [String]),
    /// The contigs; those with records need their lengths.
    pub contigs: &'a Contigs,
    /// The directory for temporary files.
    pub directory: &'a Path,
}

/// Writes coordinate-sorted lines.
pub struct BigWriter<W> {
    output: W,
    format: BigFormat,
    contigs: Contigs,
    directory: PathBuf,
    lines: BufWriter<File>,
    records: u64,
    /// The lengths of the contigs with records.
    lengths: HashMap<String, u32>,
    /// The contig, start and end of the last record.
    last: Option<(ContigId, i64, i64)>,
    columns: Columns,
    /// The number of records and the largest end of each block.
    blocks: Vec<(u32, u32)>,
}

impl<W: Write> BigWriter<W> {
    /// Prepares to write; the output gets all bytes at the end.
    ///
    /// # Errors
    ///
    /// If no temporary file can be created.
    pub fn new(output: W, BigFile { format, lines, contigs, directory }: BigFile<'_>) -> io::Result<Self> {
        fs::create_dir_all(directory)?;
        Ok(Self {
            output,
            format,
            contigs: contigs.clone(),
            directory: directory.to_owned(),
            lines: BufWriter::new(tempfile::tempfile_in(directory)?),
            records: 0,
            lengths: HashMap::new(),
            last: None,
            columns: Columns::new(lines),
            blocks: Vec::new(),
        })
    }

    /// Adds a record.
    ///
    /// # Errors
    ///
    /// If the format cannot hold the record, or the temporary file cannot be written.
    pub fn write(&mut self, line: &Line<'_>) -> io::Result<()> {
        self.records += 1;
        // Comments may stand before the record.
        let text =
            String::from_utf8_lossy(line.text.rsplit(|byte| *byte == b'\n').next().unwrap_or_default());
        let rest = text.splitn(4, '\t').nth(3);
        let checked = self.add_position(line).and_then(|()| match self.format {
            BigFormat::Wig => value(rest.unwrap_or_default()).map(drop),
            BigFormat::Bed => self.columns.add(rest, line),
        });
        let invalid = |fault| FormatError::record(&"the result".into(), self.records, None, fault);
        checked.map_err(|fault| io::Error::new(io::ErrorKind::InvalidData, invalid(fault)))?;
        writeln!(self.lines, "{text}")
    }

    fn add_position(&mut self, &Line { contig, start, end, .. }: &Line<'_>) -> Result<(), Fault> {
        let known = contig.and_then(|id| Some((id, self.contigs.get(id)?)));
        let (id, contig) = known.ok_or_else(|| Fault::new("chrom", "it is NULL"))?;
        let name = &contig.name;
        let Some(length) = contig.length.and_then(|length| u32::try_from(length).ok()) else {
            let reason = format!(
                "the length of contig `{name}` is unknown or above 2^32 - 1; REFERENCE names a chrom.sizes or .fai file"
            );
            return Err(Fault::new("chrom", reason));
        };
        let Some(narrow_end) = u32::try_from(end).ok().filter(|end| *end <= length && start < length.into())
        else {
            return Err(Fault::new(
                "end",
                format!("{start}-{end} is beyond contig `{name}` of {length} bases"),
            ));
        };
        // Readers take a record at 0-0 for the end of its block.
        if start == end && (self.format == BigFormat::Wig || end == 0) {
            return Err(Fault::new("end", format!("the interval at {start} is empty")));
        }
        let last = self.last.replace((id, start, end)).filter(|(last, ..)| *last == id);
        match last {
            Some((_, _, before)) if self.format == BigFormat::Wig && start < before => {
                let reason =
                    format!("{name}:{start}-{end} overlaps the interval before, which bigWig forbids");
                return Err(Fault::new("start", reason));
            }
            Some(_) => {}
            None if self.lengths.len() == usize::from(u16::MAX) => {
                return Err(Fault::new("chrom", "more than 65,535 contigs have records"));
            }
            None => _ = self.lengths.insert(name.to_string(), length),
        }
        match self.blocks.last_mut().filter(|(records, _)| last.is_some() && *records < BLOCK_RECORDS) {
            Some((records, end)) => (*records, *end) = (*records + 1, narrow_end.max(*end)),
            None => self.blocks.push((1, narrow_end)),
        }
        Ok(())
    }

    /// Writes the file.
    ///
    /// # Errors
    ///
    /// If there is no record, or a file cannot be written.
    pub fn finish(mut self) -> io::Result<()> {
        if self.records == 0 {
            let reason = "the result is empty, and a bigWig or bigBed needs at least one record";
            return Err(io::Error::new(io::ErrorKind::InvalidData, reason));
        }
        let mut lines = self.lines.into_inner().map_err(io::IntoInnerError::into_error)?;
        lines.rewind()?;
        let mut file = tempfile::tempfile_in(&self.directory)?;
        let (shared, definition) = (file.try_clone()?, self.columns.definition());
        let (format, lengths) = (self.format, self.lengths);
        // bigtools runs a runtime of its own, and panics if one of its temporary files cannot be written.
        let converted =
            std::thread::spawn(move || convert(lines, shared, (format, definition), lengths)).join();
        converted
            .map_err(|_| io::Error::other("the temporary files of the conversion cannot be written"))??;
        if self.format == BigFormat::Bed {
            file.write_all_at(&self.columns.standard().to_le_bytes(), STANDARD_COLUMNS_OFFSET)?;
            index::set_ends(&file, self.blocks.iter().map(|(_, end)| *end))?;
        }
        file.rewind()?;
        io::copy(&mut file, &mut self.output)?;
        self.output.flush()
    }
}

/// Reads the value of a bigWig.
fn value(text: &str) -> Result<f32, Fault> {
    match text.parse::<f32>() {
        Ok(value) if value.is_finite() => Ok(value),
        _ if matches!(text, "" | ".") => Err(Fault::new("score", "it is NULL")),
        _ => Err(Fault::new("score", format!("{text} is not a finite 32-bit number"))),
    }
}

fn convert(
    lines: File,
    file: File,
    (format, definition): (BigFormat, String),
    lengths: HashMap<String, u32>,
) -> io::Result<()> {
    let records = BufReader::new(lines).lines().map(|line| {
        let line = line?;
        let mut fields = line.splitn(4, '\t');
        let mut next = || fields.next().unwrap_or_default();
        let (contig, start, end) = (next().to_owned(), next().parse(), next().parse());
        let (start, end) = (start.map_err(io::Error::other)?, end.map_err(io::Error::other)?);
        io::Result::Ok((contig, BedEntry { start, end, rest: next().to_owned() }))
    });
    let runtime = tokio::runtime::Builder::new_multi_thread().build()?;
    let written = match format {
        BigFormat::Wig => {
            let values = records.map(|record| {
                let (contig, BedEntry { start, end, rest }) = record?;
                io::Result::Ok((contig, Value { start, end, value: rest.parse().map_err(io::Error::other)? }))
            });
            BigWigWrite::new(file, lengths)
                .write(BedParserStreamingIterator::wrap_iter(values, true), runtime)
        }
        BigFormat::Bed => {
            let mut writer = BigBedWrite::new(file, lengths);
            (writer.autosql, writer.options.items_per_slot) = (Some(definition), BLOCK_RECORDS);
            writer.write(BedParserStreamingIterator::wrap_iter(records, true), runtime)
        }
    };
    written.map_err(|error| match error {
        BBIProcessError::IoError(error) | BBIProcessError::SourceError(BedValueError::IoError(error)) => {
            error
        }
        error => io::Error::new(io::ErrorKind::InvalidData, error.to_string()),
    })
}

#[cfg(test)]
mod tests;

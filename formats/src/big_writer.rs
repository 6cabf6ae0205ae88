//! Writes bigWig and bigBed from the lines of bedGraph and BED (Kent et al. 2010, supplementary tables).
//!
//! Both formats begin with offsets that only all records tell, so their parts wait in temporary files.

mod blocks;
mod columns;
mod tree;
mod zoom;

use std::{
    fs,
    io::{self, Write},
    path::Path,
};

use genomdb_genome::{Contigs, Line, feature::FeatureFormat};

use crate::{
    Fault, FormatError,
    features::big::{BED_MAGIC, WIG_MAGIC},
};
use blocks::{Blocks, Span};
use columns::Columns;
use zoom::Signal;

const VERSION: u16 = 4;
const HEADER_BYTES: usize = 64;
const ZOOM_HEADER_BYTES: usize = 24;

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
    /// The number in the file and the length of each contig; the file lists those that have a length.
    listed: Vec<Option<(u32, u32)>>,
    records: u64,
    last: Option<Span>,
    columns: Columns,
    data: Blocks,
    signal: Signal,
}

impl<W: Write> BigWriter<W> {
    /// Prepares to write; the output gets all bytes at the end.
    ///
    /// # Errors
    ///
    /// If no temporary file can be created.
    pub fn new(output: W, BigFile { format, lines, contigs, directory }: BigFile<'_>) -> io::Result<Self> {
        fs::create_dir_all(directory)?;
        let mut numbers = 0..;
        let lengths = contigs.iter().map(|contig| u32::try_from(contig.length?).ok());
        Ok(Self {
            output,
            format,
            contigs: contigs.clone(),
            listed: lengths.map(|length| length.and_then(|length| Some((numbers.next()?, length)))).collect(),
            records: 0,
            last: None,
            columns: Columns::new(lines),
            data: Blocks::new(directory, format == BigFormat::Wig)?,
            signal: Signal::new(directory)?,
        })
    }

    /// Adds a record.
    ///
    /// # Errors
    ///
    /// If the format cannot hold the record, or a temporary file cannot be written.
    pub fn write(&mut self, line: &Line<'_>) -> io::Result<()> {
        self.records += 1;
        let number = self.records;
        let invalid = |fault| {
            io::Error::new(
                io::ErrorKind::InvalidData,
                FormatError::record(&"the result".into(), number, None, fault),
            )
        };
        let span = self.span(line).map_err(invalid)?;
        // Comments may appear before the record.
        let text =
            String::from_utf8_lossy(line.text.rsplit(|byte| *byte == b'\n').next().unwrap_or_default());
        let rest = text.splitn(4, '\t').nth(3);
        let [contig, start, end] = [span.contig, span.start, span.end].map(u32::to_le_bytes);
        match self.format {
            BigFormat::Wig => {
                let value = value(rest.unwrap_or_default()).map_err(invalid)?;
                self.signal.add_value(span, value)?;
                self.data.push(span, &[&start, &end, &value.to_le_bytes()])
            }
            BigFormat::Bed => {
                self.columns.add(rest, line).map_err(invalid)?;
                self.signal.add_feature(span)?;
                self.data.push(span, &[&contig, &start, &end, rest.unwrap_or_default().as_bytes(), &[0]])
            }
        }
    }

    /// Returns the position of the next record.
    fn span(&mut self, &Line { contig, start, end, .. }: &Line<'_>) -> Result<Span, Fault> {
        let known =
            contig.and_then(|id| Some((&self.contigs.get(id)?.name, *self.listed.get(id.0 as usize)?)));
        let (name, listed) = known.ok_or_else(|| Fault::new("chrom", "it is NULL"))?;
        let Some((contig, length)) = listed else {
            let reason = format!(
                "the length of contig `{name}` is unknown or above 2^32 - 1; REFERENCE names a chrom.sizes or .fai file"
            );
            return Err(Fault::new("chrom", reason));
        };
        let narrow = |position: i64| u32::try_from(position).ok().filter(|position| *position <= length);
        let Some((start, end)) = narrow(start).zip(narrow(end)) else {
            return Err(Fault::new(
                "end",
                format!("{start}-{end} is beyond contig `{name}` of {length} bases"),
            ));
        };
        // Readers take a record at 0-0 for the end of its block.
        if start == end && (self.format == BigFormat::Wig || end == 0) {
            return Err(Fault::new("end", format!("the interval at {start} is empty")));
        }
        let span = Span { contig, start, end };
        let reason = match self.last.replace(span) {
            Some(last) if (contig, start) < (last.contig, last.start) => "is out of order",
            Some(last) if self.format == BigFormat::Wig && (contig, start) < (last.contig, last.end) => {
                "overlaps the interval before, which bigWig forbids"
            }
            _ => return Ok(span),
        };
        Err(Fault::new("start", format!("{name}:{start}-{end} {reason}")))
    }

    /// Writes the file.
    ///
    /// # Errors
    ///
    /// If the output or a temporary file cannot be written.
    pub fn finish(mut self) -> io::Result<()> {
        self.data.end_block()?;
        let (summary, levels) = self.signal.finish(self.records)?;
        let (magic, definition, count) = match self.format {
            BigFormat::Wig => (WIG_MAGIC, String::new(), self.data.blocks()),
            BigFormat::Bed => (BED_MAGIC, self.columns.definition() + "\0", self.records),
        };
        let definition_offset = HEADER_BYTES + levels.len() * ZOOM_HEADER_BYTES;
        let summary_offset = definition_offset + definition.len();
        let contigs_offset = (summary_offset + summary.len()) as u64;
        let contigs = self.contigs.iter().zip(&self.listed);
        let contigs = contigs.filter_map(|(contig, listed)| Some((contig.name.as_bytes(), (*listed)?)));
        let contigs = tree::contig_tree(contigs.collect(), contigs_offset);
        let data_offset = contigs_offset + contigs.len() as u64;
        let data = self.data.laid_out(count.to_le_bytes().to_vec(), data_offset);
        let (mut zoom_headers, mut parts) = (Vec::new(), Vec::new());
        let mut offset = data.end();
        for (bases, blocks) in levels {
            let count = u32::try_from(blocks.records()).unwrap_or(u32::MAX);
            let part = blocks.laid_out(count.to_le_bytes().to_vec(), offset);
            zoom_headers.extend([u64::from(bases), offset, part.index_offset].map(u64::to_le_bytes).concat());
            offset = part.end();
            parts.push(part);
        }
        let block_bytes = parts.iter().map(|part| part.block_bytes).fold(data.block_bytes, u32::max);
        let (columns, standard) = if definition.is_empty() { (0, 0) } else { self.columns.counts() };
        let header: [&[u8]; 14] = [
            magic,
            &VERSION.to_le_bytes(),
            &(parts.len() as u16).to_le_bytes(),
            &[contigs_offset, data_offset, data.index_offset].map(u64::to_le_bytes).concat(),
            &columns.to_le_bytes(),
            &standard.to_le_bytes(),
            &(if definition.is_empty() { 0 } else { definition_offset as u64 }).to_le_bytes(),
            &(summary_offset as u64).to_le_bytes(),
            &block_bytes.to_le_bytes(),
            // The offset of the header's extension, which this file lacks.
            &[0; 8],
            &zoom_headers,
            definition.as_bytes(),
            &summary,
            &contigs,
        ];
        self.output.write_all(&header.concat())?;
        std::iter::once(data).chain(parts).try_for_each(|part| part.write(&mut self.output))?;
        self.output.write_all(magic)?;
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

#[cfg(test)]
mod tests;

//! Rows as the lines of BED and its relatives, GFF3, GTF, an interval list or PAF.

mod attributes;
mod genes;

use std::collections::HashMap;

use arrow_array::{Array as _, Int64Array, RecordBatch};
use genomdb_genome::{
    ContigId, Line, Lines,
    feature::{FeatureColumns, FeatureFormat, blocks},
};

use super::{Loaded, RecordFormat, RowLayout, Strings, Values, needed_integers, row_error};
use crate::{
    Fault, FormatError,
    features::{columns, is_feature, put_line},
};
use attributes::{Attributes, Pairs};
pub use genes::Genes;

/// The columns that are one field each.
const FIELDS: [&str; 6] = ["name", "score", "strand", "type", "feature_source", "phase"];

/// Encodes rows as the lines of one file.
#[derive(Debug)]
pub struct FeatureEncoder {
    /// The rows and the contigs.
    pub layout: RowLayout,
    /// The format of the file. In BED and its relatives, a row keeps the columns of its source's format.
    pub format: FeatureFormat,
    /// The format of each source.
    pub sources: HashMap<String, FeatureFormat>,
    /// How many of the BED columns `name`, `score` and `strand` every line has at least.
    pub bed_columns: usize,
}

impl FeatureEncoder {
    /// Encodes a batch, whose first row has this `number` among all.
    ///
    /// # Errors
    ///
    /// If the format cannot hold a value; the error names the row and the field.
    pub fn encode(&self, batch: &RecordBatch, number: u64) -> Result<Lines, FormatError> {
        self.encode_with(batch, number, &Genes::default())
    }

    /// As [`FeatureEncoder::encode`], with the genes of all rows, by which GFF3 and GTF are converted.
    ///
    /// # Errors
    ///
    /// As [`FeatureEncoder::encode`].
    pub fn encode_with(&self, batch: &RecordBatch, number: u64, genes: &Genes) -> Result<Lines, FormatError> {
        let rows = Rows::new(self, batch).map_err(|fault| row_error(number, None, fault))?;
        let (mut lines, mut text) = (Lines::default(), Vec::new());
        for (row, number) in (0..batch.num_rows()).zip(number..) {
            text.clear();
            rows.add_lines((row, number), genes, &mut text, &mut lines)
                .map_err(|fault| row_error(number, None, fault))?;
        }
        Ok(lines)
    }
}

/// The line that a row was loaded from.
#[derive(Clone, Copy)]
struct Spelled<'a> {
    format: FeatureFormat,
    comments: &'a [u8],
    record: &'a [u8],
}

/// The values of a row other than its position.
struct Feature {
    fields: [Vec<u8>; 6],
    attributes: Pairs,
    /// The attributes of its line, also as text, and the number of BED columns that the line has before them.
    spelled: (Pairs, Vec<u8>, usize),
}

/// The columns of one batch.
struct Rows<'a> {
    encoder: &'a FeatureEncoder,
    /// Whether a row says no more and no less than its line.
    are_unchanged: bool,
    /// Whether the intervals may differ from the loaded ones.
    has_new_intervals: bool,
    loaded: Loaded,
    contigs: Strings,
    interval: [Int64Array; 2],
    fields: Vec<Values>,
    attributes: Attributes,
}

impl<'a> Rows<'a> {
    fn new(encoder: &'a FeatureEncoder, batch: &RecordBatch) -> Result<Self, Fault> {
        let layout = &encoder.layout;
        let [start, end] = ["start", "end"].map(|name| needed_integers(batch, name));
        let mut columns = RecordFormat::Features(FeatureFormat::Bed).needed().iter().chain(&FIELDS);
        Ok(Self {
            encoder,
            are_unchanged: layout.added.is_empty() && columns.all(|name| layout.unchanged.contains(*name)),
            has_new_intervals: ["start", "end"].iter().any(|name| !layout.unchanged.contains(*name)),
            loaded: Loaded::new(batch)?,
            contigs: Strings::new(batch, "chrom")?,
            interval: [start?, end?],
            fields: FIELDS.iter().map(|name| layout.values(batch, name)).collect::<Result<_, _>>()?,
            attributes: Attributes::new(layout, batch)?,
        })
    }

    fn spelled(&self, row: usize) -> Option<Spelled<'_>> {
        let (format, whole) =
            (*self.loaded.for_source(row, &self.encoder.sources)?, self.loaded.lines.get(row)?.as_bytes());
        let (comments, record) = whole.split_at(memchr::memrchr(b'\n', whole).map_or(0, |end| end + 1));
        Some(Spelled { format, comments, record })
    }

    /// Adds the line of a row. In GTF it has one for each parent, and in GFF3 parents that no row has may precede it.
    fn add_lines(
        &self,
        (row, number): (usize, u64),
        genes: &Genes,
        out: &mut Vec<u8>,
        lines: &mut Lines,
    ) -> Result<(), Fault> {
        let source = self.loaded.for_source(row, &self.encoder.sources).copied();
        let format = source
            .filter(|source| source.is_bed() && self.encoder.format.is_bed())
            .unwrap_or(self.encoder.format);
        let spelled = self.spelled(row);
        let (record, own) =
            (spelled.map_or(&[][..], |line| line.record), spelled.filter(|line| line.format == format));
        let spelled_contig = crate::features::contig(source.unwrap_or(format), record);
        let (contig, name, interval) = self.interval(row, format, spelled_contig)?;
        let mut comments = own.map_or(&[][..], |line| line.comments);
        out.extend_from_slice(comments);
        let mut push = |(start, end), out: &mut Vec<u8>| {
            if !is_feature(format, out.get(std::mem::take(&mut comments).len()..).unwrap_or_default()) {
                return Err(Fault::new("chrom", "a line that begins with this value is read as a comment"));
            }
            lines.push(&Line { contig, start, end, text: out });
            out.clear();
            Ok(())
        };
        let renamed = || {
            record
                .strip_prefix(spelled_contig)
                .filter(|_| format != FeatureFormat::Paf)
                .map(|rest| [name, rest])
        };
        let unchanged = if spelled_contig == name { Some([record, b""]) } else { renamed() };
        if let Some(parts) = unchanged.filter(|_| own.is_some() && self.are_unchanged) {
            parts.iter().for_each(|part| out.extend_from_slice(part));
            return push(interval, out);
        }
        let feature = self.feature(row, format)?;
        if self.has_new_intervals
            && format.is_bed()
            && let Some((_, end)) = blocks(&feature.attributes, interval.0).and_then(|mut own| own.pop())
            && end != interval.1
        {
            let reason = format!(
                "its blocks end at {end}, and the feature at {}; select the rows without `attributes`",
                interval.1
            );
            return Err(Fault::new("attributes", reason));
        }
        let features = match own.is_none() && format.is_gff() {
            true => genes.converted(
                feature,
                (source, format, number),
                (self.contigs.get(row).unwrap_or_default(), interval),
            )?,
            false => vec![(feature, interval)],
        };
        features.into_iter().try_for_each(|(feature, interval)| {
            self.put(row, (format, name, interval), (feature, own.is_some()), out)?;
            push(interval, out)
        })
    }

    /// Returns the contig of a row, its name in the file, and the interval.
    #[expect(clippy::type_complexity, reason = "the three parts of a line's position")]
    fn interval<'s>(
        &'s self,
        row: usize,
        format: FeatureFormat,
        spelled: &'s [u8],
    ) -> Result<(Option<ContigId>, &'s [u8], (i64, i64)), Fault> {
        let chrom = self.contigs.get(row);
        match (format, chrom) {
            (FeatureFormat::Bedpe, None) => return Ok((None, b".", (-1, -1))),
            (FeatureFormat::Paf, None) => return Ok((None, b"*", (0, 0))),
            _ => {}
        }
        let (contig, name) = self.encoder.layout.contig(chrom, spelled)?;
        match self.interval.each_ref().map(|column| column.is_valid(row).then(|| column.value(row))) {
            [None, _] => Err(Fault::new("start", "it is NULL")),
            [_, None] => Err(Fault::new("end", "it is NULL")),
            [Some(start), _] if start < 0 => Err(Fault::new("start", format!("{start} is negative"))),
            [Some(start), Some(end)] if end < start => {
                Err(Fault::new("end", format!("{end} is less than the start, {start}")))
            }
            [Some(start), Some(end)] => Ok((Some(contig), name, (start, end))),
        }
    }

    fn feature(&self, row: usize, format: FeatureFormat) -> Result<Feature, Fault> {
        let spelled = self.spelled(row).filter(|line| !line.record.is_empty());
        let spelled = spelled.map(|line| {
            (line.format, columns(line.format, &Line { contig: None, start: 0, end: 0, text: line.record }))
        });
        let old = spelled.as_ref().map(|(_, strings)| strings.all()).unwrap_or_default();
        let mut fields: [Vec<u8>; 6] = Default::default();
        for ((name, values), (field, old)) in FIELDS.iter().zip(&self.fields).zip(fields.iter_mut().zip(old))
        {
            let old = Some(old).filter(|old| !old.is_empty());
            values.put(row, old, field).map_err(|reason| Fault::new(*name, reason))?;
        }
        let (mut of_line, [.., text, _]) = (Pairs::new(), old);
        if let Some((source, _)) = spelled.as_ref().filter(|_| text != b".") {
            source.attributes(&String::from_utf8_lossy(text), |key, value| {
                of_line.push((key.into(), value.into()))
            });
        }
        let attributes = self.attributes.pairs(row, format, &fields[0], &of_line);
        Ok(Feature { fields, attributes, spelled: (of_line, text.to_vec(), bed_columns(&old, b"")) })
    }

    /// Appends the line of a feature, which may be in the format of its own line.
    fn put(
        &self,
        row: usize,
        (format, contig, interval): (FeatureFormat, &[u8], (i64, i64)),
        (feature, is_own_format): (Feature, bool),
        out: &mut Vec<u8>,
    ) -> Result<(), Fault> {
        let Feature { mut fields, attributes, spelled: (of_line, text, columns) } = feature;
        let attributes = attributes::text(&attributes, format, (&of_line, is_own_format.then_some(&text)))?;
        if matches!(format, FeatureFormat::Bed) && attributes.is_empty() {
            let kept = self
                .encoder
                .bed_columns
                .max(bed_columns(&fields.each_ref().map(Vec::as_slice), b"."))
                .max(columns);
            fields.iter_mut().skip(kept).for_each(Vec::clear);
        }
        if let (FeatureFormat::IntervalList, [_, _, strand, ..]) = (format, &mut fields)
            && strand != b"-"
        {
            *strand = b"+".to_vec();
        }
        let [name, score, strand, kind, source, phase] = &fields;
        let strings = FeatureColumns {
            name,
            score,
            strand,
            kind,
            source,
            phase,
            attributes: attributes.into(),
            line: b"",
        };
        put_line(format, contig, interval, &strings, out);
        if format.is_bed() {
            self.attributes.put_columns(row, out)?;
        }
        Ok(())
    }
}

/// Returns the number of the columns `name`, `score` and `strand` up to the last that is not `absent`.
fn bed_columns(strings: &[&[u8]], absent: &[u8]) -> usize {
    strings.iter().take(3).rposition(|text| *text != absent).map_or(0, |last| last + 1)
}

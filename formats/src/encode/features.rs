//! Rows as the lines of BED and its relatives, GFF3, GTF, an interval list or PAF.

mod attributes;

use std::collections::HashMap;

use arrow_array::{Array as _, Int64Array, RecordBatch};
use genomdb_genome::{
    ContigId, Line, Lines,
    feature::{FeatureFormat, FeatureTexts},
};

use super::{Loaded, RecordFormat, RowLayout, Strings, Values, lines_of, needed_integers, of_row};
use crate::{
    Fault, FormatError,
    features::{is_feature, put_line, texts},
};
use attributes::Attributes;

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
        let rows = Rows::of(self, batch).map_err(|fault| of_row(number, None, fault))?;
        lines_of(batch, number, |row, text| rows.line(row, text))
    }
}

/// The columns of one batch.
struct Rows<'a> {
    encoder: &'a FeatureEncoder,
    /// Whether a row says no more and no less than its line.
    are_unchanged: bool,
    loaded: Loaded,
    contigs: Strings,
    interval: [Int64Array; 2],
    fields: Vec<Values>,
    attributes: Attributes,
}

impl<'a> Rows<'a> {
    fn of(encoder: &'a FeatureEncoder, batch: &RecordBatch) -> Result<Self, Fault> {
        let layout = &encoder.layout;
        let [start, end] = ["start", "end"].map(|name| needed_integers(batch, name));
        let mut columns = RecordFormat::Features(FeatureFormat::Bed).needed().iter().chain(&FIELDS);
        Ok(Self {
            encoder,
            are_unchanged: layout.added.is_empty() && columns.all(|name| layout.unchanged.contains(*name)),
            loaded: Loaded::of(batch)?,
            contigs: Strings::of(batch, "chrom")?,
            interval: [start?, end?],
            fields: FIELDS.iter().map(|name| layout.values(batch, name)).collect::<Result<_, _>>()?,
            attributes: Attributes::of(layout, batch)?,
        })
    }

    fn line<'t>(&self, row: usize, out: &'t mut Vec<u8>) -> Result<Line<'t>, Fault> {
        let source = self.loaded.of_source(row, &self.encoder.sources).copied();
        let format = source.filter(|source| source.is_bed() && self.encoder.format.is_bed());
        let format = format.unwrap_or(self.encoder.format);
        let line = self.loaded.lines.get(row).filter(|_| source.is_some()).map(str::as_bytes);
        let whole = line.unwrap_or_default();
        let (comments, record) = whole.split_at(memchr::memrchr(b'\n', whole).map_or(0, |end| end + 1));
        let spelled_contig = crate::features::contig(source.unwrap_or(format), record);
        let (contig, name, interval) = self.interval(row, format, spelled_contig)?;
        let is_in_own_format = line.is_some() && source == Some(format);
        out.extend_from_slice(if is_in_own_format { comments } else { b"" });
        let record_start = out.len();
        let is_unchanged = is_in_own_format && self.are_unchanged;
        let after_contig = record.strip_prefix(spelled_contig).filter(|_| format != FeatureFormat::Paf);
        if is_unchanged && spelled_contig == name {
            out.extend_from_slice(record);
        } else if let Some(rest) = after_contig.filter(|_| is_unchanged) {
            out.extend_from_slice(name);
            out.extend_from_slice(rest);
        } else {
            let line = Line { contig, start: interval.0, end: interval.1, text: record };
            let spelled = source.filter(|_| !record.is_empty()).map(|source| (source, texts(source, &line)));
            self.put(row, (format, name, interval), spelled.as_ref(), out)?;
        }
        if !is_feature(format, out.get(record_start..).unwrap_or_default()) {
            return Err(Fault::new("chrom", "a line that begins with this value is read as a comment"));
        }
        Ok(Line { contig, start: interval.0, end: interval.1, text: out })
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

    /// Appends the line of a row's values.
    fn put(
        &self,
        row: usize,
        (format, contig, interval): (FeatureFormat, &[u8], (i64, i64)),
        spelled: Option<&(FeatureFormat, FeatureTexts<'_>)>,
        out: &mut Vec<u8>,
    ) -> Result<(), Fault> {
        let old = spelled.map(|(_, texts)| texts.all()).unwrap_or_default();
        let mut fields: [Vec<u8>; 6] = Default::default();
        for ((name, values), (field, old)) in FIELDS.iter().zip(&self.fields).zip(fields.iter_mut().zip(old))
        {
            let old = Some(old).filter(|old| !old.is_empty());
            values.put(row, old, field).map_err(|reason| Fault::new(*name, reason))?;
        }
        let [name, _, _, kind, ..] = &fields;
        let of_line = spelled.map(|(source, texts)| (*source, &*texts.attributes));
        let attributes = self.attributes.text(row, format, (name, kind), of_line)?;
        if matches!(format, FeatureFormat::Bed) && attributes.is_empty() {
            let count = |texts: &[&[u8]], absent: &[u8]| {
                texts.iter().take(3).rposition(|text| *text != absent).map_or(0, |last| last + 1)
            };
            let filled = count(&fields.each_ref().map(Vec::as_slice), b".");
            let kept = self.encoder.bed_columns.max(filled).max(count(&old, b""));
            fields.iter_mut().skip(kept).for_each(Vec::clear);
        }
        if let (FeatureFormat::IntervalList, [_, _, strand, ..]) = (format, &mut fields)
            && strand != b"-"
        {
            *strand = b"+".to_vec();
        }
        let [name, score, strand, kind, source, phase] = &fields;
        let texts = FeatureTexts {
            name,
            score,
            strand,
            kind,
            source,
            phase,
            attributes: attributes.into(),
            line: b"",
        };
        put_line(format, contig, interval, &texts, out);
        if format.is_bed() {
            self.attributes.put_columns(row, out)?;
        }
        Ok(())
    }
}

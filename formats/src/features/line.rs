//! One line of features: its position, its other columns, and the same line again.

use std::borrow::Cow;

use genomdb_genome::{
    Line,
    feature::{FeatureColumns, FeatureFormat},
};
use genomdb_kernels::find;

use crate::{Fault, error::printable, warning::Warnings};

/// The index of the column of PAF that names the target.
const PAF_TARGET: usize = 5;

/// The position of a feature.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct FeatureLocus<'a> {
    /// The contig; `None` for the end of a BEDPE pair that has none, and for an unmapped query of PAF.
    pub(super) contig: Option<&'a [u8]>,
    pub(super) start: i64,
    pub(super) end: i64,
}

/// The columns of a line: divided by tabs, or by blanks if it has no tab.
pub(super) struct Fields<'a> {
    /// The part of the line after the columns that were given out.
    rest: Option<&'a [u8]>,
    has_tabs: bool,
}

impl<'a> Fields<'a> {
    #[inline]
    pub(super) fn new(line: &'a [u8]) -> Self {
        Self { rest: Some(line), has_tabs: find(line, b'\t').is_some() }
    }
}

impl<'a> Iterator for Fields<'a> {
    type Item = &'a [u8];

    #[inline]
    fn next(&mut self) -> Option<&'a [u8]> {
        let (mut rest, mut divider) = (self.rest?, b'\t');
        if !self.has_tabs {
            // Several blanks divide as one does.
            let start = rest.iter().position(|byte| *byte != b' ');
            (rest, divider) = (rest.get(start?..)?, b' ');
        }
        let end = find(rest, divider).unwrap_or(rest.len());
        self.rest = rest.get(end + 1..);
        rest.get(..end)
    }
}

/// Returns the name of a line's contig.
pub(crate) fn contig(format: FeatureFormat, line: &[u8]) -> &[u8] {
    Fields::new(line).nth(if format == FeatureFormat::Paf { PAF_TARGET } else { 0 }).unwrap_or_default()
}

/// Reads the position of a line.
pub(super) fn locus<'a>(
    format: FeatureFormat,
    line: &'a [u8],
    warnings: &mut Warnings,
) -> Result<FeatureLocus<'a>, Fault> {
    let fields = Fields::new(line);
    if !fields.has_tabs {
        let blanks = || Fault::new("columns", "spaces separate them, not tabs");
        warnings.forgive("columns divided by blanks", blanks)?;
    }
    if !line.is_ascii() && std::str::from_utf8(line).is_err() {
        let foreign = || Fault::new("text", "it is not UTF-8, and `\u{fffd}` replaces the invalid bytes");
        warnings.forgive("text that is not UTF-8", foreign)?;
    }
    let mut fields = fields.skip(if format == FeatureFormat::Paf { PAF_TARGET } else { 0 });
    let contig = fields.next().filter(|name| !name.is_empty());
    let contig = contig.ok_or_else(|| Fault::new("chrom", "it is empty"))?;
    let start = match format {
        FeatureFormat::ChromSizes => 0,
        // Source and type, or the length of the target, come first.
        FeatureFormat::Gff3 | FeatureFormat::Gtf => position("start", fields.nth(2), warnings)?,
        FeatureFormat::Paf => position("start", fields.nth(1), warnings)?,
        _ => position("start", fields.next(), warnings)?,
    };
    let end = position("end", fields.next(), warnings)?;
    let score = match format {
        FeatureFormat::Bed => fields.nth(1),
        FeatureFormat::Gff3 | FeatureFormat::Gtf => fields.next(),
        FeatureFormat::Paf => {
            Some(fields.nth(2).ok_or_else(|| Fault::new("columns", "PAF has at least 12"))?)
        }
        _ => None,
    };
    if let Some(score) = score.filter(|score| !is_score(score)) {
        let wrong =
            || Fault::new("score", format!("`{}` is not a valid number, and read as NULL", printable(score)));
        warnings.forgive("score", wrong)?;
    }
    if matches!((format, contig), (FeatureFormat::Bedpe, b".") | (FeatureFormat::Paf, b"*")) {
        return Ok(FeatureLocus { contig: None, start: -1, end: 0 });
    }
    let first = i64::from(format.is_gff() || format == FeatureFormat::IntervalList);
    if start < first {
        return Err(Fault::new("start", format!("{start} is less than {first}")));
    }
    let start = start - first;
    if end < start {
        return Err(Fault::new(
            "end",
            format!("the feature ends at {end}, before its start at {}", start + first),
        ));
    }
    Ok(FeatureLocus { contig: Some(contig), start, end })
}

fn position(name: &'static str, field: Option<&[u8]>, warnings: &mut Warnings) -> Result<i64, Fault> {
    let field = field.ok_or_else(|| Fault::new(name, "it is missing"))?;
    if (1..19).contains(&field.len())
        && let Some(position) = field
            .iter()
            .try_fold(0, |number, byte| Some(10 * number + i64::from(char::from(*byte).to_digit(10)?)))
    {
        return Ok(position);
    }
    let text = std::str::from_utf8(field.trim_ascii()).unwrap_or_default();
    if let Ok(position) = text.parse() {
        return Ok(position);
    }
    let position = whole(text)
        .ok_or_else(|| Fault::new(name, format!("`{}` is not a valid position", printable(field))))?;
    warnings
        .forgive("a position with an exponent", || Fault::new(name, format!("`{text}` has an exponent")))?;
    Ok(position)
}

/// Reads a whole number that some spreadsheets and awk write as `8e+02`.
pub(super) fn whole(text: &str) -> Option<i64> {
    /// Every whole number up to here is an `f64`.
    const EXACT_MAX: f64 = 9_007_199_254_740_992.0;
    let number =
        text.parse::<f64>().ok().filter(|number| number.fract() == 0.0 && number.abs() <= EXACT_MAX)?;
    #[expect(clippy::cast_possible_truncation, reason = "the number is whole and small enough")]
    text.contains(['e', 'E']).then_some(number as i64)
}

fn is_score(field: &[u8]) -> bool {
    let field = field.trim_ascii();
    matches!(field, b"" | b".") || std::str::from_utf8(field).is_ok_and(|field| field.parse::<f64>().is_ok())
}

/// Returns the columns of a line other than its position.
pub fn columns<'a>(format: FeatureFormat, line: &Line<'a>) -> FeatureColumns<'a> {
    let (record, mut strings) = (record(line), values(format, line));
    let mut again = Vec::with_capacity(record.len());
    let contig = contig(format, record);
    put_line(format, contig, (line.start, line.end), &strings, &mut again);
    // Other names of contigs may have been changed to be readable.
    if again != line.text || !contig.iter().all(u8::is_ascii_graphic) {
        strings.line = line.text;
    }
    strings
}

/// Returns a line without the comments before it.
fn record<'a>(line: &Line<'a>) -> &'a [u8] {
    line.text.split_at(genomdb_kernels::positions(line.text, *b"\n").last().map_or(0, |end| end + 1)).1
}

/// Returns the columns of a line that are columns of its table; they may not be enough to write it again.
pub fn values<'a>(format: FeatureFormat, line: &Line<'a>) -> FeatureColumns<'a> {
    let (record, mut fields) = (record(line), Vec::with_capacity(16));
    fields.extend(Fields::new(record));
    let field = |index: usize| fields.get(index).copied().unwrap_or_default();
    // Blanks around these mean nothing; the line keeps them.
    let word = |index: usize| field(index).trim_ascii();
    let rest = |index: usize| rest(record, &fields, index);
    // Some columns, and all from `rest` on.
    let joined = |some: &[usize], rest: usize| {
        let all = some.iter().copied().chain(rest..fields.len());
        Cow::Owned(all.map(field).collect::<Vec<_>>().join(&b'\t'))
    };
    match format {
        FeatureFormat::Gff3 | FeatureFormat::Gtf => FeatureColumns {
            source: field(1),
            kind: field(2),
            score: word(5),
            strand: word(6),
            phase: word(7),
            attributes: rest(8),
            ..FeatureColumns::default()
        },
        // Numbers in the fourth column of a BED may also be names.
        FeatureFormat::BedGraph => FeatureColumns {
            name: field(3),
            score: word(3),
            attributes: rest(4),
            ..FeatureColumns::default()
        },
        FeatureFormat::Bedpe => FeatureColumns {
            name: field(6),
            score: word(7),
            strand: word(8),
            attributes: joined(&[3, 4, 5, 9], 10),
            ..FeatureColumns::default()
        },
        // The position of a value appears before it, or in another line.
        FeatureFormat::Wiggle => {
            FeatureColumns { score: word(fields.len().saturating_sub(1)), ..FeatureColumns::default() }
        }
        FeatureFormat::IntervalList => FeatureColumns {
            strand: word(3),
            name: word(4),
            attributes: rest(5),
            ..FeatureColumns::default()
        },
        FeatureFormat::Paf => FeatureColumns {
            name: field(0),
            strand: word(4),
            score: word(11),
            attributes: joined(&[1, 2, 3, 6, 9, 10], 12),
            ..FeatureColumns::default()
        },
        FeatureFormat::ChromSizes => FeatureColumns { attributes: rest(2), ..FeatureColumns::default() },
        FeatureFormat::Bed
        | FeatureFormat::NarrowPeak
        | FeatureFormat::BroadPeak
        | FeatureFormat::BedMethyl => FeatureColumns {
            name: field(3),
            score: word(4),
            strand: word(5),
            attributes: rest(6),
            ..FeatureColumns::default()
        },
    }
}

/// Returns the columns from `index` on, with a tab between two of them.
fn rest<'a>(record: &'a [u8], fields: &[&'a [u8]], index: usize) -> Cow<'a, [u8]> {
    if find(record, b'\t').is_some() {
        let start: usize = fields.iter().take(index).map(|field| field.len() + 1).sum();
        return record.get(start..).unwrap_or_default().into();
    }
    fields.get(index..).unwrap_or_default().join(&b'\t').into()
}

fn put_paf(contig: &[u8], (start, end): (i64, i64), strings: &FeatureColumns<'_>, out: &mut Vec<u8>) {
    let mut attributes = strings.attributes.splitn(7, |&byte| byte == b'\t');
    let [length, first, last, target_length, matches, block] =
        std::array::from_fn(|_| attributes.next().unwrap_or_default());
    let contig = if start < 0 { b"*" } else { contig };
    let [start, end] = [start, end].map(|number| number.to_string().into_bytes());
    let FeatureColumns { name, strand, score, .. } = *strings;
    let columns = [length, first, last, strand, contig, target_length, &start, &end, matches, block, score];
    out.extend_from_slice(name);
    for column in columns.into_iter().chain(attributes) {
        out.push(b'\t');
        out.extend_from_slice(column);
    }
}

/// Writes a feature as its file had it, with the comments before it, and without the end of the line.
pub fn put_line(
    format: FeatureFormat,
    contig: &[u8],
    (start, end): (i64, i64),
    strings: &FeatureColumns<'_>,
    out: &mut Vec<u8>,
) {
    if !strings.line.is_empty() {
        return out.extend_from_slice(strings.line);
    }
    let number = |number: i64, out: &mut Vec<u8>| {
        out.push(b'\t');
        out.extend_from_slice(itoa::Buffer::new().format(number).as_bytes());
    };
    let columns = |columns: &[&[u8]], out: &mut Vec<u8>| {
        for column in columns.iter().take_while(|column| !column.is_empty()) {
            out.push(b'\t');
            out.extend_from_slice(column);
        }
    };
    let FeatureColumns { name, score, strand, kind, source, phase, attributes, .. } = strings;
    if !matches!(format, FeatureFormat::Wiggle | FeatureFormat::Paf) {
        out.extend_from_slice(contig);
    }
    match format {
        FeatureFormat::Wiggle => out.extend_from_slice(score),
        FeatureFormat::Gff3 | FeatureFormat::Gtf => {
            columns(&[source, kind], out);
            number(start + 1, out);
            number(end, out);
            columns(&[score, strand, phase, attributes], out);
        }
        FeatureFormat::Bedpe => {
            number(start, out);
            number(end, out);
            let mut second = attributes.split(|&byte| byte == b'\t');
            let index = [second.next(), second.next(), second.next()].map(Option::unwrap_or_default);
            columns(&index, out);
            let strand2 = second.next().unwrap_or_default();
            columns(&[name, score, strand, strand2], out);
            columns(&second.collect::<Vec<_>>(), out);
        }
        FeatureFormat::IntervalList => {
            number(start + 1, out);
            number(end, out);
            columns(&[strand, name, attributes], out);
        }
        FeatureFormat::Paf => put_paf(contig, (start, end), strings, out),
        FeatureFormat::ChromSizes => {
            number(end, out);
            columns(&[attributes], out);
        }
        FeatureFormat::BedGraph => {
            number(start, out);
            number(end, out);
            columns(&[score, attributes], out);
        }
        FeatureFormat::Bed
        | FeatureFormat::NarrowPeak
        | FeatureFormat::BroadPeak
        | FeatureFormat::BedMethyl => {
            number(start, out);
            number(end, out);
            columns(&[name, score, strand, attributes], out);
        }
    }
}

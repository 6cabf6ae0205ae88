//! The delimiter and the layout of a tabular text, which only its rows show.

use std::collections::HashMap;

use super::lines::with_tabs;
use crate::Format;

/// The characters that may separate cells. A semicolon goes before a comma: where it separates, commas begin fractions.
const DELIMITERS: [u8; 4] = *b"\t;,|";

/// The sections of an Illumina sample sheet that list the samples, and Picard's metrics; the first that a file has is
/// read. It ends at the next line with the first character of its title.
const SECTIONS: [&[u8]; 4] = [b"## METRICS CLASS", b"[Data]", b"[BCLConvert_Data]", b"[Cloud_Data]"];

/// The most words of an entry in a list of one column.
const WORDS_MAX: usize = 3;

/// The form of a tabular text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Dialect {
    pub(super) delimiter: u8,
    /// Whether runs of spaces separate the cells; they become the delimiter.
    pub(super) is_spaced: bool,
    /// The character that ends lines, before which a `\r` may appear.
    pub(super) line_end: u8,
    /// The number of columns of most rows.
    pub(super) columns: usize,
    /// The title of the only section that is read.
    pub(super) section: Option<&'static [u8]>,
}

impl Dialect {
    /// Detects the form from the first bytes of a text; `None` if its lines have no columns in common.
    pub(crate) fn detect(first: &[u8]) -> Option<Self> {
        /// Of a thousand rows, those that must have the same number of columns: titles and notes may precede them.
        const SHARE_MIN: usize = 600;
        // `sep=;` is for spreadsheets.
        let (named, first) = match first.strip_prefix(b"sep=") {
            Some([delimiter, rest @ ..]) if DELIMITERS.contains(delimiter) => (Some(*delimiter), rest),
            _ => (None, first),
        };
        let (plain, lines) = Self::table_lines(first)?;
        if named.is_none() && are_regions(&lines) {
            return None;
        }
        let text = lines.concat();
        let mut best: Option<(usize, Self)> = None;
        for delimiter in named.map_or(DELIMITERS.to_vec(), |named| vec![named]) {
            // The first delimiter wins unless a later one fits more rows. A TSV may have quotes that enclose nothing.
            for has_quotes in [true, false].into_iter().filter(|has_quotes| *has_quotes || delimiter == b'\t')
            {
                let found = Self { delimiter, ..plain }.fitted(&text, has_quotes);
                best = found.filter(|(share, _)| *share > best.map_or(SHARE_MIN - 1, |best| best.0)).or(best);
            }
        }
        // Any prose has spaces, so all rows must fit.
        let spaced = || {
            let (last, others) = lines.split_last()?;
            let lines = if last.ends_with(&[plain.line_end]) || others.len() < 3 { &lines } else { others };
            let text: Vec<u8> = lines.iter().flat_map(|line| with_tabs(line, plain.line_end)).collect();
            Self { is_spaced: true, ..plain }
                .fitted(&text, true)
                .filter(|(share, _)| *share == 1000 && lines.len() > 1)
        };
        best.or_else(spaced).map(|(_, dialect)| dialect)
    }

    /// Returns the form of a text with a given delimiter; a space stands for runs of spaces.
    pub(super) fn with_delimiter(first: &[u8], delimiter: u8) -> Option<Self> {
        let (plain, lines) = Self::table_lines(first)?;
        let (dialect, text) = match delimiter {
            b' ' => {
                let text = lines.iter().flat_map(|line| with_tabs(line, plain.line_end));
                (Self { is_spaced: true, ..plain }, text.collect())
            }
            _ => (Self { delimiter, ..plain }, lines.concat()),
        };
        let quotings = [false, true].into_iter().filter(|has_quotes| *has_quotes || delimiter == b'\t');
        let fitted = quotings.filter_map(|has_quotes| dialect.fitted(&text, has_quotes));
        Some(fitted.max_by_key(|(share, _)| *share).map_or(dialect, |(_, dialect)| dialect))
    }

    /// Returns the form of a text with one value in each line, such as a list of genes.
    pub(crate) fn detect_one_column(first: &[u8]) -> Option<Self> {
        let (plain, lines) = Self::table_lines(first)?;
        let values = if lines.len() > 1 { lines.get(1..)? } else { &lines };
        let values = values.iter().map(|line| line.trim_ascii());
        let unquoted = values.filter(|line| !(line.starts_with(b"\"") && line.ends_with(b"\"")));
        let has_delimiter = unquoted.clone().any(|line| line.iter().any(|byte| b"\t;,".contains(byte)));
        // Prose has spaces in most lines, and a list only in some.
        let spaces = unquoted.map(|line| line.iter().filter(|byte| **byte == b' ').count());
        let is_prose = spaces.clone().any(|count| count >= WORDS_MAX)
            || 2 * spaces.filter(|count| *count > 0).count() > lines.len().max(2);
        let has_value = lines.iter().any(|line| !line.trim_ascii().is_empty());
        (are_regions(&lines) || has_value && !has_delimiter && !is_prose).then_some(plain)
    }

    /// Returns the form of one column, and the lines without leading comments and other sections; `None` for binary data.
    fn table_lines(first: &[u8]) -> Option<(Self, Vec<&[u8]>)> {
        if first.contains(&0) {
            return None;
        }
        let line_end = if first.contains(&b'\n') { b'\n' } else { b'\r' };
        let all = || first.split_inclusive(move |byte| *byte == line_end);
        let section = SECTIONS
            .into_iter()
            .find(|title| title.first() == first.first() && all().any(|line| line.starts_with(title)));
        let lines = match section {
            Some(title) => {
                let below = all().skip_while(|line| !line.starts_with(title)).skip(1);
                below.take_while(|line| line.first() != title.first()).collect()
            }
            None => {
                // The last comment before the rows may name the columns.
                let comments =
                    all().take_while(|line| line.starts_with(b"#") || line.trim_ascii().is_empty()).count();
                let comments = if all().nth(comments).is_some() { comments.saturating_sub(1) } else { 0 };
                let is_remark = |line: &[u8]| line.starts_with(b"# ") && !line.contains(&b'\t');
                all()
                    .skip(comments)
                    .skip_while(|line| line.starts_with(b"##"))
                    .filter(|line| !is_remark(line))
                    .collect()
            }
        };
        Some((Self { delimiter: b'\t', is_spaced: false, line_end, columns: 1, section }, lines))
    }

    /// Sets the number of columns that most rows have; also returns how many of a thousand rows have it.
    fn fitted(self, text: &[u8], has_quotes: bool) -> Option<(usize, Self)> {
        let mut reader = self.options().quoting(has_quotes).from_reader(text);
        let rows = Vec::from_iter(reader.byte_records().map_while(Result::ok));
        let mut lengths = Vec::from_iter(rows.iter().map(csv::ByteRecord::len));
        // A spreadsheet leaves delimiters after the entries of a list.
        let is_list = rows.iter().flat_map(|row| row.iter().skip(1)).all(|cell| cell.trim_ascii().is_empty());
        if is_list && lengths.iter().any(|length| *length > 1) {
            return Some((1000, Self { columns: 1, ..self }));
        }
        // The last row may be cut off, and does not count unless it is alone.
        if !text.ends_with(&[self.line_end]) && lengths.len() > 1 {
            lengths.pop();
        }
        // R writes no name for the column of row names.
        if let [first @ (2..), second, ..] = lengths.as_mut_slice()
            && *first + 1 == *second
        {
            *first += 1;
        }
        let mut counts: HashMap<usize, usize> = HashMap::new();
        lengths
            .iter()
            .filter(|length| **length > 1)
            .for_each(|length| *counts.entry(*length).or_default() += 1);
        let (columns, alike) = counts.into_iter().max_by_key(|&(columns, alike)| (alike, columns))?;
        Some((alike * 1000 / lengths.len(), Self { columns, ..self }))
    }

    /// Returns the format of a tabular file of this form.
    pub(crate) fn format(self) -> Format {
        if self.delimiter == b'\t' { Format::Tsv } else { Format::Csv }
    }

    /// Returns a reader of the rows of a text, whose lengths may differ. A `\r` before the end of a line is left in the
    /// last cell.
    pub(super) fn reader<R: std::io::Read>(self, text: R) -> csv::Reader<R> {
        self.options().from_reader(text)
    }

    fn options(self) -> csv::ReaderBuilder {
        let mut options = csv::ReaderBuilder::new();
        options.delimiter(self.delimiter).terminator(csv::Terminator::Any(self.line_end));
        options.has_headers(false).flexible(true);
        options
    }
}

/// Whether each line is a region such as `chr20:1,000-2,000`, except perhaps a first line without commas.
fn are_regions(lines: &[&[u8]]) -> bool {
    let number = |text: &str| {
        let (first, others) =
            text.split_once(',').map_or((text, None), |(first, others)| (first, Some(others)));
        let is_grouped =
            first.len() <= 3 && others.is_none_or(|own| own.split(',').all(|group| group.len() == 3));
        text.replace(',', "").parse::<u64>().ok().filter(|_| is_grouped)
    };
    let is_region = |line: &str| {
        let (contig, interval) = line.rsplit_once(':')?;
        let (start, end) = interval.split_once('-').unwrap_or((interval, interval));
        (!contig.contains([',', ';', '\t', ' ', '|']) && number(start)? <= number(end)?).then_some(())
    };
    let (whole, has_comma) =
        (lines.iter().map(|line| String::from_utf8_lossy(line.trim_ascii())), |line: &str| {
            line.contains(',')
        });
    // The last line of a long file may be cut off.
    let mut whole = whole.take(lines.len().min(100));
    whole.clone().any(|line| has_comma(&line))
        && whole.all(|line| {
            if has_comma(&line) { is_region(&line).is_some() } else { !line.contains(['\t', ';', '|']) }
        })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_tell_what_divides_them() {
        for (text, expected) in [
            ("a,b\n1,2\n", Some((b',', 2))),
            ("a\tb,c\n1,5\t2,5\n", Some((b'\t', 2))),
            ("a;b;c\n1,5;2,5;3,5\n1,5;2,5;3,5\n", Some((b';', 3))),
            ("Table S1\n\na,b,c\n1,2,3\n1,2,3\n4,5,6\n", Some((b',', 3))),
            ("sep=;\na;b\n1;2\n", Some((b';', 2))),
            ("a|b\n1|2", Some((b'|', 2))),
            (" a   b\n 1   2\n", Some((b'\t', 2))),
            ("NA12878\nNA12891\n", None),
            ("region\nchr20:1,000-2,000\nchrX\n", None),
            ("chr20:1000-2000,500\nchr20:10-20,7\n", Some((b',', 2))),
            ("region,count\nchr20:100-200,500\n", Some((b',', 2))),
            ("a\t\nb\t\n", Some((b'\t', 1))),
            ("One sentence, and\nanother.\nThe end.\n", None),
            ("a,b\n1,2\0\n", None),
            ("", None),
        ] {
            let found = Dialect::detect(text.as_bytes()).map(|dialect| (dialect.delimiter, dialect.columns));
            assert_eq!(found, expected, "{text}");
        }
    }
}

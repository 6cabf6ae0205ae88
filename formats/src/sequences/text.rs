//! The text of a sequence in its file: how long its lines are, and the text written again.

use std::fmt::Write as _;

use arrow_array::{Array as _, RecordBatch, cast::AsArray as _};

/// A sequence as FASTA or FASTQ has it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Sequence {
    /// The first word after `>` or `@`.
    pub(super) name: String,
    /// The rest of the line after the name, without the first blank, unless another one follows.
    pub(super) description: Option<String>,
    /// The bases of all lines.
    pub(super) bases: String,
    /// FASTQ: a character for each base.
    pub(super) qualities: Option<String>,
    /// The form of the text, if the bases do not appear in one line.
    ///
    /// `60`: all lines but the last have 60 bases. `60x4,20x1,60x3`: the lengths of all lines, and how many lines
    /// have each. `+` at the end: the name appears before the qualities, too.
    pub(super) lines: Option<String>,
}

/// The lengths of the lines of a sequence, each with the number of lines that have it one after the other; and the
/// bases so far of a line that has not ended.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct LineLengths(Vec<(usize, usize)>, usize);

impl LineLengths {
    pub(super) fn clear(&mut self) {
        self.0.clear();
        self.1 = 0;
    }

    /// Adds a part of a line.
    pub(crate) fn push_part(&mut self, length: usize, is_within_line: bool) {
        self.1 += length;
        if !is_within_line {
            let length = std::mem::take(&mut self.1);
            self.push(length);
        }
    }

    /// Adds a line. Several blank lines are one.
    pub(crate) fn push(&mut self, length: usize) {
        match self.0.last_mut() {
            Some((0, _)) if length == 0 => {}
            Some((known, count)) if *known == length => *count += 1,
            _ => self.0.push((length, 1)),
        }
    }

    /// Leaves out blank lines at the end.
    pub(crate) fn trim_end(&mut self) {
        self.0.pop_if(|(length, _)| *length == 0);
    }

    /// Tells whether there is at most one line, as in most files of reads.
    pub(super) fn is_one_line(&self) -> bool {
        matches!(self.0.as_slice(), [] | [(_, 1)])
    }

    /// Appends the lengths as [`Sequence::lines`] has them; nothing for one line.
    pub(crate) fn write(&self, out: &mut String) {
        match self.0.as_slice() {
            [] => {}
            [(length, 1)] if *length > 0 => {}
            [(length, 2..)] if *length > 0 => out.push_str(&length.to_string()),
            [(length, _), (last, 1)] if 0 < *last && last < length => out.push_str(&length.to_string()),
            runs => {
                for (index, (length, count)) in runs.iter().enumerate() {
                    let comma = if index > 0 { "," } else { "" };
                    // Writing to a text does not fail.
                    let _written = write!(out, "{comma}{length}x{count}");
                }
            }
        }
    }
}

/// Appends the sequences of a table of rows as the text that they were.
pub fn put_sequences(rows: &RecordBatch, out: &mut Vec<u8>) {
    let columns = ["name", "description", "seq", "qual", "lines"]
        .map(|name| rows.column_by_name(name)?.as_string_opt::<i32>());
    out.reserve(columns.iter().flatten().map(|column| column.value_data().len() + 2 * column.len()).sum());
    for row in 0..rows.num_rows() {
        put_sequence(
            columns
                .map(|column| column.filter(|column| column.is_valid(row)).map(|column| column.value(row))),
            out,
        );
    }
}

/// Appends a sequence as the text that it was: FASTQ if it has qualities, otherwise FASTA.
pub(super) fn put_sequence(
    [name, description, bases, qualities, lines]: [Option<&str>; 5],
    out: &mut Vec<u8>,
) {
    let [name, bases, lines] = [name, bases, lines].map(Option::unwrap_or_default);
    let (lines, repeats_name) = lines.strip_suffix('+').map_or((lines, false), |lines| (lines, true));
    let put_header = |out: &mut Vec<u8>| {
        out.extend_from_slice(name.as_bytes());
        if let Some(description) = description {
            if !description.starts_with([' ', '\t']) {
                out.push(b' ');
            }
            out.extend_from_slice(description.as_bytes());
        }
    };
    out.push(if qualities.is_some() { b'@' } else { b'>' });
    put_header(out);
    out.push(b'\n');
    let Some(qualities) = qualities else {
        if !bases.is_empty() || !lines.is_empty() {
            put_lines(bases, lines, out);
        }
        return;
    };
    put_lines(bases, lines, out);
    out.push(b'+');
    if repeats_name {
        put_header(out);
    }
    out.push(b'\n');
    put_lines(qualities, lines, out);
}

/// Appends a text in lines of the given lengths.
pub(crate) fn put_lines(mut text: &str, lines: &str, out: &mut Vec<u8>) {
    if lines.is_empty() {
        out.extend_from_slice(text.as_bytes());
        return out.push(b'\n');
    }
    for length in line_lengths(lines, text.len()) {
        let line;
        (line, text) = text.split_at_checked(length).unwrap_or((text, ""));
        out.extend_from_slice(line.as_bytes());
        out.push(b'\n');
    }
}

/// Returns the length of each line of a text of `total` bytes, whose `lines` are as [`Sequence::lines`] has them.
///
/// If these are of a text of another length, as after a query has changed it, the first length holds for all lines.
pub(crate) fn line_lengths(lines: &str, total: usize) -> impl Iterator<Item = usize> + use<> {
    let run = |run: &str| {
        let (length, count) = run.split_once('x')?;
        length.parse::<usize>().ok().zip(count.parse::<usize>().ok())
    };
    let runs: Option<Vec<_>> = lines.split(',').map(run).collect();
    let sum = |runs: &Vec<(usize, usize)>| {
        runs.iter().try_fold(0_usize, |sum, (length, count)| sum.checked_add(length.checked_mul(*count)?))
    };
    let runs = runs.filter(|runs| sum(runs) == Some(total)).unwrap_or_else(|| {
        let first =
            lines.split('x').next().and_then(|length| length.parse().ok()).filter(|length| *length > 0);
        let length = first.unwrap_or(usize::MAX);
        let full = total.saturating_sub(1) / length;
        vec![(length, full), (total - full * length, 1)]
    });
    runs.into_iter().flat_map(|(length, count)| std::iter::repeat_n(length, count))
}

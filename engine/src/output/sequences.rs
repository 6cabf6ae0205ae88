//! Rows with sequences as FASTA or FASTQ.

use std::{io::Write, sync::Arc};

use arrow::{
    array::{Array as _, ArrayRef, AsArray as _, BooleanArray, RecordBatch, StringArray},
    compute::{cast, filter_record_batch},
    datatypes::{DataType, Int64Type, Schema, SchemaRef},
    error::ArrowError,
};
use genomdb_formats::{put_sequences, tags_as_text};
use genomdb_planner::functions::reverse_complement;

use super::{OutputError, ResultWriter, mates};

/// The bit of FLAG of a read whose bases are stored as those of the other strand.
const REVERSE: i64 = 0x10;
/// The bits of a secondary or supplementary alignment, which repeats a read or a part of it.
pub(super) const NOT_PRIMARY: i64 = 0x900;

/// Returns the writer of FASTQ or FASTA. The mates of a pair follow one another.
pub(super) fn writer<'a>(
    schema: SchemaRef,
    output: impl Write + Send + 'a,
    has_qualities: bool,
) -> Result<Box<dyn ResultWriter + 'a>, OutputError> {
    if !mates::are_pairs(&schema) {
        return Ok(Box::new(SequenceWriter::new(&schema, output, has_qualities)?));
    }
    let [reads, _] = mates::split(&RecordBatch::new_empty(schema))?;
    Ok(Box::new(mates::Interleaved(SequenceWriter::new(reads.schema_ref(), output, has_qualities)?)))
}

/// Writes a sequence for each row. Reads that have their `flag` come out as the sequencer read them, whatever the
/// strand to which they were mapped, and once, however many alignments they have.
struct SequenceWriter<W: Write> {
    format: &'static str,
    /// The columns `qname`, or else `name`, and `seq`.
    name: usize,
    letters: usize,
    qualities: Option<usize>,
    /// The columns that a row need not have: `description`, `lines`, `flag`.
    others: [Option<usize>; 3],
    output: W,
    rows: usize,
    skipped: u64,
}

impl<W: Write> SequenceWriter<W> {
    /// Creates the writer, unless a column is missing.
    fn new(schema: &Schema, output: W, has_qualities: bool) -> Result<Self, OutputError> {
        let (format, columns) = match has_qualities {
            true => ("FASTQ", "`seq`, `qual`, and `name` or `qname`"),
            false => ("FASTA", "`seq`, and `name` or `qname`"),
        };
        let find = |name: &str| schema.index_of(name).ok();
        let missing = |missing| OutputError::NoColumn { format, columns, missing };
        let name = find("qname").or_else(|| find("name")).ok_or_else(|| missing("name"))?;
        let letters = find("seq").ok_or_else(|| missing("seq"))?;
        let qualities = find("qual").filter(|_| has_qualities);
        if has_qualities && qualities.is_none() {
            return Err(missing("qual"));
        }
        let others = ["description", "lines", "flag"].map(find);
        Ok(Self { format, name, letters, qualities, others, output, rows: 0, skipped: 0 })
    }
}

impl<W: Write + Send> ResultWriter for SequenceWriter<W> {
    fn write(&mut self, batch: &RecordBatch) -> Result<(), OutputError> {
        let [.., flag] = self.others;
        let Some(flags) = flag.and_then(|flag| batch.columns().get(flag)) else {
            return self.write_all(batch);
        };
        let flags = cast(flags, &DataType::Int64)?;
        let flags = flags.as_primitive::<Int64Type>().iter();
        let is_primary: BooleanArray = flags.map(|flag| Some(flag.unwrap_or(0) & NOT_PRIMARY == 0)).collect();
        self.skipped += is_primary.false_count() as u64;
        self.write_all(&filter_record_batch(batch, &is_primary)?)
    }

    fn skipped_rows(&self) -> u64 {
        self.skipped
    }

    fn finish(mut self: Box<Self>) -> Result<(), OutputError> {
        Ok(self.output.flush()?)
    }
}

impl<W: Write> SequenceWriter<W> {
    fn write_all(&mut self, batch: &RecordBatch) -> Result<(), OutputError> {
        let column =
            |index: usize, data_type| batch.columns().get(index).map(|column| cast(column, data_type));
        let text = |index| column(index, &DataType::Utf8).transpose();
        let [description, lines, flag] = self.others;
        let mut letters = text(self.letters)?;
        let mut qualities = self.qualities.map(text).transpose()?.flatten();
        for (column, values) in [("seq", &letters), ("qual", &qualities)] {
            let values = values
                .iter()
                .filter(|values| values.null_count() > 0)
                .flat_map(|values| (0..values.len()).map(|row| values.is_null(row)));
            if let Some(row) = values.into_iter().position(|is_null| is_null) {
                return Err(OutputError::NoValue { row: self.rows + row + 1, column, format: self.format });
            }
        }
        if let Some(flags) = flag.and_then(|flag| column(flag, &DataType::Int64)).transpose()? {
            let flags = flags.as_primitive::<Int64Type>();
            let is_reverse = |row: usize| flags.is_valid(row) && flags.value(row) & REVERSE != 0;
            let other_strand = |seq: &str| reverse_complement(seq).map_err(ArrowError::from);
            let backwards = |scores: &str| {
                let bytes = scores.is_ascii().then(|| String::from_utf8(scores.bytes().rev().collect()).ok());
                Ok(bytes.flatten().unwrap_or_else(|| scores.chars().rev().collect()))
            };
            letters = letters.map(|letters| turned(&letters, is_reverse, other_strand)).transpose()?;
            qualities = qualities.map(|scores| turned(&scores, is_reverse, backwards)).transpose()?;
        }
        let (mut names, mut descriptions) = (text(self.name)?, description.map(text).transpose()?.flatten());
        if let Some(last) =
            descriptions.as_mut().or(names.as_mut()).filter(|_| batch.column_by_name("qname").is_some())
        {
            *last = with_tags(last, batch, self.rows)?;
        }
        let columns = [
            ("name", names),
            ("description", descriptions),
            ("seq", letters),
            ("qual", qualities),
            ("lines", lines.map(text).transpose()?.flatten()),
        ];
        let columns = columns.into_iter().filter_map(|(name, column)| Some((name, column?)));
        let (sequences, mut out) = (RecordBatch::try_from_iter(columns)?, Vec::new());
        check(&sequences, self.rows)?;
        put_sequences(&sequences, &mut out);
        self.rows += batch.num_rows();
        Ok(self.output.write_all(&out)?)
    }
}

/// Appends the tags among the columns of reads to their titles, as `samtools fastq -T` does.
fn with_tags(titles: &ArrayRef, batch: &RecordBatch, before: usize) -> Result<ArrayRef, ArrowError> {
    let tags =
        tags_as_text(batch, before as u64 + 1).map_err(|error| ArrowError::ExternalError(error.into()))?;
    if tags.iter().all(String::is_empty) {
        return Ok(Arc::clone(titles));
    }
    let titles = titles
        .as_string::<i32>()
        .iter()
        .zip(tags)
        .map(|(title, tags)| title.unwrap_or_default().to_owned() + &tags);
    Ok(Arc::new(titles.map(|title| (!title.is_empty()).then_some(title)).collect::<StringArray>()))
}

/// Refuses sequences that would be read as others; `before` is the number of earlier rows.
fn check(sequences: &RecordBatch, before: usize) -> Result<(), OutputError> {
    let strings =
        |name| sequences.column_by_name(name).into_iter().flat_map(|column| column.as_string::<i32>());
    let wrong = |row: usize, column: &str, reason| OutputError::Value {
        row: before + row + 1,
        column: column.into(),
        reason,
    };
    for name in ["name", "description", "seq", "qual"] {
        let has_break = sequences
            .column_by_name(name)
            .is_some_and(|column| column.as_string::<i32>().value_data().contains(&b'\n'));
        if has_break
            && let Some(row) = strings(name).position(|text| text.is_some_and(|text| text.contains('\n')))
        {
            return Err(wrong(row, name, "it has a line break".to_owned()));
        }
    }
    let lengths = strings("seq")
        .zip(strings("qual"))
        .map(|texts| <[_; 2]>::from(texts).map(|text| text.map_or(0, str::len)));
    match lengths.enumerate().find(|(_, [bases, scores])| bases != scores) {
        Some((row, [bases, scores])) => {
            Err(wrong(row, "qual", format!("it has {scores} scores for {bases} bases")))
        }
        None => Ok(()),
    }
}

/// Turns the texts of some rows round.
fn turned(
    texts: &ArrayRef,
    is_reverse: impl Fn(usize) -> bool,
    turn: impl Fn(&str) -> Result<String, ArrowError>,
) -> Result<ArrayRef, ArrowError> {
    let texts = texts.as_string::<i32>();
    let mut turned = arrow::array::StringBuilder::with_capacity(texts.len(), texts.value_data().len());
    for (row, text) in texts.iter().enumerate() {
        match text {
            Some(text) if is_reverse(row) => turned.append_value(turn(text)?),
            text => turned.append_option(text),
        }
    }
    Ok(Arc::new(turned.finish()))
}

//! The columns of a bigBed: how many are those of standard BED, and the autoSql definition of all.

use std::fmt::Write as _;

use genomdb_genome::{Line, feature::FeatureFormat};

use crate::Fault;

/// The types and names of the columns of BED.
const STANDARD: [(&str, &str); 12] = [
    ("string", "chrom"),
    ("uint", "chromStart"),
    ("uint", "chromEnd"),
    ("string", "name"),
    ("uint", "score"),
    ("char[1]", "strand"),
    ("uint", "thickStart"),
    ("uint", "thickEnd"),
    ("uint", "reserved"),
    ("int", "blockCount"),
    ("int[blockCount]", "blockSizes"),
    ("int[blockCount]", "chromStarts"),
];
/// The columns of narrowPeak and broadPeak from the seventh on.
const OF_PEAKS: [&str; 4] = ["signalValue", "pValue", "qValue", "peak"];

/// The columns of the records that were written so far.
pub(super) struct Columns {
    format: FeatureFormat,
    /// The names of the last columns.
    added: Vec<String>,
    count: Option<usize>,
    /// The number of leading columns whose values are as BED defines them.
    standard: usize,
}

impl Columns {
    pub(super) fn new((format, added): (FeatureFormat, &[String])) -> Self {
        let standard = match format {
            FeatureFormat::Bed => STANDARD.len(),
            FeatureFormat::BedMethyl => 9,
            FeatureFormat::NarrowPeak | FeatureFormat::BroadPeak => 6,
            _ => 3,
        };
        Self { format, added: added.to_vec(), count: None, standard }
    }

    /// Adds a record with the columns that follow its position.
    pub(super) fn add(&mut self, rest: Option<&str>, line: &Line<'_>) -> Result<(), Fault> {
        let values: Vec<&str> = rest.iter().flat_map(|rest| rest.split('\t')).collect();
        let (own, count) = (3 + values.len(), *self.count.get_or_insert(3 + values.len()));
        if own != count {
            return Err(Fault::new(
                "attributes",
                format!(
                    "the record has {own} columns, and the first one {count}; select the columns to write"
                ),
            ));
        }
        if values.iter().any(|value| value.contains('\0')) {
            return Err(Fault::new("attributes", "bigBed cannot hold a NUL character"));
        }
        let number = |text: &str| text.parse::<u32>().ok().map(i64::from);
        let are_numbers = |text: &str| text.split_terminator(',').all(|item| number(item).is_some());
        let is_standard = |(column, value): &(usize, &&str)| match column {
            4 => true,
            5 => number(value).is_some(),
            6 => matches!(**value, "+" | "-" | "."),
            7 | 8 => number(value).is_some_and(|at| at == 0 || (line.start..=line.end).contains(&at)),
            _ => are_numbers(value),
        };
        let standard = match 3 + (4..).zip(&values).take_while(is_standard).count() {
            // Thick parts and blocks need all of their columns.
            7 => 6,
            10 | 11 => 9,
            standard => standard,
        };
        self.standard = self.standard.min(standard);
        Ok(())
    }

    /// Returns the number of columns, and that of the leading ones that browsers may read as BED.
    pub(super) fn counts(&self) -> (u16, u16) {
        (self.count.unwrap_or(3) as u16, self.standard.min(self.first_added()) as u16)
    }

    fn first_added(&self) -> usize {
        self.count.map_or(3, |count| count.saturating_sub(self.added.len()))
    }

    pub(super) fn definition(&self) -> String {
        let is_peak = matches!(self.format, FeatureFormat::NarrowPeak | FeatureFormat::BroadPeak);
        let table = if self.format == FeatureFormat::BedMethyl { "bedMethyl" } else { "bed" };
        let mut text = format!("table {table}\n\"{}\"\n(\n", self.format.name());
        for index in 0..self.count.unwrap_or(3) {
            let added = index.checked_sub(self.first_added()).and_then(|index| self.added.get(index));
            let added = added.map(String::as_str).filter(|name| is_name(name));
            let of_peak = index.checked_sub(6).and_then(|index| OF_PEAKS.get(index)).filter(|_| is_peak);
            let numbered = format!("field{}", index + 1);
            let (kind, name) = match (STANDARD.get(index), added, of_peak) {
                (Some(standard), ..) if index < self.counts().1.into() => *standard,
                (_, Some(name), _) | (_, _, Some(&name)) => ("lstring", name),
                _ => ("lstring", numbered.as_str()),
            };
            // Writing to a string cannot fail.
            let _written = writeln!(text, "{kind} {name}; \"{name}\"");
        }
        text + ")\n"
    }
}

/// Whether autoSql takes a name for a column.
fn is_name(name: &str) -> bool {
    name.starts_with(|first: char| first.is_ascii_alphabetic())
        && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_')
}

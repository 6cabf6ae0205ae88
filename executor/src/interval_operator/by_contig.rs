//! Rows by strand and contig, for operators that look up the rows of another table.

use std::ops::Range;

use arrow::array::{Array, RecordBatch, StringArray};
use datafusion::common::Result;
use foldhash::HashMap;
use genomdb_planner::table_functions::COORDINATE_COLUMNS;

use super::interval_columns::{IntervalColumns, text};

/// Strand and contig of a row. Where strands do not matter, all rows have the empty one.
pub(super) type Key<'a> = (&'a str, &'a str);

/// The coordinates of a batch, with strands where these matter.
pub(super) struct Stranded {
    coordinates: IntervalColumns,
    strands: Option<StringArray>,
}

impl Stranded {
    pub(super) fn from_batch(batch: &RecordBatch, by_strand: bool) -> Result<Self> {
        let strands = by_strand.then(|| text(batch, COORDINATE_COLUMNS.len())).transpose()?;
        Ok(Self { coordinates: IntervalColumns::from_batch(batch)?, strands })
    }

    /// Returns the runs of rows with one key; rows without coordinates have none.
    pub(super) fn runs(&self) -> impl Iterator<Item = (Option<Key<'_>>, Range<usize>)> {
        self.coordinates.contigs().flat_map(move |(contig, mut rows)| {
            std::iter::from_fn(move || {
                let strand = self.strand(rows.clone().next()?);
                let differs = |row: &usize| self.strand(*row) != strand;
                let end = self.strands.as_ref().and_then(|_| rows.clone().find(differs)).unwrap_or(rows.end);
                Some((contig.map(|contig| (strand, contig)), std::mem::replace(&mut rows.start, end)..end))
            })
        })
    }

    /// Returns start and end of a row that has coordinates.
    pub(super) fn interval(&self, row: usize) -> (i64, i64) {
        self.coordinates.interval(row)
    }

    fn strand(&self, row: usize) -> &str {
        let strands = self.strands.as_ref().filter(|strands| strands.is_valid(row));
        strands.map_or("", |strands| strands.value(row))
    }
}

/// Values by strand and contig.
pub(super) struct ByContig<T>(HashMap<String, HashMap<String, T>>);

impl<T> ByContig<T> {
    pub(super) fn get(&self, (strand, contig): Key<'_>) -> Option<&T> {
        self.0.get(strand)?.get(contig)
    }

    /// Replaces every value.
    pub(super) fn map<U>(self, value: impl Fn(T) -> U) -> ByContig<U> {
        let contigs = |contigs: HashMap<String, T>| {
            contigs.into_iter().map(|(contig, old)| (contig, value(old))).collect()
        };
        ByContig(self.0.into_iter().map(|(strand, old)| (strand, contigs(old))).collect())
    }
}

impl<T: Default> ByContig<T> {
    pub(super) fn new() -> Self {
        Self(HashMap::default())
    }

    /// Changes the value of a key, which begins as the default.
    pub(super) fn change(&mut self, (strand, contig): Key<'_>, change: impl FnOnce(&mut T)) {
        match self.0.get_mut(strand).and_then(|contigs| contigs.get_mut(contig)) {
            Some(value) => change(value),
            None => change(self.value((strand, contig), T::default)),
        }
    }

    /// Returns the value of a key, which `new` makes if there is none.
    pub(super) fn value(&mut self, (strand, contig): Key<'_>, new: impl FnOnce() -> T) -> &mut T {
        self.0.entry(strand.to_owned()).or_default().entry(contig.to_owned()).or_insert_with(new)
    }
}

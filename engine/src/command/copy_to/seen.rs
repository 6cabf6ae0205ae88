//! The facts for a header that only the rows can tell. Rows are read ahead until these are known.

use std::collections::{BTreeSet, HashSet};

use arrow::{
    array::{Array as _, AsArray as _, RecordBatch, StringArray},
    compute::cast,
    datatypes::DataType,
};
use genomdb_genome::schema::ROW_SOURCE;

use super::refused;
use crate::QueryError;

/// The columns of BED that a line may end before.
pub(super) const BED_COLUMNS: [&str; 3] = ["name", "score", "strand"];

/// Strings, each once, in the order in which they came.
#[derive(Default)]
pub(super) struct Distinct {
    pub(super) in_order: Vec<String>,
    known: HashSet<String>,
}

impl Distinct {
    pub(super) fn add<'a>(&mut self, values: impl IntoIterator<Item = &'a str>) {
        let mut last = None;
        for value in values {
            if last.replace(value) != Some(value) && !self.has(value) {
                self.known.insert(value.to_owned());
                self.in_order.push(value.to_owned());
            }
        }
    }

    pub(super) fn has(&self, value: &str) -> bool {
        self.known.contains(value)
    }
}

/// The values of the rows that were read ahead.
#[derive(Default)]
pub(super) struct Seen {
    pub(super) rows: usize,
    pub(super) sources: Distinct,
    pub(super) contigs: Distinct,
    pub(super) filters: Distinct,
    /// The keys of `genotypes`.
    pub(super) samples: Distinct,
    /// The values of `sample`.
    pub(super) samples_of_reads: Distinct,
    /// The source, if it is known, the ID and the sample of each read group.
    pub(super) read_groups: BTreeSet<(Option<String>, String, Option<String>)>,
    /// The number of [`BED_COLUMNS`] up to the last that has a value.
    pub(super) bed_columns: usize,
    /// Whether a feature has a type, as those of GFF do.
    pub(super) has_types: bool,
}

/// Returns a column as strings, if the batch has it.
pub(super) fn strings(batch: &RecordBatch, name: &str) -> Result<Option<StringArray>, QueryError> {
    let strings = batch.column_by_name(name).map(|column| cast(column, &DataType::Utf8));
    Ok(strings.transpose().map_err(refused)?.map(|strings| strings.as_string().clone()))
}

impl Seen {
    pub(super) fn add(&mut self, batch: &RecordBatch) -> Result<(), QueryError> {
        self.rows += batch.num_rows();
        let [sources, contigs, filters, groups, samples] =
            [ROW_SOURCE, "chrom", "filter", "read_group", "sample"].map(|name| strings(batch, name));
        let (sources, samples) = (sources?, samples?);
        self.sources.add(sources.iter().flatten().flatten());
        self.samples_of_reads.add(samples.iter().flatten().flatten());
        self.contigs.add(contigs?.iter().flatten().flatten());
        self.filters.add(filters?.iter().flatten().flatten().flat_map(|names| names.split(';')));
        if let Some(genotypes) = batch.column_by_name("genotypes").and_then(|column| column.as_map_opt()) {
            let keys = cast(genotypes.keys(), &DataType::Utf8).map_err(refused)?;
            let (keys, offsets) = (keys.as_string::<i32>(), genotypes.value_offsets());
            let rows = offsets.iter().zip(offsets.iter().skip(1)).enumerate();
            let entries =
                rows.filter(|(row, _)| genotypes.is_valid(*row)).flat_map(|(_, (start, end))| *start..*end);
            self.samples.add(entries.map(|entry| keys.value(entry as usize)));
        }
        if let Some(groups) = groups? {
            fn at(column: Option<&StringArray>, row: usize) -> Option<&str> {
                column.filter(|column| column.is_valid(row)).map(|column| column.value(row))
            }
            let rows = groups.iter().enumerate();
            let rows = rows
                .filter_map(|(row, id)| Some((at(sources.as_ref(), row), id?, at(samples.as_ref(), row))));
            let owned = |text: Option<&str>| text.map(str::to_owned);
            let distinct = rows.collect::<BTreeSet<_>>().into_iter();
            self.read_groups
                .extend(distinct.map(|(source, id, sample)| (owned(source), id.to_owned(), owned(sample))));
        }
        let has_value = |name: &str| {
            batch.column_by_name(name).is_some_and(|column| column.logical_null_count() < column.len())
        };
        self.bed_columns =
            self.bed_columns.max(BED_COLUMNS.into_iter().rposition(has_value).map_or(0, |last| last + 1));
        self.has_types |= has_value("type");
        Ok(())
    }
}

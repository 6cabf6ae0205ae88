//! The facts for a header that only the rows can tell. Rows are read ahead until these are known.

use std::collections::{BTreeSet, HashMap, HashSet};

use arrow::{
    array::{Array as _, AsArray as _, RecordBatch, StringArray},
    compute::cast,
    datatypes::DataType,
};
use genomdb_genome::{
    schema::{ROW_CONTIG, ROW_SOURCE},
    variant::Roster,
};
use genomdb_planner::{PARTITION, genotypes::PackedArray};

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
    pub(super) genes: std::sync::Arc<genomdb_formats::Genes>,
    pub(super) sources: Distinct,
    pub(super) contigs: Distinct,
    /// By contig, the names that its rows had before the query renamed them.
    pub(super) old_contigs: HashMap<String, BTreeSet<String>>,
    pub(super) filters: Distinct,
    /// The keys of `genotypes`.
    pub(super) samples: Distinct,
    /// The same for each source, if each gets a file.
    pub(super) samples_by_source: Option<HashMap<String, Distinct>>,
    /// The values of `sample`.
    pub(super) samples_of_reads: Distinct,
    /// The source, if it is known, the ID and the sample of each read group.
    pub(super) read_groups: BTreeSet<(Option<String>, String, Option<String>)>,
    /// The columns that have a value in some row.
    pub(super) filled: HashSet<String>,
    /// The keys of `attributes`.
    pub(super) attributes: Distinct,
}

/// Returns a column as strings, if the batch has it.
pub(super) fn strings(batch: &RecordBatch, name: &str) -> Result<Option<StringArray>, QueryError> {
    let strings = batch.column_by_name(name).map(|column| cast(column, &DataType::Utf8));
    Ok(strings.transpose().map_err(refused)?.map(|strings| strings.as_string().clone()))
}

/// Visits the keys of a column of maps, with the row of each.
fn map_keys(batch: &RecordBatch, name: &str, mut visit: impl FnMut(usize, &str)) -> Result<(), QueryError> {
    let Some(maps) = batch.column_by_name(name).and_then(|column| column.as_map_opt()) else { return Ok(()) };
    let keys = cast(maps.keys(), &DataType::Utf8).map_err(refused)?;
    let (keys, offsets) = (keys.as_string::<i32>(), maps.value_offsets());
    let rows = offsets.iter().zip(offsets.iter().skip(1)).enumerate();
    for (row, (start, end)) in rows.filter(|(row, _)| maps.is_valid(*row)) {
        (*start..*end).for_each(|entry| visit(row, keys.value(entry as usize)));
    }
    Ok(())
}

/// Visits the samples of `genotypes`, with a row that has each; at least once for each of the `files`.
fn samples_of_rows(
    batch: &RecordBatch,
    files: Option<&StringArray>,
    mut visit: impl FnMut(usize, &str),
) -> Result<(), QueryError> {
    let packed = batch.column_by_name("genotypes").filter(|own| own.as_struct_opt().is_some());
    let Some(Ok(packed)) = packed.map(PackedArray::of) else { return map_keys(batch, "genotypes", visit) };
    let (keys, mut known) =
        ((0..batch.num_rows()).filter_map(|row| Some((row, packed.get(row)?.0))), HashSet::new());
    for (row, key) in keys.filter(|(row, key)| known.insert((*key, at(files, *row)))) {
        Roster::names_of(packed.rosters.value(key)).flatten().for_each(|sample| visit(row, sample));
    }
    Ok(())
}

fn at(column: Option<&StringArray>, row: usize) -> Option<&str> {
    column.filter(|column| column.is_valid(row)).map(|column| column.value(row))
}

impl Seen {
    pub(super) fn new(is_by_source: bool) -> Self {
        Self { samples_by_source: is_by_source.then(HashMap::new), ..Self::default() }
    }

    pub(super) fn add(&mut self, batch: &RecordBatch) -> Result<(), QueryError> {
        self.rows += batch.num_rows();
        let [sources, contigs, filters, groups, samples] =
            [ROW_SOURCE, "chrom", "filter", "read_group", "sample"].map(|name| strings(batch, name));
        let (sources, samples) = (sources?, samples?);
        self.sources.add(sources.iter().flatten().flatten());
        self.samples_of_reads.add(samples.iter().flatten().flatten());
        let (contigs, old, mut last) = (contigs?, strings(batch, ROW_CONTIG)?, None);
        self.contigs.add(contigs.iter().flatten().flatten());
        for (old, new) in
            old.iter().flatten().zip(contigs.iter().flatten()).filter_map(|(old, new)| old.zip(new))
        {
            if last.replace((old, new)) != Some((old, new)) {
                self.old_contigs.entry(new.to_owned()).or_default().insert(old.to_owned());
            }
        }
        self.filters.add(filters?.iter().flatten().flatten().flat_map(|names| names.split(';')));
        let files = strings(batch, PARTITION)?;
        samples_of_rows(batch, files.as_ref(), |row, sample| {
            self.samples.add([sample]);
            if let Some((known, source)) = self.samples_by_source.as_mut().zip(at(files.as_ref(), row)) {
                match known.get_mut(source) {
                    Some(own) => own.add([sample]),
                    None => known.entry(source.to_owned()).or_default().add([sample]),
                }
            }
        })?;
        map_keys(batch, "attributes", |_, key| self.attributes.add([key]))?;
        if let Some(groups) = groups? {
            let rows = groups.iter().enumerate();
            let rows = rows
                .filter_map(|(row, id)| Some((at(sources.as_ref(), row), id?, at(samples.as_ref(), row))));
            let owned = |text: Option<&str>| text.map(str::to_owned);
            let distinct = rows.collect::<BTreeSet<_>>().into_iter();
            self.read_groups
                .extend(distinct.map(|(source, id, sample)| (owned(source), id.to_owned(), owned(sample))));
        }
        let columns = batch.schema_ref().fields().iter().zip(batch.columns());
        let filled = columns.filter(|(_, column)| column.logical_null_count() < column.len());
        self.filled.extend(filled.map(|(field, _)| field.name().clone()));
        Ok(())
    }

    /// Returns the number of [`BED_COLUMNS`] up to the last that has a value.
    pub(super) fn bed_columns(&self) -> usize {
        BED_COLUMNS.into_iter().rposition(|name| self.filled.contains(name)).map_or(0, |last| last + 1)
    }
}

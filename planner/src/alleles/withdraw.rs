//! A plain table that is a copy of records, without some of its samples.

use std::{collections::BTreeSet, sync::Arc};

use arrow::{
    array::{
        Array as _, ArrayRef, AsArray as _, BooleanArray, Float64Array, ListArray, MapArray, RecordBatch,
        StringArray, StructArray,
    },
    buffer::OffsetBuffer,
    compute::{cast, filter, kernels::zip::zip},
    datatypes::{DataType, Float64Type, Metadata, Schema, SchemaRef},
};
use datafusion::common::Result;
use genomdb_genome::variant::Section;
use genomdb_layout::catalog::{COLUMN_METADATA_PREFIX, TableEntry, TableKind};

use super::{
    FieldRules, follow,
    records::{NewRecord, OldRecords},
    trim::{Trimmed, allele_counts},
};
use crate::{
    Warnings,
    column_metadata::field_numbers::FieldNumbers,
    functions::{calls_of, internal::Batch},
};

/// The columns by which the rows of a plain table belong to samples.
#[derive(Debug)]
pub struct CopiedRecords {
    schema: SchemaRef,
    /// The column `sample` of copied reads or calls.
    sample: Option<usize>,
    /// The columns of calls by sample.
    genotypes: Vec<usize>,
}

/// Rows without some samples.
#[derive(Debug)]
#[non_exhaustive]
pub struct Withdrawn {
    /// All rows, with their new values.
    pub rows: RecordBatch,
    /// Those that go.
    pub gone: BooleanArray,
    /// The number of alleles that only these samples had.
    pub removed_alleles: u64,
}

type Counts = Vec<Option<Vec<u64>>>;

impl CopiedRecords {
    /// Returns `None` unless a table is plain, and has genotypes, or a column `sample` next to the contigs of records.
    pub fn of(table: &TableEntry) -> Option<Self> {
        let schema = Arc::clone(&table.schema);
        let has_contigs = schema
            .metadata()
            .iter()
            .any(|(key, _)| key.starts_with(COLUMN_METADATA_PREFIX) && key.ends_with(".kind"));
        let sample = schema.index_of("sample").ok().filter(|_| has_contigs);
        let columns = schema.fields().iter().enumerate();
        let genotypes = Vec::from_iter(
            columns.filter(|(_, field)| calls_of(field.data_type()).is_some()).map(|(index, _)| index),
        );
        (table.kind == TableKind::Rows && (sample.is_some() || !genotypes.is_empty())).then_some(Self {
            schema,
            sample,
            genotypes,
        })
    }

    /// Returns the ascending indexes of the columns that name samples, and the same copy with only these.
    ///
    /// # Errors
    ///
    /// If the schema lacks one.
    #[doc(hidden)]
    pub fn of_samples_alone(&self) -> Result<(Vec<usize>, Self)> {
        let columns = Vec::from_iter(BTreeSet::from_iter(self.genotypes.iter().copied().chain(self.sample)));
        let position = |index: &usize| columns.partition_point(|column| column < index);
        let (sample, genotypes) =
            (self.sample.as_ref().map(position), self.genotypes.iter().map(position).collect());
        let schema = Arc::new(self.schema.project(&columns)?);
        Ok((columns, Self { schema, sample, genotypes }))
    }

    /// Adds the samples of some rows to a set.
    ///
    /// # Errors
    ///
    /// If their names cannot be read as text.
    pub fn add_samples(&self, rows: &RecordBatch, all: &mut BTreeSet<String>) -> Result<()> {
        let keys = self.genotypes.iter().map(|index| rows.column(*index).as_map().keys());
        for names in keys.chain(self.sample.map(|index| rows.column(index))) {
            for name in cast(names, &DataType::Utf8)?.as_string::<i32>().iter().flatten() {
                if !all.contains(name) {
                    all.insert(name.to_owned());
                }
            }
        }
        Ok(())
    }

    /// Returns the samples that the schema of a copy of variants lists.
    pub fn listed_samples(table: &TableEntry) -> impl Iterator<Item = &str> {
        let lists = table.schema.metadata().iter().filter(|(key, _)| is_list_of_samples(key));
        lists.flat_map(|(_, text)| text.split(['\t', '\n'])).filter(|name| !name.is_empty())
    }

    /// Returns the schema that does not list some samples.
    pub fn schema_without(&self, names: &[String]) -> SchemaRef {
        let without = |line: &str| {
            Vec::from_iter(line.split('\t').filter(|name| names.iter().all(|own| own != name))).join("\t")
                + "\n"
        };
        let entries = self.schema.metadata().iter().map(|(key, text)| match is_list_of_samples(key) {
            true => (key.clone(), text.lines().map(without).collect()),
            false => (key.clone(), text.clone()),
        });
        Arc::new(Schema::new_with_metadata(self.schema.fields().clone(), Metadata::from_iter(entries)))
    }

    /// Takes samples out of rows, and unless it `keeps_alleles`, the alleles that no other sample of a row has.
    ///
    /// # Errors
    ///
    /// If a column of a record has an unusual type.
    pub fn without(&self, rows: &RecordBatch, names: &[String], keeps_alleles: bool) -> Result<Withdrawn> {
        let (is_named, mut columns) =
            (|name: &str| names.iter().any(|own| own == name), rows.columns().to_vec());
        let mut gone = match self.sample {
            Some(index) => cast(rows.column(index), &DataType::Utf8)?
                .as_string::<i32>()
                .iter()
                .map(|name| name.is_some_and(is_named))
                .collect(),
            None => vec![false; rows.num_rows()],
        };
        for (index, column) in
            columns.iter_mut().enumerate().filter(|(index, _)| self.genotypes.contains(index))
        {
            let (old, new) = (rows.column(index).as_map(), without_keys(column.as_map(), is_named)?);
            // A record of which they were the only samples is theirs.
            let lengths = old.offsets().lengths().zip(new.offsets().lengths());
            gone.iter_mut().zip(lengths).for_each(|(gone, (old, new))| *gone |= old > 0 && new == 0);
            *column = Arc::new(new);
        }
        let mut removed_alleles = 0;
        if let Some(genotypes) = self.genotypes.first().map(|index| rows.column(*index)) {
            let counts =
                [allele_counts(genotypes, |_| true)?, allele_counts(genotypes, |name| !is_named(name))?];
            if let Some(info) = self.schema.index_of("info").ok().and_then(|index| columns.get_mut(index)) {
                *info = recounted(info, &counts)?;
            }
            if !keeps_alleles {
                removed_alleles = self.trim(&mut columns, &counts, &mut gone)?;
            }
        }
        Ok(Withdrawn {
            rows: RecordBatch::try_new(rows.schema(), columns)?,
            gone: gone.into(),
            removed_alleles,
        })
    }

    /// Removes the alleles that were called before, and are not after; returns their number.
    fn trim(
        &self,
        columns: &mut [ArrayRef],
        [before, after]: &[Counts; 2],
        gone: &mut [bool],
    ) -> Result<u64> {
        let (rows, named) = (gone.len(), |name: &str| columns.get(self.schema.index_of(name).ok()?).cloned());
        let batch = |columns| Batch { columns, rows, warnings: Warnings::default() };
        let or_null =
            |name| named(name).unwrap_or_else(|| arrow::array::new_null_array(&DataType::Null, rows));
        let Some(alt) = named("alt") else { return Ok(0) };
        let old =
            OldRecords::from_batch(&batch(vec![or_null("start"), or_null("end"), or_null("ref"), alt]), 0)?;
        let (mut new, mut removed) = (Vec::new(), 0);
        for (row, ((before, after), gone)) in before.iter().zip(after).zip(gone.iter_mut()).enumerate() {
            let has = |counts: &Option<Vec<u64>>, allele: usize| {
                counts.as_ref().and_then(|own| own.get(allele)).is_some_and(|count| *count > 0)
            };
            let (record, is_private) = (old.get(row), |allele| has(before, allele) && !has(after, allele));
            removed +=
                (1..=record.alleles.len()).filter(|allele| is_private(*allele) && !*gone).count() as u64;
            let trimmed = Trimmed::new(&record, is_private);
            *gone |= matches!(trimmed, Trimmed::Gone);
            new.push(if let Trimmed::Changed(record) = trimmed { Some(record) } else { None });
        }
        let is_new = BooleanArray::from_iter(new.iter().map(|record| Some(record.is_some())));
        let (records, source) = (NewRecord::column(&new)?, named("source"));
        for (index, (field, column)) in self.schema.fields().iter().zip(columns).enumerate() {
            let stored = |key| self.schema.metadata().get(&format!("{COLUMN_METADATA_PREFIX}{index}.{key}"));
            let section = if field.name() == "info" { Section::Info } else { Section::Format };
            let (numbers, header) = (stored("numbers"), stored("header").map_or("", String::as_str));
            let declared =
                numbers.map(|text| FieldNumbers::parse(text, (header, section))).unwrap_or_default();
            if let Some(alt) = records.as_struct().column_by_name("alt").filter(|_| field.name() == "alt") {
                *column = zip(&is_new, &cast(alt, field.data_type())?, column)?;
            } else if field.name() == "id" && field.is_nullable() {
                *column = arrow::compute::nullif(column, &is_new)?;
            } else if numbers.is_some() || field.name() == "info" || self.genotypes.contains(&index) {
                let arguments = [Arc::clone(column), Arc::clone(&records)].into_iter().chain(source.clone());
                *column = follow::follow(&batch(arguments.collect()), &FieldRules { declared, section })?;
            }
        }
        Ok(removed)
    }
}

fn is_list_of_samples(key: &str) -> bool {
    key.starts_with(COLUMN_METADATA_PREFIX) && key.ends_with(".samples")
}

fn without_keys(maps: &MapArray, goes: impl Fn(&str) -> bool) -> Result<MapArray> {
    let (field, offsets, entries, nulls, is_sorted) = maps.clone().into_parts();
    let entries = entries.slice(offsets.first() as usize, (offsets.last() - offsets.first()) as usize);
    let names: StringArray = cast(entries.column(0), &DataType::Utf8)?.as_string().clone();
    let stays = BooleanArray::from_iter(names.iter().map(|name| Some(!name.is_some_and(&goes))));
    let mut flags = stays.values().iter();
    let lengths = offsets.lengths().map(|calls| flags.by_ref().take(calls).filter(|stays| *stays).count());
    let offsets = OffsetBuffer::from_lengths(Vec::from_iter(lengths));
    Ok(MapArray::try_new(field, offsets, filter(&entries, &stays)?.as_struct().clone(), nulls, is_sorted)?)
}

/// Returns INFO with the AC and AN of the remaining calls, and their AF if it was that of all calls.
fn recounted(info: &ArrayRef, [before, after]: &[Counts; 2]) -> Result<ArrayRef> {
    let Some(info) = info.as_struct_opt() else { return Ok(Arc::clone(info)) };
    let floats = DataType::new_list(DataType::Float64, true);
    let column = |(field, old): (&arrow::datatypes::FieldRef, &ArrayRef)| -> Result<ArrayRef> {
        let name = field.name().as_str();
        if !matches!(name, "AC" | "AN" | "AF")
            || !(field.data_type().is_numeric() || field.data_type().is_list())
        {
            return Ok(Arc::clone(old));
        }
        let values = |counts: &[u64], length: usize| {
            let all = counts.iter().sum::<u64>() as f64;
            let of = |allele| counts.get(allele).map_or(0.0, |count| *count as f64);
            let value = |allele| {
                Some(if name == "AN" { all } else { of(allele) / if name == "AF" { all } else { 1.0 } })
            };
            Vec::from_iter((1..=length).map(|allele| value(allele).filter(|value| !value.is_nan())))
        };
        let lists = cast(old, &floats)?;
        let new =
            lists.as_list::<i32>().iter().zip(before.iter().zip(after)).map(|(old, (before, after))| {
                let old = Vec::from_iter(old?.as_primitive::<Float64Type>());
                // Callers round to three digits.
                let is_near = |(old, counted): (&Option<f64>, Option<f64>)| {
                    old.zip(counted).is_some_and(|(old, counted)| (old - counted).abs() <= counted / 100.0)
                };
                let is_of_calls = |before: &Vec<u64>| {
                    name != "AF" || old.iter().zip(values(before, old.len())).all(is_near)
                };
                let counts = after.as_ref().filter(|after| {
                    before.as_ref().is_some_and(|before| before != *after && is_of_calls(before))
                });
                Some(counts.map(|counts| values(counts, old.len())).unwrap_or(old))
            });
        let new = ListArray::from_iter_primitive::<Float64Type, _, _>(Vec::from_iter(new));
        let first = || {
            Float64Array::from_iter(new.iter().map(|list| list?.as_primitive::<Float64Type>().iter().next()?))
        };
        Ok(if field.data_type().is_list() {
            cast(&new, field.data_type())?
        } else {
            cast(&first(), field.data_type())?
        })
    };
    let columns = info.fields().iter().zip(info.columns()).map(column).collect::<Result<_>>()?;
    Ok(Arc::new(StructArray::try_new_with_length(
        info.fields().clone(),
        columns,
        info.nulls().cloned(),
        info.len(),
    )?))
}

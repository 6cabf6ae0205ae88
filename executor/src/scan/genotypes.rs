//! `genotypes`, the calls of a variant by sample: only the samples and fields are read that a query names.

use std::sync::Arc;

use arrow::{
    array::{Array, ArrayRef, MapArray, StringArray, StructArray, UInt32Array, new_null_array},
    buffer::OffsetBuffer,
    compute::{concat, take},
    datatypes::{DataType, Field, Fields},
};
use datafusion::{
    common::internal_datafusion_err,
    physical_expr::{
        PhysicalExpr, ScalarFunctionExpr,
        expressions::{Column, Literal},
    },
};
use genomdb_genome::{schema::variant::field_id, variant::Section};
use genomdb_layout::block::{BlockReader, Column as StoredColumn, NamedColumn, RowRanges, SampleParts};
use genomdb_planner::genotypes::{EditCalls, SampleSet};

use super::{decode::ColumnError, samples::genotypes_of};
use crate::columns::{Columns, Origin, name_selection::NameSelection};

/// The calls that expressions read.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct CallSelection {
    pub(crate) samples: NameSelection,
    pub(crate) fields: NameSelection,
    /// Whether a map is wanted, however few its samples.
    is_map: bool,
}

impl CallSelection {
    pub(crate) const ALL: Self =
        Self { samples: NameSelection::All, fields: NameSelection::All, is_map: true };

    /// Returns some fields of the calls of all samples.
    pub(crate) fn of_fields<'a>(fields: impl IntoIterator<Item = &'a str>) -> Self {
        Self { fields: NameSelection::These(fields.into_iter().collect()), ..Self::ALL }
    }

    pub(crate) fn add(&mut self, more: &Self) {
        self.samples.add(&more.samples);
        self.fields.add(&more.fields);
        self.is_map |= more.is_map;
    }

    /// Tells whether all calls that are read are of one sample: then a row has a struct of its fields, and no map.
    pub(crate) fn are_of_one(&self) -> bool {
        !self.is_map && matches!(&self.samples, NameSelection::These(names) if names.names().len() == 1)
    }

    /// Reads `genotypes['NA12878'].GT`, or the genotypes of some samples: the index of the column, and the calls that
    /// are read.
    pub(crate) fn from_expr(expr: &Arc<dyn PhysicalExpr>, table: &Columns) -> Option<(usize, Self)> {
        if let Some((index, samples @ NameSelection::These(_))) = genotypes_of(expr, table) {
            return Some((index, Self { samples, fields: NameSelection::All, is_map: true }));
        }
        let call = expr.downcast_ref::<ScalarFunctionExpr>()?;
        let (base, names) = call.args().split_first()?;
        if let (Some(fields), []) = (call.fun().inner().downcast_ref().and_then(EditCalls::fields), names) {
            let (index, samples) = genotypes_of(base, table)?;
            return Some((
                index,
                Self { samples, ..Self::of_fields(fields.iter().map(|own| own.name().as_str())) },
            ));
        }
        let index = base.downcast_ref::<Column>()?.index();
        if call.fun().name() != "get_field" || !matches!(table.origin(index)?, Origin::Genotypes(_)) {
            return None;
        }
        let one = |name: &Arc<dyn PhysicalExpr>| {
            let name = name.downcast_ref::<Literal>()?.value().try_as_str()??;
            Some(NameSelection::These(SampleSet::from_iter([name])))
        };
        let samples = one(names.first()?)?;
        let fields = names.get(1).map_or(Some(NameSelection::All), one)?;
        Some((index, Self { samples, fields, is_map: false }))
    }

    /// Returns the column `genotypes` with only what is read.
    pub(crate) fn narrowed(&self, column: &Field) -> Field {
        let Some((entries, fields)) = parts_of(column.data_type()) else { return column.clone() };
        let fields: Fields = fields.iter().filter(|field| self.fields.has(field.name())).cloned().collect();
        match self.are_of_one() {
            // A file without the sample has no call.
            true => Field::new(column.name(), DataType::Struct(fields), true),
            false => column.clone().with_data_type(map_of(entries, fields)),
        }
    }
}

/// Returns the field of a map's entries, and the fields of its values.
fn parts_of(data_type: &DataType) -> Option<(&Field, &Fields)> {
    let DataType::Map(entries, _) = data_type else { return None };
    let DataType::Struct(entry) = entries.data_type() else { return None };
    let DataType::Struct(fields) = entry.get(1)?.data_type() else { return None };
    Some((entries, fields))
}

/// Returns the names of the fields of each call.
pub(super) fn genotype_fields(data_type: &DataType) -> Vec<&str> {
    let fields = parts_of(data_type).map(|(_, fields)| fields.iter());
    fields.into_iter().flatten().map(|field| field.name().as_str()).collect()
}

fn map_of(entries: &Field, fields: Fields) -> DataType {
    let DataType::Struct(entry) = entries.data_type() else { return entries.data_type().clone() };
    let entry = entry.iter().map(|field| match field.data_type() {
        DataType::Struct(_) => {
            Arc::new(field.as_ref().clone().with_data_type(DataType::Struct(fields.clone())))
        }
        _ => Arc::clone(field),
    });
    let entries = entries.clone().with_data_type(DataType::Struct(entry.collect()));
    DataType::Map(Arc::new(entries), false)
}

/// Decodes the calls of some samples of a source whose samples are `names`, in the type that
/// [`CallSelection::narrowed`] returned.
pub(super) fn genotypes(
    reader: &BlockReader,
    names: &[String],
    samples: &NameSelection,
    data_type: &DataType,
    rows: &RowRanges,
) -> Result<ArrayRef, ColumnError> {
    let parts = reader.parts(names.len());
    let wanted: Vec<usize> =
        (0..).zip(names).filter(|(_, name)| samples.has(name)).map(|(at, _)| at).collect();
    if let DataType::Struct(fields) = data_type {
        let sample = wanted.first().map(|&sample| parts.of(sample));
        return calls_of_one(reader, (parts, sample), fields, rows);
    }
    let read = parts_of_samples(parts, names, samples);
    let DataType::Map(entries, _) = data_type else { return Err(no_map()) };
    let Some((_, fields)) = parts_of(data_type) else { return Err(no_map()) };
    let mut values: Vec<ArrayRef> = Vec::with_capacity(fields.len());
    for field in fields {
        let of_part = |(part, indexes): &(usize, Vec<usize>)| {
            let width = parts.samples(*part).len();
            reader.typed(column(field, *part), field.data_type(), &calls_of(indexes, width, rows))
        };
        let of_parts = read.iter().map(of_part).collect::<Result<Vec<ArrayRef>, _>>()?;
        values.push(match of_parts.as_slice() {
            [] => arrow::array::new_empty_array(field.data_type()),
            [only] => Arc::clone(only),
            several => {
                let several: Vec<&dyn Array> = several.iter().map(AsRef::as_ref).collect();
                take(&concat(&several)?, &by_record(rows.len(), &read), None)?
            }
        });
    }
    let names = StringArray::from_iter_values(wanted.iter().filter_map(|&sample| names.get(sample)));
    let repeated = (0..rows.len()).flat_map(|_| 0..wanted.len() as u32).collect::<UInt32Array>();
    let keys = take(&names, &repeated, None)?;
    let values = StructArray::try_new_with_length(fields.clone(), values, None, keys.len())?;
    let DataType::Struct(entry) = entries.data_type() else { return Err(no_map()) };
    let entry = StructArray::try_new(entry.clone(), vec![keys, Arc::new(values)], None)?;
    let offsets = OffsetBuffer::from_repeated_length(wanted.len(), rows.len());
    Ok(Arc::new(MapArray::try_new(Arc::clone(entries), offsets, entry, None, false)?))
}

/// Returns the parts in which wanted samples are, with their indexes there.
pub(super) fn parts_of_samples(
    parts: SampleParts,
    names: &[String],
    samples: &NameSelection,
) -> Vec<(usize, Vec<usize>)> {
    let mut found: Vec<(usize, Vec<usize>)> = Vec::new();
    for (sample, _) in names.iter().enumerate().filter(|(_, name)| samples.has(name)) {
        let (part, index) = parts.of(sample);
        match found.last_mut() {
            Some((last, indexes)) if *last == part => indexes.push(index),
            _ => found.push((part, vec![index])),
        }
    }
    found
}

/// Returns the stored column with a field of the calls of some samples.
pub(super) fn column(field: &Field, part: usize) -> StoredColumn {
    StoredColumn::Named(NamedColumn {
        part: part as u16,
        ..NamedColumn::of(Section::Format, field_id(field.name()))
    })
}

/// Returns the rows of a stored column with the calls of samples: `width` calls of each record are in it.
pub(super) fn calls_of(indexes: &[usize], width: usize, records: &RowRanges) -> RowRanges {
    if indexes.len() == width {
        return RowRanges::from_ranges(
            records.total() * width,
            records.ranges().iter().map(|rows| rows.start * width..rows.end * width),
        );
    }
    let call = |start: usize| start..start + 1;
    let firsts = records.iter().map(|record| record * width);
    let calls = firsts.flat_map(|first| indexes.iter().map(move |index| call(first + index)));
    RowRanges::from_ranges(records.total() * width, calls)
}

/// Decodes the calls of one sample, by its part and its index there; NULL if the source does not have it.
fn calls_of_one(
    reader: &BlockReader,
    (parts, sample): (SampleParts, Option<(usize, usize)>),
    fields: &Fields,
    rows: &RowRanges,
) -> Result<ArrayRef, ColumnError> {
    let Some((part, index)) = sample else {
        return Ok(new_null_array(&DataType::Struct(fields.clone()), rows.len()));
    };
    let calls = calls_of(&[index], parts.samples(part).len(), rows);
    let values = fields.iter().map(|field| reader.typed(column(field, part), field.data_type(), &calls));
    let values = values.collect::<Result<Vec<ArrayRef>, _>>()?;
    Ok(Arc::new(StructArray::try_new_with_length(fields.clone(), values, None, rows.len())?))
}

fn no_map() -> ColumnError {
    ColumnError::Other(internal_datafusion_err!("genotypes are not a map"))
}

/// Returns the indexes of the calls in the order of the records, where the calls of each part follow those of the
/// part before.
fn by_record(records: usize, read: &[(usize, Vec<usize>)]) -> UInt32Array {
    let mut before = 0;
    let mut samples = Vec::new();
    for (_, indexes) in read {
        samples.extend((before..).take(indexes.len()).map(|first| (first, indexes.len())));
        before += indexes.len() * records;
    }
    let of_record = |record| samples.iter().map(move |(first, width)| (first + record * width) as u32);
    (0..records).flat_map(of_record).collect::<UInt32Array>()
}

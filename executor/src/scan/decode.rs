//! Columns of a table from the pages of one block.

use std::sync::Arc;

use arrow::{
    array::{
        Array, ArrayRef, AsArray, DictionaryArray, Int32Array, Int64Array, StringArray, UInt32Array,
        UInt64Array,
    },
    compute::take,
    datatypes::{Int32Type, Int64Type},
};
use datafusion::common::{Result, internal_err};
use genomdb_layout::{
    LayoutError,
    block::{BlockReader, Column as StoredColumn, Field, RowRanges},
};

use super::feature;
use crate::{columns::Origin, dataset::Dataset};

/// Decodes a column that has a value for each record, by its index, for the rows that are wanted.
pub(super) fn column(
    dataset: &Dataset,
    source: usize,
    reader: &BlockReader,
    index: usize,
    rows: &RowRanges,
) -> Result<ArrayRef, ColumnError> {
    let stored = match dataset.columns.origin(index) {
        Some(Origin::Stored(field)) => *field,
        Some(Origin::OneBased(Field::MateStart)) => {
            return Ok(Arc::new(one_based(&reader.mate_start(rows)?)));
        }
        Some(Origin::OneBased(_)) => return Ok(Arc::new(one_based(&reader.start(rows)?))),
        Some(Origin::Contig) => {
            let contig = reader.entry().contig.and_then(|contig| i32::try_from(contig.0).ok());
            return constant(contig, rows.len(), &dataset.contig_names);
        }
        Some(Origin::ContigNumber) => {
            let number = reader.entry().contig.map(|contig| contig.0);
            return Ok(Arc::new(std::iter::repeat_n(number, rows.len()).collect::<UInt32Array>()));
        }
        Some(Origin::Line(_)) => {
            let Some(summary) = dataset.source(source) else {
                return Ok(internal_err!("a row has no source")?);
            };
            let omitted = &dataset.omitted_fields;
            let narrowed = (!omitted.is_empty()).then(|| reader.omitting(omitted));
            let reader = narrowed.as_ref().unwrap_or(reader);
            return Ok(Arc::new((dataset.store.lines)(&dataset.entry, summary, reader, rows)?));
        }
        Some(Origin::LongFields(_)) => return Ok(Arc::new(reader.long_fields(rows)?)),
        Some(Origin::Source) => {
            return constant(i32::try_from(source).ok(), rows.len(), &dataset.source_names);
        }
        Some(Origin::RowPosition) => {
            // A chunk has at most 2^16 rows. Whoever relies on the order checks it.
            let first = (source as u64) << 40 | u64::from(reader.entry().number) << 16;
            return Ok(Arc::new(UInt64Array::from_iter_values(rows.iter().map(|row| first + row as u64))));
        }
        Some(Origin::Sample) => {
            let samples = dataset.samples(source);
            return dictionary(samples.of_groups(&reader.read_group(rows)?), &samples.names);
        }
        Some(Origin::Typed(column_index)) => {
            let data_type = dataset.columns.schema.field(index).data_type();
            return Ok(reader.typed(StoredColumn::Value(*column_index), data_type, rows)?);
        }
        Some(Origin::Text(column_index)) => {
            return Ok(Arc::new(feature::text(&reader.text(*column_index, rows)?)));
        }
        Some(Origin::Number(column_index)) => {
            return Ok(Arc::new(feature::number(&reader.text(*column_index, rows)?)));
        }
        Some(Origin::Phase(column_index)) => {
            return Ok(Arc::new(feature::phase(&reader.text(*column_index, rows)?)));
        }
        Some(Origin::Bases(column_index)) => return Ok(Arc::new(reader.masked_bases(*column_index, rows)?)),
        Some(Origin::Attributes(column_index)) => {
            let format = dataset.source(source).map_or("", |source| &source.format);
            let texts = reader.text(*column_index, rows)?;
            let names = if format == "BED" && !texts.value_data().is_empty() {
                dataset.column_names(source)?
            } else {
                &[]
            };
            return Ok(Arc::new(feature::attributes(format, names, &texts)?));
        }
        Some(Origin::Struct(_) | Origin::Genotypes(_) | Origin::SampleOfCall) | None => {
            return Ok(internal_err!("column {index} is not a record column")?);
        }
    };
    stored_column((dataset, source, stored), reader, index, rows)
}

/// Decodes a column that is a stored field as it is.
fn stored_column(
    (dataset, source, stored): (&Dataset, usize, Field),
    reader: &BlockReader,
    index: usize,
    rows: &RowRanges,
) -> Result<ArrayRef, ColumnError> {
    let numbers = |decode: &Decode<'_>| cached((dataset, source, stored), (reader, rows), decode);
    Ok(match stored {
        Field::Qname => Arc::new(reader.qname(rows)?),
        Field::Flag => numbers(&|rows| Ok(Arc::new(reader.flag(rows)?)))?,
        Field::Start => numbers(&|rows| Ok(Arc::new(reader.start(rows)?)))?,
        Field::End => numbers(&|rows| Ok(Arc::new(reader.end(rows)?)))?,
        Field::Mapq => numbers(&|rows| Ok(Arc::new(reader.mapq(rows)?)))?,
        Field::Cigar => Arc::new(reader.cigar(rows)?),
        Field::MateContig => {
            let contigs = numbers(&|rows| Ok(Arc::new(reader.mate_contig(rows)?)))?;
            dictionary(contigs.as_primitive::<Int32Type>().clone(), &dataset.contig_names)?
        }
        Field::MateStart => Arc::new(reader.mate_start(rows)?),
        Field::Tlen => Arc::new(reader.tlen(rows)?),
        Field::Seq => Arc::new(reader.seq(rows)?),
        Field::Qual => Arc::new(reader.qual(rows)?),
        Field::Ordinal => Arc::new(reader.ordinal(rows)?),
        // No tag but the read group is a column of its own.
        Field::Tag(_) | Field::Tags => Arc::new(reader.read_group(rows)?),
        Field::Named(..) | Field::Alleles | Field::Calls => {
            return Ok(internal_err!("a variant field is not a column")?);
        }
        Field::Value(column_index) => {
            reader.value(column_index, dataset.columns.schema.field(index), rows)?
        }
    })
}

/// A function that decodes a column for some rows.
type Decode<'a> = dyn Fn(&RowRanges) -> Result<ArrayRef, ColumnError> + 'a;

/// Returns a column of numbers as the cache has it, or else decodes it.
fn cached(
    (dataset, source, field): (&Dataset, usize, Field),
    (reader, rows): (&BlockReader, &RowRanges),
    decode: &Decode<'_>,
) -> Result<ArrayRef, ColumnError> {
    // Files that are read directly may change.
    let source = dataset.source(source).filter(|_| dataset.files.is_none());
    let Some(name) = source.map(|source| (source.id, reader.entry().number, field)) else {
        return decode(rows);
    };
    let cache = &dataset.store.cache.columns;
    if let Some(whole) = cache.get(&name) {
        if rows.is_all() {
            return Ok(whole);
        }
        let rows: UInt32Array = rows.iter().map(|row| row as u32).collect();
        return Ok(take(&whole, &rows, None)?);
    }
    let column = decode(rows)?;
    if rows.is_all() {
        cache.admit(name, &column);
    }
    Ok(column)
}

/// A column cannot be decoded: damaged bytes, or a bug.
#[derive(derive_more::From)]
pub(super) enum ColumnError {
    #[from]
    Layout(LayoutError),
    #[from(datafusion::common::DataFusionError, arrow::error::ArrowError)]
    Other(datafusion::common::DataFusionError),
}

fn one_based(zero_based: &Int64Array) -> Int64Array {
    zero_based.unary::<_, Int64Type>(|position| position.saturating_add(1))
}

fn constant(key: Option<i32>, rows: usize, names: &ArrayRef) -> Result<ArrayRef, ColumnError> {
    dictionary(key.map_or_else(|| Int32Array::new_null(rows), |key| Int32Array::from_value(key, rows)), names)
}

/// Returns names by their numbers. Operators look at all names of a dictionary, so a batch with fewer rows
/// than names gets a dictionary with the names of its rows alone.
pub(super) fn dictionary(keys: Int32Array, names: &ArrayRef) -> Result<ArrayRef, ColumnError> {
    let array = DictionaryArray::<Int32Type>::try_new(keys, Arc::clone(names))?;
    Ok(match array.downcast_dict::<StringArray>() {
        Some(texts) if names.len() > array.len() => {
            Arc::new(texts.into_iter().collect::<DictionaryArray<Int32Type>>())
        }
        _ => Arc::new(array),
    })
}

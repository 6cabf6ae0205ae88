//! How often each allele is called, counted from the stored genotypes without a value for each call.

use std::sync::Arc;

use arrow_array::{ArrayRef, Int64Array, MapArray, StructArray};
use arrow_buffer::OffsetBuffer;
use arrow_schema::{DataType, Fields};
use genomdb_genome::{
    schema::variant::allele_counts,
    variant::{Section, alleles},
};

use super::{BlockReader, Column, NamedColumn, RowRanges, SampleParts};
use crate::{
    LayoutError,
    page::{
        Encoding,
        decimals::DecimalRows,
        texts::{Sparse, StringRows},
    },
};

/// The counts of the alleles of a variant, each by its number.
type Counts = Vec<(i64, i64)>;

impl BlockReader {
    /// Returns for some variants how often each allele is called in all samples, of which the source has `samples`:
    /// a map from the allele's number, 0 for REF, to its count.
    ///
    /// # Errors
    ///
    /// If a piece is missing or damaged.
    pub fn alleles(&self, samples: usize, rows: &RowRanges) -> Result<MapArray, LayoutError> {
        let mut counts: Vec<Counts> = vec![Counts::new(); self.rows()];
        let parts = SampleParts::new(samples);
        for part in 0..parts.count() {
            let column = Column::Named(genotypes(part as u16));
            let width = parts.samples(part).len();
            self.decode_page(column, |encoding, found, cursor| {
                if found != self.rows() * width {
                    return Err(cursor.corrupt("its row count differs from the block's"));
                }
                match encoding {
                    Encoding::Texts => {
                        let (texts, sparse) = StringRows::decode_sparse(cursor, found)?;
                        count_texts(&texts, sparse.as_ref(), width, &mut counts);
                    }
                    Encoding::Decimals => {
                        count_numbers(&DecimalRows::decode(cursor, found)?, width, &mut counts);
                    }
                    _ => return Err(cursor.corrupt("its encoding is not that of strings")),
                }
                Ok(())
            })?;
        }
        self.counted(rows, &mut counts)
    }

    /// Returns the counts of some variants as maps.
    fn counted(&self, rows: &RowRanges, counts: &mut [Counts]) -> Result<MapArray, LayoutError> {
        let (mut keys, mut values, mut lengths) = (Vec::new(), Vec::new(), Vec::with_capacity(rows.len()));
        for row in rows.iter() {
            let Some(counts) = counts.get_mut(row) else { continue };
            counts.retain(|(_, count)| *count != 0);
            counts.sort_unstable();
            keys.extend(counts.iter().map(|(allele, _)| *allele));
            values.extend(counts.iter().map(|(_, count)| *count));
            lengths.push(counts.len());
        }
        let entries = allele_counts();
        let fields = match entries.data_type() {
            DataType::Struct(fields) => fields.clone(),
            _ => Fields::empty(),
        };
        let values: Vec<ArrayRef> =
            vec![Arc::new(Int64Array::from(keys)), Arc::new(Int64Array::from(values))];
        let map = StructArray::try_new(fields, values, None).and_then(|entry| {
            MapArray::try_new(entries, OffsetBuffer::from_lengths(lengths), entry, None, false)
        });
        map.map_err(|error| self.corrupt(Column::Named(genotypes(0)), error))
    }
}

/// The column of the genotypes in one part of the samples.
pub(super) fn genotypes(part: u16) -> NamedColumn {
    NamedColumn { part, ..NamedColumn::of(Section::Format, "GT") }
}

/// Counts the genotypes of a part with so many samples.
fn count_texts(texts: &StringRows, sparse: Option<&Sparse>, width: usize, counts: &mut [Counts]) {
    // Rows share their strings as a rule, and each string is read once.
    let known: Vec<Vec<i64>> =
        (0..texts.distinct()).map(|number| alleles(texts.string(number)).collect()).collect();
    let of = |number: usize| known.get(number).map_or(&[][..], Vec::as_slice);
    match sparse {
        Some(sparse) => {
            let common = of(sparse.common as usize);
            counts
                .iter_mut()
                .for_each(|counts| common.iter().for_each(|&allele| add(counts, allele, width as i64)));
            for &(row, number) in &sparse.others {
                let Some(counts) = counts.get_mut(row as usize / width) else { continue };
                common.iter().for_each(|&allele| add(counts, allele, -1));
                of(number as usize).iter().for_each(|&allele| add(counts, allele, 1));
            }
        }
        None => {
            for (place, counts) in counts.iter_mut().enumerate() {
                for row in place * width..(place + 1) * width {
                    of(texts.number(row)).iter().for_each(|&allele| add(counts, allele, 1));
                }
            }
        }
    }
}

/// Counts genotypes of one allele, which are stored as numbers.
fn count_numbers(numbers: &DecimalRows, width: usize, counts: &mut [Counts]) {
    for (place, counts) in counts.iter_mut().enumerate() {
        let calls = (place * width..(place + 1) * width).filter_map(|row| numbers.get(row).first());
        calls.filter_map(|call| call.whole()).for_each(|allele| add(counts, allele, 1));
    }
}

fn add(counts: &mut Counts, allele: i64, count: i64) {
    match counts.iter_mut().find(|(known, _)| *known == allele) {
        Some((_, known)) => *known += count,
        None => counts.push((allele, count)),
    }
}

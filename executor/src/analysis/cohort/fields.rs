//! Merges the fields of INFO or FORMAT of several records, with the values of alleles in their new order.

use std::sync::Arc;

use arrow::{
    array::{Array, ArrayRef, AsArray as _, BooleanArray, ListArray, new_null_array},
    buffer::OffsetBuffer,
    compute::{cast, interleave},
    datatypes::{DataType, FieldRef, Float64Type},
};
use datafusion::common::Result;
use genomdb_genome::{
    schema::variant::field_id,
    variant::{Number, Renumbering},
};
use genomdb_planner::{Warning, WarningCode, Warnings};

use super::{info::Values, rows::Member};

/// A row of one of the structs, and the new numbers of its record's alleles.
#[derive(Clone, Copy)]
pub(super) struct Origin<'a> {
    slot: usize,
    row: usize,
    renumbering: &'a Renumbering,
}

impl<'a> Origin<'a> {
    pub(super) fn of((slot, row): (usize, usize), member: &'a Member) -> Self {
        Self { slot, row, renumbering: &member.renumbering }
    }
}

/// Structs of fields, and the rows of these that each merged row is made of.
pub(super) struct Fields<'a> {
    pub(super) structs: &'a [ArrayRef],
    pub(super) rows: Vec<&'a [Origin<'a>]>,
    pub(super) numbers: &'a [(String, Number)],
    pub(super) warnings: &'a Warnings,
}

/// Returns values by their array and index; NULL for `None`.
fn gathered<'a>(
    arrays: impl Iterator<Item = &'a ArrayRef>,
    data_type: &DataType,
    values: impl Iterator<Item = Option<(usize, usize)>>,
) -> Result<ArrayRef> {
    let null = new_null_array(data_type, 1);
    let mut arrays: Vec<&dyn Array> = arrays.map(AsRef::as_ref).collect();
    let values: Vec<_> = values.map(|value| value.unwrap_or((arrays.len(), 0))).collect();
    arrays.push(&null);
    Ok(interleave(&arrays, &values)?)
}

impl Fields<'_> {
    fn columns(&self, index: usize) -> Vec<&ArrayRef> {
        self.structs.iter().map(|fields| fields.as_struct().column(index)).collect()
    }

    /// Returns for each row the origins that have a value in `columns`, with their column.
    fn valid<'c>(
        &'c self,
        columns: &'c [&'c ArrayRef],
    ) -> impl Iterator<Item = impl Iterator<Item = (&'c Origin<'c>, &'c ArrayRef)>> {
        let valid = |origin: &'c Origin<'c>| {
            columns
                .get(origin.slot)
                .filter(|column| column.is_valid(origin.row))
                .map(|column| (origin, *column))
        };
        self.rows.iter().map(move |origins| origins.iter().filter_map(valid))
    }

    /// Returns the sums of a field of any type, those of a list place by place. Text that is no number is not added.
    pub(super) fn sums(&self, index: usize) -> Result<Vec<Values>> {
        let columns = self.columns(index);
        let lists = columns.iter().map(|column| cast(column, &DataType::new_list(DataType::Float64, true)));
        let lists = lists.collect::<Result<Vec<_>, _>>()?;
        let sums = self.valid(&columns).map(|origins| {
            let mut sums = Values::new();
            for (origin, lists) in origins.filter_map(|(origin, _)| Some((origin, lists.get(origin.slot)?))) {
                let numbers = lists.as_list::<i32>().value(origin.row);
                sums.resize(sums.len().max(numbers.len()), None);
                for (sum, number) in sums.iter_mut().zip(numbers.as_primitive::<Float64Type>()) {
                    *sum = number.map(|number| number + sum.unwrap_or_default()).or(*sum);
                }
            }
            sums
        });
        Ok(sums.collect())
    }

    /// Returns the first value that the origins have, also of each allele; a flag is set if any has it.
    pub(super) fn first(&self, index: usize, field: &FieldRef) -> Result<ArrayRef> {
        let columns = self.columns(index);
        let number = self.numbers.iter().find(|(name, _)| name == field_id(field.name()));
        match (field.data_type(), number) {
            (DataType::List(item), Some((name, number))) => self.by_alleles(&columns, item, (name, *number)),
            (DataType::Boolean, _) => {
                let flags = self
                    .valid(&columns)
                    .map(|mut own| Some(own.any(|(origin, column)| column.as_boolean().value(origin.row))));
                Ok(Arc::new(flags.collect::<BooleanArray>()))
            }
            (data_type, _) => {
                let firsts = self
                    .valid(&columns)
                    .map(|mut own| own.next().map(|(origin, _)| (origin.slot, origin.row)));
                gathered(columns.iter().copied(), data_type, firsts)
            }
        }
    }

    fn by_alleles(
        &self,
        columns: &[&ArrayRef],
        item: &FieldRef,
        (name, number): (&str, Number),
    ) -> Result<ArrayRef> {
        let (mut values, mut lengths, mut has_misfit) =
            (Vec::new(), Vec::with_capacity(self.rows.len()), false);
        // Most calls of a site come from blocks, which are renumbered alike.
        let mut last: Option<(&Renumbering, usize, Option<Vec<_>>)> = None;
        for origins in self.valid(columns) {
            let before = values.len();
            for (origin, column) in origins {
                let lists = column.as_list::<i32>();
                let (start, length) = (
                    lists.value_offsets().get(origin.row).map_or(0, |start| *start as usize),
                    lists.value_length(origin.row) as usize,
                );
                last = last
                    .filter(|(known, count, _)| std::ptr::eq(*known, origin.renumbering) && *count == length);
                let (.., indexes) = last.get_or_insert_with(|| {
                    let same = origin.renumbering.is_identity().then(|| (0..length).map(Some).collect());
                    (origin.renumbering, length, same.or_else(|| origin.renumbering.origins(number, length)))
                });
                // A lone `.` stands for any number of missing values.
                has_misfit |= indexes.is_none() && !(length == 1 && lists.values().is_null(start));
                let indexes = indexes.as_deref().unwrap_or_default();
                values.resize(values.len().max(before + indexes.len()), None);
                for (value, index) in
                    values.iter_mut().skip(before).zip(indexes).filter(|(value, _)| value.is_none())
                {
                    *value = index
                        .map(|index| (origin.slot, start + index))
                        .filter(|(_, index)| lists.values().is_valid(*index));
                }
            }
            lengths.push(values.len() - before);
        }
        if has_misfit {
            let message = format!(
                "field `{name}` is NULL in a cohort where its values fit neither a haploid nor a diploid record"
            );
            self.warnings.report(Warning::new(WarningCode::FieldLength, message))?;
        }
        let values = gathered(
            columns.iter().map(|column| column.as_list::<i32>().values()),
            item.data_type(),
            values.into_iter(),
        )?;
        let nulls = lengths.iter().map(|length| *length > 0).collect();
        Ok(Arc::new(ListArray::try_new(
            Arc::clone(item),
            OffsetBuffer::from_lengths(lengths),
            values,
            Some(nulls),
        )?))
    }
}

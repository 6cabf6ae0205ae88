//! The groups of a key that is mostly a small integer, as in a histogram of insert sizes, in a table by value.

use arrow::{
    array::{Array as _, ArrayRef, PrimitiveArray, UInt32Array, downcast_integer_array},
    compute::take,
    datatypes::ArrowPrimitiveType,
};
use datafusion::{common::Result, physical_plan::aggregates::group_values::GroupValues};

/// The table has the values from so far below 0 to as far above it.
const REACH: usize = 1 << 13;
const UNKNOWN: usize = usize::MAX;
/// A batch is left to other methods if more than one row in so many has a value outside of the table.
const OUTSIDE_ONE_IN: usize = 4;

/// The group of each value that has been seen.
pub(super) struct SmallIntegers(Vec<usize>);

impl SmallIntegers {
    pub(super) fn new() -> Self {
        Self(vec![UNKNOWN; 2 * REACH])
    }

    /// As [`GroupValues::intern`]; returns false, and adds no group, if the keys do not suit the table.
    pub(super) fn intern(
        &mut self,
        keys: &[ArrayRef],
        all: &mut dyn GroupValues,
        groups: &mut Vec<usize>,
    ) -> Result<bool> {
        let [key] = keys else { return Ok(false) };
        downcast_integer_array! {
            key => self.intern_integers(key, all, groups),
            _ => Ok(false),
        }
    }

    fn intern_integers<T: ArrowPrimitiveType<Native: Into<i128>>>(
        &mut self,
        key: &PrimitiveArray<T>,
        all: &mut dyn GroupValues,
        groups: &mut Vec<usize>,
    ) -> Result<bool> {
        let slot = |value: T::Native| usize::try_from(value.into() + REACH as i128).unwrap_or(usize::MAX);
        groups.clear();
        groups.extend(key.values().iter().map(|value| self.0.get(slot(*value)).copied().unwrap_or(UNKNOWN)));
        if let Some(nulls) = key.nulls() {
            groups
                .iter_mut()
                .zip(nulls)
                .filter(|(_, is_valid)| !is_valid)
                .for_each(|(group, _)| *group = UNKNOWN);
        }
        // A loop without an early end is vectorised. No group has the highest bit.
        if groups.iter().fold(0, |bits, group| bits | group) != UNKNOWN {
            return Ok(true);
        }
        let unknown =
            Vec::from_iter((0..).zip(&*groups).filter(|(_, own)| **own == UNKNOWN).map(|(row, _)| row));
        let slot_of = |row: u32| key.is_valid(row as usize).then(|| slot(key.value(row as usize)));
        let outside = unknown.iter().filter(|row| slot_of(**row).is_some_and(|slot| slot >= self.0.len()));
        if outside.count() * OUTSIDE_ONE_IN > key.len() {
            return Ok(false);
        }
        let (unknown, mut found) = (UInt32Array::from(unknown), Vec::new());
        all.intern(&[take(key, &unknown, None)?], &mut found)?;
        for (row, group) in unknown.values().iter().zip(found) {
            let in_table = slot_of(*row).and_then(|slot| self.0.get_mut(slot));
            in_table.into_iter().chain(groups.get_mut(*row as usize)).for_each(|own| *own = group);
        }
        Ok(true)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use arrow::{
        array::{Int64Array, UInt64Array},
        datatypes::{Field, Schema},
    };
    use datafusion::{
        logical_expr::EmitTo,
        physical_plan::aggregates::{group_values::new_group_values, order::GroupClustering},
    };
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn each_row_gets_the_group_of_its_value(
            batches in prop::collection::vec(prop::collection::vec(prop::option::weighted(0.9, prop_oneof![
                20 => -9..9_i64,
                2 => prop::sample::select(&[-8193, -8192, 8191, 8192, i64::MIN, i64::MAX][..]),
            ]), 0..40), 1..5),
            is_signed in any::<bool>(),
        ) {
            let array = |values: &Vec<Option<i64>>| -> ArrayRef { match is_signed {
                true => Arc::new(Int64Array::from(values.clone())),
                false => Arc::new(UInt64Array::from_iter(values.iter().map(|own| Some((*own)? as u64)))),
            }};
            let schema = Schema::new(vec![Field::new("key", array(&batches[0]).data_type().clone(), true)]);
            let mut all = new_group_values(Arc::new(schema), &GroupClustering::None).unwrap();
            let (mut table, mut taken) = (SmallIntegers::new(), Vec::new());
            for key in batches.iter().map(array) {
                let mut groups = Vec::new();
                if table.intern(std::slice::from_ref(&key), &mut *all, &mut groups).unwrap() {
                    taken.push((key, UInt32Array::from_iter_values(groups.iter().map(|own| *own as u32))));
                }
            }
            let values = all.emit(EmitTo::All).unwrap();
            for (key, groups) in taken {
                prop_assert_eq!(&take(&values[0], &groups, None).unwrap(), &key);
            }
        }
    }
}

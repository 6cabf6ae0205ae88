//! DataFusion's accumulators for the values of groups.

use std::sync::Arc;

use arrow::{
    array::{Array as _, ArrayRef, AsArray as _, BooleanArray, Float64Array, LargeListArray, UInt64Array},
    buffer::{NullBuffer, OffsetBuffer},
    compute::{cast, prep_null_mask_filter},
    datatypes::{DataType, Field, FieldRef, Float64Type, UInt64Type},
};
use datafusion::{
    common::{Result, ScalarValue, internal_datafusion_err, utils::take_function_args},
    logical_expr::{Accumulator, EmitTo, GroupsAccumulator},
};

use super::{NAME, chunks::Chunks, values::Values};

/// Returns the field of the elements of a state.
pub(super) fn word_field() -> FieldRef {
    Arc::new(Field::new_list_field(DataType::UInt64, true))
}

#[derive(derive_more::Debug)]
#[debug("Groups({})", groups.len())]
pub(super) struct Groups {
    fraction: f64,
    result_type: DataType,
    chunks: Arc<Chunks>,
    groups: Vec<Values>,
    /// The sum of [`Values::heap_bytes`] over all groups.
    heap_bytes: usize,
}

impl Groups {
    pub(super) const fn new(fraction: f64, result_type: DataType, chunks: Arc<Chunks>) -> Self {
        Self { fraction, result_type, chunks, groups: Vec::new(), heap_bytes: 0 }
    }

    fn change(
        &mut self,
        group: usize,
        change: impl FnOnce(&mut Values, &Chunks) -> Result<()>,
    ) -> Result<()> {
        let values =
            self.groups.get_mut(group).ok_or_else(|| internal_datafusion_err!("an unknown group"))?;
        let before = values.heap_bytes();
        change(values, &self.chunks)?;
        self.heap_bytes = self.heap_bytes + values.heap_bytes() - before;
        Ok(())
    }

    fn take(&mut self, groups: EmitTo) -> Vec<Values> {
        let taken = groups.take_needed(&mut self.groups);
        self.heap_bytes -= taken.iter().map(Values::heap_bytes).sum::<usize>();
        taken
    }
}

/// Returns the argument as floats, which are NULL in the rows that the filter rejects.
fn floats(arguments: &[ArrayRef], filter: Option<&BooleanArray>) -> Result<Float64Array> {
    let [values] = take_function_args(NAME, arguments)?;
    let values = cast(values, &DataType::Float64)?;
    let accepted = filter.map(|filter| match filter.null_count() {
        0 => NullBuffer::new(filter.values().clone()),
        _ => NullBuffer::new(prep_null_mask_filter(filter).into_parts().0),
    });
    let nulls = NullBuffer::union(values.nulls(), accepted.as_ref());
    Ok(Float64Array::new(values.as_primitive::<Float64Type>().values().clone(), nulls))
}

/// Returns a state with a list of words for each item.
fn states<T>(items: impl IntoIterator<Item = T>, write: impl Fn(T, &mut Vec<u64>)) -> Vec<ArrayRef> {
    let mut words = Vec::new();
    let offsets = OffsetBuffer::from_lengths(items.into_iter().map(|item| {
        let before = words.len();
        write(item, &mut words);
        words.len() - before
    }));
    words.shrink_to_fit();
    vec![Arc::new(LargeListArray::new(word_field(), offsets, Arc::new(UInt64Array::from(words)), None))]
}

impl GroupsAccumulator for Groups {
    fn update_batch(
        &mut self,
        arguments: &[ArrayRef],
        groups: &[usize],
        filter: Option<&BooleanArray>,
        count: usize,
    ) -> Result<()> {
        self.groups.resize_with(count, Values::default);
        let floats = floats(arguments, filter)?;
        if let [first, ..] = groups
            && floats.null_count() == 0
            && groups.iter().fold(true, |all, group| all & (group == first))
        {
            return self.change(*first, |values, chunks| values.extend(floats.values(), chunks));
        }
        floats.iter().zip(groups).try_for_each(|(value, group)| match value {
            Some(value) if self.groups.get_mut(*group).is_some_and(|own| own.push_in_place(value)) => Ok(()),
            Some(value) => self.change(*group, |values, chunks| values.push(value, chunks)),
            None => Ok(()),
        })
    }

    fn merge_batch(&mut self, states: &[ArrayRef], groups: &[usize], count: usize) -> Result<()> {
        self.groups.resize_with(count, Values::default);
        let [lists] = take_function_args(NAME, states)?;
        let lists = lists.as_list::<i64>();
        let words = lists.values().as_primitive::<UInt64Type>().values();
        lists.offsets().array_windows().zip(groups).try_for_each(|(&[start, end], group)| {
            let state = words.get(start as usize..end as usize).unwrap_or_default();
            self.change(*group, |values, chunks| values.merge(state, chunks))
        })
    }

    fn convert_to_state(
        &self,
        arguments: &[ArrayRef],
        filter: Option<&BooleanArray>,
    ) -> Result<Vec<ArrayRef>> {
        Ok(states(&floats(arguments, filter)?, |value, words| {
            words.extend(value.map(Values::state_of).iter().flatten())
        }))
    }

    fn state(&mut self, groups: EmitTo) -> Result<Vec<ArrayRef>> {
        Ok(states(self.take(groups), Values::write_state))
    }

    fn evaluate(&mut self, groups: EmitTo) -> Result<ArrayRef> {
        let quantiles =
            self.take(groups).into_iter().map(|values| values.quantile(self.fraction, &self.chunks));
        Ok(cast(&quantiles.collect::<Result<Float64Array>>()?, &self.result_type)?)
    }

    fn size(&self) -> usize {
        self.heap_bytes + self.groups.capacity() * size_of::<Values>()
    }
}

/// The accumulator of an aggregate without GROUP BY.
#[derive(Debug)]
pub(super) struct OneGroup(pub(super) Groups);

impl OneGroup {
    fn groups(&mut self) -> &mut Groups {
        self.0.groups.resize_with(1, Values::default);
        &mut self.0
    }
}

impl Accumulator for OneGroup {
    fn update_batch(&mut self, arguments: &[ArrayRef]) -> Result<()> {
        let floats = floats(arguments, None)?;
        self.groups().change(0, |values, chunks| match floats.null_count() {
            0 => values.extend(floats.values(), chunks),
            _ => values.extend(&Vec::from_iter(floats.iter().flatten()), chunks),
        })
    }

    fn merge_batch(&mut self, states: &[ArrayRef]) -> Result<()> {
        self.0.merge_batch(states, &vec![0; states.first().map_or(0, |lists| lists.len())], 1)
    }

    fn state(&mut self) -> Result<Vec<ScalarValue>> {
        self.groups().state(EmitTo::All)?.iter().map(|lists| ScalarValue::try_from_array(lists, 0)).collect()
    }

    fn evaluate(&mut self) -> Result<ScalarValue> {
        ScalarValue::try_from_array(&self.groups().evaluate(EmitTo::All)?, 0)
    }

    fn size(&self) -> usize {
        self.0.size()
    }
}

//! The lists of all groups, which are sorted and joined when they are complete.

use std::{fmt::Write as _, sync::Arc};

use arrow::{
    array::{
        Array as _, ArrayRef, AsArray as _, BooleanArray, LargeStringBuilder, ListArray, StructArray,
        UInt32Array,
    },
    compute::{cast, take},
    datatypes::{DataType, Field, Fields},
    row::{RowConverter, SortField},
};
use datafusion::{
    common::{Result, internal_err, not_impl_err},
    functions_aggregate::array_agg::array_agg_udaf,
    logical_expr::{EmitTo, GroupsAccumulator, function::AccumulatorArgs},
    physical_expr::expressions::Literal,
};

/// Its state is that of DataFusion's accumulator for one group.
pub(super) struct Lists {
    /// Collect the values, and their keys if there are any. Distinct values have none: they are their own.
    lists: Vec<Box<dyn GroupsAccumulator>>,
    keys: Fields,
    order: RowConverter,
    separator: Option<String>,
}

impl Lists {
    pub(super) fn new(args: &AccumulatorArgs<'_>) -> Result<Self> {
        let separator =
            args.exprs.get(1).and_then(|expr| expr.downcast_ref::<Literal>()?.value().try_as_str()?);
        if args.ignore_nulls || args.is_reversed || separator.is_none() && args.exprs.len() > 1 {
            return not_impl_err!("this call needs an accumulator for each group");
        }
        let (mut keys, mut order) = (Vec::new(), Vec::new());
        for key in args.order_bys.iter().filter(|_| !args.is_distinct) {
            let data_type = key.expr.data_type(args.schema)?;
            keys.push(Field::new(key.expr.to_string(), data_type.clone(), true));
            order.push(SortField::new_with_options(data_type, key.options));
        }
        let keys = Fields::from(keys);
        let of_keys = (!keys.is_empty()).then(|| Arc::new(Field::new_struct("", keys.clone(), true)));
        let lists = args.expr_fields.first().cloned().into_iter().chain(of_keys).map(|field| {
            array_agg_udaf()
                .create_groups_accumulator(AccumulatorArgs { expr_fields: &[field], ..args.clone() })
        });
        Ok(Self {
            lists: lists.collect::<Result<_>>()?,
            keys,
            order: RowConverter::new(order)?,
            separator: separator.map(str::to_owned),
        })
    }

    /// Returns the input of each of [`Lists::lists`]; the keys follow the arguments.
    fn inputs(&self, columns: &[ArrayRef]) -> Result<Vec<ArrayRef>> {
        let mut inputs = Vec::from_iter(columns.first().cloned());
        if !self.keys.is_empty() {
            let (_, keys) = columns.split_at(columns.len().saturating_sub(self.keys.len()));
            inputs.push(Arc::new(StructArray::try_new(self.keys.clone(), keys.to_vec(), None)?));
        }
        Ok(inputs)
    }

    fn sorted(&self, lists: &ListArray, keys: &ListArray) -> Result<ListArray> {
        let (field, offsets, values, nulls) = lists.clone().into_parts();
        let keys = self.order.convert_columns(keys.values().as_struct().columns())?;
        let mut indexes = Vec::from_iter(0..values.len() as u32);
        for &[start, end] in offsets.array_windows() {
            indexes
                .get_mut(start as usize..end as usize)
                .unwrap_or_default()
                .sort_by_key(|index| keys.row(*index as usize));
        }
        Ok(ListArray::try_new(field, offsets, take(&values, &UInt32Array::from(indexes), None)?, nulls)?)
    }
}

/// Joins the strings of each list; NULL if it has none.
fn joined(lists: &ListArray, separator: &str) -> Result<ArrayRef> {
    let values = cast(lists.values(), &DataType::LargeUtf8)?;
    let (values, mut texts) = (values.as_string::<i64>(), LargeStringBuilder::new());
    for &[start, end] in lists.offsets().array_windows() {
        let mut before = None;
        for index in (start as usize..end as usize).filter(|index| values.is_valid(*index)) {
            texts.write_str(before.replace(separator).unwrap_or_default())?;
            texts.write_str(values.value(index))?;
        }
        texts.append_option(before.map(|_| ""));
    }
    Ok(Arc::new(texts.finish()))
}

impl GroupsAccumulator for Lists {
    fn update_batch(
        &mut self,
        columns: &[ArrayRef],
        groups: &[usize],
        filter: Option<&BooleanArray>,
        total: usize,
    ) -> Result<()> {
        self.inputs(columns)?
            .into_iter()
            .zip(&mut self.lists)
            .try_for_each(|(input, lists)| lists.update_batch(&[input], groups, filter, total))
    }

    fn merge_batch(&mut self, states: &[ArrayRef], groups: &[usize], total: usize) -> Result<()> {
        self.lists
            .iter_mut()
            .zip(states.chunks(1))
            .try_for_each(|(lists, state)| lists.merge_batch(state, groups, total))
    }

    fn convert_to_state(&self, columns: &[ArrayRef], filter: Option<&BooleanArray>) -> Result<Vec<ArrayRef>> {
        let states = self
            .lists
            .iter()
            .zip(self.inputs(columns)?)
            .map(|(lists, input)| lists.convert_to_state(&[input], filter));
        Ok(states.collect::<Result<Vec<_>>>()?.concat())
    }

    fn state(&mut self, groups: EmitTo) -> Result<Vec<ArrayRef>> {
        self.lists.iter_mut().map(|lists| lists.evaluate(groups)).collect()
    }

    fn evaluate(&mut self, groups: EmitTo) -> Result<ArrayRef> {
        let lists = match &self.state(groups)?[..] {
            [values] => values.as_list().clone(),
            [values, keys] => self.sorted(values.as_list(), keys.as_list())?,
            _ => return internal_err!("an aggregate has no values"),
        };
        match &self.separator {
            Some(separator) => joined(&lists, separator),
            None => Ok(Arc::new(lists)),
        }
    }

    fn size(&self) -> usize {
        self.lists.iter().map(|lists| lists.size()).sum()
    }
}

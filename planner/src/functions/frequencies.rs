//! The aggregates `mode` and `histogram`, which count each distinct value.

use std::sync::{Arc, LazyLock};

use arrow::{
    array::{Array as _, ArrayRef, AsArray as _, Int64Array, MapArray, StructArray},
    buffer::OffsetBuffer,
    datatypes::{DataType, Field, FieldRef, Fields, Int64Type},
    row::{RowConverter, SortField},
};
use datafusion::{
    common::{HashMap, Result, ScalarValue, not_impl_err, plan_err, utils::take_function_args},
    logical_expr::{
        Accumulator, AggregateUDF, AggregateUDFImpl, Documentation, Signature, Volatility,
        aggregate_doc_sections::DOC_SECTION_GENERAL,
        function::{AccumulatorArgs, StateFieldsArgs},
    },
};

pub(super) fn functions() -> [AggregateUDF; 2] {
    [true, false].map(|is_mode| {
        Frequencies { is_mode, signature: Signature::user_defined(Volatility::Immutable) }.into()
    })
}

#[derive(Debug, PartialEq, Eq, Hash)]
struct Frequencies {
    is_mode: bool,
    signature: Signature,
}

fn entry_fields(values: &DataType) -> Fields {
    Fields::from(vec![Field::new("key", values.clone(), false), Field::new("value", DataType::Int64, true)])
}

fn entries(values: &DataType) -> FieldRef {
    Arc::new(Field::new("entries", DataType::Struct(entry_fields(values)), false))
}

impl AggregateUDFImpl for Frequencies {
    fn name(&self) -> &str {
        if self.is_mode { "mode" } else { "histogram" }
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn coerce_types(&self, types: &[DataType]) -> Result<Vec<DataType>> {
        match types {
            [DataType::Dictionary(_, values)] => Ok(vec![values.as_ref().clone()]),
            [DataType::Null] => Ok(vec![DataType::Int64]),
            [own] if !own.is_nested() => Ok(vec![own.clone()]),
            _ => plan_err!("`{}` takes one value that is no list, struct or map", self.name()),
        }
    }

    fn return_type(&self, types: &[DataType]) -> Result<DataType> {
        let [values] = take_function_args(self.name(), types)?;
        Ok(if self.is_mode { values.clone() } else { DataType::Map(entries(values), false) })
    }

    fn state_fields(&self, args: StateFieldsArgs<'_>) -> Result<Vec<FieldRef>> {
        let [values] = take_function_args(self.name(), args.input_fields)?;
        let counts = DataType::Map(entries(values.data_type()), false);
        Ok(vec![Arc::new(Field::new(format!("{}[counts]", args.name), counts, true))])
    }

    fn accumulator(&self, args: AccumulatorArgs<'_>) -> Result<Box<dyn Accumulator>> {
        if args.is_distinct {
            return not_impl_err!("`{}` does not take DISTINCT", self.name());
        }
        let [values] = take_function_args(self.name(), args.expr_fields)?;
        let converter = RowConverter::new(vec![SortField::new(values.data_type().clone())])?;
        let (is_mode, data_type) = (self.is_mode, values.data_type().clone());
        Ok(Box::new(Counts { is_mode, data_type, converter, counts: HashMap::default(), bytes: 0 }))
    }

    fn documentation(&self) -> Option<&Documentation> {
        static DOCUMENTATION: LazyLock<[Documentation; 2]> = LazyLock::new(|| {
            [
                (
                    "histogram(x)",
                    "Returns a map from each value to the number of its rows, in the order of the values.",
                ),
                ("mode(x)", "Returns the most frequent value. In a tie, returns the smallest value."),
            ]
            .map(|(call, purpose)| {
                let builder = Documentation::builder(DOC_SECTION_GENERAL, purpose, call);
                builder
                    .with_sql_example(format!("SELECT {call};"))
                    .with_argument("value", "The values.")
                    .build()
            })
        });
        DOCUMENTATION.get(usize::from(self.is_mode))
    }
}

/// The number of rows of each value, by its bytes, which sort as the values do.
#[derive(Debug)]
struct Counts {
    is_mode: bool,
    data_type: DataType,
    converter: RowConverter,
    counts: HashMap<Box<[u8]>, i64>,
    bytes: usize,
}

impl Counts {
    fn add(&mut self, values: &ArrayRef, counts: impl Iterator<Item = i64>) -> Result<()> {
        let rows = self.converter.convert_columns(&[Arc::clone(values)])?;
        for (_, (row, count)) in
            rows.iter().zip(counts).enumerate().filter(|(index, _)| values.is_valid(*index))
        {
            match self.counts.get_mut(row.data()) {
                Some(known) => *known += count,
                None => {
                    self.bytes += row.data().len();
                    self.counts.insert(row.data().into(), count);
                }
            }
        }
        Ok(())
    }

    fn values<'b>(&self, bytes: impl Iterator<Item = &'b [u8]>) -> Result<ArrayRef> {
        let parser = self.converter.parser();
        let [values] =
            take_function_args("mode", self.converter.convert_rows(bytes.map(|bytes| parser.parse(bytes)))?)?;
        Ok(values)
    }

    /// Returns the counts as a map; NULL if there is none.
    fn map(&self) -> Result<ScalarValue> {
        if self.counts.is_empty() {
            return ScalarValue::try_from(&DataType::Map(entries(&self.data_type), false));
        }
        let mut sorted: Vec<_> = self.counts.iter().collect();
        sorted.sort_unstable();
        let counts = Arc::new(Int64Array::from_iter_values(sorted.iter().map(|(_, count)| **count)));
        let columns = vec![self.values(sorted.iter().map(|(bytes, _)| &***bytes))?, counts];
        let pairs = StructArray::try_new(entry_fields(&self.data_type), columns, None)?;
        let offsets = OffsetBuffer::from_lengths([sorted.len()]);
        Ok(ScalarValue::Map(Arc::new(MapArray::try_new(
            entries(&self.data_type),
            offsets,
            pairs,
            None,
            false,
        )?)))
    }
}

impl Accumulator for Counts {
    fn update_batch(&mut self, values: &[ArrayRef]) -> Result<()> {
        values.iter().try_for_each(|values| self.add(values, std::iter::repeat(1)))
    }

    fn merge_batch(&mut self, states: &[ArrayRef]) -> Result<()> {
        let mut maps = states.iter().flat_map(|maps| maps.as_map().iter().flatten());
        maps.try_for_each(|map| {
            self.add(map.column(0), map.column(1).as_primitive::<Int64Type>().values().iter().copied())
        })
    }

    fn state(&mut self) -> Result<Vec<ScalarValue>> {
        Ok(vec![self.map()?])
    }

    fn evaluate(&mut self) -> Result<ScalarValue> {
        if !self.is_mode {
            return self.map();
        }
        match self.counts.iter().min_by_key(|(bytes, count)| (-**count, *bytes)) {
            Some((bytes, _)) => ScalarValue::try_from_array(&self.values([&**bytes].into_iter())?, 0),
            None => ScalarValue::try_from(&self.data_type),
        }
    }

    fn size(&self) -> usize {
        size_of_val(self) + self.bytes + self.counts.capacity() * size_of::<(Box<[u8]>, i64)>()
    }
}

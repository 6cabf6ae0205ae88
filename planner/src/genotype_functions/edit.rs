//! Genotypes with only some of their calls, or with another value for each call. An export of calls computes them
//! without a row for each call.

use std::sync::Arc;

use arrow::{
    array::{Array as _, ArrayRef, AsArray as _, BooleanArray, MapArray, StructArray},
    buffer::OffsetBuffer,
    compute::{cast, filter},
    datatypes::{DataType, FieldRef},
};
use datafusion::{
    common::{Result, exec_err, internal_err},
    logical_expr::{ColumnarValue, ScalarFunctionArgs, ScalarUDFImpl, Signature},
};

use super::count_samples::arguments;
use crate::CountSamples;

/// Takes the arguments of its expression.
#[derive(Debug, PartialEq, Eq, Hash)]
#[doc(hidden)]
pub struct EditCalls {
    name: String,
    expression: CountSamples,
    /// The type of the genotypes with the values of the expression; `None` if the expression selects calls.
    mapped: Option<DataType>,
}

impl EditCalls {
    /// Keeps the calls that pass a condition.
    pub(crate) fn keeping(condition: CountSamples) -> Self {
        Self { name: format!("keep_calls[{}]", condition.text()), expression: condition, mapped: None }
    }

    /// Replaces each call by the value of an expression; `data_type` is that of the result.
    pub(crate) fn mapping(value: CountSamples, data_type: DataType) -> Self {
        Self { name: format!("map_calls[{}]", value.text()), expression: value, mapped: Some(data_type) }
    }

    /// Returns the only fields of the calls that are read, unless all are.
    pub fn fields(&self) -> Option<&[FieldRef]> {
        self.mapped.as_ref().map(|_| self.expression.fields())
    }
}

impl ScalarUDFImpl for EditCalls {
    fn name(&self) -> &str {
        &self.name
    }

    fn signature(&self) -> &Signature {
        self.expression.signature()
    }

    fn return_type(&self, types: &[DataType]) -> Result<DataType> {
        self.mapped.as_ref().or(types.first()).cloned().map_or_else(|| internal_err!("no genotypes"), Ok)
    }

    fn invoke_with_args(&self, args: ScalarFunctionArgs) -> Result<ColumnarValue> {
        let (genotypes, outer) = &arguments(&args)?;
        let (DataType::Map(entry, _), Some(old)) = (args.return_type(), genotypes.as_map_opt()) else {
            return exec_err!("genotypes must be a map");
        };
        let offsets = old.offsets();
        let entries =
            old.entries().slice(offsets.first() as usize, (offsets.last() - offsets.first()) as usize);
        let (lengths, entries): (Vec<_>, _) = match entry.data_type() {
            DataType::Struct(pair) if let (Some(_), [_, call]) = (&self.mapped, &pair[..]) => {
                let values: ArrayRef = cast(&self.expression.values_in(old, outer)?, call.data_type())?;
                let entries =
                    StructArray::try_new(pair.clone(), vec![Arc::clone(entries.column(0)), values], None)?;
                (offsets.lengths().collect(), entries)
            }
            _ => {
                let (passed, mut end) = (self.expression.passed_in(old, outer)?, 0);
                let lengths = offsets.lengths().map(|length| {
                    end += length;
                    passed.slice(end - length, length).count_set_bits()
                });
                (
                    lengths.collect(),
                    filter(&entries, &BooleanArray::from(passed.clone()))?.as_struct().clone(),
                )
            }
        };
        let offsets = OffsetBuffer::from_lengths(lengths);
        Ok(ColumnarValue::Array(Arc::new(MapArray::try_new(
            Arc::clone(entry),
            offsets,
            entries,
            old.nulls().cloned(),
            false,
        )?)))
    }
}

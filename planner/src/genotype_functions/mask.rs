//! `mask_calls`: genotypes in which the calls that pass a condition are no-calls.

use std::sync::Arc;

use arrow::{
    array::{Array as _, ArrayRef, AsArray as _, MapArray, StructArray},
    datatypes::{DataType, FieldRef},
};
use datafusion::{
    common::{Result, exec_err, internal_err},
    logical_expr::{ColumnarValue, ReturnFieldArgs, ScalarFunctionArgs, ScalarUDFImpl, Signature},
};
use genomdb_genome::variant::CallsBuilder;

use super::{count_samples::arguments, pack::Effect};
use crate::{CountSamples, packed_genotypes::gt_array};

/// Takes the arguments of its condition.
#[derive(Debug, PartialEq, Eq, Hash)]
pub(crate) struct MaskCalls {
    name: String,
    condition: CountSamples,
}

impl MaskCalls {
    pub(crate) fn new(condition: CountSamples) -> Self {
        Self { name: format!("mask_calls[{}]", condition.text()), condition }
    }

    pub(crate) const fn condition(&self) -> &CountSamples {
        &self.condition
    }
}

impl ScalarUDFImpl for MaskCalls {
    fn name(&self) -> &str {
        &self.name
    }

    fn signature(&self) -> &Signature {
        self.condition.signature()
    }

    fn return_type(&self, _: &[DataType]) -> Result<DataType> {
        internal_err!("the field follows from the genotypes")
    }

    fn return_field_from_args(&self, args: ReturnFieldArgs<'_>) -> Result<FieldRef> {
        let Some(genotypes) = args.arg_fields.first() else { return internal_err!("no genotypes") };
        Ok(Arc::new(genotypes.as_ref().clone().with_nullable(true)))
    }

    fn invoke_with_args(&self, args: ScalarFunctionArgs) -> Result<ColumnarValue> {
        let (genotypes, outer) = &arguments(&args)?;
        let (DataType::Map(entry, _), Some(genotypes)) = (genotypes.data_type(), genotypes.as_map_opt())
        else {
            return exec_err!("genotypes must be a map");
        };
        let (passed, first) =
            (self.condition.passed_in(genotypes, outer)?, genotypes.offsets().first() as usize);
        let (fields, mut columns, nulls) = genotypes.values().as_struct().clone().into_parts();
        let mut builder = CallsBuilder::default();
        for (_, column) in fields.iter().zip(&mut columns).filter(|(field, _)| field.name() == "GT") {
            let numbers = column.as_string::<i32>().iter().enumerate().map(|(entry, text)| {
                let passes = (first..first + passed.len()).contains(&entry) && passed.value(entry - first);
                let number = builder.dictionary.number(text.unwrap_or_default().as_bytes());
                Effect::Mask.apply(passes, number, &mut builder)
            });
            let numbers: Vec<u32> = numbers.collect();
            *column = Arc::new(gt_array(numbers.into_iter().map(|number| builder.dictionary.text(number))));
        }
        let calls: ArrayRef = Arc::new(StructArray::try_new(fields, columns, nulls)?);
        let entries = StructArray::try_new(
            genotypes.entries().fields().clone(),
            vec![Arc::clone(genotypes.keys()), calls],
            None,
        )?;
        let (offsets, nulls) = (genotypes.offsets().clone(), genotypes.nulls().cloned());
        Ok(ColumnarValue::Array(Arc::new(MapArray::try_new(
            Arc::clone(entry),
            offsets,
            entries,
            nulls,
            false,
        )?)))
    }
}

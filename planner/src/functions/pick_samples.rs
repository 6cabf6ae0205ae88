//! Genotypes of some samples only: what `FROM cohort SAMPLES ('a', 'b')` makes of the column `genotypes`.
//!
//! A scan that finds the function around its column reads only the calls of these samples.

use std::sync::Arc;

use arrow::{
    array::{Array, AsArray, BooleanArray, MapArray, StructArray},
    buffer::OffsetBuffer,
    compute::{cast, filter},
    datatypes::{DataType, Field, FieldRef},
};
use datafusion::{
    common::{Result, exec_err, plan_err},
    logical_expr::{
        ColumnarValue, ReturnFieldArgs, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature, Volatility,
    },
};

use crate::column_metadata::sample_set::SampleSet;

/// The function that keeps the genotypes of some samples.
#[derive(Debug, PartialEq, Eq, Hash)]
pub struct PickSamples {
    name: String,
    signature: Signature,
    samples: SampleSet,
}

impl PickSamples {
    pub(crate) fn function(samples: SampleSet) -> ScalarUDF {
        Self {
            name: format!("pick_samples[{samples}]"),
            signature: Signature::any(1, Volatility::Immutable),
            samples,
        }
        .into()
    }

    /// Returns the samples that are kept.
    pub const fn samples(&self) -> &SampleSet {
        &self.samples
    }
}

impl ScalarUDFImpl for PickSamples {
    fn name(&self) -> &str {
        &self.name
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, types: &[DataType]) -> Result<DataType> {
        match types {
            [genotypes @ DataType::Map(..), ..] => Ok(genotypes.clone()),
            _ => plan_err!("SAMPLES must follow a table of variants"),
        }
    }

    fn return_field_from_args(&self, args: ReturnFieldArgs<'_>) -> Result<FieldRef> {
        let Some(genotypes) = args.arg_fields.first() else { return plan_err!("no genotypes") };
        let field = Field::new(&self.name, self.return_type(&[genotypes.data_type().clone()])?, true);
        Ok(Arc::new(
            field.with_metadata(crate::column_metadata::field_keys::with_step(genotypes, &self.name)),
        ))
    }

    fn invoke_with_args(&self, args: ScalarFunctionArgs) -> Result<ColumnarValue> {
        let Some(genotypes) = args.args.first() else { return exec_err!("no genotypes") };
        let genotypes = genotypes.to_array(args.number_rows)?;
        let Some(genotypes) = genotypes.as_map_opt() else { return exec_err!("genotypes must be a map") };
        let keys = cast(genotypes.keys(), &DataType::Utf8)?;
        let is_picked: BooleanArray = keys
            .as_string::<i32>()
            .iter()
            .map(|name| Some(name.is_some_and(|name| self.samples.has(name))))
            .collect();
        let picked = |bounds: &[i32]| match bounds {
            &[start, end] => is_picked.slice(start as usize, (end - start) as usize).true_count(),
            _ => 0,
        };
        let lengths = genotypes.offsets().windows(2).map(picked).collect::<Vec<_>>();
        let first = genotypes.offsets().first() as usize;
        let count = genotypes.offsets().last() as usize - first;
        let entries = filter(&genotypes.entries().slice(first, count), &is_picked.slice(first, count))?;
        let entries: StructArray = entries.as_struct().clone();
        let DataType::Map(entry, _) = genotypes.data_type() else {
            return exec_err!("genotypes must be a map");
        };
        let offsets = OffsetBuffer::from_lengths(lengths);
        let picked =
            MapArray::try_new(Arc::clone(entry), offsets, entries, genotypes.nulls().cloned(), false)?;
        Ok(ColumnarValue::Array(Arc::new(picked)))
    }
}

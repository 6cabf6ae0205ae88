//! Genotypes of some samples only: what `FROM cohort SAMPLES ('a', 'b')` makes of the column `genotypes`.
//!
//! A scan that finds the function around its column reads only the calls of these samples.

use std::{collections::BTreeSet, sync::Arc};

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

/// The function's name; no user sees it.
pub(crate) const PICK_SAMPLES: &str = "pick_samples";

/// The function `pick_samples(genotypes, 'a', 'b')`.
#[derive(Debug, PartialEq, Eq, Hash)]
pub struct PickSamples {
    signature: Signature,
}

/// Returns the function, if `name` is its name.
pub(crate) fn function(name: &str) -> Option<Arc<ScalarUDF>> {
    let signature = || Signature::variadic_any(Volatility::Immutable);
    (name == PICK_SAMPLES).then(|| Arc::new(ScalarUDF::new_from_impl(PickSamples { signature: signature() })))
}

impl ScalarUDFImpl for PickSamples {
    fn name(&self) -> &str {
        PICK_SAMPLES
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
        let field = Field::new(PICK_SAMPLES, self.return_type(&[genotypes.data_type().clone()])?, true);
        let names: Vec<&str> =
            args.scalar_arguments.iter().filter_map(|name| name.as_ref()?.try_as_str()?).collect();
        Ok(Arc::new(field.with_metadata(crate::bind::with_picked_samples(genotypes, &names))))
    }

    fn invoke_with_args(&self, args: ScalarFunctionArgs) -> Result<ColumnarValue> {
        let Some((genotypes, names)) = args.args.split_first() else { return exec_err!("no genotypes") };
        let genotypes = genotypes.to_array(args.number_rows)?;
        let Some(genotypes) = genotypes.as_map_opt() else { return exec_err!("genotypes must be a map") };
        let name = |name: &ColumnarValue| match name {
            ColumnarValue::Scalar(name) => name.try_as_str().flatten().map(str::to_owned),
            ColumnarValue::Array(_) => None,
        };
        let names: BTreeSet<String> = names.iter().filter_map(name).collect();
        let keys = cast(genotypes.keys(), &DataType::Utf8)?;
        let is_picked: BooleanArray = keys
            .as_string::<i32>()
            .iter()
            .map(|name| Some(name.is_some_and(|name| names.contains(name))))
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

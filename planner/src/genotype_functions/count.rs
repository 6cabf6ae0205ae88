//! Counts the samples whose GT passes a condition, which is evaluated once for each distinct genotype.

use std::sync::Arc;

use arrow::{
    array::{Array as _, ArrayRef, Int64Array},
    datatypes::DataType,
};
use datafusion::{
    common::{Result, utils::take_function_args},
    logical_expr::{ColumnarValue, ScalarFunctionArgs, ScalarUDFImpl, Signature},
};
use genomdb_genome::variant::{Calls, GenotypeDictionary, LEFT_OUT};

use crate::{
    CountSamples,
    packed_genotypes::{counts_of, gt_array},
};

/// Takes packed genotypes.
#[derive(Debug, PartialEq, Eq, Hash)]
pub(crate) struct CountGenotypes(pub(crate) CountSamples);

impl ScalarUDFImpl for CountGenotypes {
    fn name(&self) -> &str {
        self.0.name()
    }

    fn signature(&self) -> &Signature {
        self.0.signature()
    }

    fn return_type(&self, _: &[DataType]) -> Result<DataType> {
        Ok(DataType::Int64)
    }

    fn invoke_with_args(&self, args: ScalarFunctionArgs) -> Result<ColumnarValue> {
        let [genotypes] = take_function_args(self.name(), args.args)?;
        let packed = counts_of(&genotypes.into_array(args.number_rows)?)?;
        let (mut dictionary, mut found) =
            (GenotypeDictionary::default(), Vec::with_capacity(3 * packed.len()));
        for (row, calls) in packed.iter().enumerate() {
            let genotypes = Calls::of(calls.unwrap_or_default()).genotypes();
            let genotypes = genotypes.filter(|(text, count)| *count > 0 && *text != LEFT_OUT);
            found.extend(genotypes.map(|(text, count)| (row, dictionary.number(text), count)));
        }
        let texts: ArrayRef = Arc::new(gt_array(dictionary.genotypes()));
        let (passed, mut counts) =
            (self.0.passed(vec![texts], dictionary.genotypes().len())?, vec![0; packed.len()]);
        for (row, number, count) in found {
            let passing = i64::from(count) * i64::from(passed.value(number as usize));
            counts.get_mut(row).into_iter().for_each(|total| *total += passing);
        }
        Ok(ColumnarValue::Array(Arc::new(Int64Array::new(counts.into(), packed.nulls().cloned()))))
    }
}

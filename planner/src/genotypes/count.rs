//! Counts the samples whose GT passes a condition, which is evaluated once for each distinct genotype.

use std::sync::Arc;

use arrow::{
    array::{Array as _, ArrayRef, Int64Array},
    datatypes::DataType,
};
use datafusion::{
    common::{Result, utils::take_function_args},
    logical_expr::{ColumnarValue, Expr, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature},
};
use genomdb_genome::variant::{Calls, GenotypeDictionary, LEFT_OUT};

use super::{Effect, PackCalls, counts_of, gt_array};
use crate::CountSamples;

/// Takes packed genotypes.
#[derive(Debug, PartialEq, Eq, Hash)]
pub(crate) struct CountGenotypes(pub(crate) CountSamples);

/// Returns a count of samples as one of packed genotypes, if its condition has a term that reads only GT.
pub(super) fn of_packed(count: &CountSamples, genotypes: &Expr, outer: &[Expr]) -> Result<Option<Expr>> {
    let Some((of_genotype, rest)) = count.split()? else { return Ok(None) };
    let pack =
        rest.into_iter().fold(PackCalls::new(false), |pack, rest| pack.with_condition(rest, Effect::Keep));
    Ok(Some(ScalarUDF::from(CountGenotypes(of_genotype)).call(vec![pack.call(genotypes, outer)])))
}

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
        let texts: ArrayRef = Arc::new(gt_array(dictionary.texts()));
        let (passed, mut counts) =
            (self.0.passed(vec![texts], dictionary.texts().len())?, vec![0; packed.len()]);
        for (row, number, count) in found {
            let passing = i64::from(count) * i64::from(passed.value(number as usize));
            counts.get_mut(row).into_iter().for_each(|total| *total += passing);
        }
        Ok(ColumnarValue::Array(Arc::new(Int64Array::new(counts.into(), packed.nulls().cloned()))))
    }
}

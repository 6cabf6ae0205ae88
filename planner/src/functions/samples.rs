//! Functions that look at the calls of a variant sample by sample: `any_sample`, `all_samples`, `count_samples` and
//! `mask_calls`.
//!
//! Their last argument is a lambda of the sample's name and its call, which DataFusion plans. [`SampleRule`] then
//! makes a [`CountSamples`] of each call of such a function.
//!
//! [`SampleRule`]: crate::SampleRule
//! [`CountSamples`]: crate::CountSamples

use std::sync::{Arc, LazyLock};

use arrow::datatypes::{DataType, Field, FieldRef};
use datafusion::{
    common::{Result, internal_err, plan_err},
    logical_expr::{
        ColumnarValue, HigherOrderFunctionArgs, HigherOrderReturnFieldArgs, HigherOrderSignature,
        HigherOrderUDF, HigherOrderUDFImpl, LambdaParametersProgress, ValueOrLambda, Volatility,
    },
};

use super::{Function, Parameter, forms_with_types, genotype};

const fn function(
    name: &'static str,
    returns: DataType,
    purpose: &'static str,
    example: (&'static str, &'static str),
) -> Function {
    Function {
        name,
        aliases: &[],
        forms: &[&[Parameter::Condition], &[Parameter::Genotypes, Parameter::Condition]],
        variadic: false,
        returns,
        purpose,
        example,
        evaluate: |_| internal_err!("a condition on samples was not planned"),
    }
}

pub(crate) const MASK_CALLS: &str = "mask_calls";

pub(super) static FUNCTIONS: LazyLock<[Function; 4]> = LazyLock::new(|| {
    [
        function(
            "any_sample",
            DataType::Boolean,
            "Whether a condition holds for at least one sample of a variant; `ANY SAMPLE (…)` means the same.",
            ("any_sample(MAP {'a': {GT: '0/1'}, 'b': {GT: '0/0'}}, is_het(GT))", "true"),
        ),
        function(
            "all_samples",
            DataType::Boolean,
            "Whether a condition holds for every sample of a variant. `ALL SAMPLES (…)` means the same.",
            ("all_samples(MAP {'a': {GT: '0/1'}, 'b': {GT: '0/0'}}, is_het(GT))", "false"),
        ),
        function(
            "count_samples",
            DataType::Int64,
            "Counts the samples of a variant for which a condition holds.",
            ("count_samples(MAP {'a': {GT: '0/1'}, 'b': {GT: '0/0'}}, is_het(GT))", "1"),
        ),
        function(
            MASK_CALLS,
            DataType::Map(Arc::new(Field::new("entries", DataType::Null, false)), false),
            "Returns the genotypes, with GT set to missing for each sample that meets a condition. The ploidy and the other FORMAT fields are unchanged.",
            ("mask_calls(MAP {'a': {GT: '0|1', GQ: 5}}, GQ < 20)", "{a: {GT: ./., GQ: 5}}"),
        ),
    ]
});

/// Whether the last argument of a function is a condition on the calls of samples.
pub(crate) fn takes_condition(name: &str) -> bool {
    FUNCTIONS.iter().any(|function| function.name == name)
}

/// Returns the functions in the form in which DataFusion registers them.
pub fn sample_functions() -> Vec<Arc<HigherOrderUDF>> {
    let signature = || HigherOrderSignature::user_defined(Volatility::Immutable);
    let function = |function| SampleFunction { function, signature: signature() };
    FUNCTIONS.iter().map(|known| Arc::new(HigherOrderUDF::new_from_impl(function(known)))).collect()
}

/// A function of samples as DataFusion plans it.
#[derive(Debug)]
pub(crate) struct SampleFunction {
    pub(crate) function: &'static Function,
    signature: HigherOrderSignature,
}

// Names are unique in the list.
impl PartialEq for SampleFunction {
    fn eq(&self, other: &Self) -> bool {
        self.function.name == other.function.name
    }
}

impl Eq for SampleFunction {}

impl std::hash::Hash for SampleFunction {
    fn hash<H: std::hash::Hasher>(&self, state: &mut H) {
        self.function.name.hash(state);
    }
}

impl HigherOrderUDFImpl for SampleFunction {
    fn name(&self) -> &str {
        self.function.name
    }

    fn signature(&self) -> &HigherOrderSignature {
        &self.signature
    }

    fn coerce_value_types(&self, given: &[DataType]) -> Result<Vec<DataType>> {
        match given {
            [genotypes] if genotype::calls_of(genotypes).is_some() => Ok(given.to_vec()),
            _ => plan_err!(
                "`{}` is called as {}, on a table of variants",
                self.function.name,
                forms_with_types(self.function).join(" or ")
            ),
        }
    }

    fn lambda_parameters(
        &self,
        _: usize,
        arguments: &[ValueOrLambda<FieldRef, Option<FieldRef>>],
    ) -> Result<LambdaParametersProgress> {
        let [ValueOrLambda::Value(genotypes), ValueOrLambda::Lambda(_)] = arguments else {
            return plan_err!("`{}` takes genotypes and a condition", self.function.name);
        };
        let Some(call) = genotype::calls_of(genotypes.data_type()) else {
            return plan_err!("`{}` takes the genotypes of a table of variants", self.function.name);
        };
        let name = Arc::new(Field::new("sample", DataType::Utf8, false));
        Ok(LambdaParametersProgress::Complete(vec![vec![name, Arc::clone(call)]]))
    }

    fn return_field_from_args(&self, args: HigherOrderReturnFieldArgs<'_>) -> Result<FieldRef> {
        if let (MASK_CALLS, [ValueOrLambda::Value(genotypes), ..]) = (self.function.name, args.arg_fields) {
            if !genotype::has_genotypes(genotypes.data_type()) {
                return plan_err!("`{MASK_CALLS}` needs genotypes with the field GT");
            }
            return Ok(Arc::new(Field::clone(genotypes).with_nullable(true)));
        }
        Ok(Arc::new(Field::new(self.function.name, self.function.returns.clone(), true)))
    }

    fn invoke_with_args(&self, _: HigherOrderFunctionArgs) -> Result<ColumnarValue> {
        internal_err!("a condition on samples was not planned")
    }
}

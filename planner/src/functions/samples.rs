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
        ColumnarValue, Expr, HigherOrderFunctionArgs, HigherOrderReturnFieldArgs, HigherOrderSignature,
        HigherOrderUDF, HigherOrderUDFImpl, LambdaParametersProgress, ValueOrLambda, Volatility,
        expr::{HigherOrderFunction, Lambda, LambdaVariable},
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

/// The functions with which an export edits calls: one takes a condition, and one the new value of a call.
pub(crate) const KEEP_CALLS: &str = "keep_calls";
pub(crate) const MAP_CALLS: &str = "map_calls";

static OF_EXPORTS: [Function; 2] =
    [function(KEEP_CALLS, DataType::Null, "", ("", "")), function(MAP_CALLS, DataType::Null, "", ("", ""))];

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

/// Returns the call of a function of samples. Its `body` is made of the name of the sample, and of its call.
pub(crate) fn call_for_samples(
    name: &str,
    (genotypes, data_type): (Expr, &DataType),
    body: impl FnOnce([Expr; 2]) -> Result<Expr>,
) -> Result<Expr> {
    let function = FUNCTIONS.iter().chain(&OF_EXPORTS).find(|function| function.name == name);
    let Some((function, call)) = function.zip(genotype::calls_of(data_type)) else {
        return internal_err!("`{name}` is no function of these genotypes");
    };
    let names = ["__sample", "__call"].map(str::to_owned);
    let variable =
        |name: &String, field| Expr::LambdaVariable(LambdaVariable::new(name.clone(), Some(field)));
    let [sample, own] = &names;
    let body = body([variable(sample, sample_field()), variable(own, Arc::clone(call))])?;
    let signature = HigherOrderSignature::user_defined(Volatility::Immutable);
    let function = Arc::new(HigherOrderUDF::new_from_impl(SampleFunction { function, signature }));
    let arguments = vec![genotypes, Expr::Lambda(Lambda::new(names.into(), body))];
    Ok(Expr::HigherOrderFunction(HigherOrderFunction::new(function, arguments)))
}

fn sample_field() -> FieldRef {
    Arc::new(Field::new("sample", DataType::Utf8, false))
}

/// Returns the type of `genotypes` with other values.
fn with_values(genotypes: &DataType, values: &DataType) -> Result<DataType> {
    let DataType::Map(entry, _) = genotypes else { return internal_err!("genotypes are not a map") };
    let DataType::Struct(pair) = entry.data_type() else { return internal_err!("a map has no entries") };
    let [key, call] = &pair[..] else { return internal_err!("a map has no values") };
    let pair = [Field::clone(key), Field::new(call.name(), values.clone(), true)];
    Ok(DataType::Map(
        Arc::new(Field::clone(entry).with_data_type(DataType::Struct(pair.into_iter().collect()))),
        false,
    ))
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
        Ok(LambdaParametersProgress::Complete(vec![vec![sample_field(), Arc::clone(call)]]))
    }

    fn return_field_from_args(&self, args: HigherOrderReturnFieldArgs<'_>) -> Result<FieldRef> {
        let name = self.function.name;
        Ok(Arc::new(match (name, args.arg_fields) {
            (MASK_CALLS, [ValueOrLambda::Value(genotypes), ..])
                if !genotype::has_genotypes(genotypes.data_type()) =>
            {
                return plan_err!("`{MASK_CALLS}` needs genotypes with the field GT");
            }
            (MASK_CALLS | KEEP_CALLS, [ValueOrLambda::Value(genotypes), ..]) => {
                Field::clone(genotypes).with_nullable(true)
            }
            (MAP_CALLS, [ValueOrLambda::Value(genotypes), ValueOrLambda::Lambda(value)]) => {
                Field::new(name, with_values(genotypes.data_type(), value.data_type())?, true)
            }
            _ => Field::new(name, self.function.returns.clone(), true),
        }))
    }

    fn invoke_with_args(&self, _: HigherOrderFunctionArgs) -> Result<ColumnarValue> {
        internal_err!("a condition on samples was not planned")
    }
}

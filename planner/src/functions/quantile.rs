//! The aggregate `approx_quantile`: exact for few values, where a t-digest is visibly off, and bounded in memory.

use std::sync::{Arc, LazyLock};

use arrow::{
    array::{Array as _, ArrayRef, AsArray as _},
    datatypes::{DataType, Field, FieldRef, UInt64Type},
};
use datafusion::{
    common::{Result, ScalarValue, internal_err, not_impl_err, plan_err},
    functions_aggregate::approx_percentile_cont::approx_percentile_cont_udaf,
    logical_expr::{
        Accumulator, AggregateUDF, AggregateUDFImpl, Documentation, Signature, Volatility,
        aggregate_doc_sections::DOC_SECTION_APPROXIMATE,
        function::{AccumulatorArgs, StateFieldsArgs},
    },
};

use super::percentile;

/// The most values that are kept for an exact result.
const EXACT_MAX: u64 = 10_000;

pub(super) fn function() -> AggregateUDF {
    ApproxQuantile(Signature::user_defined(Volatility::Immutable)).into()
}

#[derive(Debug, PartialEq, Eq, Hash)]
struct ApproxQuantile(Signature);

impl AggregateUDFImpl for ApproxQuantile {
    fn name(&self) -> &'static str {
        "approx_quantile"
    }

    fn signature(&self) -> &Signature {
        &self.0
    }

    fn coerce_types(&self, types: &[DataType]) -> Result<Vec<DataType>> {
        match types.len() == 2 && types.iter().all(|own| own.is_numeric() || own.is_null()) {
            true => Ok(vec![DataType::Float64; 2]),
            false => plan_err!("`approx_quantile` takes a number and a fraction between 0 and 1"),
        }
    }

    fn return_type(&self, _: &[DataType]) -> Result<DataType> {
        Ok(DataType::Float64)
    }

    /// The count, then the state of the exact accumulator, then that of the t-digest.
    fn state_fields(&self, args: StateFieldsArgs<'_>) -> Result<Vec<FieldRef>> {
        let mut fields = vec![Arc::new(Field::new(format!("{}[count]", args.name), DataType::UInt64, false))];
        for part in [Arc::new(percentile::function()), approx_percentile_cont_udaf()] {
            let (name, return_field) =
                (&format!("{}[{}]", args.name, part.name()), Arc::clone(&args.return_field));
            fields.extend(part.state_fields(StateFieldsArgs { name, return_field, ..args })?);
        }
        Ok(fields)
    }

    fn accumulator(&self, args: AccumulatorArgs<'_>) -> Result<Box<dyn Accumulator>> {
        if args.is_distinct || !args.order_bys.is_empty() {
            return not_impl_err!("`approx_quantile` takes neither DISTINCT nor ORDER BY");
        }
        let exact = || percentile::function().accumulator(args.clone());
        let (exact_fields, exact) = (exact()?.state()?.len(), exact()?);
        let estimate = approx_percentile_cont_udaf().accumulator(args)?;
        Ok(Box::new(Quantile { count: 0, exact, exact_fields, estimate }))
    }

    fn documentation(&self) -> Option<&Documentation> {
        static DOCUMENTATION: LazyLock<Documentation> = LazyLock::new(|| {
            let purpose = "Returns a quantile. The result equals that of `quantile_cont` for up to 10,000 values, and is an estimate for more.";
            Documentation::builder(DOC_SECTION_APPROXIMATE, purpose, "approx_quantile(value, fraction)")
                .with_sql_example("SELECT approx_quantile(x, 0.25);")
                .with_argument("value", "The values.")
                .with_argument("fraction", "A constant between 0 and 1.")
                .build()
        });
        Some(&DOCUMENTATION)
    }
}

#[derive(Debug)]
struct Quantile {
    count: u64,
    /// Incomplete once `count` is above [`EXACT_MAX`].
    exact: Box<dyn Accumulator>,
    /// The number of fields of its state.
    exact_fields: usize,
    estimate: Box<dyn Accumulator>,
}

impl Accumulator for Quantile {
    fn update_batch(&mut self, arguments: &[ArrayRef]) -> Result<()> {
        self.count += arguments.first().map_or(0, |values| values.len() - values.null_count()) as u64;
        if self.count <= EXACT_MAX {
            self.exact.update_batch(arguments)?;
        }
        self.estimate.update_batch(arguments)
    }

    fn merge_batch(&mut self, states: &[ArrayRef]) -> Result<()> {
        let Some(([counts, exact @ ..], estimate)) = states.split_at_checked(1 + self.exact_fields) else {
            return internal_err!("the state of `approx_quantile` is incomplete");
        };
        self.count += counts.as_primitive::<UInt64Type>().values().iter().sum::<u64>();
        if self.count <= EXACT_MAX {
            self.exact.merge_batch(exact)?;
        }
        self.estimate.merge_batch(estimate)
    }

    fn state(&mut self) -> Result<Vec<ScalarValue>> {
        Ok([vec![self.count.into()], self.exact.state()?, self.estimate.state()?].concat())
    }

    fn evaluate(&mut self) -> Result<ScalarValue> {
        if self.count <= EXACT_MAX { self.exact.evaluate() } else { self.estimate.evaluate() }
    }

    fn size(&self) -> usize {
        size_of_val(self) + self.exact.size() + self.estimate.size()
    }
}

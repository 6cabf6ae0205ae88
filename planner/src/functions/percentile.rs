//! `quantile_cont` with exact interpolation. DataFusion keeps the values, but would cut the weight to six digits.

use arrow::{
    array::{ArrayRef, ArrowNativeTypeOp, ArrowPrimitiveType, AsArray as _, BooleanArray, PrimitiveArray},
    compute::cast,
    datatypes::{DECIMAL128_MAX_PRECISION, DataType, Decimal128Type, FieldRef, Float64Type},
};
use datafusion::{
    common::{Result, ScalarValue, exec_err, internal_err},
    functions_aggregate::percentile_cont::PercentileCont,
    logical_expr::{
        Accumulator, AggregateUDF, AggregateUDFImpl, Documentation, EmitTo, GroupsAccumulator, Signature,
        function::{AccumulatorArgs, AggregateFunctionSimplification, StateFieldsArgs},
    },
};

pub(super) fn function() -> AggregateUDF {
    Percentile(PercentileCont::new()).into()
}

#[derive(Debug, PartialEq, Eq, Hash)]
struct Percentile(PercentileCont);

impl AggregateUDFImpl for Percentile {
    fn name(&self) -> &str {
        self.0.name()
    }

    fn aliases(&self) -> &[String] {
        self.0.aliases()
    }

    fn signature(&self) -> &Signature {
        self.0.signature()
    }

    fn return_type(&self, types: &[DataType]) -> Result<DataType> {
        self.0.return_type(types)
    }

    fn state_fields(&self, args: StateFieldsArgs<'_>) -> Result<Vec<FieldRef>> {
        self.0.state_fields(args)
    }

    fn accumulator(&self, args: AccumulatorArgs<'_>) -> Result<Box<dyn Accumulator>> {
        let values = self.0.accumulator(args.clone())?;
        Ok(if is_exact(args.return_type()) { Box::new(Exact::new(values, &args)) } else { values })
    }

    fn groups_accumulator_supported(&self, args: AccumulatorArgs<'_>) -> bool {
        self.0.groups_accumulator_supported(args)
    }

    fn create_groups_accumulator(&self, args: AccumulatorArgs<'_>) -> Result<Box<dyn GroupsAccumulator>> {
        let values = self.0.create_groups_accumulator(args.clone())?;
        Ok(if is_exact(args.return_type()) { Box::new(Exact::new(values, &args)) } else { values })
    }

    fn simplify(&self) -> Option<AggregateFunctionSimplification> {
        self.0.simplify()
    }

    fn supports_within_group_clause(&self) -> bool {
        true
    }

    fn documentation(&self) -> Option<&Documentation> {
        self.0.documentation()
    }
}

fn is_exact(kind: &DataType) -> bool {
    kind.is_floating() || kind.is_decimal() && !matches!(kind, DataType::Decimal256(..))
}

/// Computes quantiles from the state of an accumulator: the lists of values, and their fractions.
#[derive(Debug)]
struct Exact<A> {
    values: A,
    is_descending: bool,
    is_distinct: bool,
}

impl<A> Exact<A> {
    fn new(values: A, args: &AccumulatorArgs<'_>) -> Self {
        let is_descending = args.order_bys.first().is_some_and(|order| order.options.descending);
        Self { values, is_descending, is_distinct: args.is_distinct }
    }

    fn quantiles(&self, state: &[ArrayRef]) -> Result<ArrayRef> {
        let [lists, fractions] = state else { return internal_err!("the state of a quantile is incomplete") };
        match lists.as_list::<i32>().value_type() {
            DataType::Decimal32(_, scale)
            | DataType::Decimal64(_, scale)
            | DataType::Decimal128(_, scale) => {
                let wide = DataType::Decimal128(DECIMAL128_MAX_PRECISION, scale);
                self.computed_as::<Decimal128Type>(wide, (lists, fractions), between_decimals)
            }
            _ => self.computed_as::<Float64Type>(
                DataType::Float64,
                (lists, fractions),
                |lower, upper, weight| lower + (upper - lower) * weight,
            ),
        }
    }

    fn computed_as<T: ArrowPrimitiveType>(
        &self,
        wide: DataType,
        (lists, fractions): (&ArrayRef, &ArrayRef),
        between: fn(T::Native, T::Native, f64) -> T::Native,
    ) -> Result<ArrayRef> {
        let (lists, mut own) = (lists.as_list::<i32>(), Vec::new());
        let all = cast(lists.values(), &wide)?;
        let (all, mut fractions) =
            (all.as_primitive::<T>().values(), fractions.as_primitive::<Float64Type>().iter());
        let quantiles = lists.offsets().array_windows().map(|[start, end]| {
            own.clear();
            own.extend_from_slice(all.get(*start as usize..*end as usize).unwrap_or_default());
            match fractions.next().flatten() {
                _ if own.is_empty() => Ok(None),
                Some(part) => {
                    Ok(Some(quantile(&mut own, if self.is_descending { 1.0 - part } else { part }, between)))
                }
                None => exec_err!("the fraction of a quantile is NULL"),
            }
        });
        let quantiles = quantiles.collect::<Result<PrimitiveArray<T>>>()?.with_data_type(wide);
        Ok(cast(&quantiles, &lists.value_type())?)
    }
}

/// Interpolates between two of some values, of which there is at least one.
fn quantile<N: ArrowNativeTypeOp>(values: &mut [N], fraction: f64, between: fn(N, N, f64) -> N) -> N {
    let rank = fraction * (values.len() - 1) as f64;
    let (_, &mut lower, above) =
        values.select_nth_unstable_by(rank as usize, |one, other| one.compare(*other));
    let upper = above.iter().copied().min_by(|one, other| one.compare(*other));
    match upper.filter(|upper| rank.fract() > 0.0 && upper.compare(lower).is_ne()) {
        Some(upper) => between(lower, upper, rank.fract()),
        None => lower,
    }
}

/// Interpolates in integers, since a float has too few digits, and rounds down.
fn between_decimals(lower: i128, upper: i128, weight: f64) -> i128 {
    /// The weight counts in such parts.
    const PARTS: u128 = 1_000_000_000_000_000;
    let (gap, parts) = (upper.abs_diff(lower), (weight * PARTS as f64).round() as u128);
    // A weight such as a third is slightly too small, which must not cost a whole unit.
    let rest = (gap % PARTS * parts + PARTS / 1000) / PARTS;
    lower.saturating_add_unsigned(gap / PARTS * parts + rest)
}

impl Accumulator for Exact<Box<dyn Accumulator>> {
    fn update_batch(&mut self, values: &[ArrayRef]) -> Result<()> {
        self.values.update_batch(values)
    }

    fn merge_batch(&mut self, states: &[ArrayRef]) -> Result<()> {
        self.values.merge_batch(states)
    }

    fn retract_batch(&mut self, values: &[ArrayRef]) -> Result<()> {
        self.values.retract_batch(values)
    }

    fn supports_retract_batch(&self) -> bool {
        self.values.supports_retract_batch()
    }

    fn state(&mut self) -> Result<Vec<ScalarValue>> {
        self.values.state()
    }

    fn evaluate(&mut self) -> Result<ScalarValue> {
        let state = self.values.state()?.iter().map(ScalarValue::to_array).collect::<Result<Vec<_>>>()?;
        let quantiles = self.quantiles(&state)?;
        // A window goes on with its values, of which only the distinct ones stay when the state is taken.
        if !self.is_distinct {
            self.values.merge_batch(&state)?;
        }
        ScalarValue::try_from_array(&quantiles, 0)
    }

    fn size(&self) -> usize {
        self.values.size()
    }
}

impl GroupsAccumulator for Exact<Box<dyn GroupsAccumulator>> {
    fn update_batch(
        &mut self,
        values: &[ArrayRef],
        groups: &[usize],
        filter: Option<&BooleanArray>,
        count: usize,
    ) -> Result<()> {
        self.values.update_batch(values, groups, filter, count)
    }

    fn merge_batch(&mut self, states: &[ArrayRef], groups: &[usize], count: usize) -> Result<()> {
        self.values.merge_batch(states, groups, count)
    }

    fn convert_to_state(&self, values: &[ArrayRef], filter: Option<&BooleanArray>) -> Result<Vec<ArrayRef>> {
        self.values.convert_to_state(values, filter)
    }

    fn state(&mut self, groups: EmitTo) -> Result<Vec<ArrayRef>> {
        self.values.state(groups)
    }

    fn evaluate(&mut self, groups: EmitTo) -> Result<ArrayRef> {
        let state = self.values.state(groups)?;
        self.quantiles(&state)
    }

    fn size(&self) -> usize {
        self.values.size()
    }
}

//! Sums, means and moments of floats in a sliding frame, computed from the rows of the frame alone.
//!
//! DataFusion subtracts each row that leaves. The rounding errors stay, so a variance of equal values could be negative,
//! and one infinity made all later sums NaN.

use std::sync::Arc;

use arrow::{
    array::{Array as _, ArrayRef, AsArray as _},
    compute::cast,
    datatypes::{DataType, FieldRef, Float64Type},
};
use datafusion::{
    common::{Result, ScalarValue, internal_err},
    logical_expr::{
        Accumulator, AggregateUDF, AggregateUDFImpl, ReversedUDAF, Signature, WindowFrame,
        function::{AccumulatorArgs, StateFieldsArgs},
        utils::AggregateOrderSensitivity,
    },
};

/// Replaces the function of a window if it needs this; returns whether it did.
pub(super) fn replace(function: &mut Arc<AggregateUDF>, frame: &WindowFrame) -> bool {
    // A frame that only grows may be reversed to save a sort.
    let may_slide = !(frame.start_bound.is_unbounded() && frame.end_bound.is_unbounded());
    let is_needed = may_slide && formula(function.name()).is_some() && !function.inner().is::<Sliding>();
    if is_needed {
        *function = Arc::new(AggregateUDF::from(Sliding(AggregateUDF::clone(function))));
    }
    is_needed
}

/// The value of a function for at least one row.
type Formula = fn(&Moments) -> Option<f64>;

fn formula(function: &str) -> Option<Formula> {
    Some(match function {
        "sum" => |all| Some(all.sum),
        "avg" => |all| Some(all.sum / all.rows),
        "var" => |all| all.of_sample(all.squares[0]),
        "var_pop" => |all| Some(all.squares[0] / all.rows),
        "stddev" => |all| all.of_sample(all.squares[0]).map(f64::sqrt),
        "stddev_pop" => |all| Some((all.squares[0] / all.rows).sqrt()),
        "covar_samp" => |all| all.of_sample(all.products),
        "covar_pop" => |all| Some(all.products / all.rows),
        // As in DataFusion, a NaN gives NULL unless both arguments have one.
        "corr" => |all| match all.means.map(f64::is_nan) {
            [false, false] => all.correlation(),
            [first, second] => (first && second).then_some(f64::NAN),
        },
        "regr_r2" => |all| all.correlation().map(|own| own * own),
        "regr_slope" => Moments::slope,
        "regr_intercept" => |all| all.slope().map(|slope| all.means[0] - slope * all.means[1]),
        "regr_avgy" => |all| Some(all.means[0]),
        "regr_avgx" => |all| Some(all.means[1]),
        "regr_syy" => |all| Some(all.squares[0]),
        "regr_sxx" => |all| Some(all.squares[1]),
        "regr_sxy" => |all| Some(all.products),
        _ => return None,
    })
}

/// A summary of some rows with one or two arguments.
#[derive(Clone, Copy, Debug, Default)]
struct Moments {
    rows: f64,
    /// The sum of the first argument.
    sum: f64,
    means: [f64; 2],
    /// The sums of the squares of the distances from the means, and of their products.
    squares: [f64; 2],
    products: f64,
}

impl Moments {
    fn of_row(values: Option<[f64; 2]>) -> Self {
        values.map_or_else(Self::default, |means| Self { rows: 1.0, sum: means[0], means, ..Self::default() })
    }

    /// Returns the summary of the rows of both, by the formulas of Chan, Golub and LeVeque.
    fn with(self, other: Self) -> Self {
        if self.rows == 0.0 || other.rows == 0.0 {
            return if self.rows == 0.0 { other } else { self };
        }
        let rows = self.rows + other.rows;
        let (first, second) = (other.means[0] - self.means[0], other.means[1] - self.means[1]);
        let (share, weight) = (other.rows / rows, self.rows * other.rows / rows);
        Self {
            rows,
            sum: self.sum + other.sum,
            means: [self.means[0] + first * share, self.means[1] + second * share],
            squares: [
                self.squares[0] + other.squares[0] + first * first * weight,
                self.squares[1] + other.squares[1] + second * second * weight,
            ],
            products: self.products + other.products + first * second * weight,
        }
    }

    fn of_sample(&self, sum: f64) -> Option<f64> {
        (self.rows > 1.0).then(|| sum / (self.rows - 1.0))
    }

    fn slope(&self) -> Option<f64> {
        (self.squares[1] != 0.0).then(|| self.products / self.squares[1])
    }

    fn correlation(&self) -> Option<f64> {
        let [first, second] = self.squares.map(f64::sqrt);
        (first != 0.0 && second != 0.0).then(|| self.products / first / second)
    }
}

/// The rows of a frame, as two stacks.
#[derive(Debug)]
struct Frame {
    formula: Formula,
    /// For each of the older rows, the summary of it and the later ones among these. The oldest is the last.
    older: Vec<Moments>,
    /// The newer rows in their order, and their summary. A row with a NULL does not count.
    newer: Vec<Option<[f64; 2]>>,
    of_newer: Moments,
}

impl Accumulator for Frame {
    fn update_batch(&mut self, arguments: &[ArrayRef]) -> Result<()> {
        let (Some(first), Some(second)) = (arguments.first(), arguments.last()) else { return Ok(()) };
        let floats = |own: &ArrayRef| match own.data_type() {
            DataType::Float64 => Ok(Arc::clone(own)),
            _ => cast(own, &DataType::Float64),
        };
        let (first, second) = (floats(first)?, floats(second)?);
        for (first, second) in
            first.as_primitive::<Float64Type>().iter().zip(second.as_primitive::<Float64Type>())
        {
            let row = first.zip(second).map(Into::into);
            self.of_newer = self.of_newer.with(Moments::of_row(row));
            self.newer.push(row);
        }
        Ok(())
    }

    fn retract_batch(&mut self, arguments: &[ArrayRef]) -> Result<()> {
        for _ in 0..arguments.first().map_or(0, |own| own.len()) {
            if self.older.is_empty() {
                self.of_newer = Moments::default();
                self.older.extend(self.newer.drain(..).rev().scan(Moments::default(), |later, row| {
                    *later = Moments::of_row(row).with(*later);
                    Some(*later)
                }));
            }
            self.older.pop();
        }
        Ok(())
    }

    fn supports_retract_batch(&self) -> bool {
        true
    }

    fn evaluate(&mut self) -> Result<ScalarValue> {
        let all = self.older.last().copied().unwrap_or_default().with(self.of_newer);
        Ok(ScalarValue::Float64((self.formula)(&all).filter(|_| all.rows > 0.0)))
    }

    fn state(&mut self) -> Result<Vec<ScalarValue>> {
        internal_err!("a sliding frame has no partial state")
    }

    fn merge_batch(&mut self, _: &[ArrayRef]) -> Result<()> {
        self.state().map(drop)
    }

    fn size(&self) -> usize {
        size_of::<Moments>() * (self.older.capacity() + self.newer.capacity())
    }
}

/// A function whose sliding accumulator is a [`Frame`].
#[derive(Debug, PartialEq, Eq, Hash)]
struct Sliding(AggregateUDF);

impl AggregateUDFImpl for Sliding {
    fn name(&self) -> &str {
        self.0.name()
    }

    fn signature(&self) -> &Signature {
        self.0.signature()
    }

    fn coerce_types(&self, types: &[DataType]) -> Result<Vec<DataType>> {
        self.0.coerce_types(types)
    }

    fn return_type(&self, types: &[DataType]) -> Result<DataType> {
        self.0.return_type(types)
    }

    fn state_fields(&self, args: StateFieldsArgs<'_>) -> Result<Vec<FieldRef>> {
        self.0.state_fields(args)
    }

    fn accumulator(&self, args: AccumulatorArgs<'_>) -> Result<Box<dyn Accumulator>> {
        self.0.accumulator(args)
    }

    fn create_sliding_accumulator(&self, args: AccumulatorArgs<'_>) -> Result<Box<dyn Accumulator>> {
        match formula(self.name()).filter(|_| *args.return_field.data_type() == DataType::Float64) {
            Some(formula) => Ok(Box::new(Frame {
                formula,
                older: Vec::new(),
                newer: Vec::new(),
                of_newer: Moments::default(),
            })),
            None => self.0.create_sliding_accumulator(args),
        }
    }

    fn reverse_expr(&self) -> ReversedUDAF {
        self.0.reverse_udf()
    }

    fn order_sensitivity(&self) -> AggregateOrderSensitivity {
        self.0.order_sensitivity()
    }
}

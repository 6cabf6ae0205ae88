//! Counting the samples of a variant whose calls pass a condition.
//!
//! The condition is an expression over a few fields of a call, not over the call as a whole. So a scan can read just
//! these fields, of some samples at a time, and never has to make the map `genotypes`.

use std::{
    cmp::Ordering,
    hash::{Hash, Hasher},
    sync::Arc,
};

use arrow::{
    array::{Array, ArrayRef, AsArray, Int64Array, MapArray, RecordBatch, RecordBatchOptions, UInt32Array},
    buffer::BooleanBuffer,
    compute::{cast, prep_null_mask_filter, take},
    datatypes::{DataType, FieldRef, SchemaRef},
};
use datafusion::{
    common::{Result, exec_err},
    logical_expr::{
        ColumnarValue, Expr, ExpressionPlacement, ScalarFunctionArgs, ScalarUDFImpl, Signature, Volatility,
    },
    physical_expr::PhysicalExpr,
};

/// The function that counts the samples whose calls pass one condition.
///
/// Its first argument are the genotypes; the others are values of the variant that the condition compares.
#[derive(Clone, Debug)]
pub struct CountSamples {
    /// The function's name with the condition, as EXPLAIN shows it.
    pub(crate) name: String,
    pub(crate) signature: Signature,
    /// The columns of the condition: first fields of a call, then values of the variant, and the sample's name last.
    pub(crate) columns: SchemaRef,
    pub(crate) fields: usize,
    pub(crate) reads_names: bool,
    pub(crate) can_fail: bool,
    pub(crate) condition: Arc<dyn PhysicalExpr>,
    /// The condition before it was planned, and the types of the values of the variant.
    pub(crate) logical: (Expr, Vec<DataType>),
}

impl CountSamples {
    /// Returns the fields of a call that the condition reads.
    pub fn fields(&self) -> &[FieldRef] {
        self.columns.fields().get(..self.fields).unwrap_or_default()
    }

    pub(crate) const fn can_fail(&self) -> bool {
        self.can_fail
    }

    /// Whether the condition may be evaluated earlier, and for other variants, than the query says.
    pub(crate) fn can_move(&self) -> bool {
        !self.can_fail && self.signature.volatility != Volatility::Volatile
    }

    /// Returns the condition as EXPLAIN shows it.
    pub(crate) fn text(&self) -> String {
        self.condition.to_string()
    }

    /// Tells which calls pass the condition, from the first call of `genotypes` to their last.
    pub(crate) fn passed_in(&self, genotypes: &MapArray, outer: &[ArrayRef]) -> Result<BooleanBuffer> {
        true_values(&self.values_in(genotypes, outer)?)
    }

    /// Returns the value of the condition, which may be any expression, for the same calls.
    pub(crate) fn values_in(&self, genotypes: &MapArray, outer: &[ArrayRef]) -> Result<ArrayRef> {
        let offsets = genotypes.offsets();
        let entries =
            genotypes.entries().slice(offsets.first() as usize, (offsets.last() - offsets.first()) as usize);
        let mut columns = Vec::with_capacity(self.columns.fields().len());
        for field in self.fields() {
            let call = entries.column(1).as_struct_opt();
            let Some(values) = call.and_then(|call| call.column_by_name(field.name())) else {
                return exec_err!("genotypes have no field {}", field.name());
            };
            columns.push(Arc::clone(values));
        }
        let variants = (0_u32..).zip(offsets.lengths());
        let variants = variants.flat_map(|(variant, length)| std::iter::repeat_n(variant, length));
        let variants = if outer.is_empty() { UInt32Array::new_null(0) } else { variants.collect() };
        for values in outer {
            columns.push(take(values, &variants, None)?);
        }
        if self.reads_names {
            columns.push(cast(entries.column(0), &DataType::Utf8)?);
        }
        self.values(columns, entries.len())
    }

    /// Whether the condition reads the names of the samples.
    pub const fn reads_names(&self) -> bool {
        self.reads_names
    }

    /// Tells which of so many calls pass the condition, by its columns.
    ///
    /// # Errors
    ///
    /// If the condition fails, as a cast may.
    pub fn passed(&self, columns: Vec<ArrayRef>, calls: usize) -> Result<BooleanBuffer> {
        true_values(&self.values(columns, calls)?)
    }

    fn values(&self, columns: Vec<ArrayRef>, calls: usize) -> Result<ArrayRef> {
        let options = RecordBatchOptions::new().with_row_count(Some(calls));
        let batch = RecordBatch::try_new_with_options(Arc::clone(&self.columns), columns, &options)?;
        self.condition.evaluate(&batch)?.into_array(calls)
    }
}

/// Returns where the values of a condition are true. A sample for which it is NULL does not count.
fn true_values(values: &ArrayRef) -> Result<BooleanBuffer> {
    let Some(passed) = values.as_boolean_opt() else { return exec_err!("a condition must be boolean") };
    let passed = if passed.null_count() > 0 { prep_null_mask_filter(passed) } else { passed.clone() };
    Ok(passed.values().clone())
}

// The name has the condition in it, but not the types of its columns.
impl PartialEq for CountSamples {
    fn eq(&self, other: &Self) -> bool {
        self.condition.eq(&other.condition) && self.columns == other.columns
    }
}

impl Eq for CountSamples {}

impl PartialOrd for CountSamples {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.name.cmp(&other.name)).filter(|order| order.is_eq() == (self == other))
    }
}

impl Hash for CountSamples {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.condition.hash(state);
    }
}

/// Returns the genotypes that a function with a condition gets, and the values of the variant after them.
pub(crate) fn arguments(call: &ScalarFunctionArgs) -> Result<(ArrayRef, Vec<ArrayRef>)> {
    let mut arrays = call.args.iter().map(|argument| argument.to_array(call.number_rows));
    let Some(genotypes) = arrays.next() else { return exec_err!("no genotypes") };
    Ok((genotypes?, arrays.collect::<Result<_>>()?))
}

impl ScalarUDFImpl for CountSamples {
    fn name(&self) -> &str {
        &self.name
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, _: &[DataType]) -> Result<DataType> {
        Ok(DataType::Int64)
    }

    /// A scan counts without the genotypes, so that the calls belong there.
    fn placement(&self, args: &[ExpressionPlacement]) -> ExpressionPlacement {
        match args {
            [ExpressionPlacement::Column, ..] if self.signature.volatility != Volatility::Volatile => {
                ExpressionPlacement::MoveTowardsLeafNodes
            }
            _ => ExpressionPlacement::KeepInPlace,
        }
    }

    /// Counts in genotypes that are there as a map.
    fn invoke_with_args(&self, args: ScalarFunctionArgs) -> Result<ColumnarValue> {
        let (genotypes, outer) = &arguments(&args)?;
        let Some(genotypes) = genotypes.as_map_opt() else { return exec_err!("genotypes must be a map") };
        let (passed, mut start) = (self.passed_in(genotypes, outer)?, 0);
        let counts = genotypes.offsets().lengths().map(|length| {
            let of_variant = passed.slice(start, length);
            start += length;
            of_variant.count_set_bits() as i64
        });
        Ok(ColumnarValue::Array(Arc::new(Int64Array::new(counts.collect(), genotypes.nulls().cloned()))))
    }
}

//! A lambda that reads a large value of its row, such as the bases of a read, runs on some elements at a time.
//!
//! DataFusion would copy that value for all elements at once. Here it only repeats the numbers of the rows.

use std::{
    fmt,
    hash::{Hash, Hasher},
    sync::Arc,
};

use arrow::{
    array::{Array, ArrayRef, AsArray as _, RecordBatch, UInt64Array},
    compute::{concat, take_arrays},
    datatypes::{DataType, Field, FieldRef, UInt64Type},
};
use datafusion::{
    common::{Result, internal_err},
    logical_expr::{
        ColumnarValue, Expr, HigherOrderFunctionArgs, HigherOrderReturnFieldArgs, HigherOrderSignature,
        HigherOrderUDF, HigherOrderUDFImpl, LambdaArgument, LambdaParametersProgress, ValueOrLambda,
    },
    physical_expr::PhysicalExpr,
};

use crate::resources::{
    reactor::off_the_reactor,
    row_bytes::{largest_row, row_bytes},
    usage::{RunOptions, Usage},
};

/// The functions of a list, and of a lambda of one element.
const FUNCTIONS: [&str; 4] = ["array_any_match", "array_filter", "array_first", "array_transform"];
/// The bytes of the copies for one run of a lambda; they fit the cache of a processor.
const COPIES_BYTES: usize = 4 << 20;
/// The most bytes of a row whose copies take little more than the elements do.
const SMALL_BYTES: usize = 64;

/// Returns a function that bounds the copies for its lambda; `None` if it needs no bound, or has one.
pub(crate) fn with_bounded_copies(function: &Arc<HigherOrderUDF>) -> Option<Arc<HigherOrderUDF>> {
    let own: &dyn std::any::Any = function.inner().as_ref();
    (FUNCTIONS.contains(&function.name()) && !own.is::<BoundedCopies>())
        .then(|| Arc::new(HigherOrderUDF::new_from_impl(BoundedCopies(Arc::clone(function)))))
}

#[derive(Debug, PartialEq, Eq, Hash)]
struct BoundedCopies(Arc<HigherOrderUDF>);

impl HigherOrderUDFImpl for BoundedCopies {
    fn invoke_with_args(&self, mut args: HigherOrderFunctionArgs) -> Result<ColumnarValue> {
        if let [ValueOrLambda::Value(list), ValueOrLambda::Lambda(lambda)] = args.args.as_mut_slice()
            && let DataType::List(item) | DataType::LargeList(item) = list.data_type()
            && let captured = captures(lambda)
            && largest_row(&captured, 0..args.number_rows, SMALL_BYTES).is_some()
        {
            let rows: ArrayRef = Arc::new(UInt64Array::from_iter_values(0..args.number_rows as u64));
            let rows = RecordBatch::try_from_iter([("row", rows)])?;
            let element = Arc::new(Field::new("element", item.data_type().clone(), true));
            let body = InPieces {
                lambda: lambda.clone(),
                captured,
                usage: RunOptions::usage(&args.config_options).cloned(),
            };
            *lambda = LambdaArgument::new(vec![element], Arc::new(body), Some(rows), &[0]);
        }
        self.0.invoke_with_args(args)
    }

    fn name(&self) -> &str {
        self.0.name()
    }

    fn schema_name(&self, args: &[Expr]) -> Result<String> {
        self.0.schema_name(args)
    }

    fn signature(&self) -> &HigherOrderSignature {
        self.0.signature()
    }

    fn lambda_parameters(
        &self,
        step: usize,
        fields: &[ValueOrLambda<FieldRef, Option<FieldRef>>],
    ) -> Result<LambdaParametersProgress> {
        self.0.lambda_parameters(step, fields)
    }

    fn coerce_values_for_lambdas(
        &self,
        fields: &[ValueOrLambda<DataType, DataType>],
    ) -> Result<Option<Vec<DataType>>> {
        self.0.coerce_values_for_lambdas(fields)
    }

    fn coerce_value_types(&self, types: &[DataType]) -> Result<Vec<DataType>> {
        self.0.coerce_value_types(types)
    }

    fn return_field_from_args(&self, args: HigherOrderReturnFieldArgs<'_>) -> Result<FieldRef> {
        self.0.return_field_from_args(args)
    }

    fn clear_null_values(&self) -> bool {
        self.0.clear_null_values()
    }
}

/// Returns the columns that a lambda reads from its rows.
fn captures(lambda: &LambdaArgument) -> Vec<ArrayRef> {
    let mut found = Vec::new();
    // Only a call shows them; without arguments, it fails before it computes anything.
    let _lacks_arguments = lambda.evaluate(&[], |columns| {
        found = columns.to_vec();
        Ok(found.clone())
    });
    found
}

/// The body of a lambda of a row's number and an element, which calls the real lambda.
#[derive(Debug, derive_more::Display)]
#[display("in_pieces")]
struct InPieces {
    lambda: LambdaArgument,
    captured: Vec<ArrayRef>,
    usage: Option<Arc<Usage>>,
}

impl InPieces {
    fn values(&self, rows: &UInt64Array, elements: &ArrayRef) -> Result<ArrayRef> {
        let (mut pieces, mut start) = (Vec::new(), 0);
        while start < rows.len() || pieces.is_empty() {
            self.usage.as_deref().map_or(Ok(()), Usage::go_on)?;
            let mut bytes = 0;
            let has_room = |row: &&u64| {
                let before = bytes;
                bytes += row_bytes(&self.captured, &(**row as usize..**row as usize + 1));
                before < COPIES_BYTES
            };
            let count = rows.values().iter().skip(start).take_while(has_room).count();
            let (elements, rows) = (elements.slice(start, count), rows.slice(start, count));
            let copy = |columns: &[ArrayRef]| Ok(take_arrays(columns, &rows, None)?);
            let piece = self.lambda.evaluate(&[&|| Ok(Arc::clone(&elements))], copy)?.into_array(count)?;
            pieces.push(piece);
            start += count;
        }
        Ok(concat(&Vec::from_iter(pieces.iter().map(|piece| piece.as_ref() as &dyn Array)))?)
    }
}

impl PhysicalExpr for InPieces {
    fn evaluate(&self, batch: &RecordBatch) -> Result<ColumnarValue> {
        let [rows, elements] = batch.columns() else {
            return internal_err!("a lambda has rows and elements");
        };
        off_the_reactor(|| self.values(rows.as_primitive::<UInt64Type>(), elements)).map(ColumnarValue::Array)
    }

    fn children(&self) -> Vec<&Arc<dyn PhysicalExpr>> {
        Vec::new()
    }

    fn with_new_children(self: Arc<Self>, _: Vec<Arc<dyn PhysicalExpr>>) -> Result<Arc<dyn PhysicalExpr>> {
        Ok(self)
    }

    fn fmt_sql(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// The expression exists for one call, and is part of no plan.
impl PartialEq for InPieces {
    fn eq(&self, other: &Self) -> bool {
        std::ptr::eq(self, other)
    }
}

impl Eq for InPieces {}

impl Hash for InPieces {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

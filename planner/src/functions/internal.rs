//! Functions that only plans call, made of a closure.

use std::{
    fmt,
    hash::{Hash, Hasher},
    sync::Arc,
};

use arrow::{
    array::{ArrayRef, AsArray as _, Int64Array, ListArray, StringArray},
    compute::cast,
    datatypes::{DataType, Field, FieldRef},
};
use datafusion::{
    common::{Result, exec_datafusion_err, internal_err},
    logical_expr::{
        ColumnarValue, Expr, ReturnFieldArgs, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature,
        Volatility,
    },
};

use crate::Warnings;

/// The arguments of one batch.
pub(crate) struct Batch {
    pub(crate) columns: Vec<ArrayRef>,
    pub(crate) rows: usize,
    pub(crate) warnings: Warnings,
}

impl Batch {
    pub(crate) fn column(&self, index: usize) -> Result<&ArrayRef> {
        self.columns.get(index).ok_or_else(|| exec_datafusion_err!("argument {} is missing", index + 1))
    }

    pub(crate) fn strings(&self, index: usize) -> Result<StringArray> {
        Ok(cast(self.column(index)?, &DataType::Utf8)?.as_string().clone())
    }

    pub(crate) fn integers(&self, index: usize) -> Result<Int64Array> {
        Ok(cast(self.column(index)?, &DataType::Int64)?.as_primitive().clone())
    }

    /// Returns an argument as lists of strings.
    pub(crate) fn lists(&self, index: usize) -> Result<ListArray> {
        Ok(cast(self.column(index)?, &DataType::new_list(DataType::Utf8, true))?.as_list().clone())
    }
}

/// Returns the value of a row, unless it is NULL.
pub(crate) fn value<A: arrow::array::ArrayAccessor>(array: A, row: usize) -> Option<A::Item> {
    array.is_valid(row).then(|| array.value(row))
}

type Evaluate = dyn Fn(&Batch) -> Result<ArrayRef> + Send + Sync;

/// A function of arguments of any type.
#[derive(derive_more::Debug)]
#[debug("{name}")]
pub(crate) struct Internal {
    name: &'static str,
    /// `None` for the field of the first argument, with its metadata.
    returns: Option<DataType>,
    /// All that the closure has captured, if two calls must be recognised as equal.
    key: Option<String>,
    evaluate: Arc<Evaluate>,
    signature: Signature,
}

impl Internal {
    /// Makes a function that returns its first argument with other values.
    pub(crate) fn new(
        name: &'static str,
        evaluate: impl Fn(&Batch) -> Result<ArrayRef> + Send + Sync + 'static,
    ) -> Self {
        let signature = Signature::variadic_any(Volatility::Immutable);
        Self { name, returns: None, key: None, evaluate: Arc::new(evaluate), signature }
    }

    pub(crate) fn returning(self, data_type: DataType) -> Self {
        Self { returns: Some(data_type), ..self }
    }

    /// Keeps the optimizer from moving or repeating a call.
    pub(crate) fn volatile(self) -> Self {
        Self { signature: Signature::variadic_any(Volatility::Volatile), ..self }
    }

    pub(crate) fn with_key(self, key: impl fmt::Debug) -> Self {
        Self { key: Some(format!("{key:?}")), ..self }
    }

    pub(crate) fn call(self, arguments: impl IntoIterator<Item = Expr>) -> Expr {
        ScalarUDF::from(self).call(arguments.into_iter().collect())
    }
}

impl PartialEq for Internal {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.evaluate, &other.evaluate)
            || self.key.is_some() && (self.name, &self.key) == (other.name, &other.key)
    }
}

impl Eq for Internal {}

impl Hash for Internal {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.name.hash(state);
    }
}

impl ScalarUDFImpl for Internal {
    fn name(&self) -> &str {
        self.name
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, _: &[DataType]) -> Result<DataType> {
        internal_err!("`{}` returns a field", self.name)
    }

    fn return_field_from_args(&self, args: ReturnFieldArgs<'_>) -> Result<FieldRef> {
        Ok(Arc::new(match (&self.returns, args.arg_fields.first()) {
            (None, Some(first)) => Field::clone(first).with_nullable(true),
            (returns, _) => Field::new(self.name, returns.clone().unwrap_or(DataType::Null), true),
        }))
    }

    fn invoke_with_args(&self, args: ScalarFunctionArgs) -> Result<ColumnarValue> {
        let (rows, warnings) = (args.number_rows, Warnings::from_options(&args.config_options));
        let columns = args.args.iter().map(|argument| argument.to_array(rows)).collect::<Result<_>>()?;
        let values = (self.evaluate)(&Batch { columns, rows, warnings })?;
        Ok(ColumnarValue::Array(cast(&values, args.return_type())?))
    }
}

//! Scalar functions that the embedding program computes.

use std::{
    error::Error,
    hash::{Hash, Hasher},
    sync::Arc,
};

use arrow::{
    array::{Array as _, ArrayRef},
    datatypes::DataType,
};
use datafusion::{
    common::{DataFusionError, Result, exec_err},
    logical_expr::{ColumnarValue, ScalarFunctionArgs, ScalarUDFImpl, Signature, Volatility},
};

use crate::resources::reactor::off_the_reactor;

type Compute = dyn Fn(&[ArrayRef]) -> Result<ArrayRef, Box<dyn Error + Send + Sync>> + Send + Sync;

/// A scalar function of the embedding program; it takes one or more arguments of any type.
#[derive(Clone, derive_more::Debug)]
#[debug("HostFunction {{ name: {name:?}, .. }}")]
pub struct HostFunction {
    name: String,
    returns: DataType,
    signature: Signature,
    compute: Arc<Compute>,
}

impl HostFunction {
    /// Creates a function. `compute` gets an array for each argument, returns a value for each
    /// row, and may block. Unless the function `is_volatile`, the same arguments must give the same value.
    pub fn new(
        name: String,
        returns: DataType,
        is_volatile: bool,
        compute: impl Fn(&[ArrayRef]) -> Result<ArrayRef, Box<dyn Error + Send + Sync>> + Send + Sync + 'static,
    ) -> Self {
        let volatility = if is_volatile { Volatility::Volatile } else { Volatility::Stable };
        let signature = Signature::variadic_any(volatility);
        Self { name, returns, signature, compute: Arc::new(compute) }
    }

    /// Returns the name.
    pub fn name(&self) -> &str {
        &self.name
    }
}

impl PartialEq for HostFunction {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.compute, &other.compute)
    }
}

impl Eq for HostFunction {}

impl Hash for HostFunction {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.name.hash(state);
    }
}

impl ScalarUDFImpl for HostFunction {
    fn name(&self) -> &str {
        &self.name
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, _: &[DataType]) -> Result<DataType> {
        Ok(self.returns.clone())
    }

    fn invoke_with_args(&self, args: ScalarFunctionArgs) -> Result<ColumnarValue> {
        let (name, rows) = (&self.name, args.number_rows);
        if rows == 0 {
            return Ok(ColumnarValue::Array(arrow::array::new_empty_array(&self.returns)));
        }
        let arguments =
            args.args.into_iter().map(|value| value.into_array(rows)).collect::<Result<Vec<_>>>()?;
        let values = off_the_reactor(|| (self.compute)(&arguments)).map_err(DataFusionError::External)?;
        if values.len() != rows {
            return exec_err!("function `{name}` returned {} values for {rows} rows", values.len());
        }
        Ok(ColumnarValue::Array(values))
    }
}

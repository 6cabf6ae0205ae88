//! Python functions in queries.

use arrow::{
    array::{Array as _, ArrayData, make_array},
    datatypes::DataType,
};
use arrow_pyarrow::PyArrowType;
use genomdb_engine::HostFunction;
use pyo3::prelude::*;

/// Returns the function that calls `callable` with a list of pyarrow arrays.
pub(crate) fn from_callable(
    name: String,
    callable: Py<PyAny>,
    returns: DataType,
    is_volatile: bool,
) -> HostFunction {
    let failed = format!("function `{name}` failed");
    HostFunction::new(name, returns, is_volatile, move |arguments| {
        let arguments: Vec<_> = arguments.iter().map(|array| PyArrowType(array.to_data())).collect();
        let values = Python::try_attach(|py| {
            let values = callable.bind(py).call1((arguments,));
            let values = values.and_then(|values| values.extract::<PyArrowType<ArrayData>>());
            values.map_err(|error| format!("{failed}: {error}"))
        });
        Ok(make_array(values.ok_or("Python has ended")??.0))
    })
}

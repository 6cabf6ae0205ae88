//! The tags among the arguments of a function.

use std::sync::Arc;

use arrow::{
    array::{ArrayRef, StructArray},
    compute::cast,
    datatypes::{DataType, Field},
};
use datafusion::common::Result;

/// Returns the values of a tag that are text.
pub(super) fn strings(tags: &StructArray, key: &str) -> Result<Option<ArrayRef>> {
    find(tags, key, DataType::is_string, &DataType::Utf8)
}

/// Returns the values of a tag that are integers, as `Int64`.
pub(super) fn integers(tags: &StructArray, key: &str) -> Result<Option<ArrayRef>> {
    find(tags, key, DataType::is_integer, &DataType::Int64)
}

/// Returns the values of a tag that are arrays of integers, as lists of `Int64`.
pub(super) fn arrays(tags: &StructArray, key: &str) -> Result<Option<ArrayRef>> {
    let is_array = |given: &DataType| matches!(given, DataType::List(item) if item.data_type().is_integer());
    find(tags, key, is_array, &DataType::List(Arc::new(Field::new("item", DataType::Int64, true))))
}

/// Finds the view of a tag that has values of a kind, whatever its name adds to the key.
fn find(
    tags: &StructArray,
    key: &str,
    fits: impl Fn(&DataType) -> bool,
    wanted: &DataType,
) -> Result<Option<ArrayRef>> {
    let mut views = tags.fields().iter().zip(tags.columns());
    let view =
        views.find(|(field, _)| field.name().split(':').next() == Some(key) && fits(field.data_type()));
    Ok(view.map(|(_, values)| cast(values, wanted)).transpose()?)
}

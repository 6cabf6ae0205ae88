//! Values that are a list of structs for each row.

use std::{ops::Range, sync::Arc};

use arrow::{
    array::{Array as _, ArrayRef, AsArray as _, ListArray, NullBufferBuilder, StructArray},
    buffer::{OffsetBuffer, ScalarBuffer},
    datatypes::{DataType, Field, Fields},
};
use datafusion::common::{Result, exec_err};

/// Returns the type of lists of structs with these fields.
pub(crate) fn list_of(fields: impl IntoIterator<Item = Field>) -> DataType {
    let fields = fields.into_iter().collect::<Fields>();
    DataType::List(Arc::new(Field::new("item", DataType::Struct(fields), true)))
}

/// The bounds of lists whose values are written into columns one row after the other.
pub(crate) struct Lists {
    bounds: Vec<i32>,
    nulls: NullBufferBuilder,
}

impl Lists {
    pub(crate) fn new(rows: usize) -> Self {
        let mut bounds = Vec::with_capacity(rows + 1);
        bounds.push(0);
        Self { bounds, nulls: NullBufferBuilder::new(rows) }
    }

    /// Ends the list of a row after the first `values` values of all columns; without `is_some` it is NULL.
    pub(crate) fn end(&mut self, values: usize, is_some: bool) -> Result<()> {
        let Ok(values) = i32::try_from(values) else {
            return exec_err!("the lists in one batch are too long: query less data at a time");
        };
        self.bounds.push(values);
        self.nulls.append(is_some);
        Ok(())
    }

    /// Returns the lists, whose type is `list_type`, with the columns of their values.
    pub(crate) fn finish(mut self, list_type: &DataType, columns: Vec<ArrayRef>) -> Result<ArrayRef> {
        let DataType::List(item) = list_type else { return exec_err!("{list_type} is not a list") };
        let DataType::Struct(fields) = item.data_type() else { return exec_err!("{item} is not a struct") };
        let values = StructArray::try_new(fields.clone(), columns, None)?;
        let bounds = OffsetBuffer::new(ScalarBuffer::from(self.bounds));
        let lists = ListArray::try_new(Arc::clone(item), bounds, Arc::new(values), self.nulls.finish())?;
        Ok(Arc::new(lists))
    }
}

/// Returns the indexes of a row's elements; none for NULL.
pub fn elements(lists: &ListArray, row: usize) -> Range<usize> {
    match lists.value_offsets().get(row..row + 2) {
        Some(&[start, end]) if lists.is_valid(row) => start as usize..end as usize,
        _ => 0..0,
    }
}

/// Returns the strings of a row, such as its ALTs; one that is missing is `.`.
///
/// # Panics
///
/// If the elements are not of the type `Utf8`.
pub fn strings(lists: &ListArray, row: usize) -> impl ExactSizeIterator<Item = &str> + Clone {
    let texts = lists.values().as_string::<i32>();
    elements(lists, row).map(|index| if texts.is_valid(index) { texts.value(index) } else { "." })
}

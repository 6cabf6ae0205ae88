//! Copies batches so that they hold only their values.
//!
//! After a filter, the values of other rows may remain in a dictionary, in the buffer of string views, outside a slice
//! or below a NULL. Arrow IPC would send them to the client, and a cast would quote them in its error.

use std::sync::Arc;

use arrow::{
    array::{
        Array as _, ArrayData, ArrayRef, AsArray as _, MutableArrayData, RecordBatch, RecordBatchOptions,
        make_array,
    },
    compute::cast,
    datatypes::{DataType, SchemaRef},
    error::Result,
};
use arrow_select::dictionary::garbage_collect_any_dictionary;
use datafusion::{execution::SendableRecordBatchStream, physical_plan::stream::RecordBatchStreamAdapter};
use futures::StreamExt as _;

/// Returns the same rows, in batches that hold nothing else.
pub fn without_unused_values(rows: SendableRecordBatchStream) -> SendableRecordBatchStream {
    let schema = rows.schema();
    let copies = rows.map(|rows| rows.and_then(|rows| Ok(batch(&rows, rows.schema_ref())?)));
    Box::pin(RecordBatchStreamAdapter::new(schema, copies))
}

pub(crate) fn batch(batch: &RecordBatch, schema: &SchemaRef) -> Result<RecordBatch> {
    let columns = batch.columns().iter().zip(schema.fields());
    let columns = columns.map(|(column, field)| cast(&array(&column.to_data())?, field.data_type()));
    let options = RecordBatchOptions::new().with_row_count(Some(batch.num_rows()));
    RecordBatch::try_new_with_options(Arc::clone(schema), columns.collect::<Result<_>>()?, &options)
}

fn array(data: &ArrayData) -> Result<ArrayRef> {
    let mut copy = MutableArrayData::new(vec![data], true, data.len());
    let runs = data.nulls().map_or_else(|| vec![(0, data.len())], |nulls| nulls.valid_slices().collect());
    for (start, end) in runs {
        copy.try_extend_nulls(start - copy.len())?;
        copy.try_extend(0, start, end)?;
    }
    copy.try_extend_nulls(data.len() - copy.len())?;
    let copy = make_array(copy.freeze());
    let copy = match copy.data_type() {
        DataType::Utf8View => return Ok(Arc::new(copy.as_string_view().gc())),
        DataType::BinaryView => return Ok(Arc::new(copy.as_binary_view().gc())),
        DataType::Dictionary(..) => garbage_collect_any_dictionary(copy.as_any_dictionary())?.to_data(),
        other if other.is_nested() => copy.to_data(),
        _ => return Ok(copy),
    };
    let children =
        copy.child_data().iter().map(|child| Ok(array(child)?.to_data())).collect::<Result<_>>()?;
    copy.into_builder().child_data(children).build().map(make_array)
}

#[cfg(test)]
mod tests {
    use arrow::{
        array::{BooleanArray, ListArray, StringArray},
        buffer::OffsetBuffer,
        compute::nullif,
        datatypes::Field,
    };

    use super::*;

    fn holds(data: &ArrayData, text: &str) -> bool {
        data.buffers().iter().any(|buffer| String::from_utf8_lossy(buffer).contains(text))
            || data.child_data().iter().any(|child| holds(child, text))
    }

    #[test]
    fn no_buffer_keeps_a_hidden_value() {
        let names = StringArray::from(vec!["a name that is shown", "a name that is hidden"]);
        for data_type in [DataType::Utf8, DataType::Utf8View, genomdb_genome::schema::dictionary()] {
            let flat = cast(&names, &data_type).unwrap();
            let item = Arc::new(Field::new_list_field(data_type, true));
            let lists = ListArray::new(item, OffsetBuffer::from_lengths([1, 1]), Arc::clone(&flat), None);
            for whole in [flat, Arc::new(lists)] {
                for shown in
                    [whole.slice(0, 1), nullif(&whole, &BooleanArray::from(vec![false, true])).unwrap()]
                {
                    let copy = array(&shown.to_data()).unwrap();
                    assert_eq!(&copy, &shown);
                    assert!(
                        holds(&shown.to_data(), "hidden") && !holds(&copy.to_data(), "hidden"),
                        "{shown:?}"
                    );
                }
            }
        }
    }
}

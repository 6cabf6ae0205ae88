//! Searches values for the names of samples.

use arrow::{
    array::{Array, AsArray as _, RecordBatch, make_array},
    compute::cast,
    datatypes::DataType,
};
use genomdb_formats::{has_word, is_distinctive};

/// Whether a text has a name. One that may be there by chance must be all of it.
pub(super) fn in_text(text: &[u8], names: &[String]) -> bool {
    names
        .iter()
        .any(|name| text == name.as_bytes() || is_distinctive(name) && has_word(text, name.as_bytes()))
}

/// Returns the columns that have a name, as a value or in a nested one; a number counts in a column of samples or ids.
pub(super) fn in_columns<'r>(rows: &'r RecordBatch, names: &'r [String]) -> impl Iterator<Item = &'r String> {
    let columns = rows.schema_ref().fields().iter().zip(rows.columns());
    let has_name = |(field, column): &(&arrow::datatypes::FieldRef, &arrow::array::ArrayRef)| {
        let heading = field.name().to_lowercase();
        let has_ids =
            field.data_type().is_integer() && (heading.contains("sample") || heading.ends_with("id"));
        in_text(field.name().as_bytes(), names) || in_values(column, names, has_ids)
    };
    columns.filter(has_name).map(|(field, _)| field.name())
}

fn in_values(values: &dyn Array, names: &[String], is_text: bool) -> bool {
    use DataType::{Binary, BinaryView, LargeBinary, LargeUtf8, Utf8, Utf8View};
    if !is_text
        && !matches!(values.data_type(), Utf8 | LargeUtf8 | Utf8View | Binary | LargeBinary | BinaryView)
    {
        return values
            .to_data()
            .child_data()
            .iter()
            .any(|child| in_values(&make_array(child.clone()), names, false));
    }
    let texts = cast(values, &LargeUtf8);
    texts.is_ok_and(|texts| {
        texts.as_string::<i64>().iter().flatten().any(|text| in_text(text.as_bytes(), names))
    })
}

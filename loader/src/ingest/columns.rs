//! Checks that the columns of rows agree with those of their table.

use arrow_array::{Array, RecordBatch, RecordBatchOptions};
use arrow_cast::{CastOptions, cast_with_options};
use arrow_schema::{DataType, Field, Schema, SchemaRef};

use crate::ColumnMismatch;

/// Checks that rows of the columns `found` can be rows of a table: the same names and types in the same order.
///
/// The columns may differ in whether they allow NULL: only a NULL in the rows is an error, which `fit` finds.
pub(crate) fn check_columns(known: &Schema, found: &Schema) -> Result<(), ColumnMismatch> {
    for (index, (known, found)) in known.fields().iter().zip(found.fields()).enumerate() {
        if known.name() != found.name() {
            let (found, known) = (found.name().clone(), known.name().clone());
            return Err(ColumnMismatch::Name { position: index + 1, found, known });
        }
        if !holds(known.data_type(), found.data_type()) {
            return Err(other_type(known, found.data_type()));
        }
    }
    let (known, found) = (known.fields(), found.fields());
    if let Some(more) = known.get(found.len()) {
        let (column, known) = (more.name().clone(), more.data_type().to_string());
        return Err(ColumnMismatch::Missing { column, known });
    }
    if let Some(more) = found.get(known.len()) {
        let (column, found) = (more.name().clone(), more.data_type().to_string());
        return Err(ColumnMismatch::Unknown { column, found });
    }
    Ok(())
}

/// Returns columns of the same names that fit any type.
pub(super) fn untyped(schema: &Schema) -> SchemaRef {
    Schema::new(Vec::from_iter(
        schema.fields().iter().map(|field| Field::new(field.name(), DataType::Null, true)),
    ))
    .into()
}

fn other_type(known: &Field, found: &DataType) -> ColumnMismatch {
    ColumnMismatch::Type {
        column: known.name().clone(),
        found: found.to_string(),
        known: known.data_type().to_string(),
    }
}

/// Whether a type has the values of another, which may lay them out in another way.
fn holds(known: &DataType, found: &DataType) -> bool {
    use DataType as T;
    let is_binary = |own: &T| matches!(own, T::Binary | T::LargeBinary | T::BinaryView);
    match (known, found) {
        (_, T::Null) => true,
        (T::Dictionary(_, known), found) => holds(known, found),
        (known, T::Dictionary(_, found)) => holds(known, found),
        (known, T::RunEndEncoded(_, found)) => holds(known, found.data_type()),
        (
            T::List(known) | T::LargeList(known),
            T::List(found)
            | T::LargeList(found)
            | T::ListView(found)
            | T::LargeListView(found)
            | T::FixedSizeList(found, _),
        ) => holds(known.data_type(), found.data_type()),
        (T::Struct(known), T::Struct(found)) => {
            known.iter().map(|field| field.name()).eq(found.iter().map(|field| field.name()))
                && known.iter().zip(found).all(|(known, found)| holds(known.data_type(), found.data_type()))
        }
        (T::Map(known, _), T::Map(found, _))
            if let (T::Struct(known), T::Struct(found)) = (known.data_type(), found.data_type()) =>
        {
            known.iter().zip(found).all(|(known, found)| holds(known.data_type(), found.data_type()))
        }
        (T::Timestamp(known, Some(_)), T::Timestamp(found, Some(_))) => known == found,
        _ => known == found || known.is_string() && found.is_string() || is_binary(known) && is_binary(found),
    }
}

/// Gives rows the columns of their table.
pub(crate) fn fit(batch: &RecordBatch, schema: &SchemaRef) -> Result<RecordBatch, ColumnMismatch> {
    check_columns(schema, batch.schema_ref())?;
    let (mut columns, exact) =
        (batch.columns().to_vec(), CastOptions { safe: false, ..CastOptions::default() });
    for (field, column) in schema.fields().iter().zip(&mut columns) {
        if column.data_type() != field.data_type() {
            let converted = cast_with_options(column, field.data_type(), &exact)
                .ok()
                .filter(|own| own.data_type() == field.data_type());
            *column = converted.ok_or_else(|| other_type(field, column.data_type()))?;
        }
        if !field.is_nullable() && column.null_count() > 0 {
            return Err(ColumnMismatch::Null { column: field.name().clone() });
        }
    }
    let options = RecordBatchOptions::new().with_row_count(Some(batch.num_rows()));
    Ok(RecordBatch::try_new_with_options(schema.clone(), columns, &options)
        .expect("names, types and NULLs were checked"))
}

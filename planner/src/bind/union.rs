//! A UNION of variants has the INFO and FORMAT fields, and the samples, of all its operands.

use std::sync::{Arc, LazyLock};

use arrow::{
    array::{Array as _, ArrayRef, AsArray as _, ListArray, MapArray, StructArray, new_null_array},
    buffer::OffsetBuffer,
    compute::{CastOptions, cast_with_options, filter, is_not_null},
    datatypes::{DataType, Field, FieldRef},
};
use datafusion::{
    common::{Result, utils::take_function_args},
    logical_expr::{
        ColumnarValue, Expr, ReturnFieldArgs, ScalarFunctionArgs, ScalarUDFImpl, Signature, Volatility,
    },
};

use super::{Binder, scope_column::ScopeColumn};
use crate::{
    ColumnMetadata,
    column_metadata::field_keys::{KEY, is_annotated},
    functions::internal::Internal,
};

impl Binder {
    /// Whether the operands of a UNION, which are lowered, may be variants with different fields or samples.
    pub(crate) fn may_unite_variants(&self) -> bool {
        let state = self.state.lock();
        let tables = state.columns.iter().filter(|(_, column)| column.definitions.is_some());
        let mut tables =
            tables.filter_map(|(annotation, _)| annotation.rsplit_once("\".\"")).map(|(table, _)| table);
        tables.next().is_some_and(|first| !state.picks.is_empty() || tables.any(|other| other != first))
    }

    /// Returns for each of some columns the function that gives it the fields of all; none unless they hold VCF fields.
    pub(crate) fn conforming(&self, columns: &[&ScopeColumn]) -> Result<Vec<String>> {
        let metadata: Option<Vec<_>> =
            columns.iter().map(|own| own.metadata.as_ref().filter(|own| own.definitions.is_some())).collect();
        let common =
            columns.iter().map(|own| Some(own.data_type.clone())).reduce(|a, b| common_type(&a?, &b?));
        let Some((metadata, common)) = metadata.zip(common.flatten()) else { return Ok(Vec::new()) };
        let united = ColumnMetadata::from_union(&metadata)?;
        let annotation = format!("union {}", self.state.lock().columns.len());
        self.state.lock().columns.push((annotation.clone(), united));
        let function = |own: &&ScopeColumn| {
            let is_identity = own.data_type == common;
            self.name_of(
                Conform { data_type: common.clone(), annotation: annotation.clone(), is_identity }.into(),
            )
        };
        Ok(columns.iter().map(function).collect())
    }
}

/// Returns the type that holds the values of two others.
fn common_type(a: &DataType, b: &DataType) -> Option<DataType> {
    let widened = |field: &FieldRef, other: &DataType| {
        Some(Arc::new(Field::clone(field).with_data_type(common_type(field.data_type(), other)?)))
    };
    Some(match (a, b) {
        _ if a == b => a.clone(),
        (DataType::Struct(a), DataType::Struct(b)) => {
            let all = a.iter().chain(b.iter().filter(|field| a.find(field.name()).is_none()));
            let fields = all.map(|field| match a.find(field.name()).and(b.find(field.name())) {
                Some((_, other)) => widened(field, other.data_type()),
                None => Some(Arc::new(Field::clone(field).with_nullable(true))),
            });
            DataType::Struct(fields.collect::<Option<_>>()?)
        }
        (DataType::Map(a, _), DataType::Map(b, _)) => DataType::Map(widened(a, b.data_type())?, false),
        (DataType::List(a), DataType::List(b)) => DataType::List(widened(a, b.data_type())?),
        (DataType::List(item), other) | (other, DataType::List(item)) => {
            DataType::List(widened(item, other)?)
        }
        _ if a.is_nested() || b.is_nested() => return None,
        _ if a.is_numeric() && b.is_numeric() => DataType::Float64,
        _ => DataType::Utf8,
    })
}

/// Converts values to a type that has more fields, or lists in place of single values.
pub(crate) fn conformed(values: Expr, data_type: DataType) -> Expr {
    let wanted = data_type.clone();
    Internal::new("with_lists", move |batch| conform(batch.column(0)?, &wanted))
        .returning(data_type)
        .call([values])
}

fn conform(values: &ArrayRef, wanted: &DataType) -> Result<ArrayRef> {
    let nulls = values.logical_nulls();
    Ok(match (values.data_type(), wanted) {
        (own, _) if own == wanted => Arc::clone(values),
        (DataType::Struct(_), DataType::Struct(fields)) => {
            let columns = fields.iter().map(|field| match values.as_struct().column_by_name(field.name()) {
                Some(column) => conform(column, field.data_type()),
                // A flag that a record lacks is false.
                None if *field.data_type() == DataType::Boolean => {
                    Ok(Arc::new(arrow::array::BooleanArray::from(vec![false; values.len()])) as _)
                }
                None => Ok(new_null_array(field.data_type(), values.len())),
            });
            Arc::new(StructArray::try_new_with_length(
                fields.clone(),
                columns.collect::<Result<_>>()?,
                nulls,
                values.len(),
            )?)
        }
        (DataType::Map(..), DataType::Map(entry, _)) => {
            let map = values.as_map();
            let entries = conform(&(Arc::new(map.entries().clone()) as _), entry.data_type())?;
            Arc::new(MapArray::try_new(
                Arc::clone(entry),
                map.offsets().clone(),
                entries.as_struct().clone(),
                nulls,
                false,
            )?)
        }
        (own, DataType::List(item)) if !own.is_nested() => {
            let is_set = is_not_null(values)?;
            let offsets = OffsetBuffer::from_lengths(is_set.values().iter().map(usize::from));
            Arc::new(ListArray::try_new(
                Arc::clone(item),
                offsets,
                conform(&filter(values, &is_set)?, item.data_type())?,
                nulls,
            )?)
        }
        _ => cast_with_options(values, wanted, &CastOptions { safe: false, ..CastOptions::default() })?,
    })
}

/// Gives a column the type and the metadata that it has in a UNION.
#[derive(Debug, PartialEq, Eq, Hash)]
pub(super) struct Conform {
    data_type: DataType,
    annotation: String,
    /// Whether only the metadata changes, so that the call is removed with the annotations.
    pub(super) is_identity: bool,
}

impl ScalarUDFImpl for Conform {
    fn name(&self) -> &str {
        "with_all_fields"
    }

    fn signature(&self) -> &Signature {
        static ONE_VALUE: LazyLock<Signature> = LazyLock::new(|| Signature::any(1, Volatility::Immutable));
        &ONE_VALUE
    }

    fn return_type(&self, _: &[DataType]) -> Result<DataType> {
        Ok(self.data_type.clone())
    }

    fn return_field_from_args(&self, args: ReturnFieldArgs<'_>) -> Result<FieldRef> {
        let [own] = take_function_args(self.name(), args.arg_fields)?;
        let metadata =
            arrow::datatypes::Metadata::from_iter(is_annotated(own).then_some((KEY, &*self.annotation)));
        Ok(Arc::new(
            Field::new(self.name(), self.data_type.clone(), own.is_nullable()).with_metadata(metadata),
        ))
    }

    fn invoke_with_args(&self, args: ScalarFunctionArgs) -> Result<ColumnarValue> {
        let [values] = take_function_args(self.name(), args.args)?;
        conform(&values.into_array(args.number_rows)?, &self.data_type).map(ColumnarValue::Array)
    }
}

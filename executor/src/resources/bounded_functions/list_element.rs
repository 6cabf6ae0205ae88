//! `list[n]` with a constant index, as in `alt[1]`. DataFusion copies the elements one by one, which takes longer than
//! reading the list from its table.

use std::sync::Arc;

use datafusion::{
    arrow::{
        array::{Array as _, ArrayRef, AsArray as _, Int32Array, ListArray},
        compute::take,
        datatypes::{DataType, FieldRef},
    },
    common::{Result, ScalarValue},
    logical_expr::{
        ColumnarValue, Expr, ReturnFieldArgs, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature,
    },
};

/// Stands for DataFusion's `array_element`, which computes all other cases.
#[derive(Debug, PartialEq, Eq, Hash)]
pub(super) struct ListElement(pub(super) Arc<ScalarUDF>);

impl ScalarUDFImpl for ListElement {
    fn name(&self) -> &str {
        self.0.name()
    }

    fn schema_name(&self, args: &[Expr]) -> Result<String> {
        self.0.schema_name(args)
    }

    fn signature(&self) -> &Signature {
        self.0.signature()
    }

    fn return_type(&self, arguments: &[DataType]) -> Result<DataType> {
        self.0.return_type(arguments)
    }

    fn return_field_from_args(&self, arguments: ReturnFieldArgs<'_>) -> Result<FieldRef> {
        self.0.return_field_from_args(arguments)
    }

    fn invoke_with_args(&self, args: ScalarFunctionArgs) -> Result<ColumnarValue> {
        if let [ColumnarValue::Array(lists), ColumnarValue::Scalar(ScalarValue::Int64(Some(number)))] =
            &args.args[..]
            && let (Some(lists), Ok(number @ 1..)) = (lists.as_list_opt(), i32::try_from(*number))
            && (lists.values().data_type().is_primitive() || lists.values().data_type().is_string())
        {
            return elements(lists, number - 1).map(ColumnarValue::Array);
        }
        self.0.invoke_with_args(args)
    }
}

fn elements(lists: &ListArray, index: i32) -> Result<ArrayRef> {
    let bounds = || lists.value_offsets().array_windows();
    if index == 0
        && lists.null_count() == 0
        && bounds().fold(true, |all, [start, end]| all & (end - start == 1))
    {
        return Ok(lists.values().slice(lists.offsets().first() as usize, lists.len()));
    }
    let has_index =
        bounds().enumerate().map(|(row, [start, end])| index < end - start && lists.is_valid(row));
    let indexes = bounds().map(|[start, end]| if index < end - start { start + index } else { 0 });
    Ok(take(lists.values(), &Int32Array::new(indexes.collect(), Some(has_index.collect())), None)?)
}

#[cfg(test)]
mod tests {
    use datafusion::arrow::datatypes::Int64Type;

    use super::*;

    #[test]
    fn missing_elements_are_null() {
        let lists = [Some(vec![Some(1), Some(2)]), Some(vec![Some(3)]), Some(vec![None]), None, Some(vec![])];
        let lists = ListArray::from_iter_primitive::<Int64Type, _, _>(lists);
        let of = |lists: &ListArray, index| {
            Vec::from_iter(elements(lists, index).unwrap().as_primitive::<Int64Type>())
        };
        assert_eq!(of(&lists, 0), [Some(1), Some(3), None, None, None]);
        assert_eq!(of(&lists, 1), [Some(2), None, None, None, None]);
        assert_eq!(
            [of(&lists.slice(1, 2), 0), of(&lists.slice(3, 2), i32::MAX)],
            [[Some(3), None], [None, None]]
        );
        let empty = ListArray::from_iter_primitive::<Int64Type, _, _>([Some(Vec::<Option<i64>>::new())]);
        assert_eq!(of(&empty, 0), [None]);
    }
}

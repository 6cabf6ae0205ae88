//! The case of the fields that a query names without quotes.

use std::collections::BTreeMap;

use arrow::datatypes::DataType;
use datafusion::{
    common::{DFSchema, ScalarValue},
    logical_expr::{Expr, GetFieldAccess, planner::RawFieldAccessExpr},
};

use crate::expressions::value_type;

/// The key in the metadata of a field's name that tells that the query wrote it without quotes.
const ANY_CASE: &str = "any_case";

/// Marks the name of a field, until the type of its struct is known.
pub(super) fn in_any_case(name: Expr) -> Expr {
    let Expr::Literal(name, _) = name else { return name };
    Expr::Literal(name, Some(BTreeMap::from([(ANY_CASE.to_owned(), String::new())]).into()))
}

/// Gives such a name the case of its field.
pub(super) fn with_own_case(mut access: RawFieldAccessExpr, schema: &DFSchema) -> RawFieldAccessExpr {
    if let GetFieldAccess::ListIndex { key } = &access.field_access
        && let Expr::Literal(ScalarValue::Utf8(Some(name)), Some(metadata)) = &**key
        && metadata.inner().contains_key(ANY_CASE)
    {
        let name = field_named(&value_type(&access.expr, schema), name).into();
        access.field_access = GetFieldAccess::NamedStructField { name };
    }
    access
}

/// Returns the field that a name without quotes means: that of the same spelling, or else that in lower case, or else
/// the only one of another case.
pub(crate) fn field_named(data_type: &DataType, written: &str) -> String {
    let folded = written.to_lowercase();
    let DataType::Struct(fields) = data_type else { return folded };
    let alike = fields.iter().map(|field| field.name()).filter(|name| name.to_lowercase() == folded);
    match Vec::from_iter(alike).as_slice() {
        [only] => (*only).clone(),
        several if several.iter().any(|name| *name == written) => written.to_owned(),
        _ => folded,
    }
}

//! The argument types that a function of DataFusion takes, found by trying them.
//!
//! DataFusion describes what a function takes in several ways, some of them code. So each kind of type is tried at each
//! position; that takes milliseconds, and is done for an error or a page of the manual.

use std::sync::Arc;

use arrow::datatypes::{DataType, Field, FieldRef, Fields, IntervalUnit, TimeUnit};
use datafusion::{
    execution::SessionState,
    logical_expr::{
        Documentation, ReturnFieldArgs, ScalarUDF,
        type_coercion::functions::{UDFCoercionExt, fields_with_udf},
    },
};

use crate::functions;

/// The most arguments that are tried; a function that takes this many takes any number.
const ARGUMENTS_MAX: usize = 6;
/// The most arguments whose types are tried in every combination.
const COMBINED_MAX: usize = 3;

/// Returns how a function of the session is called, as `left(str TEXT, n BIGINT)`; `None` if there is none of the name.
pub fn usage_of(name: &str, state: &SessionState) -> Option<String> {
    if let Some(function) = functions::find(name) {
        return Some(functions::forms_with_types(function).join(" or "));
    }
    if let Some(function) = state.scalar_functions().get(name) {
        let known = function.documentation();
        let strict = |fields: &[FieldRef]| returns(function, fields);
        let typed = typed_usage(name, known, strict);
        return typed
            .or_else(|| typed_usage(name, known, accepted_by(function.as_ref())))
            .or_else(|| syntax(known));
    }
    if let Some(function) = state.aggregate_functions().get(name) {
        let known = function.documentation();
        return typed_usage(name, known, accepted_by(function.as_ref())).or_else(|| syntax(known));
    }
    if let Some(function) = state.window_functions().get(name) {
        let known = function.documentation();
        return typed_usage(name, known, accepted_by(function.as_ref())).or_else(|| syntax(known));
    }
    // Higher-order functions take lambdas, which have no type.
    state.higher_order_functions().get(name).and_then(|function| syntax(function.documentation()))
}

fn syntax(documentation: Option<&Documentation>) -> Option<String> {
    documentation.map(|documentation| documentation.syntax_example.clone())
}

fn accepted_by<F: UDFCoercionExt>(function: &F) -> impl Fn(&[FieldRef]) -> bool {
    move |fields: &[FieldRef]| fields_with_udf(fields, function).is_ok()
}

/// Whether a call passes all that is checked before it is run.
fn returns(function: &ScalarUDF, fields: &[FieldRef]) -> bool {
    let Ok(arg_fields) = fields_with_udf(fields, function) else { return false };
    let scalar_arguments = vec![None; arg_fields.len()];
    let arguments = ReturnFieldArgs { arg_fields: &arg_fields, scalar_arguments: &scalar_arguments };
    function.return_field_from_args(arguments).is_ok()
}

/// One type for each kind, with the word for the kind.
fn kinds() -> [(&'static str, FieldRef); 11] {
    let field = |data_type| Arc::new(Field::new("value", data_type, true));
    let item = Arc::new(Field::new("item", DataType::Int64, true));
    let text = Field::new("a", DataType::Utf8, true);
    let entry = Fields::from(vec![
        Field::new("keys", DataType::Utf8, false),
        Field::new("values", DataType::Utf8, true),
    ]);
    let entries = Arc::new(Field::new("entries", DataType::Struct(entry), false));
    [
        ("TEXT", field(DataType::Utf8)),
        ("BIGINT", field(DataType::Int64)),
        ("DOUBLE", field(DataType::Float64)),
        ("BOOLEAN", field(DataType::Boolean)),
        ("DATE", field(DataType::Date32)),
        ("TIMESTAMP", field(DataType::Timestamp(TimeUnit::Microsecond, None))),
        ("INTERVAL", field(DataType::Interval(IntervalUnit::MonthDayNano))),
        ("BYTEA", field(DataType::Binary)),
        ("ARRAY", field(DataType::List(item))),
        ("STRUCT", field(DataType::Struct(Fields::from(vec![text])))),
        ("MAP", field(DataType::Map(entries, false))),
    ]
}

/// Returns the names of the arguments in the order of the documented call, if that has them all; the list may have another.
pub(crate) fn argument_names(documentation: &Documentation) -> Vec<&str> {
    let mut names = Vec::from_iter(documentation.arguments.iter().flatten().map(|(name, _)| name.as_str()));
    let call = documentation.syntax_example.split(')').next().unwrap_or_default();
    let words = call.split(|letter: char| !letter.is_alphanumeric() && letter != '_');
    let position = |name: &&str| words.clone().position(|word| word == *name);
    if names.iter().all(|name| position(name).is_some()) {
        names.sort_by_key(position);
    }
    names
}

fn typed_usage(
    name: &str,
    documentation: Option<&Documentation>,
    accepts: impl Fn(&[FieldRef]) -> bool,
) -> Option<String> {
    let kinds = kinds();
    // Each possible number of arguments, with types that the function takes together.
    let mut possible: Vec<(usize, Vec<FieldRef>)> = Vec::new();
    for count in 0..=ARGUMENTS_MAX {
        let longer = possible.last().filter(|(shorter, _)| shorter + 1 == count);
        let begun = longer.map(|(_, fields)| fields.as_slice()).unwrap_or_default();
        let free = count - begun.len();
        if free > COMBINED_MAX {
            continue;
        }
        let found = (0..kinds.len().pow(u32::try_from(free).ok()?)).find_map(|combination| {
            let chosen = (0..free).scan(combination, |rest, _| {
                let kind = *rest % kinds.len();
                *rest /= kinds.len();
                kinds.get(kind).map(|(_, field)| Arc::clone(field))
            });
            let fields: Vec<FieldRef> = begun.iter().cloned().chain(chosen).collect();
            accepts(&fields).then_some(fields)
        });
        match found {
            Some(fields) => possible.push((count, fields)),
            None if possible.is_empty() => {}
            None => break,
        }
    }
    let (least, _) = possible.first()?;
    let (most, fields) = possible.last()?;
    let names = documentation.map(argument_names).unwrap_or_default();
    let parameter = |position: usize| {
        let taken = kinds.iter().filter(|(_, field)| {
            let mut tried = fields.clone();
            tried.get_mut(position).into_iter().for_each(|position| *position = Arc::clone(field));
            accepts(&tried)
        });
        let taken: Vec<_> = taken.map(|(kind, _)| *kind).collect();
        let others: Vec<_> =
            kinds.iter().map(|(kind, _)| *kind).filter(|kind| !taken.contains(kind)).collect();
        let types = match others.as_slice() {
            [] => "ANY".to_owned(),
            [_] | [_, _] => format!("ANY but {}", others.join(" and ")),
            _ => taken.join(" or "),
        };
        // A list of names that ends in `…` is of a function that takes any number.
        match names.get(position).filter(|name| name.chars().all(|c| c.is_alphanumeric() || c == '_')) {
            Some(name) => format!("{name} {types}"),
            None => types,
        }
    };
    let any_number = *most == ARGUMENTS_MAX;
    let shown = if any_number { (*least).max(1) } else { *most };
    let mut text = format!("{name}(");
    for position in 0..shown {
        let separator = if position == 0 { "" } else { ", " };
        let optional = position >= *least;
        text.push_str(if optional { "[" } else { "" });
        text.push_str(separator);
        text.push_str(&parameter(position));
    }
    text.push_str(if any_number { ", …" } else { "" });
    text.push_str(&"]".repeat(shown.saturating_sub(*least)));
    text.push(')');
    Some(text)
}

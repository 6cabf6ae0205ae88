//! A string function reads a list as its printed form, and `||` adds a string to it as an element.
//!
//! ```sql
//! SELECT left(alt, 1), ref || '>' || alt FROM trio -- at left(alt, 1) -- at ref || '>' || alt
//! SELECT left(alt[1], 1), ref || '>' || alt[1], ref || alt, array_append(alt, 'N') FROM trio
//! ```

use datafusion::{
    common::Result,
    logical_expr::{Expr, ExprSchemable as _, type_coercion::functions::fields_with_udf},
};

use super::BoundPlan;
use crate::{
    Warning, WarningCode,
    bind::{Site, record::Marked},
};

pub(super) fn check(bound: &BoundPlan<'_>) -> Result<()> {
    bound.check_marked(|marked| {
        let warning =
            Warning::new(WarningCode::ListAsString, of_call(marked).or_else(|| of_operator(marked))?);
        Some(warning.with_hint("write list[1] for the first element, or array_to_string(list, ',') for all"))
    })
}

fn of_call(marked: &Marked) -> Option<String> {
    let call = marked.call().filter(|call| call.args.iter().any(|own| marked.type_of(own).is_list()))?;
    let given = call.args.iter().map(|argument| Some(argument.to_field(&marked.schema).ok()?.1));
    let given = given.collect::<Option<Vec<_>>>()?;
    let mut pairs = given.iter().zip(fields_with_udf(&given, call.func.as_ref()).ok()?);
    pairs
        .any(|(given, taken)| given.data_type().is_list() && taken.data_type().is_string())
        .then(|| format!("`{}` reads a list as a string with brackets, such as '[A, T]'", call.name()))
}

/// With a list as an operand, the operator has become a function.
fn of_operator(marked: &Marked) -> Option<String> {
    let (Site::Concatenation, Expr::ScalarFunction(call)) = (&marked.site, &marked.expr) else { return None };
    let is_text =
        |own| matches!(own, &Expr::Literal(..) | Expr::BinaryExpr(_)) && marked.type_of(own).is_string();
    call.args
        .iter()
        .any(is_text)
        .then(|| "`||` adds a string to a list: 'A>' || ['G'] is ['A>', 'G']".to_owned())
}

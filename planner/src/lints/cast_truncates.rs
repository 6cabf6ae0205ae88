//! A cast to an integer drops the fraction, whereas DuckDB and PostgreSQL round. So does a column that a value is
//! inserted into.
//!
//! ```sql
//! SELECT (mapped * 100.0 / total)::INT FROM sheet -- at (mapped * 100.0 / total)::INT
//! SELECT round(mapped * 100.0 / total)::INT, 2.0::INT FROM sheet
//! INSERT INTO numbers (n) VALUES (1), (1.5) -- at VALUES (1), (1.5)
//! ```

use arrow::datatypes::{DataType, Field};
use datafusion::{
    common::{DFSchema, Result, ScalarValue},
    logical_expr::{Cast, Expr, TryCast},
};

use super::BoundPlan;
use crate::{
    Warning, WarningCode,
    bind::{Site, may_be_finer},
    expressions::{unaliased, value_type},
};

pub(super) fn check(bound: &BoundPlan<'_>) -> Result<()> {
    bound.check_marked(|marked| match (&marked.site, &marked.expr) {
        (Site::Cell(column), value) => of_inserted(value, &marked.schema, column),
        (Site::Cast, Expr::Cast(Cast { expr, .. }) | Expr::TryCast(TryCast { expr, .. }))
            if may_have_fraction(expr, &marked.schema) && marked.type_of(&marked.expr).is_integer() =>
        {
            let message = "a cast to an integer drops the fraction: 1.9 becomes 1";
            Some(warning(message.to_owned(), "write round(x)::INT to round, or trunc(x)::INT"))
        }
        _ => None,
    })
}

/// Returns the warning for a value that may lose its fraction in a column.
pub(crate) fn of_inserted(value: &Expr, schema: &DFSchema, column: &Field) -> Option<Warning> {
    let (name, data_type) = (column.name(), column.data_type());
    if may_be_finer(value, schema, data_type) {
        let part = if *data_type == DataType::Date32 { "time of day" } else { "fraction of a second" };
        let message = format!("the column `{name}` drops the {part}");
        return Some(warning(message, "CAST the value to the type of the column"));
    }
    (data_type.is_integer() && may_have_fraction(value, schema)).then(|| {
        let message = format!("the integer column `{name}` drops the fraction: 1.9 becomes 1");
        warning(message, "write round(x) to round, or trunc(x)")
    })
}

/// Returns the warning for a column of floats that is inserted into one of text.
pub(crate) fn of_spelling(column: &str) -> Warning {
    let message =
        format!("`{column}` is text, but gets numbers: 1.10 of a file becomes '1.1', and 2 becomes '2.0'");
    warning(message, "COPY … FROM keeps the text of a file; otherwise write x::TEXT")
}

fn warning(message: String, hint: &str) -> Warning {
    Warning::new(WarningCode::CastTruncates, message).with_hint(hint)
}

fn may_have_fraction(value: &Expr, schema: &DFSchema) -> bool {
    match (unaliased(value), value_type(value, schema)) {
        (Expr::ScalarFunction(call), _) if ["round", "floor", "ceil", "trunc"].contains(&call.name()) => {
            false
        }
        (Expr::Literal(ScalarValue::Float64(number), _), _) => number.is_some_and(|own| own.fract() != 0.0),
        (Expr::Cast(cast), own) if own.is_floating() => !value_type(&cast.expr, schema).is_integer(),
        (_, DataType::Decimal128(_, scale) | DataType::Decimal256(_, scale)) => scale > 0,
        (_, own) => own.is_floating(),
    }
}

//! Numbers whose digits a DOUBLE would lose.

use datafusion::sql::sqlparser::ast as sql;
use genomdb_grammar::ast::{Expr, ExprKind, Literal, LiteralKind, UnaryOperator};

use super::syntax::cast;

const DECIMAL_DIGITS_MAX: usize = 38;

fn string(digits: String) -> sql::Expr {
    sql::Expr::value(sql::Value::SingleQuotedString(digits))
}

/// Returns an integer beyond 64 bits as a DECIMAL, unless a DOUBLE prints like it.
pub(super) fn long_integer(text: &str) -> Option<sql::Expr> {
    let number = text
        .parse::<u128>()
        .ok()
        .filter(|number| *number > u64::MAX.into() && text.len() <= DECIMAL_DIGITS_MAX)?;
    let decimal = sql::DataType::Decimal(sql::ExactNumberInfo::Precision(DECIMAL_DIGITS_MAX as u64));
    ((number as f64).to_string() != text).then(|| cast(string(text.to_owned()), decimal))
}

/// Returns a long literal as a string, from which a DECIMAL gets all digits.
pub(super) fn for_decimal(expr: &Expr) -> Option<sql::Expr> {
    let (sign, number) = match &expr.kind {
        ExprKind::Nested(inner) => return for_decimal(inner),
        ExprKind::Unary(UnaryOperator::Minus, inner) => ("-", &inner.kind),
        other => ("", other),
    };
    let ExprKind::Literal(Literal { kind: LiteralKind::Number(text), .. }) = number else { return None };
    let is_long = text.len() > f64::DIGITS as usize && text.parse::<u64>().is_err();
    (is_long && text.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.'))
        .then(|| string(format!("{sign}{text}")))
}

//! `&` has a higher precedence than a shift, unlike in C and Python.
//!
//! ```sql
//! SELECT 83 >> 4 & 1, 83 & 1 << 4 -- at 83 >> 4 & 1 -- at 83 & 1 << 4
//! SELECT (83 >> 4) & 1, 83 & (1 << 4), 83 >> (4 & 1)
//! ```

use genomdb_grammar::ast::{
    BinaryOperator::{self, Symbol},
    Expr, ExprKind,
};

use crate::{Warning, WarningCode};

pub(crate) fn of_chain(first: &Expr, rest: &[(BinaryOperator, Expr)]) -> Option<Warning> {
    let is_mask = |own: &Expr| matches!(&own.kind, ExprKind::Chain { rest, .. } if matches!(rest[..], [(Symbol("&"), _), ..]));
    let is_shift = rest.iter().any(|(operator, _)| matches!(operator, Symbol("<<" | ">>")));
    (is_shift && (is_mask(first) || rest.iter().any(|(_, operand)| is_mask(operand)))).then(|| {
        let message = "`&` has a higher precedence than a shift: a >> 4 & 1 is a >> (4 & 1)";
        Warning::new(WarningCode::ShiftPrecedence, message).with_hint("add parentheses, as in (a >> 4) & 1")
    })
}

//! The operands of arithmetic and comparisons: narrow integers widen, and attributes compared with numbers are numbers.

use arrow::{
    compute::can_cast_types,
    datatypes::{DataType, Field},
};
use datafusion::{
    common::{DFSchema, Result},
    logical_expr::{BinaryExpr, Expr, cast, planner::RawBinaryExpr},
    sql::sqlparser::ast::BinaryOperator as Op,
};
use genomdb_grammar::Span;

use super::comparison;
use crate::{PlanError, expressions::value_type, functions::attribute_access};

/// The message and the hint for `^`.
pub(crate) const NO_POWER: (&str, &str) =
    ("`^` is bitwise XOR, not a power", "write power(a, b) for a power, or a # b for XOR");

fn is_narrow(data_type: &DataType) -> bool {
    data_type.is_integer() && !matches!(data_type, DataType::Int64 | DataType::UInt64)
}

fn widen(expr: &mut Expr) {
    *expr = cast(std::mem::take(expr), DataType::Int64);
}

/// Returns the operand of a minus sign in a type that holds the result.
pub(super) fn negatable(mut expr: Expr, schema: &DFSchema) -> Expr {
    attribute_access::make_number(&mut expr, schema);
    let data_type = value_type(&expr, schema);
    if data_type.is_integer() && data_type != DataType::Int64 {
        widen(&mut expr);
    }
    expr
}

/// Reads the argument of an aggregate of numbers as a number: TRUE is 1.
pub(super) fn make_summable(expr: &mut Expr, schema: &DFSchema) {
    attribute_access::make_number(expr, schema);
    if value_type(expr, schema) == DataType::Boolean {
        widen(expr);
    }
}

/// Reads an attribute as a number where IN, BETWEEN or the like compares it with numbers.
pub(super) fn compare_attribute(expr: &mut Expr, schema: &DFSchema) {
    let operands = comparison::operands(expr);
    if operands.iter().any(|operand| value_type(operand, schema).is_numeric()) {
        operands.into_iter().for_each(|operand| attribute_access::make_float(operand, schema));
    }
}

/// Casts the operands of an integer operation to BIGINT, unless DataFusion computes it in a type as wide.
fn widen_operands(RawBinaryExpr { op, left, right }: &mut RawBinaryExpr, schema: &DFSchema) {
    // A difference of unsigned numbers may be negative.
    let is_small = |known: &DataType| is_narrow(known) || *op == Op::Minus && *known == DataType::UInt64;
    // The left operand may be a long chain, whose type is costly to find.
    let right_type = value_type(right, schema);
    if !is_small(&right_type) && !right_type.is_null() {
        return;
    }
    let types = [value_type(left, schema), right_type];
    let is_decimal = types.contains(&DataType::UInt64) && types.iter().any(DataType::is_signed_integer);
    // A parameter has the type NULL until it takes that of the other operand.
    if !is_decimal && types.iter().all(|known| is_small(known) || known.is_null()) {
        let operands = [left, right].into_iter().zip(&types);
        operands.filter(|(_, known)| is_small(known)).for_each(|(operand, _)| widen(operand));
    }
}

pub(super) fn bind_operands(mut expr: RawBinaryExpr, schema: &DFSchema) -> RawBinaryExpr {
    let RawBinaryExpr { op, left, right } = &mut expr;
    match op {
        Op::Plus | Op::Minus | Op::Multiply | Op::Modulo | Op::DuckIntegerDivide | Op::MyIntegerDivide => {
            [left, right].into_iter().for_each(|operand| attribute_access::make_number(operand, schema));
        }
        Op::Divide => {
            [left, right].into_iter().for_each(|operand| attribute_access::make_float(operand, schema))
        }
        Op::Eq | Op::NotEq | Op::Lt | Op::LtEq | Op::Gt | Op::GtEq | Op::Spaceship => {
            let compare = |operand: &mut Expr, other: &Expr| {
                if attribute_access::name(operand, schema).is_some() && value_type(other, schema).is_numeric()
                {
                    attribute_access::make_float(operand, schema);
                }
            };
            compare(left, right);
            compare(right, left);
            comparison::bind_operands(&mut [left, right], schema);
        }
        Op::PGBitwiseShiftLeft => {}
        _ => return expr,
    }
    if expr.op == Op::Minus {
        super::times::bind_difference(&mut expr.left, &mut expr.right, schema);
    }
    if matches!(expr.op, Op::Plus | Op::Minus) {
        super::times::bind_sum(&mut expr.left, &mut expr.right, schema);
    }
    if matches!(expr.op, Op::Plus | Op::Minus | Op::Multiply | Op::PGBitwiseShiftLeft) {
        widen_operands(&mut expr, schema);
    }
    expr
}

/// Casts a cell of VALUES to the type of its column. A parameter without a value gets that type later.
pub(super) fn bind_cell(cell: Expr, schema: &DFSchema, column: &Field) -> Expr {
    let (found, wanted) = (value_type(&cell, schema), column.data_type());
    let stays = found.is_null() || found == *wanted || !can_cast_types(&found, wanted);
    if stays { cell } else { cast(cell, wanted.clone()) }
}

/// Refuses `^` with a DOUBLE.
pub(super) fn check_caret(expr: &Expr, schema: &DFSchema, span: Option<Span>) -> Result<()> {
    match (expr, span) {
        (Expr::BinaryExpr(BinaryExpr { left, right, .. }), Some(at))
            if [left, right].iter().any(|operand| value_type(operand, schema).is_floating()) =>
        {
            Err(PlanError::Mistake { message: NO_POWER.0.to_owned(), at, hint: Some(NO_POWER.1.to_owned()) }
                .into())
        }
        _ => Ok(()),
    }
}

//! Operators whose meaning depends on the types of their operands, where DataFusion lacks them: `//`, `DIV`, `XOR`,
//! `^@`, `&&`, multiples of intervals, subscripts of any whole number, and subscripts of strings.

use datafusion::{
    arrow::datatypes::{DataType, TimeUnit},
    common::{DFSchema, Result, ScalarValue, plan_err},
    functions::expr_fn::{character_length, starts_with, substring, trunc},
    functions_nested::expr_fn::array_has_any,
    logical_expr::{
        Expr, ExprSchemable, GetFieldAccess, cast, lit,
        planner::{ExprPlanner, PlannerResult, RawBinaryExpr, RawFieldAccessExpr},
        when,
    },
    sql::sqlparser::ast::BinaryOperator,
};

/// Plans the operators of this module and leaves all others to DataFusion.
#[derive(Debug)]
pub(crate) struct Operators;

impl ExprPlanner for Operators {
    fn plan_binary_op(&self, expr: RawBinaryExpr, schema: &DFSchema) -> Result<PlannerResult<RawBinaryExpr>> {
        let RawBinaryExpr { op, left, right } = expr;
        let types = |is: fn(&DataType) -> bool| -> Result<bool> {
            Ok(is(&left.get_type(schema)?) && is(&right.get_type(schema)?))
        };
        Ok(PlannerResult::Planned(match op {
            // Division of whole numbers leaves the remainder out, toward zero.
            BinaryOperator::DuckIntegerDivide | BinaryOperator::MyIntegerDivide => {
                let are_integers = types(DataType::is_integer)?;
                match left / right {
                    quotient if !are_integers => trunc(vec![quotient]),
                    quotient if quotient.get_type(schema)?.is_integer() => quotient,
                    // Unsigned by signed 64-bit integers divide as decimals.
                    quotient => cast(quotient, DataType::Int64),
                }
            }
            BinaryOperator::Xor if types(|is| matches!(is, DataType::Boolean | DataType::Null))? => {
                left.not_eq(right)
            }
            BinaryOperator::Multiply if let Some(product) = super::times::product(&left, &right, schema) => {
                product
            }
            BinaryOperator::PGStartsWith => starts_with(left, right),
            BinaryOperator::PGOverlap if types(DataType::is_list)? => array_has_any(left, right),
            BinaryOperator::PGOverlap => {
                return plan_err!(
                    "`&&` takes two lists; write a.interval INTERSECTS b.interval for intervals, and AND for conditions"
                );
            }
            op if is_comparison(&op)
                && types(|is| matches!(is, DataType::Time32(_) | DataType::Time64(_)))?
                && left.get_type(schema)? != right.get_type(schema)? =>
            {
                // DataFusion compares times of day of one precision alone.
                let finest = DataType::Time64(TimeUnit::Nanosecond);
                let (left, right) = (cast(left, finest.clone()), cast(right, finest));
                return Ok(PlannerResult::Original(RawBinaryExpr { op, left, right }));
            }
            _ => return Ok(PlannerResult::Original(RawBinaryExpr { op, left, right })),
        }))
    }

    fn plan_field_access(
        &self,
        expr: RawFieldAccessExpr,
        schema: &DFSchema,
    ) -> Result<PlannerResult<RawFieldAccessExpr>> {
        // DataFusion counts elements in BIGINT. `cardinality` and most columns have other types, and a sum of
        // both is a decimal.
        let index = |index: Box<Expr>| match index.get_type(schema) {
            Ok(known) if known.is_integer() && known != DataType::Int64 => {
                Box::new(cast(*index, DataType::Int64))
            }
            _ => super::integers::as_integer(&index, schema).map_or(index, Box::new),
        };
        let is_text = match expr.expr.get_type(schema) {
            Ok(DataType::Dictionary(_, values)) => values.is_string(),
            known => known.is_ok_and(|known| known.is_string()),
        };
        match &expr.field_access {
            GetFieldAccess::ListIndex { key } if is_text => {
                return part(expr.expr, key, key).map(PlannerResult::Planned);
            }
            GetFieldAccess::ListRange { start, stop, stride } if is_text && **stride == lit(1_i64) => {
                return part(expr.expr, start, stop).map(PlannerResult::Planned);
            }
            _ => {}
        }
        let is_map = matches!(expr.expr.get_type(schema), Ok(DataType::Map(..)));
        let field_access = match expr.field_access {
            GetFieldAccess::ListIndex { key } if !is_map => GetFieldAccess::ListIndex { key: index(key) },
            GetFieldAccess::ListRange { start, stop, stride } => {
                GetFieldAccess::ListRange { start: index(start), stop: index(stop), stride: index(stride) }
            }
            other => other,
        };
        Ok(PlannerResult::Original(RawFieldAccessExpr { field_access, ..expr }))
    }
}

/// Returns the characters of a string from `first` to `last`; negative positions count from its end.
fn part(text: Expr, first: &Expr, last: &Expr) -> Result<Expr> {
    if let Some((first, last)) = positive(first).zip(positive(last)) {
        return Ok(substring(cast(text, DataType::Utf8), lit(first), lit((last - first + 1).max(0))));
    }
    let number = |expr: Expr| cast(expr, DataType::Int64);
    let at_least = |value: Expr, least: i64| when(value.clone().lt(lit(least)), lit(least)).otherwise(value);
    let position = |given: &Expr| {
        let given = number(given.clone());
        let from_end = number(character_length(text.clone())) + given.clone() + lit(1_i64);
        when(given.clone().lt(lit(0_i64)), from_end).otherwise(given)
    };
    let first = at_least(position(first)?, 1)?;
    let length = at_least(position(last)? - first.clone() + lit(1_i64), 0)?;
    Ok(substring(cast(text, DataType::Utf8), first, length))
}

const fn positive(expr: &Expr) -> Option<i64> {
    match expr {
        Expr::Literal(ScalarValue::Int64(Some(number @ 1..)), _) => Some(*number),
        _ => None,
    }
}

const fn is_comparison(operator: &BinaryOperator) -> bool {
    use BinaryOperator::{Eq, Gt, GtEq, Lt, LtEq, NotEq};
    matches!(operator, Eq | NotEq | Lt | LtEq | Gt | GtEq)
}

//! The operands of arithmetic and comparisons: narrow integers widen, and attributes compared with numbers are numbers.

use std::collections::BTreeMap;

use arrow::{
    compute::can_cast_types,
    datatypes::{DataType, Field},
};
use datafusion::{
    common::{
        DFSchema, Result, ScalarValue,
        tree_node::{TreeNode, TreeNodeRecursion},
    },
    logical_expr::{BinaryExpr, Expr, LogicalPlan, Operator, cast, planner::RawBinaryExpr},
    sql::sqlparser::ast::BinaryOperator as Op,
};
use genomdb_grammar::Span;

use super::{Binder, comparison, may_be_finer};
use crate::{PlanError, Warning, WarningCode, expressions::value_type, functions::attribute_access};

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

impl Binder {
    pub(super) fn bind_operands(&self, mut expr: RawBinaryExpr, schema: &DFSchema) -> Result<RawBinaryExpr> {
        let RawBinaryExpr { op, left, right } = &mut expr;
        match op {
            Op::Plus
            | Op::Minus
            | Op::Multiply
            | Op::Modulo
            | Op::DuckIntegerDivide
            | Op::MyIntegerDivide => {
                [left, right].into_iter().for_each(|operand| attribute_access::make_number(operand, schema));
            }
            Op::Divide => {
                [left, right].into_iter().for_each(|operand| attribute_access::make_float(operand, schema))
            }
            Op::Eq | Op::NotEq | Op::Lt | Op::LtEq | Op::Gt | Op::GtEq | Op::Spaceship => {
                let compare = |operand: &mut Expr, other: &Expr| {
                    if attribute_access::name(operand, schema).is_some()
                        && value_type(other, schema).is_numeric()
                    {
                        attribute_access::make_float(operand, schema);
                    }
                };
                compare(left, right);
                compare(right, left);
                comparison::bind_operands(&mut [left, right], schema);
            }
            Op::PGBitwiseShiftLeft => {}
            Op::StringConcat => return self.check_concatenation([left, right], schema).map(|()| expr),
            _ => return Ok(expr),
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
        for (operand, other) in [(&expr.left, &expr.right), (&expr.right, &expr.left)] {
            if let Some(warning) = self.truncated_quotient(operand)
                && value_type(other, schema).is_floating()
            {
                self.warnings.report(warning)?;
            }
        }
        Ok(expr)
    }

    /// Warns of a ratio of two integers. A constant divisor makes bins, as in `pos / 1000`.
    pub(super) fn check_division(&self, expr: &Expr, schema: &DFSchema, span: Option<Span>) -> Result<()> {
        let Expr::BinaryExpr(BinaryExpr { left, right, .. }) = expr else { return Ok(()) };
        if ![right, left].iter().all(|operand| value_type(operand, schema).is_integer()) {
            if let DataType::Decimal128(_, scale) = value_type(expr, schema) {
                let warning = Warning::new(
                    WarningCode::IntegerDivision,
                    format!("a division of decimals drops all but {scale} digits of the fraction"),
                );
                return self.warnings.report(warning.with_hint("write a::DOUBLE / b").at(span));
            }
            return Ok(());
        }
        // Unsigned by signed 64-bit integers divide as decimals.
        if !value_type(expr, schema).is_integer() {
            return Ok(());
        }
        let is_constant = |expr: &Expr| {
            matches!(
                expr,
                Expr::Literal(..)
                    | Expr::Placeholder(_)
                    | Expr::BinaryExpr(_)
                    | Expr::Cast(_)
                    | Expr::Negative(_)
            )
        };
        let integer = |expr: &Expr| match expr {
            Expr::Literal(ScalarValue::Int64(value), _) => *value,
            _ => None,
        };
        let is_proper_fraction =
            integer(left).zip(integer(right)).is_some_and(|(left, right)| 0 < left && left < right);
        if is_proper_fraction || right.exists(|expr| Ok(!is_constant(expr)))? {
            return self.warnings.report(integer_division(span));
        }
        self.state.lock().quotients.push((expr.clone(), span));
        Ok(())
    }

    /// Returns the warning for using an expression as a fraction, if it is an integer divided by a constant.
    pub(super) fn truncated_quotient(&self, expr: &Expr) -> Option<Warning> {
        let expr = if let Expr::Negative(inner) = expr { inner } else { expr };
        if let Expr::Column(column) = expr {
            return self.known.quotients.get(&column.name).map(|span| integer_division(*span));
        }
        let state = self.state.lock();
        // An operator is bound right after its operands.
        let mut recent = state.quotients.iter().rev().take(8);
        recent.find(|(quotient, _)| quotient == expr).map(|(_, span)| integer_division(*span))
    }

    /// Adds the columns of subqueries and views that hold an integer divided by a constant.
    pub(super) fn add_quotient_columns(
        &self,
        plan: &LogicalPlan,
        columns: &mut BTreeMap<String, Option<Span>>,
    ) -> Result<()> {
        let quotients = &self.state.lock().quotients;
        if quotients.is_empty() {
            return Ok(());
        }
        // The planner has qualified the columns since.
        let divisor = |expr: &Expr| match expr {
            Expr::BinaryExpr(BinaryExpr { op: Operator::Divide, right, .. }) => Some(right.clone()),
            _ => None,
        };
        plan.apply_with_subqueries(|node| {
            if let LogicalPlan::Projection(projection) = node
                && !std::ptr::eq(node, plan)
            {
                for (expr, field) in projection.expr.iter().zip(projection.schema.fields()) {
                    let span = match expr.clone().unalias() {
                        Expr::Column(column) => columns.get(&column.name).copied(),
                        expr => divisor(&expr).and_then(|own| {
                            quotients
                                .iter()
                                .find(|(known, _)| divisor(known).as_ref() == Some(&own))
                                .map(|(_, span)| *span)
                        }),
                    };
                    if let Some(span) = span.filter(|_| field.data_type().is_integer()) {
                        columns.entry(field.name().clone()).or_insert(span);
                    }
                }
            }
            Ok(TreeNodeRecursion::Continue)
        })?;
        Ok(())
    }

    /// Warns of a cast to an integer whose operand may have a fraction.
    pub(super) fn check_cast(&self, expr: &Expr, schema: &DFSchema, span: Option<Span>) -> Result<()> {
        let operand = match expr {
            Expr::Cast(cast) => cast.expr.as_ref(),
            Expr::TryCast(cast) => cast.expr.as_ref(),
            _ => return Ok(()),
        };
        if !may_have_fraction(operand, schema) || !value_type(expr, schema).is_integer() {
            return Ok(());
        }
        let warning = Warning::new(
            WarningCode::CastTruncates,
            "a cast to an integer drops the fraction: 1.9 becomes 1",
        );
        self.warnings.report(warning.with_hint("write round(x)::INT to round, or trunc(x)::INT").at(span))
    }

    /// Casts a cell of VALUES to the type of its column. A parameter without a value gets that type later.
    pub(super) fn bind_cell(
        &self,
        cell: Expr,
        schema: &DFSchema,
        column: &Field,
        span: Option<Span>,
    ) -> Result<Expr> {
        if let Some(warning) = cut_fraction(&cell, schema, column) {
            self.warnings.report(warning.at(span))?;
        }
        let (found, wanted) = (value_type(&cell, schema), column.data_type());
        let stays = found.is_null() || found == *wanted || !can_cast_types(&found, wanted);
        Ok(if stays { cell } else { cast(cell, wanted.clone()) })
    }

    /// Warns of `ref || '>' || alt`, which adds an element to a list.
    fn check_concatenation(&self, operands: [&Expr; 2], schema: &DFSchema) -> Result<()> {
        let is_text = |expr: &&Expr| {
            matches!(expr, Expr::Literal(..) | Expr::BinaryExpr(_)) && value_type(expr, schema).is_string()
        };
        // The left operand may be a long chain, whose type is costly to find.
        let is_list =
            |expr: &&Expr| !matches!(expr, Expr::BinaryExpr(_)) && value_type(expr, schema).is_list();
        if !(operands.iter().any(is_list) && operands.iter().any(is_text)) {
            return Ok(());
        }
        let warning = Warning::new(
            WarningCode::ListAsString,
            "`||` adds a string to a list: 'A>' || ['G'] is ['A>', 'G']",
        );
        self.warnings.report(
            warning.with_hint("write list[1] for the first element, or array_to_string(list, ',') for all"),
        )
    }

    pub(super) fn check_caret(&self, expr: &Expr, schema: &DFSchema, span: Option<Span>) -> Result<()> {
        const MESSAGE: &str = "`^` is bitwise XOR, not a power";
        const HINT: &str = "write power(a, b) for a power, or a # b for XOR";
        let Expr::BinaryExpr(BinaryExpr { left, right, .. }) = expr else { return Ok(()) };
        let is_flag = |operand: &Expr| operand.column_refs().iter().any(|column| column.name == "flag");
        match span {
            Some(at) if [left, right].iter().any(|operand| value_type(operand, schema).is_floating()) => {
                Err(PlanError::Mistake { message: MESSAGE.to_owned(), at, hint: Some(HINT.to_owned()) }
                    .into())
            }
            _ if is_flag(expr) => Ok(()),
            _ => {
                self.warnings.report(Warning::new(WarningCode::XorOperator, MESSAGE).with_hint(HINT).at(span))
            }
        }
    }
}

fn integer_division(span: Option<Span>) -> Warning {
    Warning::new(WarningCode::IntegerDivision, "integer division drops the fraction: 3 / 4 is 0")
        .with_hint("write a * 1.0 / b for the ratio, or a // b for the integer quotient")
        .at(span)
}

/// Whether the value of an expression may be a number that is not whole.
pub(crate) fn may_have_fraction(value: &Expr, schema: &DFSchema) -> bool {
    match (value, value_type(value, schema)) {
        (Expr::Alias(alias), _) => may_have_fraction(&alias.expr, schema),
        (Expr::ScalarFunction(call), _) if ["round", "floor", "ceil", "trunc"].contains(&call.name()) => {
            false
        }
        (Expr::Literal(ScalarValue::Float64(number), _), _) => {
            number.is_some_and(|number| number.fract() != 0.0)
        }
        (Expr::Cast(cast), known) if known.is_floating() && value_type(&cast.expr, schema).is_integer() => {
            false
        }
        (_, DataType::Decimal128(_, scale) | DataType::Decimal256(_, scale)) => scale > 0,
        (_, known) => known.is_floating(),
    }
}

/// Returns the warning for a value that may lose its fraction in a column.
pub(crate) fn cut_fraction(value: &Expr, schema: &DFSchema, column: &Field) -> Option<Warning> {
    if may_be_finer(value, schema, column.data_type()) {
        let part =
            if *column.data_type() == DataType::Date32 { "time of day" } else { "fraction of a second" };
        let message = format!("the column `{}` drops the {part}", column.name());
        return Some(
            Warning::new(WarningCode::CastTruncates, message)
                .with_hint("CAST the value to the type of the column"),
        );
    }
    (column.data_type().is_integer() && may_have_fraction(value, schema)).then(|| {
        let message = format!("the integer column `{}` drops the fraction: 1.9 becomes 1", column.name());
        Warning::new(WarningCode::CastTruncates, message).with_hint("write round(x) to round, or trunc(x)")
    })
}

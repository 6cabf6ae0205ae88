//! Comparisons by the meaning of values, where DataFusion would compare their representations.
//!
//! - Time intervals compare by their lengths, not field by field.
//! - A string compared with a time is parsed.
//! - A constant compared with a FLOAT is the FLOAT that prints like it.

pub(super) mod conversion;

use std::sync::Arc;

use arrow::datatypes::DataType;
use conversion::{Conversion, parse_time};
use datafusion::{
    common::{DFSchema, Result, tree_node::Transformed},
    logical_expr::{BinaryExpr, Distinct, Expr, LogicalPlan, Operator, Projection, SortExpr, Subquery},
};

use crate::expressions::{string_literal, value_type};

/// Returns the operands of a comparison that is no plain operator, such as IN or BETWEEN.
pub(crate) fn operands(expr: &mut Expr) -> Vec<&mut Expr> {
    match expr {
        Expr::BinaryExpr(BinaryExpr {
            left,
            op: Operator::IsDistinctFrom | Operator::IsNotDistinctFrom,
            right,
        }) => vec![left, right],
        Expr::InList(test) => std::iter::once(&mut *test.expr).chain(&mut test.list).collect(),
        Expr::Between(test) => vec![&mut test.expr, &mut test.low, &mut test.high],
        Expr::Case(case) => {
            let values = case.when_then_expr.iter_mut().map(|(value, _)| &mut **value);
            case.expr.as_deref_mut().into_iter().chain(values).collect()
        }
        _ => Vec::new(),
    }
}

/// Converts the operands of such a comparison, or of one with a subquery.
pub(crate) fn bind(expr: &mut Expr, schema: &DFSchema) -> Result<()> {
    match expr {
        Expr::InSubquery(test) => bind_subquery(&mut test.expr, &mut test.subquery, schema)?,
        Expr::SetComparison(test) => bind_subquery(&mut test.expr, &mut test.subquery, schema)?,
        _ => bind_operands(&mut operands(expr), schema),
    }
    Ok(())
}

/// Converts operands that are compared with each other.
pub(crate) fn bind_operands(operands: &mut [&mut Expr], schema: &DFSchema) {
    let types: Vec<_> = operands.iter().map(|operand| value_type(operand, schema)).collect();
    convert(operands, &types);
}

fn bind_subquery(value: &mut Expr, query: &mut Subquery, schema: &DFSchema) -> Result<()> {
    let Ok([column]) = <[_; 1]>::try_from(query.subquery.schema().columns()) else { return Ok(()) };
    let mut listed = Expr::Column(column);
    let types = [value_type(value, schema), value_type(&listed, query.subquery.schema())];
    convert(&mut [value, &mut listed], &types);
    if listed.try_as_col().is_none() {
        let converted = Projection::try_new(vec![listed], Arc::clone(&query.subquery))?;
        query.subquery = Arc::new(LogicalPlan::Projection(converted));
    }
    Ok(())
}

fn convert(operands: &mut [&mut Expr], types: &[DataType]) {
    let known = || types.iter().filter(|known| !known.is_null());
    for operand in operands.iter_mut().filter(|_| known().any(DataType::is_integer)) {
        // dbplyr writes an infinite number as a string.
        if let Some(Ok(number)) =
            string_literal(operand).filter(|own| own.ends_with("Infinity")).map(str::parse::<f64>)
        {
            **operand = datafusion::logical_expr::lit(number);
        }
    }
    let is_time = |operand: &&mut Expr| string_literal(operand).and_then(parse_time).is_some();
    let is_float =
        |(operand, known): (&&mut Expr, &DataType)| *known != DataType::Float64 || is_constant(operand);
    let (conversion, applies): (_, fn(&Expr, &DataType) -> bool) = if known().any(is_interval)
        && known().all(|known| is_interval(known) || matches!(known, DataType::Duration(_)))
    {
        (Conversion::IntervalLength, |_, _| true)
    } else if types.contains(&DataType::Float32) && operands.iter().zip(types).all(is_float) {
        (Conversion::PrintedFloat, |_, known| *known == DataType::Float64)
    } else if types.contains(&DataType::Date32) {
        // DataFusion would drop the time of day. A constant is a DATE here, as in DuckDB and PostgreSQL.
        (Conversion::Timestamp, |operand, known| known.is_string() && !is_constant(operand))
    } else if known().all(DataType::is_string) && operands.iter().any(is_time) {
        (Conversion::SortableTime, |_, _| true)
    } else {
        return;
    };
    for (operand, known) in operands.iter_mut().zip(types) {
        if applies(operand, known) {
            conversion.wrap(operand);
        }
    }
}

/// Makes `min`, `max`, `least` and `greatest` choose among time intervals by their lengths.
pub(crate) fn bind_extreme(expr: &mut Expr, schema: &DFSchema) {
    let (name, arguments) = match expr {
        Expr::ScalarFunction(call) => (call.func.name(), &mut call.args),
        Expr::AggregateFunction(call) => (call.func.name(), &mut call.params.args),
        Expr::WindowFunction(call) => (call.fun.name(), &mut call.params.args),
        _ => return,
    };
    if matches!(name, "min" | "max" | "least" | "greatest")
        && arguments.iter().any(|argument| is_interval(&value_type(argument, schema)))
    {
        arguments.iter_mut().for_each(|argument| Conversion::EncodeInterval.wrap(argument));
        Conversion::DecodeInterval.wrap(expr);
    }
}

/// Makes the ORDER BY of a query sort time intervals by their lengths.
pub(crate) fn sort_node_by_length(mut node: LogicalPlan, schema: &DFSchema) -> Transformed<LogicalPlan> {
    let is_changed = match &mut node {
        LogicalPlan::Sort(sort) => sort_by_length(&mut sort.expr, schema),
        // The first keys must equal the expressions after ON.
        LogicalPlan::Distinct(Distinct::On(own)) => {
            sort_by_length(own.sort_expr.iter_mut().flatten().skip(own.on_expr.len()), schema)
        }
        _ => false,
    };
    Transformed::new_transformed(node, is_changed)
}

/// Makes the ORDER BY of an aggregate or a window sort time intervals by their lengths.
pub(crate) fn sort_call_by_length(mut expr: Expr, schema: &DFSchema) -> Transformed<Expr> {
    let is_changed = match &mut expr {
        // With DISTINCT, the key must equal the argument.
        Expr::AggregateFunction(call) if !call.params.distinct => {
            sort_by_length(&mut call.params.order_by, schema)
        }
        Expr::AggregateFunction(call)
            if let ([argument @ Expr::Cast(cast), ..], [key]) =
                (&call.params.args[..], &call.params.order_by[..])
                && *cast.expr == key.expr
                && [argument, &key.expr].iter().all(|own| value_type(own, schema).is_string()) =>
        {
            call.params.order_by = vec![key.with_expr(argument.clone())];
            true
        }
        Expr::WindowFunction(call) => sort_by_length(&mut call.params.order_by, schema),
        _ => false,
    };
    Transformed::new_transformed(expr, is_changed)
}

/// Returns whether a key is a time interval.
fn sort_by_length<'a>(keys: impl IntoIterator<Item = &'a mut SortExpr>, schema: &DFSchema) -> bool {
    let mut is_changed = false;
    for key in keys.into_iter().filter(|key| is_interval(&value_type(&key.expr, schema))) {
        Conversion::IntervalLength.wrap(&mut key.expr);
        is_changed = true;
    }
    is_changed
}

const fn is_interval(data_type: &DataType) -> bool {
    matches!(data_type, DataType::Interval(_))
}

fn is_constant(expr: &Expr) -> bool {
    match expr {
        Expr::Literal(..) | Expr::Placeholder(_) => true,
        Expr::Negative(operand) => is_constant(operand),
        _ => false,
    }
}

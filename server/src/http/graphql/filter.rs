//! The argument `where`: its input types, and its condition.

use async_graphql::{
    Error, Number, Result, Value,
    dynamic::{InputObject, InputValue, TypeRef, ValueAccessor},
};
use genomdb_grammar::ast::{BinaryOperator, Expr, ExprKind, LikeKind, LiteralKind, UnaryOperator};

use super::table::{Column, Kind, LONG};

const COMPARISONS: [(&str, &str); 6] =
    [("eq", "="), ("ne", "<>"), ("lt", "<"), ("lte", "<="), ("gt", ">"), ("gte", ">=")];

fn input(name: &str, kind: impl Into<String>) -> InputValue {
    InputValue::new(name, TypeRef::named(kind))
}

/// Returns the filters of scalars, of their lists, and of maps.
pub(super) fn common_types() -> Vec<InputObject> {
    let of_scalar = |name: String, scalar: &str| {
        let operators =
            COMPARISONS.iter().map(|(operator, _)| *operator).chain((scalar == "String").then_some("like"));
        operators
            .fold(InputObject::new(name), |object, operator| object.field(input(operator, scalar)))
            .field(InputValue::new("in", TypeRef::named_nn_list(scalar)))
            .field(input("isNull", "Boolean"))
    };
    let key = InputValue::new("key", TypeRef::named_nn("String"));
    let mut all = vec![of_scalar("MapFilter".to_owned(), "String").field(key)];
    for scalar in ["Boolean", "Int", LONG, "Float", "String"] {
        all.push(of_scalar(format!("{scalar}Filter"), scalar));
        let list = InputObject::new(format!("{scalar}ListFilter")).field(input("has", scalar));
        all.push(list.field(input("first", format!("{scalar}Filter"))).field(input("isNull", "Boolean")));
    }
    all
}

/// Returns the filter of the type with this `stem` of its name.
pub(super) fn type_of(stem: &str, columns: &[Column]) -> InputObject {
    let name = format!("{stem}_filter");
    let fields = columns.iter().filter_map(|Column { field, kind, .. }| {
        let kind = match kind {
            Kind::Scalar(scalar) => format!("{scalar}Filter"),
            Kind::Decimal => "FloatFilter".to_owned(),
            Kind::List(scalar) => format!("{scalar}ListFilter"),
            Kind::Strings => "MapFilter".to_owned(),
            Kind::Struct(_) => format!("{stem}__{field}_filter"),
            Kind::Json => return None,
        };
        Some(input(field, kind))
    });
    let lists = ["_and", "_or"].map(|operator| InputValue::new(operator, TypeRef::named_nn_list(&name)));
    fields.chain(lists).fold(InputObject::new(&name), InputObject::field).field(input("_not", &name))
}

pub(super) fn condition(columns: &[Column], filter: &Value) -> Result<Expr> {
    let term =
        |(name, value): (&str, &Value)| match (name, columns.iter().find(|column| column.field == name)) {
            (_, Some(Column { kind: Kind::Struct(inner), .. })) => condition(inner, value),
            (_, Some(Column { kind: Kind::Scalar(LONG) | Kind::List(LONG), expr, .. })) => {
                comparisons(expr, &with_integers(value))
            }
            (_, Some(column)) => comparisons(&column.expr, value),
            ("_not", _) => {
                Ok(ExprKind::Unary(UnaryOperator::Not, Box::new(condition(columns, value)?)).into())
            }
            ("_or", _) => each(value, |item| condition(columns, item)).map(Expr::any),
            ("_and", _) => each(value, |item| condition(columns, item)).map(Expr::all),
            _ => Err(Error::new(format!("unknown field `{name}`"))),
        };
    entries(filter)?.into_iter().map(term).collect::<Result<Vec<_>>>().map(Expr::all)
}

/// Replaces strings of digits by integers: JavaScript has no other way to send those beyond 2^53.
pub(super) fn with_integers(value: &Value) -> Value {
    match value {
        Value::String(text) => {
            text.parse().ok().and_then(Number::from_i128).map_or_else(|| value.clone(), Value::Number)
        }
        Value::List(items) => items.iter().map(with_integers).collect(),
        Value::Object(entries) => {
            Value::Object(entries.iter().map(|(name, value)| (name.clone(), with_integers(value))).collect())
        }
        other => other.clone(),
    }
}

fn comparisons(column: &Expr, filter: &Value) -> Result<Expr> {
    let (keys, others): (Vec<_>, Vec<_>) = entries(filter)?.into_iter().partition(|(name, _)| *name == "key");
    let key = keys.first().map(|(_, key)| literal(key)).transpose()?;
    let column = key.into_iter().fold(column.clone(), Expr::element);
    let term = |(name, value): (&str, &Value)| {
        let (operand, negated) = (Box::new(column.clone()), false);
        Ok(match (name, value) {
            ("isNull", Value::Boolean(is)) => operand.null_test(*is),
            ("in", Value::List(none)) if none.is_empty() => LiteralKind::Boolean(false).into(),
            ("in", _) => ExprKind::InList { operand, negated, list: each(value, literal)? }.into(),
            ("like", _) => {
                let pattern = Box::new(literal(value)?);
                ExprKind::Like { operand, negated, kind: LikeKind::Like, pattern, escape: None }.into()
            }
            ("has", _) => Expr::call("array_has", [*operand, literal(value)?]),
            ("first", _) => comparisons(&operand.element(Expr::number(1)), value)?,
            _ => match COMPARISONS.iter().find(|(known, _)| *known == name) {
                Some((_, operator)) => ExprKind::Chain {
                    first: operand,
                    rest: vec![(BinaryOperator::Symbol(operator), literal(value)?)],
                }
                .into(),
                None => return Err(Error::new(format!("invalid value of `{name}`"))),
            },
        })
    };
    others.into_iter().map(term).collect::<Result<Vec<_>>>().map(Expr::all)
}

pub(super) fn regions(regions: &ValueAccessor<'_>) -> Result<Expr> {
    each(regions.as_value(), literal).map(Expr::in_regions)
}

fn entries(filter: &Value) -> Result<Vec<(&str, &Value)>> {
    match filter {
        Value::Object(entries) => Ok(entries.iter().map(|(name, value)| (name.as_str(), value)).collect()),
        _ => Err(Error::new("a filter is an object, such as {eq: 1} or {isNull: true}")),
    }
}

/// Converts the items of a list. A single value stands for a list of one.
fn each(value: &Value, convert: impl Fn(&Value) -> Result<Expr>) -> Result<Vec<Expr>> {
    let items = if let Value::List(items) = value { items } else { std::slice::from_ref(value) };
    items.iter().map(convert).collect()
}

fn literal(value: &Value) -> Result<Expr> {
    match value {
        Value::String(text) => Ok(Expr::string(text)),
        Value::Number(number) => Ok(Expr::number(number)),
        Value::Boolean(value) => Ok(LiteralKind::Boolean(*value).into()),
        _ => Err(Error::new("a comparison needs a number, a string or a Boolean; `isNull` tests for null")),
    }
}

//! Compares filters on numbers with the zones of blocks of records (PLAN-1).

use std::sync::Arc;

use arrow::datatypes::DataType;
use datafusion::{
    logical_expr::Operator,
    physical_expr::{
        PhysicalExpr, ScalarFunctionExpr,
        expressions::{BinaryExpr, CastExpr, Column, InListExpr, Literal},
    },
    scalar::ScalarValue,
};
use genomdb_layout::block::{Field, PageDirectory};
use genomdb_planner::FloatGuard;

use crate::columns::{Columns, Origin};

/// A condition that every row of the result meets.
#[derive(Debug)]
pub(crate) enum Test {
    /// A number of a field compares so with a constant.
    Compare(Field, Operator, f64),
    All(Vec<Self>),
    Any(Vec<Self>),
}

impl Test {
    /// Returns the part of some filters that zones can decide, if there is one.
    pub(super) fn from_filters<'a>(
        filters: impl IntoIterator<Item = &'a Arc<dyn PhysicalExpr>>,
        columns: &Columns,
    ) -> Option<Self> {
        let tests: Vec<Self> =
            filters.into_iter().filter_map(|filter| Self::from_filter(filter, columns)).collect();
        (!tests.is_empty()).then_some(Self::All(tests))
    }

    fn from_filter(filter: &Arc<dyn PhysicalExpr>, columns: &Columns) -> Option<Self> {
        let compare = |value, operator, constant: &Arc<dyn PhysicalExpr>| {
            let constant = number(constant.downcast_ref::<Literal>()?.value())?;
            Some(Self::Compare(zoned_field(value, columns)?, operator, constant))
        };
        if let Some(list) = filter.downcast_ref::<InListExpr>().filter(|list| !list.negated()) {
            let tests = list.list().iter().map(|constant| compare(list.expr(), Operator::Eq, constant));
            return tests.collect::<Option<_>>().map(Self::Any);
        }
        let binary = filter.downcast_ref::<BinaryExpr>()?;
        let (left, right) = (binary.left(), binary.right());
        match *binary.op() {
            Operator::And => Self::from_filters([left, right], columns),
            Operator::Or => {
                Some(Self::Any(vec![Self::from_filter(left, columns)?, Self::from_filter(right, columns)?]))
            }
            operator @ (Operator::Eq | Operator::Lt | Operator::LtEq | Operator::Gt | Operator::GtEq) => {
                compare(left, operator, right).or_else(|| compare(right, operator.swap()?, left))
            }
            _ => None,
        }
    }

    /// Whether a row of a block may meet it.
    pub(crate) fn may_hold(&self, block: &PageDirectory) -> bool {
        match self {
            Self::All(tests) => tests.iter().all(|test| test.may_hold(block)),
            Self::Any(tests) => tests.iter().any(|test| test.may_hold(block)),
            &Self::Compare(field, operator, constant) => {
                block.zone(field).is_none_or(|[low, high]| match operator {
                    Operator::Lt => low < constant,
                    Operator::LtEq => low <= constant,
                    Operator::Gt => high > constant,
                    Operator::GtEq => high >= constant,
                    _ => low <= constant && constant <= high,
                })
            }
        }
    }
}

/// Returns a number that an `f64` holds exactly.
pub(crate) fn number(value: &ScalarValue) -> Option<f64> {
    let data_type = value.data_type();
    match value.cast_to(&DataType::Float64) {
        Ok(ScalarValue::Float64(Some(number))) if data_type.is_integer() || data_type.is_floating() => {
            (number.abs() < (1_u64 << 53) as f64).then_some(number)
        }
        _ => None,
    }
}

/// Returns the field with zones whose numbers, or some of them, are the values of an expression over a table.
pub(crate) fn zoned_field(expr: &Arc<dyn PhysicalExpr>, columns: &Columns) -> Option<Field> {
    let data_type = |expr: &Arc<dyn PhysicalExpr>| expr.data_type(&columns.schema).ok();
    data_type(expr).filter(|data_type| data_type.is_integer() || data_type.is_floating())?;
    if let Some(cast) = expr.downcast_ref::<CastExpr>() {
        let is_exact = *cast.cast_type() == DataType::Float64
            || cast.cast_type().is_integer() && data_type(cast.expr())?.is_integer();
        return zoned_field(cast.expr(), columns).filter(|_| is_exact);
    }
    match expr.downcast_ref::<ScalarFunctionExpr>().map(|call| (call, call.args())) {
        Some((call, [value])) if call.fun().inner().is::<FloatGuard>() => zoned_field(value, columns),
        Some((call, [list, _])) if call.name() == "array_element" => stored(list, columns),
        _ => stored(expr, columns),
    }
}

/// Returns the field of a column, a tag or a field of INFO.
fn stored(expr: &Arc<dyn PhysicalExpr>, columns: &Columns) -> Option<Field> {
    if let Some(column) = expr.downcast_ref::<Column>() {
        let origin = columns.origin(column.index())?;
        let has_zones = matches!(origin, Origin::Stored(Field::Tlen) | Origin::Typed(_) | Origin::Number(_));
        return origin.field().filter(|_| has_zones);
    }
    let call = expr.downcast_ref::<ScalarFunctionExpr>().filter(|call| call.name() == "get_field")?;
    let [column, name] = call.args() else { return None };
    let (column, name) = (column.downcast_ref::<Column>()?.index(), name.downcast_ref::<Literal>()?.value());
    let DataType::Struct(fields) = columns.schema.fields().get(column)?.data_type() else { return None };
    Some(columns.field(column, fields.find(name.try_as_str()??)?.0)?.0.field())
}

//! Aggregates over rows that each stand for several equal ones.

use std::sync::Arc;

use arrow::datatypes::DataType;
use datafusion::{
    common::{Column, DFSchema, Result},
    functions_aggregate::sum::sum_udaf,
    logical_expr::{
        Aggregate, AggregateUDF, Expr, ExprSchemable as _, LogicalPlan, Operator, cast, col,
        expr::AggregateFunction, lit, when,
    },
};
use genomdb_genome::schema::alignment::dictionary;

use crate::{expressions::project, functions::checked::Checked};

/// The aggregates to which a repeated row makes no difference.
const OF_DISTINCT_VALUES: [&str; 4] = ["min", "max", "bool_and", "bool_or"];

/// Returns the rows of an aggregate over an `input` whose rows stand for `weight` rows each; `None` if one of its functions
/// cannot weigh them. With `has_many_names`, names are grouped as strings: every batch of groups would carry the dictionary
/// of all.
pub(super) fn weighted(
    aggregate: &Aggregate,
    input: LogicalPlan,
    weight: &Expr,
    has_many_names: bool,
) -> Result<Option<LogicalPlan>> {
    let mut sums = Sums { schema: input.schema(), weight, exprs: Vec::new() };
    let values = aggregate.aggr_expr.iter().map(|expr| match expr.clone().unalias_nested().data {
        Expr::AggregateFunction(call) if call.params.order_by.is_empty() => sums.value(call),
        _ => Ok(None),
    });
    let Some(values) = values.collect::<Result<Option<Vec<Expr>>>>()? else { return Ok(None) };
    let exprs = sums.exprs;
    let keys = aggregate.group_expr.iter().enumerate().map(|(index, key)| match key {
        Expr::Column(_)
            if has_many_names && key.get_type(input.schema()).is_ok_and(|own| own == dictionary()) =>
        {
            cast(key.clone(), DataType::Utf8).alias(format!("__key_{index}"))
        }
        _ => key.clone(),
    });
    let keys = keys.collect();
    let grouped = Aggregate::try_new(Arc::new(input), keys, exprs)?;
    let keys = grouped.schema.columns().into_iter().take(aggregate.schema.fields().len() - values.len());
    let keys = keys.zip(aggregate.schema.fields());
    let keys = keys.map(|(key, field)| Expr::Column(key).cast_to(field.data_type(), &grouped.schema));
    let columns = keys.collect::<Result<Vec<_>>>()?.into_iter().chain(values).zip(aggregate.schema.iter());
    let columns = columns.map(|(expr, (table, field))| {
        match expr.try_as_col() == Some(&Column::from((table, field))) {
            true => expr,
            false => expr.alias_qualified(table.cloned(), field.name()),
        }
    });
    project(columns.collect(), LogicalPlan::Aggregate(grouped)).map(Some)
}

/// The aggregates over the weighted rows.
struct Sums<'a> {
    schema: &'a DFSchema,
    weight: &'a Expr,
    exprs: Vec<Expr>,
}

impl Sums<'_> {
    /// Returns the value of a call, by the columns of the aggregates that it adds.
    fn value(&mut self, call: AggregateFunction) -> Result<Option<Expr>> {
        if call.params.distinct || OF_DISTINCT_VALUES.contains(&call.func.name()) {
            return Ok(Some(self.add(call)));
        }
        let [argument] = call.params.args.as_slice() else { return Ok(None) };
        let (weight, float) = (self.weight.clone(), |value| cast(value, DataType::Float64));
        let counted = when(argument.clone().is_not_null(), weight.clone()).end()?;
        Ok(Some(match (call.func.name(), argument.get_type(self.schema)?) {
            ("count", _) => {
                let count = self.sum(&call, sum_udaf(), counted);
                when(count.clone().is_not_null(), count).otherwise(lit(0_i64))?
            }
            ("sum", DataType::Int64) => {
                let product = Checked::call(vec![Operator::Multiply], vec![argument.clone(), weight]);
                self.sum(&call, Arc::clone(&call.func), product)
            }
            ("sum", DataType::Float64) => self.sum(&call, sum_udaf(), argument.clone() * float(weight)),
            ("avg", DataType::Float64) => {
                self.sum(&call, sum_udaf(), argument.clone() * float(weight))
                    / float(self.sum(&call, sum_udaf(), counted))
            }
            _ => return Ok(None),
        }))
    }

    /// Adds a sum with the filter of a call.
    fn sum(&mut self, call: &AggregateFunction, func: Arc<AggregateUDF>, value: Expr) -> Expr {
        let mut params = call.params.clone();
        params.args = vec![value];
        self.add(AggregateFunction { func, params })
    }

    fn add(&mut self, call: AggregateFunction) -> Expr {
        let name = format!("__weighted_{}", self.exprs.len());
        self.exprs.push(Expr::AggregateFunction(call).alias(&name));
        col(name)
    }
}

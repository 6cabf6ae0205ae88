//! One plan for all runs of a statement: a run for each row of values that is bound to its parameters.

use std::{collections::BTreeSet, sync::Arc};

use arrow::{
    array::RecordBatch,
    datatypes::{DataType, Field, Schema},
};
use datafusion::{
    common::{
        DFSchema, ParamValues, plan_err,
        tree_node::{Transformed, TreeNode as _, TreeNodeRecursion},
    },
    datasource::{MemTable, provider_as_source},
    error::DataFusionError,
    logical_expr::{
        Expr, ExprSchemable as _, LogicalPlan, LogicalPlanBuilder, TableSource, Union, Values, col,
        expr::Placeholder, lit,
    },
};

use super::{Parameters, check_whole, value_index};
use crate::traversal::Traversal as _;

/// The most rows that can be bound to a query other than `VALUES`, whose plan repeats the query for each.
const RUNS_MAX: usize = 256;

/// Returns a plan that yields the rows of all runs.
pub(super) fn bind(plan: LogicalPlan, parameters: &Parameters) -> Result<LogicalPlan, DataFusionError> {
    if parameters.is_single_run() && plan.get_parameter_names()?.is_empty() {
        return Ok(plan);
    }
    check_casts(&plan, parameters)?;
    if let LogicalPlan::Values(values) = &plan {
        return match of_one_run(values, parameters) {
            Some(plan) => Ok(plan),
            None => of_values(values, parameters.batches()),
        };
    }
    let runs = parameters.runs(plan.get_parameter_types()?.keys().map(String::as_str))?;
    if runs.len() > RUNS_MAX {
        return plan_err!(
            "{} rows are bound to a query, which takes at most {RUNS_MAX}; VALUES takes any number",
            runs.len()
        );
    }
    let mut plans = Vec::with_capacity(runs.len());
    for values in runs.into_iter().flatten() {
        plans.push(Arc::new(plan.clone().with_param_values(values)?));
    }
    union(plans, &plan)
}

/// Refuses a fraction for a parameter that was planned without its type, and became an integer.
fn check_casts(plan: &LogicalPlan, parameters: &Parameters) -> Result<(), DataFusionError> {
    let (fractions, mut names) = (parameters.types_of_fractions(), BTreeSet::new());
    plan.apply_with_subqueries(|node| {
        node.apply_expressions(|expr| {
            expr.apply(|part| {
                if let Expr::Cast(cast) = part
                    && let Expr::Placeholder(Placeholder { id, field }) = cast.expr.as_ref()
                    && cast.field.data_type().is_integer()
                    && fractions
                        .type_of(id)
                        .is_some_and(|own| field.as_ref().is_none_or(|field| *field.data_type() != own))
                {
                    names.insert(id.clone());
                }
                Ok(TreeNodeRecursion::Continue)
            })
        })
    })?;
    for name in &names {
        for run in parameters.runs(std::iter::once(name.as_str()))?.iter().flatten() {
            check_whole(&run.get_placeholders_with_values(name)?.value)?;
        }
    }
    Ok(())
}

/// Puts the values of the only run into the cells of `VALUES`, if that gives each column one type: a union of many rows
/// takes long to plan, and loses their order.
fn of_one_run(values: &Values, parameters: &Parameters) -> Option<LogicalPlan> {
    if !parameters.is_single_run() || values.values.len() < 2 {
        return None;
    }
    let Some(ParamValues::List(given)) = parameters.runs(std::iter::empty()).ok()?.pop()? else {
        return None;
    };
    let (mut types, no_columns) = (vec![DataType::Null; values.schema.fields().len()], DFSchema::empty());
    let mut rows = values.values.clone();
    for row in &mut rows {
        for (cell, known) in row.iter_mut().zip(&mut types) {
            let bound = std::mem::take(cell).rewrite_up(|part| match &part {
                Expr::Placeholder(placeholder) => {
                    match value_index(&placeholder.id).and_then(|at| given.get(at)) {
                        Some(value) => Ok(Transformed::yes(lit(value.value.clone()))),
                        None => plan_err!("parameter {} has no value", placeholder.id),
                    }
                }
                _ => Ok(Transformed::no(part)),
            });
            *cell = bound.ok()?.data;
            let own = cell.get_type(&no_columns).ok()?;
            if !own.is_null() && ![DataType::Null, own.clone()].contains(&std::mem::replace(known, own)) {
                return None;
            }
        }
    }
    LogicalPlanBuilder::values(rows).ok()?.build().ok()
}

/// Plans `VALUES` over the columns of the parameters: once, however many rows there are.
fn of_values(values: &Values, batches: &[RecordBatch]) -> Result<LogicalPlan, DataFusionError> {
    let (names, source) = table(batches)?;
    let mut plans = Vec::with_capacity(values.values.len());
    for row in &values.values {
        let row = row.iter().zip(values.schema.fields()).map(|(value, field)| {
            let value = value.clone().rewrite_up(|part| match &part {
                Expr::Placeholder(placeholder) => {
                    let name = placeholder.id.trim_start_matches('$');
                    let at = value_index(name).or_else(|| names.iter().position(|known| known == name));
                    match at.filter(|at| *at < names.len()) {
                        Some(at) => Ok(Transformed::yes(col(column(at)))),
                        None => Err(DataFusionError::Plan(format!("parameter ${name} has no value"))),
                    }
                }
                _ => Ok(Transformed::no(part)),
            })?;
            Ok(value.data.alias(field.name()))
        });
        let row = row.collect::<Result<Vec<_>, DataFusionError>>()?;
        let scan = LogicalPlanBuilder::scan("parameters", Arc::clone(&source), None)?;
        plans.push(Arc::new(scan.project(row)?.build()?));
    }
    union(plans, &LogicalPlan::Values(values.clone()))
}

/// Returns the values as a table with unique column names, and the original names.
fn table(batches: &[RecordBatch]) -> Result<(Vec<String>, Arc<dyn TableSource>), DataFusionError> {
    let fields = batches.first().map(|batch| batch.schema_ref().fields().clone()).unwrap_or_default();
    let renamed =
        fields.iter().enumerate().map(|(at, field)| Field::new(column(at), field.data_type().clone(), true));
    let schema = Arc::new(Schema::new(renamed.collect::<Vec<_>>()));
    let batches =
        batches.iter().map(|batch| RecordBatch::try_new(Arc::clone(&schema), batch.columns().to_vec()));
    let batches = batches.collect::<Result<Vec<_>, _>>()?;
    let source = provider_as_source(Arc::new(MemTable::try_new(schema, vec![batches])?));
    Ok((fields.iter().map(|field| field.name().clone()).collect(), source))
}

fn column(at: usize) -> String {
    format!("p{at}")
}

/// Returns the union of all plans, which has no rows if there is no run.
fn union(mut plans: Vec<Arc<LogicalPlan>>, query: &LogicalPlan) -> Result<LogicalPlan, DataFusionError> {
    match plans.len() {
        0 => {
            let schema = Arc::clone(query.schema());
            let empty = datafusion::logical_expr::EmptyRelation { produce_one_row: false, schema };
            Ok(LogicalPlan::EmptyRelation(empty))
        }
        1 => Ok(Arc::unwrap_or_clone(plans.remove(0))),
        _ => Ok(LogicalPlan::Union(Union::try_new_with_loose_types(plans)?)),
    }
}

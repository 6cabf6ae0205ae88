//! Keeps the parameters of lambdas apart from the columns of their operator.
//!
//! DataFusion numbers a parameter after the columns of the operator's input. When a later rule moves the expression to
//! a wider input, that number means a column. Only the order of the numbers matters, so they are moved far up first.

use std::sync::Arc;

use datafusion::{
    common::{
        Result,
        config::ConfigOptions,
        tree_node::{Transformed, TransformedResult as _, TreeNode as _},
    },
    physical_expr::{PhysicalExpr, expressions::LambdaVariable},
    physical_optimizer::PhysicalOptimizerRule,
    physical_plan::{
        ExecutionPlan,
        aggregates::{AggregateExec, PhysicalGroupBy},
        filter::{FilterExec, FilterExecBuilder},
        projection::{ProjectionExec, ProjectionExpr},
    },
};

/// More than the columns of any operator.
const OFFSET: usize = 1_000_000;

/// Renumbers the parameters in projections, filters and groups, whose expressions other rules move.
#[derive(Debug)]
pub(crate) struct LambdaVariablesRule;

impl PhysicalOptimizerRule for LambdaVariablesRule {
    fn optimize(&self, plan: Arc<dyn ExecutionPlan>, _: &ConfigOptions) -> Result<Arc<dyn ExecutionPlan>> {
        plan.transform_up(|plan| Ok(operator(&plan)?.map_or(Transformed::no(plan), Transformed::yes))).data()
    }

    fn name(&self) -> &str {
        "LambdaVariables"
    }

    fn schema_check(&self) -> bool {
        true
    }
}

fn operator(plan: &Arc<dyn ExecutionPlan>) -> Result<Option<Arc<dyn ExecutionPlan>>> {
    if let Some(filter) = plan.downcast_ref::<FilterExec>()
        && let Transformed { data: predicate, transformed: true, .. } = renumbered(filter.predicate())?
    {
        return Ok(Some(Arc::new(FilterExecBuilder::from(filter).with_predicate(predicate).build()?)));
    }
    if let Some(aggregate) = plan.downcast_ref::<AggregateExec>() {
        return groups(aggregate);
    }
    let Some(projection) = plan.downcast_ref::<ProjectionExec>() else { return Ok(None) };
    let (mut exprs, mut has_lambda) = (Vec::new(), false);
    for ProjectionExpr { expr, alias } in projection.expr() {
        let expr = renumbered(expr)?;
        has_lambda |= expr.transformed;
        exprs.push(ProjectionExpr { expr: expr.data, alias: alias.clone() });
    }
    if !has_lambda {
        return Ok(None);
    }
    let input = Arc::clone(projection.input());
    Ok(Some(Arc::new(ProjectionExec::try_new_with_schema_metadata(exprs, input, &plan.schema())?)))
}

fn groups(aggregate: &AggregateExec) -> Result<Option<Arc<dyn ExecutionPlan>>> {
    let (mut keys, mut has_lambda) = (Vec::new(), false);
    for (key, name) in aggregate.group_expr().expr() {
        let key = renumbered(key)?;
        has_lambda |= key.transformed;
        keys.push((key.data, name.clone()));
    }
    if !has_lambda || !aggregate.group_expr().is_single() {
        return Ok(None);
    }
    let (calls, filters) = (aggregate.aggr_expr().to_vec(), aggregate.filter_expr().to_vec());
    let (keys, input) = (PhysicalGroupBy::new_single(keys), Arc::clone(aggregate.input()));
    Ok(Some(Arc::new(AggregateExec::try_new(
        *aggregate.mode(),
        keys,
        calls,
        filters,
        input,
        aggregate.input_schema(),
    )?)))
}

fn renumbered(expr: &Arc<dyn PhysicalExpr>) -> Result<Transformed<Arc<dyn PhysicalExpr>>> {
    Arc::clone(expr).transform_up(|expr| {
        Ok(match expr.downcast_ref::<LambdaVariable>() {
            Some(own) => {
                Transformed::yes(Arc::new(LambdaVariable::new(OFFSET + own.index(), Arc::clone(own.field()))))
            }
            None => Transformed::no(expr),
        })
    })
}

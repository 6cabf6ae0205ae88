//! `pos >= 1000.0` becomes `pos >= 1000`. DataFusion would cast the column instead, which no index can look up.

use datafusion::{
    common::{DFSchema, Result, ScalarValue, tree_node::Transformed},
    logical_expr::{BinaryExpr, Expr, ExprSchemable as _, LogicalPlan, Operator, lit},
    optimizer::{ApplyOrder, OptimizerConfig, OptimizerRule},
};

use crate::{
    bind::integers::whole_number,
    expressions::{input_schema, is_ordering},
    traversal::Traversal as _,
};

/// Compares integers with whole floating-point constants as integers.
#[derive(Debug, Default)]
pub struct WholeNumberRule;

impl WholeNumberRule {
    /// Rewrites the conditions of one node.
    ///
    /// # Errors
    ///
    /// If the plan is invalid.
    pub fn apply(node: LogicalPlan) -> Result<Transformed<LogicalPlan>> {
        if !matches!(node, LogicalPlan::Filter(_) | LogicalPlan::Join(_) | LogicalPlan::TableScan(_)) {
            return Ok(Transformed::no(node));
        }
        let schema = input_schema(&node)?;
        node.map_expressions(|condition| {
            condition.rewrite_up(|test| {
                Ok(of_integers(&test, &schema).map_or(Transformed::no(test), Transformed::yes))
            })
        })
    }
}

impl OptimizerRule for WholeNumberRule {
    fn name(&self) -> &str {
        "whole_numbers"
    }

    fn apply_order(&self) -> Option<ApplyOrder> {
        Some(ApplyOrder::TopDown)
    }

    fn rewrite(&self, plan: LogicalPlan, _: &dyn OptimizerConfig) -> Result<Transformed<LogicalPlan>> {
        Self::apply(plan)
    }
}

/// Returns a comparison without the cast of its integer, if the type of that integer holds the constants.
fn of_integers(test: &Expr, schema: &DFSchema) -> Option<Expr> {
    let converted = |cast: &Expr, constants: &[&Expr]| {
        let Expr::Cast(cast) = cast else { return None };
        let constants = constants.iter().map(|constant| whole_number(constant.as_literal()?));
        let constants = constants.collect::<Option<Vec<i64>>>()?;
        let data_type = cast.expr.get_type(schema).ok().filter(|own| own.is_integer())?;
        let constants =
            constants.into_iter().map(|own| ScalarValue::from(own).cast_to(&data_type).ok().map(lit));
        Some((Expr::clone(&cast.expr), constants.collect::<Option<Vec<Expr>>>()?))
    };
    match test {
        Expr::BinaryExpr(BinaryExpr { left, op, right })
            if is_ordering(*op) || matches!(op, Operator::Eq | Operator::NotEq) =>
        {
            let (op, (integer, mut constants)) = match converted(left, &[right]) {
                Some(sides) => (*op, sides),
                None => (op.swap()?, converted(right, &[left])?),
            };
            Some(Expr::BinaryExpr(BinaryExpr::new(Box::new(integer), op, Box::new(constants.pop()?))))
        }
        Expr::InList(test) => {
            let (integer, constants) = converted(&test.expr, &Vec::from_iter(&test.list))?;
            Some(integer.in_list(constants, test.negated))
        }
        _ => None,
    }
}

//! Guards: in `DP > 0 AND AD[2] / DP > 1`, the division sees only rows that the other terms leave undecided.
//!
//! DataFusion computes every term of AND and OR for a whole batch, and merges the filters of nested queries. So the
//! terms that can fail are put last, each within a CASE.

use std::collections::HashSet;

use arrow::datatypes::DataType;
use datafusion::{
    common::{
        DFSchema, Result,
        tree_node::{Transformed, TreeNode, TreeNodeRecursion},
    },
    logical_expr::{
        Case, Expr, ExprSchemable, Join, LogicalPlan, Operator, binary_expr, utils::split_binary,
    },
    optimizer::{ApplyOrder, OptimizerConfig, OptimizerRule},
};

use crate::{
    expressions::{has_expr, input_schema, is_ordering, rewrite_named, subquery_of},
    functions::{attribute_access::AsNumber, checked::Checked},
    traversal::Traversal as _,
};

/// The most terms of one chain that guard each other; further ones are computed together.
const NESTED_MAX: usize = 16;

/// Functions that fail for some values of their arguments.
const PARTIAL_FUNCTIONS: [&str; 12] = [
    "parse_timestamp",
    "sqrt",
    "ln",
    "log",
    "log2",
    "log10",
    "power",
    "factorial",
    "bin",
    "sequence",
    "to_date",
    "to_timestamp",
];

/// Guards the terms of AND and OR that can fail. The rule runs when filters have been pushed down.
#[derive(Debug, Default)]
pub struct GuardRule;

impl OptimizerRule for GuardRule {
    fn name(&self) -> &str {
        "guard"
    }

    fn apply_order(&self) -> Option<ApplyOrder> {
        Some(ApplyOrder::TopDown)
    }

    fn rewrite(&self, plan: LogicalPlan, _: &dyn OptimizerConfig) -> Result<Transformed<LogicalPlan>> {
        if !has_expr(&plan, &|expr| connective(expr).is_some())? {
            return Ok(Transformed::no(plan));
        }
        let schema = input_schema(&plan)?;
        let is_filter =
            matches!(plan, LogicalPlan::Filter(_) | LogicalPlan::Join(_) | LogicalPlan::TableScan(_));
        let join = if let LogicalPlan::Join(join) = &plan { Some(join.clone()) } else { None };
        let guards = Guards { schema: &schema, join: join.as_ref() };
        rewrite_named(plan, |expr| guards.rewrite(expr, is_filter))
    }
}

/// Guards the terms of a condition, for which NULL is as good as false.
pub(crate) fn guard_condition(condition: Expr, schema: &DFSchema) -> Result<Expr> {
    Ok(Guards { schema, join: None }.rewrite(condition, true)?.data)
}

/// Whether an expression fails for some rows and not for others.
pub fn can_fail(expr: &Expr, schema: &DFSchema) -> bool {
    expr.exists(|part| Ok(fails_itself(part, schema))).unwrap_or(true)
}

/// Divides the terms of a condition into those that cannot fail and the others, which must be computed in turn.
pub fn safe_and_guarded<'e>(terms: &'e [Expr], schema: &DFSchema) -> (Vec<&'e Expr>, Vec<&'e Expr>) {
    let (failing, safe): (Vec<_>, Vec<_>) = terms.iter().partition(|term| can_fail(term, schema));
    let mut guarded = Vec::new();
    failing.into_iter().for_each(|term| add_guarded(&mut guarded, term, schema));
    (safe, guarded)
}

/// Adds a term that can fail to earlier ones. DataFusion reorders terms, and then replaces their columns: if `x` is a
/// cast, `x <> 0` can fail too, but must still come before `1 / x > 0`.
fn add_guarded<'e>(earlier: &mut Vec<&'e Expr>, term: &'e Expr, schema: &DFSchema) {
    let own = failing_parts(term, schema);
    let fails_sooner = |other: &&Expr| {
        let others = failing_parts(other, schema);
        own.len() < others.len() && own.is_subset(&others)
    };
    let position = earlier.iter().take(NESTED_MAX).position(fails_sooner);
    earlier.insert(position.unwrap_or(earlier.len()), term);
}

fn failing_parts<'e>(expr: &'e Expr, schema: &DFSchema) -> HashSet<&'e Expr> {
    let mut parts = HashSet::new();
    let _infallible = expr.apply(|part| {
        parts.extend(fails_itself(part, schema).then_some(part));
        Ok(TreeNodeRecursion::Continue)
    });
    parts
}

fn fails_itself(expr: &Expr, schema: &DFSchema) -> bool {
    let is = |expr: &Expr, test: fn(&DataType) -> bool| expr.get_type(schema).as_ref().is_ok_and(test);
    match expr {
        Expr::BinaryExpr(binary) if matches!(binary.op, Operator::Divide | Operator::Modulo) => {
            binary.right.any_column_refs() && !is(&binary.right, DataType::is_floating)
        }
        Expr::Cast(cast) if cast.expr.any_column_refs() => {
            cast.expr.get_type(schema).is_ok_and(|from| cast_can_fail(&from, cast.field.data_type()))
        }
        Expr::ScalarFunction(call) => {
            let function = call.func.inner();
            PARTIAL_FUNCTIONS.contains(&call.name())
                || function.is::<AsNumber>()
                || function.downcast_ref::<Checked>().is_some_and(Checked::multiplies)
                || function.downcast_ref::<crate::CountSamples>().is_some_and(crate::CountSamples::can_fail)
                || function
                    .downcast_ref::<crate::genotype_functions::mask::MaskCalls>()
                    .is_some_and(|mask| mask.condition().can_fail())
                || function
                    .downcast_ref::<crate::genotype_functions::count::CountGenotypes>()
                    .is_some_and(|count| count.0.can_fail())
        }
        _ => false,
    }
}

fn cast_can_fail(from: &DataType, to: &DataType) -> bool {
    match (from, to) {
        (DataType::Dictionary(_, from), to) => cast_can_fail(from, to),
        (from, DataType::Dictionary(_, to)) => cast_can_fail(from, to),
        _ if from.is_string() => !to.is_string(),
        _ if from.is_integer() && to.is_integer() => {
            let loses_sign = from.is_signed_integer() && to.is_unsigned_integer();
            from != to && (loses_sign || to.primitive_width() <= from.primitive_width())
        }
        _ => from.is_numeric() && to.is_integer(),
    }
}

fn connective(expr: &Expr) -> Option<Operator> {
    let Expr::BinaryExpr(binary) = expr else { return None };
    matches!(binary.op, Operator::And | Operator::Or).then_some(binary.op)
}

struct Guards<'a> {
    schema: &'a DFSchema,
    join: Option<&'a Join>,
}

impl Guards<'_> {
    /// Guards the chains within an expression; with `is_filter`, NULL is as good as false.
    fn rewrite(&self, expr: Expr, is_filter: bool) -> Result<Transformed<Expr>> {
        let Some(op) = connective(&expr) else {
            return expr.rewrite_down(|expr| match connective(&expr) {
                Some(_) => Ok(Transformed { tnr: TreeNodeRecursion::Jump, ..self.rewrite(expr, false)? }),
                None => Ok(Transformed::no(expr)),
            });
        };
        let terms = split_binary(&expr, op);
        if !terms.iter().any(|term| self.needs_guard(term)) || terms.iter().any(|term| is_guarded(term)) {
            return Ok(Transformed::no(expr));
        }
        let (mut single, mut safe, mut failing) = (Vec::new(), Vec::new(), Vec::new());
        for term in terms {
            // A guard is computed twice.
            let is_single = term.is_volatile() || term.exists(|expr| Ok(subquery_of(expr).is_some()))?;
            match (self.needs_guard(term), is_single) {
                (true, _) if !term.is_volatile() => add_guarded(&mut failing, term, self.schema),
                (_, true) => single.push(term.clone()),
                (_, false) => safe.push(term.clone()),
            }
        }
        let failing = failing.into_iter().map(|term| Ok(self.rewrite(term.clone(), is_filter)?.data));
        let mut failing = failing.collect::<Result<Vec<_>>>()?;
        let last = join_terms(failing.split_off(failing.len().min(NESTED_MAX)), op);
        let steps = join_terms(safe, op).into_iter().chain(failing).chain(last);
        let guarded = steps.rev().reduce(|rest, guard| {
            let is_open = match op {
                Operator::And if is_filter => guard.clone().is_true(),
                Operator::And => guard.clone().is_not_false(),
                _ => guard.clone().is_not_true(),
            };
            let decided = Some(Box::new(datafusion::logical_expr::lit(op == Operator::Or)));
            binary_expr(guard, op, Expr::Case(Case::new(None, vec![(is_open.into(), rest.into())], decided)))
        });
        single.extend(guarded);
        Ok(join_terms(single, op).map_or_else(|| Transformed::no(expr), Transformed::yes))
    }

    fn needs_guard(&self, term: &Expr) -> bool {
        can_fail(term, self.schema) && !self.join.is_some_and(|join| compares_sides(term, join))
    }
}

/// Whether a term is the work of an earlier pass: a CASE whose condition repeats other terms.
fn is_guarded(term: &Expr) -> bool {
    let Expr::Case(Case { expr: None, when_then_expr, else_expr: Some(_) }) = term else { return false };
    let [(condition, _)] = when_then_expr.as_slice() else { return false };
    matches!(**condition, Expr::IsTrue(_) | Expr::IsNotFalse(_) | Expr::IsNotTrue(_))
}

/// Whether a term compares one side of a join with the other; the interval join needs such terms as they are.
fn compares_sides(term: &Expr, join: &Join) -> bool {
    let is_of = |expr: &Expr, input: &LogicalPlan| {
        expr.any_column_refs() && expr.column_refs().iter().all(|column| input.schema().has_column(column))
    };
    let Expr::BinaryExpr(binary) = term else { return false };
    let mut orders = [(&join.left, &join.right), (&join.right, &join.left)].into_iter();
    is_ordering(binary.op)
        && orders.any(|(first, second)| is_of(&binary.left, first) && is_of(&binary.right, second))
}

/// Joins terms as a balanced tree, since DataFusion walks expressions by recursion.
fn join_terms(mut terms: Vec<Expr>, op: Operator) -> Option<Expr> {
    if terms.len() <= 1 {
        return terms.pop();
    }
    let right = terms.split_off(terms.len().div_ceil(2));
    Some(binary_expr(join_terms(terms, op)?, op, join_terms(right, op)?))
}

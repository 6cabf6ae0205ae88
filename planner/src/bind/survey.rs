//! Facts about a part of a query that the parts around it need. Each part is surveyed once, as soon as it is planned.

use std::{
    collections::{HashMap, HashSet},
    sync::Arc,
};

use arrow::datatypes::Field;
use datafusion::{
    common::{
        DFSchema, DFSchemaRef, Result,
        tree_node::{TreeNode as _, TreeNodeRecursion},
    },
    logical_expr::{Expr, ExprSchemable as _, LogicalPlan},
};

use super::Binder;
use crate::{column_metadata::field_keys::KEY, expressions::input_schema, traversal::has_node};

/// Functions that return one of their arguments, with the field metadata of the first.
pub(super) const CHOICES: [&str; 5] = ["coalesce", "nvl", "nvl2", "greatest", "least"];

#[derive(Debug, Default)]
pub(super) struct Survey {
    /// The annotations that a UNION or one of [`CHOICES`] passes on to other values.
    pub(super) mixed: HashSet<String>,
    has_volatile_calls: bool,
    /// The schemas of the surveyed nodes, by their addresses.
    seen: HashMap<usize, DFSchemaRef>,
}

impl Binder {
    pub(crate) fn survey(&self, plan: &LogicalPlan) -> Result<()> {
        let visit = |node: &LogicalPlan| {
            match node {
                // Other nodes may share the schema of their input.
                LogicalPlan::Projection(_) | LogicalPlan::SubqueryAlias(_) | LogicalPlan::Join(_) => {
                    let schema = Arc::clone(node.schema());
                    if self.state.lock().survey.seen.insert(Arc::as_ptr(&schema).addr(), schema).is_some() {
                        return Ok(TreeNodeRecursion::Jump);
                    }
                }
                LogicalPlan::Union(_) | LogicalPlan::RecursiveQuery(_) => {
                    let inputs = node.inputs().into_iter().map(|input| input.schema().fields());
                    let pairs = inputs.flat_map(|input| node.schema().fields().iter().zip(input));
                    let mixed =
                        pairs.filter(|(own, input)| own.metadata().get(KEY) != input.metadata().get(KEY));
                    mixed.for_each(|(own, _)| self.note_mixed(own));
                }
                _ => {}
            }
            node.apply_expressions(|root| {
                root.apply(|expr| {
                    self.state.lock().survey.has_volatile_calls |= expr.is_volatile_node();
                    if matches!(expr, Expr::ScalarFunction(call) if CHOICES.contains(&call.name())) {
                        self.note_choice(expr, &*input_schema(node)?);
                    }
                    Ok(TreeNodeRecursion::Continue)
                })
            })
        };
        plan.apply_with_subqueries(visit).map(drop)
    }

    pub(super) fn note_choice(&self, call: &Expr, schema: &DFSchema) {
        call.to_field(schema).iter().for_each(|(_, field)| self.note_mixed(field));
    }

    fn note_mixed(&self, field: &Field) {
        let state = &mut *self.state.lock();
        if field.metadata().get(KEY).is_some_and(|annotation| state.survey.mixed.insert(annotation.clone())) {
            state.derived_columns.clear();
        }
    }

    /// Whether a surveyed plan calls a function such as `random()`.
    pub(crate) fn is_volatile(&self, plan: &LogicalPlan) -> Result<bool> {
        let is_possible = self.state.lock().survey.has_volatile_calls;
        Ok(is_possible && has_node(plan, |node| node.expressions().iter().any(Expr::is_volatile))?)
    }
}

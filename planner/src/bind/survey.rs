//! Facts about a part of a query that the parts around it need. Each part is surveyed once, as soon as it is planned.

use std::{
    collections::{HashMap, HashSet},
    sync::Arc,
};

use arrow::datatypes::{Field, FieldRef};
use datafusion::{
    common::{
        DFSchema, DFSchemaRef, ExprSchema as _, Result,
        tree_node::{TreeNode as _, TreeNodeRecursion},
    },
    logical_expr::{Expr, ExprSchemable as _, LogicalPlan},
};

use super::Binder;
use crate::{
    column_metadata::field_keys::{KEY, is_annotated},
    expressions::input_schema,
    traversal::has_node,
};

/// Functions that return one of their arguments, with the field metadata of the first.
pub(super) const CHOICES: [&str; 5] = ["coalesce", "nvl", "nvl2", "greatest", "least"];

#[derive(Debug, Default)]
pub(super) struct Survey {
    /// The annotations that a UNION or one of [`CHOICES`] passes on to other values.
    pub(super) mixed: HashSet<String>,
    has_volatile_calls: bool,
    /// The schemas of each surveyed node and of its input, by their addresses.
    seen: HashMap<[usize; 2], [DFSchemaRef; 2]>,
}

impl Binder {
    pub(crate) fn survey(&self, plan: &LogicalPlan) -> Result<()> {
        let visit = |node: &LogicalPlan| {
            if !self.is_new(node) {
                return Ok(TreeNodeRecursion::Jump);
            }
            let pairs: Vec<(&FieldRef, &FieldRef)> = match node {
                LogicalPlan::Union(_) | LogicalPlan::RecursiveQuery(_) => {
                    let inputs = node.inputs().into_iter().map(|input| input.schema().fields());
                    inputs.flat_map(|input| node.schema().fields().iter().zip(input)).collect()
                }
                // The operands of UNION BY NAME already have the fields of its result.
                LogicalPlan::Projection(own) => {
                    let fields =
                        own.schema.fields().iter().zip(&own.expr).filter(|(field, _)| is_annotated(field));
                    let input = |expr: &Expr| own.input.schema().field_from_column(expr.try_as_col()?).ok();
                    fields.filter_map(|(field, expr)| Some((field, input(expr)?))).collect()
                }
                _ => Vec::new(),
            };
            let mixed =
                pairs.into_iter().filter(|(own, input)| own.metadata().get(KEY) != input.metadata().get(KEY));
            mixed.for_each(|(own, _)| self.note_mixed(own));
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

    /// Whether a node may not have been surveyed yet. Other nodes than these can share the schema of their input.
    fn is_new(&self, node: &LogicalPlan) -> bool {
        use LogicalPlan::{Join, Projection, SubqueryAlias};
        let (Join(_) | Projection(_) | SubqueryAlias(_), [input, ..]) = (node, &node.inputs()[..]) else {
            return true;
        };
        let schemas = [node, input].map(|own| Arc::clone(own.schema()));
        self.state
            .lock()
            .survey
            .seen
            .insert(schemas.each_ref().map(|own| Arc::as_ptr(own).addr()), schemas)
            .is_none()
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

//! The parts of a statement that its plan does not show, and that lints need.

use std::sync::Arc;

use arrow::datatypes::DataType;
use datafusion::{
    common::DFSchema,
    logical_expr::{Expr, LogicalPlan, expr::ScalarFunction},
};
use genomdb_grammar::Span;

use super::{Binder, Site};
use crate::expressions::{string_literal, unaliased, value_type};

#[derive(Debug, Default)]
pub(crate) struct Record {
    /// The operands come before their expression.
    pub(crate) marked: Vec<Marked>,
    /// The plans that ran during planning, such as lists of samples. They share no rows with the statement.
    pub(crate) early_plans: Vec<LogicalPlan>,
    /// The queries of WITH that have other rows at each run, with the spans of their names.
    pub(crate) volatile_queries: Vec<(LogicalPlan, Option<Span>)>,
}

/// An expression as the query has written it, with the columns that it can read.
#[derive(Debug)]
pub(crate) struct Marked {
    pub(crate) site: Site,
    pub(crate) expr: Expr,
    pub(crate) schema: Arc<DFSchema>,
    /// `None` in a view.
    pub(crate) span: Option<Span>,
}

impl Marked {
    pub(crate) fn type_of(&self, operand: &Expr) -> DataType {
        value_type(operand, &self.schema)
    }

    /// Returns the call of a scalar function that the query has written.
    pub(crate) fn call(&self) -> Option<&ScalarFunction> {
        let (Site::Call { .. }, Expr::ScalarFunction(call)) = (&self.site, unaliased(&self.expr)) else {
            return None;
        };
        Some(call)
    }

    /// Returns the steps of a path such as `genotypes['kid'].AD[2]`, each as a function, its value and its key.
    pub(crate) fn steps(&self) -> impl Iterator<Item = (&str, &Expr, &Expr)> {
        fn step(expr: &Expr) -> Option<(&str, &Expr, &Expr)> {
            let Expr::ScalarFunction(call) = expr else { return None };
            Some((call.name(), call.args.first()?, call.args.get(1)?))
        }
        let last = step(&self.expr).filter(|_| matches!(self.site, Site::Access));
        std::iter::successors(last, |(_, value, _)| step(value))
    }

    /// Returns the steps that take a field or an entry, each as its value, the type of that, and the name.
    pub(crate) fn fields(&self) -> impl Iterator<Item = (&Expr, DataType, &str)> {
        let steps = self.steps().filter(|(function, ..)| *function == "get_field");
        steps.filter_map(|(_, value, key)| Some((value, self.type_of(value), string_literal(key)?)))
    }
}

impl Binder {
    pub(super) fn record(&self, (site, span): (&Site, Option<Span>), expr: &Expr, schema: &DFSchema) {
        use Site::{
            Access, Call, Caret, Cast, Cell, Comparison, Concatenation, Consequences, Division, Negation,
        };
        let is_operator = matches!(site, Caret | Comparison | Concatenation | Division | Negation);
        if !is_operator && !matches!(site, Access | Call { .. } | Cast | Cell(_) | Consequences) {
            return;
        }
        let marked = &mut self.state.lock().record.marked;
        let known = marked.last().map(|last| Arc::clone(&last.schema)).filter(|known| **known == *schema);
        let schema = known.unwrap_or_else(|| Arc::new(schema.clone()));
        marked.push(Marked { site: site.clone(), expr: expr.clone(), schema, span });
    }

    pub(crate) fn add_early_plan(&self, plan: &LogicalPlan) {
        let early = &mut self.state.lock().record.early_plans;
        if !early.contains(plan) {
            early.push(plan.clone());
        }
    }

    pub(crate) fn add_volatile_query(&self, rows: LogicalPlan, span: Option<Span>) {
        self.state.lock().record.volatile_queries.push((rows, span));
    }

    pub(crate) fn take_record(&self) -> Record {
        std::mem::take(&mut self.state.lock().record)
    }
}

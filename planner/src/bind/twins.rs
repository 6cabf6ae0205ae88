//! Twins: aggregates, window functions or keys of GROUP BY that differ, but print alike.
//!
//! DataFusion identifies such a call by its printed name, which omits casts, parentheses and subqueries:
//! `max(x)` and `max(x::TEXT)` are both `max(x)`. An alias on one operand gives each twin a name of its own.

use std::sync::Arc;

use datafusion::logical_expr::{
    Cast, Expr, TryCast,
    expr::{AggregateFunction, WindowFunction},
    planner::{RawAggregateExpr, RawWindowExpr},
};

use super::Binder;
use crate::expressions::CONVERSION_MARK;

/// The character that a twin's name has once for each twin before it. It is invisible in plans and errors.
const MARK: &str = "\u{2063}";

/// Returns the name of a column as a result shows it.
pub(crate) fn without_marks(name: &str) -> String {
    name.replace(MARK, "").replace(CONVERSION_MARK, "")
}

impl Binder {
    pub(super) fn distinguish_aggregate(&self, mut call: RawAggregateExpr) -> RawAggregateExpr {
        let whole = Expr::AggregateFunction(AggregateFunction::new_udf(
            Arc::clone(&call.func),
            call.args.clone(),
            call.distinct,
            call.filter.clone(),
            call.order_by.clone(),
            call.null_treatment,
        ));
        self.distinguish(whole, call.args.iter_mut().chain(call.filter.as_deref_mut()));
        call
    }

    pub(super) fn distinguish_window(&self, mut call: RawWindowExpr) -> RawWindowExpr {
        let mut whole = WindowFunction::new(call.func_def.clone(), call.args.clone());
        whole.params.partition_by.clone_from(&call.partition_by);
        whole.params.order_by.clone_from(&call.order_by);
        whole.params.filter.clone_from(&call.filter);
        let keys = call.partition_by.iter_mut().chain(call.order_by.iter_mut().map(|key| &mut key.expr));
        self.distinguish(whole.into(), call.args.iter_mut().chain(call.filter.as_deref_mut()).chain(keys));
        call
    }

    pub(super) fn distinguish_cast(&self, expr: &mut Expr) {
        let whole = expr.clone();
        if let Expr::Cast(Cast { expr: operand, .. }) | Expr::TryCast(TryCast { expr: operand, .. }) = expr {
            // The operand keeps the plain name.
            self.distinguish(Expr::clone(operand), std::iter::empty());
            self.distinguish(whole, std::iter::once(&mut **operand));
        }
    }

    fn distinguish<'a>(&self, call: Expr, mut operands: impl Iterator<Item = &'a mut Expr>) {
        let mut state = self.state.lock();
        let twins = state.calls.entry(call.schema_name().to_string()).or_default();
        let index = twins.iter().position(|twin| *twin == call).unwrap_or(twins.len());
        if index == twins.len() {
            twins.push(call);
        }
        #[expect(deprecated, reason = "DataFusion plans the star of `count(*)` as this variant")]
        let operand = operands.find(|operand| !matches!(operand, Expr::Wildcard { .. }));
        if let Some(operand) = operand.filter(|_| index > 0) {
            let name = format!("{}{}", operand.schema_name(), MARK.repeat(index));
            *operand = std::mem::take(operand).alias(name);
        }
    }
}

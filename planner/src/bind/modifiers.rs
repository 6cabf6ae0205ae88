//! Clauses of a call besides its arguments: DISTINCT, ORDER BY, FILTER, OVER and the like.
//!
//! The planner ignores clauses that a function has no use for. The author of such a query expects an effect,
//! so the query is refused, as in PostgreSQL and DuckDB.

use datafusion::{
    common::{DataFusionError, Diagnostic, Result, Span},
    logical_expr::planner::ContextProvider,
    sql::sqlparser::ast::{self as sql, Spanned as _},
};

use crate::expressions::each_expression;

/// Refuses calls with clauses that their function ignores.
pub(crate) fn check(statement: &mut impl sql::VisitMut, context: &dyn ContextProvider) -> Result<()> {
    each_expression(statement, |expr| {
        let sql::Expr::Function(call) = expr else { return Ok(()) };
        let Some(message) = deep_type(call).or_else(|| unread(call, context)) else { return Ok(()) };
        let span = Span::try_from_sqlparser_span(call.name.span());
        let diagnostic = Diagnostic::new_error(message.clone(), span);
        Err(DataFusionError::Plan(message).with_diagnostic(diagnostic))
    })
}

/// The most levels of a type that a text names; DataFusion reads them by recursion.
const TYPE_DEPTH_MAX: usize = 64;

/// Refuses a type that nests without end, in the text that `arrow_cast` and its like take.
fn deep_type(call: &sql::Function) -> Option<String> {
    let takes_type = call.name.to_string().to_lowercase().contains("arrow_");
    let is_deep = takes_type && call.args.to_string().matches('(').count() > TYPE_DEPTH_MAX;
    is_deep.then(|| format!("a type can be nested {TYPE_DEPTH_MAX} levels at most"))
}

fn unread(call: &sql::Function, context: &dyn ContextProvider) -> Option<String> {
    let [sql::ObjectNamePart::Identifier(name)] = call.name.0.as_slice() else { return None };
    let name = if name.quote_style.is_some() { name.value.clone() } else { name.value.to_lowercase() };
    let is_scalar = context.get_function_meta(&name).is_some()
        || context.get_higher_order_meta(&name).is_some()
        || name == "unnest";
    let is_aggregate = context.get_aggregate_meta(&name).is_some();
    let is_window = context.get_window_meta(&name).is_some();
    let (is_distinct, clauses) = match &call.args {
        sql::FunctionArguments::List(list) => {
            (list.duplicate_treatment == Some(sql::DuplicateTreatment::Distinct), list.clauses.as_slice())
        }
        _ => (false, [].as_slice()),
    };
    let orders = clauses.iter().any(|clause| matches!(clause, sql::FunctionArgumentClause::OrderBy(_)));
    let given = [
        ("DISTINCT", is_distinct),
        ("ORDER BY", orders),
        ("WITHIN GROUP", !call.within_group.is_empty()),
        ("FILTER", call.filter.is_some()),
        ("OVER", call.over.is_some()),
        ("IGNORE NULLS", call.null_treatment.is_some() || clauses.len() > usize::from(orders)),
    ];
    let given = |words: &[&str]| {
        given.iter().find(|(word, is_given)| *is_given && words.contains(word)).map(|(word, _)| *word)
    };
    if is_scalar {
        let word = given(&["DISTINCT", "ORDER BY", "WITHIN GROUP", "FILTER", "OVER", "IGNORE NULLS"])?;
        return Some(format!(
            "{word} is for aggregate and window functions, but `{name}` is a scalar function"
        ));
    }
    if is_window && !is_aggregate {
        if call.over.is_none() {
            return Some(format!("`{name}` needs OVER (…): it is a window function"));
        }
        let word = given(&["DISTINCT", "ORDER BY", "WITHIN GROUP", "FILTER"])?;
        return Some(format!("{word} is for aggregates, but `{name}` is not an aggregate"));
    }
    None
}

//! The ORDER BY of a view or a subquery holds in the query that reads it.
//!
//! DataFusion keeps an order only directly below a limit or the result. So a sort moves up to the node that needs its
//! order, and its keys travel there as further columns. A sort whose order nothing needs is removed.

use std::{collections::HashMap, sync::Arc};

use datafusion::{
    common::{
        Result, internal_err,
        tree_node::{Transformed, TreeNode as _},
    },
    logical_expr::{
        Aggregate, Distinct, Expr, LogicalPlan, MaterializedCteId, MaterializedCtePlan, MaterializedCteScan,
        Sort, SortExpr, Window, WindowFrameUnits,
    },
};

use super::collecting;
use crate::{
    expressions::{column_named, columns_of, project, unaliased},
    stack::with_stack,
    traversal::{has_node, with_input},
};

/// Whether the result of an aggregate or a window function depends on the order of its rows.
pub fn depends_on_order(function: &str) -> bool {
    matches!(
        function,
        "array_agg"
            | "string_agg"
            | "first_value"
            | "last_value"
            | "nth_value"
            | "row_number"
            | "ntile"
            | "lag"
            | "lead"
    )
}

/// Moves each sort of a plan to where its order is needed.
pub(super) fn move_sorts(plan: LogicalPlan) -> Result<LogicalPlan> {
    if has_node(&plan, |node| matches!(node, LogicalPlan::Sort(_)))? {
        Sorts::default().sorted(plan)
    } else {
        Ok(plan)
    }
}

#[derive(Default)]
struct Sorts {
    /// The number of key columns so far.
    keys: usize,
    /// The scans of materialized queries that have an order.
    scans: HashMap<MaterializedCteId, Keyed>,
}

/// Rows in any order, with the keys of their order as further columns.
#[derive(Clone)]
struct Keyed {
    rows: LogicalPlan,
    /// The name of each column, and its direction.
    keys: Vec<(String, SortExpr)>,
}

impl Keyed {
    fn order(&self) -> Result<Vec<SortExpr>> {
        self.keys.iter().map(|(name, key)| Ok(key.with_expr(column_named(&self.rows, name)?))).collect()
    }

    fn sort(&self) -> Result<LogicalPlan> {
        Ok(LogicalPlan::Sort(Sort { expr: self.order()?, input: Arc::new(self.rows.clone()), fetch: None }))
    }
}

impl Sorts {
    fn has_order(&self, mut node: &LogicalPlan) -> bool {
        let mut materialized = HashMap::new();
        loop {
            node = match node {
                LogicalPlan::Sort(sort) => return sort.fetch.is_none(),
                LogicalPlan::MaterializedCte(MaterializedCtePlan::Scan(scan)) => {
                    match materialized.remove(&scan.id) {
                        Some(query) => query,
                        None => return self.scans.contains_key(&scan.id),
                    }
                }
                LogicalPlan::MaterializedCte(MaterializedCtePlan::Cte(with)) => {
                    materialized.insert(with.id, &*with.cte);
                    &with.continuation
                }
                LogicalPlan::Projection(projection) => &projection.input,
                LogicalPlan::Filter(filter) => &filter.input,
                LogicalPlan::SubqueryAlias(alias) => &alias.input,
                LogicalPlan::Limit(limit) => &limit.input,
                LogicalPlan::Window(window) => &window.input,
                _ => return false,
            };
        }
    }

    /// Returns the rows of a node in their order, if they have one.
    fn sorted(&mut self, node: LogicalPlan) -> Result<LogicalPlan> {
        match &node {
            LogicalPlan::Sort(_) => self.inputs(node, Self::unsorted),
            LogicalPlan::Limit(_) => self.inputs(node, Self::sorted),
            LogicalPlan::Projection(projection)
                if projection.expr.iter().all(|own| unaliased(own).try_as_col().is_some()) =>
            {
                self.inputs(node, Self::sorted)
            }
            LogicalPlan::MaterializedCte(MaterializedCtePlan::Cte(_)) => self.inputs(node, Self::sorted),
            _ if self.has_order(&node) => project(columns_of(&node), self.keyed(node)?.sort()?),
            _ => self.unsorted(node),
        }
    }

    /// Returns the rows of a node in any order.
    fn unsorted(&mut self, node: LogicalPlan) -> Result<LogicalPlan> {
        let needs_keys = match &node {
            LogicalPlan::Sort(Sort { input, fetch: None, .. }) => {
                return with_stack(|| self.unsorted(LogicalPlan::clone(input)));
            }
            LogicalPlan::Limit(_) => return self.sorted(node),
            LogicalPlan::Aggregate(own) => {
                own.aggr_expr.iter().any(takes_order) && self.has_order(&own.input)
            }
            LogicalPlan::Distinct(Distinct::On(own)) => self.has_order(&own.input),
            LogicalPlan::Window(own) => own.window_expr.iter().any(takes_order) && self.has_order(&node),
            LogicalPlan::MaterializedCte(MaterializedCtePlan::Scan(_)) => self.has_order(&node),
            _ => false,
        };
        if needs_keys {
            project(columns_of(&node), self.keyed(node)?.rows)
        } else {
            self.inputs(node, Self::unsorted)
        }
    }

    /// Rewrites the inputs of a node by a method that keeps their columns.
    fn inputs(
        &mut self,
        node: LogicalPlan,
        rewrite: fn(&mut Self, LogicalPlan) -> Result<LogicalPlan>,
    ) -> Result<LogicalPlan> {
        with_stack(|| match self.subqueries(node)? {
            LogicalPlan::MaterializedCte(MaterializedCtePlan::Cte(mut with)) => {
                with.continuation = Arc::new(rewrite(self, Arc::unwrap_or_clone(with.continuation))?);
                Ok(LogicalPlan::MaterializedCte(MaterializedCtePlan::Cte(with)))
            }
            node => Ok(node.map_children(|input| rewrite(self, input).map(Transformed::yes))?.data),
        })
    }

    /// Rewrites the queries in the expressions of a node, or the one that it materializes.
    fn subqueries(&mut self, node: LogicalPlan) -> Result<LogicalPlan> {
        let LogicalPlan::MaterializedCte(MaterializedCtePlan::Cte(mut with)) = node else {
            return Ok(node.map_subqueries(|query| self.unsorted(query).map(Transformed::yes))?.data);
        };
        let query = Arc::unwrap_or_clone(with.cte);
        with.cte = Arc::new(if self.has_order(&query) {
            let Keyed { rows, keys } = self.keyed(query)?;
            let scan = MaterializedCteScan::new(with.id, &with.name, Arc::clone(rows.schema()));
            let scan = LogicalPlan::MaterializedCte(MaterializedCtePlan::Scan(scan));
            self.scans.insert(with.id, Keyed { rows: scan, keys });
            rows
        } else {
            self.unsorted(query)?
        });
        Ok(LogicalPlan::MaterializedCte(MaterializedCtePlan::Cte(with)))
    }

    /// Returns the rows of a node that has an order, with its keys. An aggregate or DISTINCT ON above it uses them up.
    fn keyed(&mut self, node: LogicalPlan) -> Result<Keyed> {
        let node = self.subqueries(node)?;
        let inputs = node.inputs();
        let last = inputs.len().saturating_sub(1);
        let input = match (&node, inputs.last()) {
            (LogicalPlan::Sort(sort), _) => return self.keys_of(sort),
            (LogicalPlan::MaterializedCte(MaterializedCtePlan::Scan(scan)), _)
                if let Some(scan) = self.scans.get(&scan.id) =>
            {
                return Ok(scan.clone());
            }
            (_, Some(input)) => with_stack(|| self.keyed(LogicalPlan::clone(input)))?,
            (_, None) => return internal_err!("rows without an order have no keys"),
        };
        let order = input.order()?;
        let rows = match node {
            LogicalPlan::Projection(mut projection) => {
                projection.expr.extend(order.into_iter().map(|key| key.expr));
                project(projection.expr, input.rows)?
            }
            LogicalPlan::Limit(_) => with_input(node, last, input.sort()?)?,
            LogicalPlan::Window(window) => ordered_window(window.window_expr, input.rows, &order)?,
            LogicalPlan::Aggregate(own) => {
                let calls = own.aggr_expr.into_iter().map(|call| with_order(call, &order)).collect();
                LogicalPlan::Aggregate(Aggregate::try_new(Arc::new(input.rows), own.group_expr, calls)?)
            }
            LogicalPlan::Distinct(Distinct::On(mut own)) => {
                let groups = || own.on_expr.iter().map(|key| key.clone().sort(true, false)).collect();
                own.sort_expr.get_or_insert_with(groups).extend(order);
                own.input = Arc::new(input.rows);
                LogicalPlan::Distinct(Distinct::On(own))
            }
            _ => with_input(node, last, input.rows)?,
        };
        Ok(Keyed { rows, keys: input.keys })
    }

    fn keys_of(&mut self, sort: &Sort) -> Result<Keyed> {
        let names = (self.keys..).map(|number| format!("__order{number}"));
        let keys: Vec<_> = names.zip(sort.expr.iter().cloned()).collect();
        self.keys += keys.len();
        let mut exprs = columns_of(&sort.input);
        exprs.extend(keys.iter().map(|(name, key)| key.expr.clone().unalias().alias(name)));
        Ok(Keyed { rows: project(exprs, self.unsorted(LogicalPlan::clone(&sort.input))?)?, keys })
    }
}

fn ordered_window(calls: Vec<Expr>, rows: LogicalPlan, order: &[SortExpr]) -> Result<LogicalPlan> {
    // The calls of one node must have one order.
    let (ordered, others): (Vec<_>, Vec<_>) = calls.into_iter().partition(takes_order);
    let ordered = ordered.into_iter().map(|call| with_order(call, order)).collect();
    [others, ordered]
        .into_iter()
        .filter(|calls| !calls.is_empty())
        .try_fold(rows, |rows, calls| Window::try_new(calls, Arc::new(rows)).map(LogicalPlan::Window))
}

/// Whether a call depends on the order of its rows, and states none.
pub(crate) fn takes_order(call: &Expr) -> bool {
    match unaliased(call) {
        Expr::AggregateFunction(call) => {
            call.params.order_by.is_empty() && !call.params.distinct && depends_on_order(call.func.name())
        }
        Expr::WindowFunction(call) => {
            let frame = &call.params.window_frame;
            let is_whole = frame.start_bound.is_unbounded() && frame.end_bound.is_unbounded();
            call.params.order_by.is_empty()
                && frame.units == WindowFrameUnits::Rows
                && (!is_whole || depends_on_order(call.fun.name()))
        }
        _ => false,
    }
}

/// Gives an order to a call that [takes one](takes_order); its column keeps its name.
pub(crate) fn with_order(call: Expr, order: &[SortExpr]) -> Expr {
    if !takes_order(&call) {
        return call;
    }
    let ((table, name), mut call) = (call.qualified_name(), unaliased(&call).clone());
    match &mut call {
        Expr::AggregateFunction(call) => {
            call.params.order_by = order.to_vec();
            collecting::make_ordered(&mut call.func);
        }
        Expr::WindowFunction(call) => call.params.order_by = order.to_vec(),
        _ => {}
    }
    call.alias_qualified(table, name)
}

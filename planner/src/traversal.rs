//! DataFusion's rewriting traversals, compiled once.
//!
//! Its own methods are generic over their closure, and each closure adds 40 to 100 kB of optimised code.

use datafusion::{
    common::{
        Column, Result,
        tree_node::{Transformed, TreeNode, TreeNodeRecursion},
    },
    logical_expr::{Expr, LogicalPlan, utils::find_out_reference_exprs},
};

use crate::stack::with_stack;

type Rewritten<Node> = Result<Transformed<Node>>;
type Rule<'a, Node> = &'a mut dyn FnMut(Node) -> Rewritten<Node>;

/// An expression, or a plan with the plans of its subqueries.
pub(crate) trait Traversal: Sized {
    /// Applies a rule to each node, after its children.
    fn rewrite_up(self, rule: impl FnMut(Self) -> Rewritten<Self>) -> Rewritten<Self>;
    /// Applies a rule to each node, before its children.
    fn rewrite_down(self, rule: impl FnMut(Self) -> Rewritten<Self>) -> Rewritten<Self>;
}

impl Traversal for Expr {
    fn rewrite_up(self, mut rule: impl FnMut(Self) -> Rewritten<Self>) -> Rewritten<Self> {
        self.transform_up::<Rule<'_, Self>>(&mut rule)
    }

    fn rewrite_down(self, mut rule: impl FnMut(Self) -> Rewritten<Self>) -> Rewritten<Self> {
        self.transform_down::<Rule<'_, Self>>(&mut rule)
    }
}

impl Traversal for LogicalPlan {
    fn rewrite_up(self, mut rule: impl FnMut(Self) -> Rewritten<Self>) -> Rewritten<Self> {
        self.transform_up_with_subqueries::<Rule<'_, Self>>(&mut rule)
    }

    fn rewrite_down(self, mut rule: impl FnMut(Self) -> Rewritten<Self>) -> Rewritten<Self> {
        self.transform_down_with_subqueries::<Rule<'_, Self>>(&mut rule)
    }
}

/// Whether a node of a plan or of its subqueries passes a test.
pub(crate) fn has_node(plan: &LogicalPlan, test: fn(&LogicalPlan) -> bool) -> Result<bool> {
    let visit = |node: &LogicalPlan| {
        Ok(if test(node) { TreeNodeRecursion::Stop } else { TreeNodeRecursion::Continue })
    };
    Ok(plan.apply_with_subqueries(visit)? == TreeNodeRecursion::Stop)
}

/// Returns the outer columns that a plan reads, without those that a lateral join within it provides.
pub(crate) fn outer_columns(plan: &LogicalPlan) -> Vec<Column> {
    let own = plan.expressions().into_iter().flat_map(|expr| find_out_reference_exprs(&expr));
    let mut columns = Vec::from_iter(own.filter_map(|expr| match expr {
        Expr::OuterReferenceColumn(_, column) => Some(column),
        _ => None,
    }));
    let left = if let LogicalPlan::Join(join) = plan { Some(join.left.schema()) } else { None };
    for (side, input) in plan.inputs().into_iter().enumerate() {
        let is_provided = |column: &Column| side == 1 && left.is_some_and(|left| left.has_column(column));
        columns.extend(with_stack(|| outer_columns(input)).into_iter().filter(|own| !is_provided(own)));
    }
    columns
}

/// Replaces one input of a node by a plan with other columns.
pub(crate) fn with_input(node: LogicalPlan, side: usize, input: LogicalPlan) -> Result<LogicalPlan> {
    let (mut input, mut sides) = (Some(input), 0..);
    let node = node.map_children(|old| {
        Ok(Transformed::yes(input.take_if(|_| sides.next() == Some(side)).unwrap_or(old)))
    })?;
    node.data.recompute_schema()
}

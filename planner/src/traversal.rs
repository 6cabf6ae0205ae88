//! DataFusion's rewriting traversals, compiled once.
//!
//! Its own methods are generic over their closure, and each closure adds 40 to 100 kB of optimised code.

use datafusion::{
    common::{
        Result,
        tree_node::{Transformed, TreeNode, TreeNodeRecursion},
    },
    logical_expr::{Expr, LogicalPlan},
};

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

/// Replaces one input of a node by a plan with other columns.
pub(crate) fn with_input(node: LogicalPlan, side: usize, input: LogicalPlan) -> Result<LogicalPlan> {
    let (mut input, mut sides) = (Some(input), 0..);
    let node = node.map_children(|old| {
        Ok(Transformed::yes(input.take_if(|_| sides.next() == Some(side)).unwrap_or(old)))
    })?;
    node.data.recompute_schema()
}

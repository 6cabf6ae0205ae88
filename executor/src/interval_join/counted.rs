//! Aggregates and columns that only count the pairs of an overlap: each row's matches are counted, and no pair is
//! listed.

use std::sync::Arc;

use arrow::datatypes::{DataType, Field, Schema};
use datafusion::{
    common::{
        JoinSide, JoinType, Result,
        tree_node::{Transformed, TreeNode, TreeNodeRecursion},
    },
    physical_expr::{
        PhysicalExpr, ScalarFunctionExpr,
        aggregate::AggregateFunctionExpr,
        expressions::{self, Literal},
    },
    physical_plan::{
        ExecutionPlan,
        aggregates::{AggregateExec, AggregateMode},
        execution_plan::{ChildrenPropertiesMode, ReplaceChildrenOptions},
        joins::HashJoinExec,
        projection::{ProjectionExec, ProjectionExpr},
    },
};
use genomdb_planner::OVERLAP_COUNT;

use super::{
    Column,
    condition::{Condition, column, recognise},
    kind::Kind,
    rule::{self, InputColumn},
};

/// An aggregate above a join.
struct Counting<'a> {
    join: &'a HashJoinExec,
    condition: Condition,
    /// For each column that the aggregate reads, the expression of it over the join's output.
    below: Option<&'a ProjectionExec>,
    /// The columns of the join's output.
    origins: Vec<Option<InputColumn>>,
}

/// Returns a plan with the same output as a partial aggregate, if this one only counts pairs of an overlap by columns of
/// one side: the numbers of matches are the states of its counts.
pub(super) fn counted(aggregate: &AggregateExec) -> Result<Option<Arc<dyn ExecutionPlan>>> {
    let is_plain = aggregate.group_expr().is_single()
        && aggregate.filter_expr().iter().all(Option::is_none)
        && aggregate.limit_options().is_none();
    if *aggregate.mode() != AggregateMode::Partial || !is_plain {
        return Ok(None);
    }
    let below = aggregate.input().downcast_ref::<ProjectionExec>();
    let input = below.map_or(aggregate.input(), ProjectionExec::input);
    let Some(join) = input.downcast_ref::<HashJoinExec>() else { return Ok(None) };
    let Some(condition) = recognise(join)? else { return Ok(None) };
    let counting = Counting { join, condition, below, origins: rule::origins(join) };
    // Without groups, both sides will do: the smaller one is collected.
    let smaller = rule::build_side(join.left(), join.right());
    for side in [smaller.negate(), smaller] {
        if let Some(plan) = counting.by(aggregate, side)? {
            return Ok(Some(plan));
        }
    }
    Ok(None)
}

impl Counting<'_> {
    /// Returns the plan that shows each row of one side with its number of matches, if that is enough.
    fn by(&self, aggregate: &AggregateExec, side: JoinSide) -> Result<Option<Arc<dyn ExecutionPlan>>> {
        let is_shown = match self.join.join_type() {
            JoinType::Inner => true,
            JoinType::Left => side == JoinSide::Left,
            JoinType::Right => side == JoinSide::Right,
            _ => false,
        };
        if !is_shown {
            return Ok(None);
        }
        let input = if side == JoinSide::Left { self.join.left() } else { self.join.right() };
        let columns = input.schema().fields().len();
        let mut exprs = Vec::new();
        for (group, _) in aggregate.group_expr().expr() {
            let Some(expr) = self.of_side(group, side)? else { return Ok(None) };
            exprs.push(expr);
        }
        let mut is_partial = true;
        for count in aggregate.aggr_expr() {
            let number: Arc<dyn PhysicalExpr> = match self.number(count, side)? {
                Some(Column::MatchCount) => Arc::new(expressions::Column::new("partners", columns)),
                Some(_) => {
                    // An outer join counts a row without matches once, not once in each task.
                    is_partial &= *self.join.join_type() == JoinType::Inner;
                    Arc::new(expressions::Column::new("rows", columns + 1))
                }
                None => return Ok(None),
            };
            exprs.push(number);
        }
        let kind = Kind::new(*self.join.join_type(), rule::build_side_of_counts(self.join, side));
        let number = |name| Arc::new(Field::new(name, DataType::Int64, true));
        let fields = input
            .schema()
            .fields()
            .iter()
            .cloned()
            .chain(["partners", "rows"].map(number))
            .collect::<Vec<_>>();
        let column = if kind.build == side { Column::Build } else { Column::Probe };
        let output = (0..columns).map(column).chain([Column::MatchCount, Column::Rows]).collect();
        let output = (Arc::new(Schema::new(fields)), output);
        let join = rule::planned(
            self.join,
            self.condition.clone(),
            Kind { is_partial, ..kind.counted(side) },
            output,
        )?;
        let names = aggregate.schema();
        let exprs = exprs.into_iter().zip(names.fields()).map(|(expr, field)| (expr, field.name().clone()));
        Ok(Some(Arc::new(ProjectionExec::try_new(exprs.collect::<Vec<_>>(), join)?)))
    }

    /// Rewrites an expression over the aggregate's input to one over the columns of a side; `None` if it has others.
    fn of_side(&self, expr: &Arc<dyn PhysicalExpr>, side: JoinSide) -> Result<Option<Arc<dyn PhysicalExpr>>> {
        let expr = match self.below {
            Some(below) => {
                substituted(expr, |index| below.expr().get(index).map(|below| Arc::clone(&below.expr)))?
            }
            None => Some(Arc::clone(expr)),
        };
        let Some(expr) = expr else { return Ok(None) };
        substituted(&expr, |index| match self.origins.get(index)? {
            Some((of, column)) if *of == side => Some(Arc::new(self.column(side, *column)) as _),
            _ => None,
        })
    }

    fn column(&self, side: JoinSide, index: usize) -> expressions::Column {
        let input = if side == JoinSide::Left { self.join.left() } else { self.join.right() };
        let schema = input.schema();
        expressions::Column::new(schema.fields().get(index).map_or("", |field| field.name()), index)
    }

    /// Tells which number of a row of `side` is the state of an aggregate.
    fn number(&self, count: &AggregateFunctionExpr, side: JoinSide) -> Result<Option<Column>> {
        let arguments = count.expressions();
        let [argument] = arguments.as_slice() else { return Ok(None) };
        if count.fun().name() != "count" || count.is_distinct() {
            return Ok(None);
        }
        if let Some(literal) = argument.downcast_ref::<Literal>() {
            return Ok((!literal.value().is_null()).then_some(Column::Rows));
        }
        for (of, number) in [(side, Column::Rows), (side.negate(), Column::MatchCount)] {
            let Some(expr) = self.of_side(argument, of)? else { continue };
            return Ok(self.has_value(&expr, of).then_some(number));
        }
        Ok(None)
    }

    /// Whether an expression is a column that has a value in each row of a pair.
    fn has_value(&self, expr: &Arc<dyn PhysicalExpr>, side: JoinSide) -> bool {
        let Some(column) = expr.downcast_ref::<expressions::Column>() else { return false };
        let (input, interval_exprs) = match side {
            JoinSide::Left => (self.join.left(), &self.condition.left),
            _ => (self.join.right(), &self.condition.right),
        };
        let is_compared = |expr: &Arc<dyn PhysicalExpr>| {
            expr.downcast_ref::<expressions::Column>()
                .is_some_and(|compared| compared.index() == column.index())
        };
        // A row without a match has no value to compare.
        let is_pair = *self.join.join_type() == JoinType::Inner || side != shown(*self.join.join_type());
        let schema = input.schema();
        schema.fields().get(column.index()).is_some_and(|field| !field.is_nullable())
            || (is_pair
                && interval_exprs
                    .keys
                    .iter()
                    .chain([&interval_exprs.start, &interval_exprs.end])
                    .any(is_compared))
    }
}

/// Returns a projection that shows how many matches rows have, if it needs that where joins below it tell which rows
/// have one.
pub(super) fn numbered(projection: &ProjectionExec) -> Result<Option<Arc<dyn ExecutionPlan>>> {
    let (mut input, mut exprs) = (Arc::clone(projection.input()), Vec::new());
    let mut known = Vec::new();
    for ProjectionExpr { expr, alias } in projection.expr() {
        let numbered = Arc::clone(expr).transform_down(|node| {
            let call = node.downcast_ref::<ScalarFunctionExpr>();
            let call = call.filter(|call| call.fun().name() == OVERLAP_COUNT);
            let Some([mark]) = call.map(ScalarFunctionExpr::args) else { return Ok(Transformed::no(node)) };
            let Some(index) = column(mark) else { return Ok(Transformed::no(node)) };
            if !known.contains(&index) {
                let Some(counting) = with_number(&input, index)? else { return Ok(Transformed::no(node)) };
                input = counting;
                known.push(index);
            }
            Ok(Transformed::new(Arc::clone(mark), true, TreeNodeRecursion::Jump))
        })?;
        exprs.push((numbered.data, alias.clone()));
    }
    if known.is_empty() {
        return Ok(None);
    }
    Ok(Some(Arc::new(ProjectionExec::try_new(exprs, input)?)))
}

/// Returns a plan whose column `index` has the number of a row's matches, where it told whether there is one.
fn with_number(plan: &Arc<dyn ExecutionPlan>, index: usize) -> Result<Option<Arc<dyn ExecutionPlan>>> {
    if let Some(projection) = plan.downcast_ref::<ProjectionExec>() {
        let below = projection.expr().get(index).and_then(|below| column(&below.expr));
        let input = below.map(|below| with_number(projection.input(), below)).transpose()?.flatten();
        // With a new input alone, the projection would keep the types of its columns.
        let shown = |input| ProjectionExec::try_new(projection.expr().to_vec(), input);
        return Ok(input.map(shown).transpose()?.map(|shown| Arc::new(shown) as _));
    }
    let options = ReplaceChildrenOptions::new(ChildrenPropertiesMode::Recompute);
    // An operator such as LIMIT passes the columns of its input on.
    if let [input] = plan.children()[..]
        && input.schema() == plan.schema()
    {
        let Some(numbered) = with_number(input, index)? else { return Ok(None) };
        return Arc::clone(plan).replace_children(vec![numbered], options).map(Some);
    }
    let Some(join) = plan.downcast_ref::<HashJoinExec>() else { return Ok(None) };
    let origins = rule::origins(join);
    let Some(origin) = origins.get(index) else { return Ok(None) };
    let Some((side, below)) = *origin else { return counting(join, &origins) };
    let (mut left, mut right) = (Arc::clone(join.left()), Arc::clone(join.right()));
    let input = if side == JoinSide::Left { &mut left } else { &mut right };
    let Some(numbered) = with_number(input, below)? else { return Ok(None) };
    *input = numbered;
    Arc::clone(plan).replace_children(vec![left, right], options).map(Some)
}

/// Returns an interval join that counts the matches of rows, instead of one that tells which rows have one.
fn counting(join: &HashJoinExec, origins: &[Option<InputColumn>]) -> Result<Option<Arc<dyn ExecutionPlan>>> {
    let Some(condition) = recognise(join)? else { return Ok(None) };
    let counted = if *join.join_type() == JoinType::LeftMark { JoinSide::Left } else { JoinSide::Right };
    let kind = Kind::new(*join.join_type(), rule::build_side_of_counts(join, counted));
    let schema = join.schema();
    let fields = schema.fields().iter().zip(origins).map(|(field, origin)| match origin {
        Some(_) => Arc::clone(field),
        None => Arc::new(Field::new(field.name(), DataType::Int64, true)),
    });
    let fields = fields.collect::<Vec<_>>();
    let output = origins.iter().map(|origin| match origin {
        Some((_, index)) if counted == kind.build => Column::Build(*index),
        Some((_, index)) => Column::Probe(*index),
        None => Column::MatchCount,
    });
    let output = (Arc::new(Schema::new(fields)), output.collect());
    rule::planned(join, condition, kind, output).map(Some)
}

/// The side of an outer join whose rows are all shown.
fn shown(join_type: JoinType) -> JoinSide {
    if join_type == JoinType::Left { JoinSide::Left } else { JoinSide::Right }
}

/// Replaces the columns of an expression; `None` if that changes its value, or one has no replacement.
fn substituted(
    expr: &Arc<dyn PhysicalExpr>,
    replacement: impl Fn(usize) -> Option<Arc<dyn PhysicalExpr>>,
) -> Result<Option<Arc<dyn PhysicalExpr>>> {
    let mut is_whole = true;
    let replaced = Arc::clone(expr).transform(|node| {
        // An expression such as `random()` has a value of its own in each pair.
        is_whole &= !node.is_volatile_node();
        let Some(column) = node.downcast_ref::<expressions::Column>() else {
            return Ok(Transformed::no(node));
        };
        Ok(match replacement(column.index()) {
            Some(replacement) => Transformed::new(replacement, true, TreeNodeRecursion::Jump),
            None => {
                is_whole = false;
                Transformed::no(node)
            }
        })
    })?;
    Ok(is_whole.then_some(replaced.data))
}

//! Where the order of rows has a meaning and the query states none, it is the order of their table.
//!
//! The rows are numbered while they are still one stream, and the numbers travel up as further columns. This happens
//! after the optimizer, because no filter can move below the numbering.

use std::{
    collections::{BTreeSet, HashMap},
    sync::Arc,
};

use arrow::datatypes::{DataType, Field, FieldRef, Schema};
use datafusion::{
    common::{DFSchema, Result, ScalarValue, tree_node::Transformed},
    functions_window::expr_fn::row_number,
    logical_expr::{
        Aggregate, Expr, Join, JoinType, LogicalPlan, MaterializedCteId, MaterializedCtePlan,
        MaterializedCteScan, Sort, SortExpr, Union, Window, ident, lit,
    },
};

use crate::{
    bind::order::{takes_order, with_order},
    expressions::{column_named, columns_of, project, unaliased},
    stack::with_stack,
    traversal::{Traversal as _, has_node, with_input},
};

/// The prefix of the columns that hold the numbers.
pub const TABLE_ORDER: &str = "__table_order";

/// Gives each aggregate that depends on the order of its rows, such as `string_agg`, the order of their table.
///
/// # Errors
///
/// If the plan is invalid.
pub fn aggregate_in_table_order(plan: LogicalPlan) -> Result<LogicalPlan> {
    if !has_node(&plan, needs_numbers)? {
        return Ok(plan);
    }
    let mut numbering = Numbering::default();
    let ordered = numbering.materialized(plan)?.rewrite_up(|node| match &node {
        LogicalPlan::Aggregate(aggregate) if needs_numbers(&node) => {
            Ok(numbering.aggregate(aggregate)?.map_or(Transformed::no(node), Transformed::yes))
        }
        _ => Ok(Transformed::no(node)),
    });
    Ok(ordered?.data)
}

/// Sorts the result of a join, a window or a UNION ALL into the order of the tables that supply its columns.
///
/// # Errors
///
/// If the plan is invalid.
pub fn result_in_table_order(plan: LogicalPlan) -> Result<LogicalPlan> {
    if is_stream(&plan) {
        return Ok(plan);
    }
    let all = (0..plan.schema().fields().len()).collect();
    let mut numbering = Numbering::default();
    let plan = numbering.materialized(plan)?;
    match numbering.rows(&plan, &all)? {
        Some(numbered) => project(columns_of(&plan), numbered.sorted()?),
        None => Ok(plan),
    }
}

/// An aggregate without groups reads a stream as it comes, and so needs no numbers.
fn needs_numbers(node: &LogicalPlan) -> bool {
    matches!(node, LogicalPlan::Aggregate(own)
        if calls(own).any(|call| takes_order(&call)) && !(own.group_expr.is_empty() && is_stream(&own.input)))
}

/// Returns the calls of an aggregate without an order that is the same within each group, as that of DISTINCT ON is.
fn calls(aggregate: &Aggregate) -> impl Iterator<Item = Expr> {
    let is_group =
        |key: &SortExpr| aggregate.group_expr.iter().any(|group| *unaliased(group) == *unaliased(&key.expr));
    aggregate.aggr_expr.iter().map(move |call| match unaliased(call) {
        Expr::AggregateFunction(own)
            if !own.params.order_by.is_empty() && own.params.order_by.iter().all(is_group) =>
        {
            let (mut own, (table, name)) = (own.clone(), call.qualified_name());
            own.params.order_by.clear();
            Expr::AggregateFunction(own).alias_qualified(table, name)
        }
        _ => call.clone(),
    })
}

/// Whether the executor can return the rows of a node in their order without sorting them.
fn is_stream(mut node: &LogicalPlan) -> bool {
    loop {
        node = match node {
            LogicalPlan::Filter(own) => &own.input,
            LogicalPlan::Limit(own) => &own.input,
            LogicalPlan::Projection(own) => &own.input,
            LogicalPlan::SubqueryAlias(own) => &own.input,
            LogicalPlan::Unnest(own) => &own.input,
            LogicalPlan::Window(own) if !own.window_expr.iter().any(sorts_rows) => &own.input,
            LogicalPlan::EmptyRelation(_)
            | LogicalPlan::Extension(_)
            | LogicalPlan::TableScan(_)
            | LogicalPlan::Values(_) => return true,
            _ => return false,
        };
    }
}

fn sorts_rows(call: &Expr) -> bool {
    let Expr::WindowFunction(call) = unaliased(call) else { return true };
    !call.params.partition_by.is_empty() || !call.params.order_by.is_empty()
}

fn keys_of(schema: &DFSchema) -> Vec<FieldRef> {
    schema.fields().iter().filter(|field| field.name().starts_with(TABLE_ORDER)).cloned().collect()
}

/// The indexes of some columns.
type Indexes = BTreeSet<usize>;

/// Returns the columns of `input` that some expressions read.
fn read_by<'a>(exprs: impl Iterator<Item = &'a Expr>, input: &LogicalPlan) -> Indexes {
    let columns = exprs.flat_map(Expr::column_refs);
    columns.filter_map(|column| input.schema().maybe_index_of_column(column)).collect()
}

/// Rows with further columns, which give their order.
struct Numbered {
    rows: LogicalPlan,
    /// The names of these columns, the most significant first.
    keys: Vec<String>,
}

impl Numbered {
    fn columns(&self) -> Result<Vec<Expr>> {
        self.keys.iter().map(|name| column_named(&self.rows, name)).collect()
    }

    fn order(&self) -> Result<Vec<SortExpr>> {
        Ok(self.columns()?.into_iter().map(|key| key.sort(true, false)).collect())
    }

    fn sorted(&self) -> Result<LogicalPlan> {
        Ok(LogicalPlan::Sort(Sort { expr: self.order()?, input: Arc::new(self.rows.clone()), fetch: None }))
    }
}

#[derive(Default)]
struct Numbering {
    /// The number of key columns so far.
    keys: usize,
    /// The key columns of each materialized query that has an order.
    stored_keys: HashMap<MaterializedCteId, DFSchema>,
}

impl Numbering {
    fn new_key(&mut self) -> String {
        self.keys += 1;
        format!("{TABLE_ORDER}{}", self.keys)
    }

    /// Stores the rows of each materialized query with their keys: its scans return them in any order.
    fn materialized(&mut self, plan: LogicalPlan) -> Result<LogicalPlan> {
        let numbered = plan.rewrite_down(|node| match node {
            LogicalPlan::MaterializedCte(MaterializedCtePlan::Cte(mut with)) => {
                let all = (0..with.cte.schema().fields().len()).collect();
                if keys_of(with.cte.schema()).is_empty()
                    && let Some(numbered) = self.rows(&with.cte, &all)?
                {
                    with.cte = Arc::new(project(
                        [columns_of(&with.cte), numbered.columns()?].concat(),
                        numbered.rows,
                    )?);
                }
                let keys = keys_of(with.cte.schema());
                if !keys.is_empty() {
                    self.stored_keys.insert(with.id, DFSchema::try_from(Schema::new(keys))?);
                }
                Ok(Transformed::yes(LogicalPlan::MaterializedCte(MaterializedCtePlan::Cte(with))))
            }
            LogicalPlan::MaterializedCte(MaterializedCtePlan::Scan(ref scan))
                if keys_of(&scan.schema).is_empty()
                    && let Some(rows) = self.with_keys(scan)? =>
            {
                project(columns_of(&node), rows).map(Transformed::yes)
            }
            _ => Ok(Transformed::no(node)),
        });
        Ok(numbered?.data)
    }

    /// Returns a scan that also has the keys of its query, if there are any.
    fn with_keys(&self, scan: &MaterializedCteScan) -> Result<Option<LogicalPlan>> {
        let Some(keys) = self.stored_keys.get(&scan.id) else { return Ok(None) };
        let mut scan = scan.clone();
        if keys_of(&scan.schema).is_empty() {
            scan.schema = Arc::new(scan.schema.join(keys)?);
        }
        Ok(Some(LogicalPlan::MaterializedCte(MaterializedCtePlan::Scan(scan))))
    }

    /// Gives the keys of a scan new names, because one query may be joined with itself.
    fn scan(&mut self, scan: &MaterializedCteScan) -> Result<Option<Numbered>> {
        let Some(rows) = self.with_keys(scan)? else { return Ok(None) };
        let mut columns = columns_of(&rows);
        let stored = columns.split_off(columns.len() - keys_of(rows.schema()).len());
        let keys = Vec::from_iter(stored.iter().map(|_| self.new_key()));
        columns.extend(stored.into_iter().zip(&keys).map(|(key, name)| key.alias(name)));
        Ok(Some(Numbered { rows: project(columns, rows)?, keys }))
    }

    fn aggregate(&mut self, aggregate: &Aggregate) -> Result<Option<LogicalPlan>> {
        let (Aggregate { input, group_expr, .. }, calls) = (aggregate, Vec::from_iter(calls(aggregate)));
        let wanted = read_by(calls.iter().filter(|call| takes_order(call)), input);
        let Some(numbered) = self.rows(input, &wanted)? else { return Ok(None) };
        let order = numbered.order()?;
        let calls = calls.into_iter().map(|call| with_order(call, &order)).collect();
        let ordered = Aggregate::try_new(Arc::new(numbered.rows), group_expr.clone(), calls)?;
        Ok(Some(LogicalPlan::Aggregate(ordered)))
    }

    /// Numbers the rows of the tables that supply the `wanted` columns; `None` if they have no order.
    fn rows(&mut self, node: &LogicalPlan, wanted: &Indexes) -> Result<Option<Numbered>> {
        if is_stream(node) {
            return self.stream(node).map(Some);
        }
        let (input, wanted) = match node {
            LogicalPlan::Join(join) => return self.join(join, wanted),
            LogicalPlan::Union(union) => return self.union(union, wanted),
            LogicalPlan::MaterializedCte(MaterializedCtePlan::Scan(scan)) => return self.scan(scan),
            LogicalPlan::Projection(own) => {
                (&own.input, &read_by(wanted.iter().filter_map(|index| own.expr.get(*index)), &own.input))
            }
            LogicalPlan::Filter(own) => (&own.input, wanted),
            LogicalPlan::Limit(own) => (&own.input, wanted),
            LogicalPlan::MaterializedCte(MaterializedCtePlan::Cte(own)) => (&own.continuation, wanted),
            LogicalPlan::SubqueryAlias(own) => (&own.input, wanted),
            LogicalPlan::Window(own) => (&own.input, wanted),
            _ => return Ok(None),
        };
        let Some(below) = with_stack(|| self.rows(input, wanted))? else { return Ok(None) };
        let rows = match node {
            LogicalPlan::Projection(own) => {
                project([own.expr.clone(), below.columns()?].concat(), below.rows)?
            }
            LogicalPlan::Limit(_) => with_input(node.clone(), 0, below.sorted()?)?,
            _ => with_input(node.clone(), node.inputs().len() - 1, below.rows)?,
        };
        Ok(Some(Numbered { rows, keys: below.keys }))
    }

    fn stream(&mut self, node: &LogicalPlan) -> Result<Numbered> {
        let (number, key) = (self.new_key(), self.new_key());
        let window = Window::try_new(vec![row_number().alias(&number)], Arc::new(node.clone()))?;
        // If DataFusion knew that the numbers ascend, it would rely on a join to keep them so, which then cannot spill.
        let opaque = (ident(number) | lit(0_u64)).alias(&key);
        let rows = project([columns_of(node), vec![opaque]].concat(), LogicalPlan::Window(window))?;
        Ok(Numbered { rows, keys: vec![key] })
    }

    /// If both sides supply columns, the left one comes first.
    fn join(&mut self, join: &Join, wanted: &Indexes) -> Result<Option<Numbered>> {
        let [left, right] = [&join.left, &join.right].map(|side| side.schema().fields().len());
        let shown = match join.join_type {
            JoinType::Inner | JoinType::Left | JoinType::Right | JoinType::Full => {
                [0..left, left..left + right]
            }
            JoinType::LeftSemi | JoinType::LeftAnti | JoinType::LeftMark => [0..left, 0..0],
            JoinType::RightSemi | JoinType::RightAnti | JoinType::RightMark => [0..0, 0..right],
        };
        let mut numbered = Numbered { rows: LogicalPlan::Join(join.clone()), keys: Vec::new() };
        for (side, (input, shown)) in [&join.left, &join.right].into_iter().zip(shown).enumerate() {
            let wanted: Indexes = wanted.range(shown.clone()).map(|index| index - shown.start).collect();
            if !wanted.is_empty()
                && let Some(Numbered { rows, keys }) = with_stack(|| self.rows(input, &wanted))?
            {
                numbered.rows = with_input(numbered.rows, side, rows)?;
                numbered.keys.extend(keys);
            }
        }
        Ok((!numbered.keys.is_empty()).then_some(numbered))
    }

    /// The rows of each input follow those of the input before it.
    fn union(&mut self, union: &Union, wanted: &Indexes) -> Result<Option<Numbered>> {
        let inputs = union.inputs.iter().map(|input| with_stack(|| self.rows(input, wanted)));
        let Some(inputs) = inputs.collect::<Result<Option<Vec<_>>>>()? else { return Ok(None) };
        let width = inputs.iter().map(|input| input.keys.len()).max().unwrap_or_default();
        let keys: Vec<String> = (0..=width).map(|_| self.new_key()).collect();
        let inputs = union.inputs.iter().zip(inputs).zip(0_u64..).map(|((input, numbered), index)| {
            let missing = std::iter::repeat(lit(ScalarValue::UInt64(None)));
            let values = std::iter::once(lit(index)).chain(numbered.columns()?).chain(missing);
            let values = values.zip(&keys).map(|(value, name)| value.alias(name));
            project(columns_of(input).into_iter().chain(values).collect(), numbered.rows).map(Arc::new)
        });
        let inputs = inputs.collect::<Result<_>>()?;
        let fields = keys.iter().map(|name| Field::new(name, DataType::UInt64, true));
        let schema = Arc::new(union.schema.join(&DFSchema::try_from(Schema::new(Vec::from_iter(fields)))?)?);
        Ok(Some(Numbered { rows: LogicalPlan::Union(Union { inputs, schema }), keys }))
    }
}

//! Computes a correlated subquery for all values of its outer columns at once.

use std::sync::Arc;

use datafusion::{
    common::{
        Result, ScalarValue,
        alias::AliasGenerator,
        not_impl_err,
        tree_node::{Transformed, TreeNode, TreeNodeRecursion},
    },
    functions::core::expr_fn::coalesce,
    functions_window::expr_fn::row_number,
    logical_expr::{
        Aggregate, Distinct, Expr, ExprFunctionExt, ExprSchemable, Join, JoinType, Limit, LogicalPlan,
        LogicalPlanBuilder as Builder, Operator, Union, binary_expr, cast,
        expr_rewriter::{NamePreserver, strip_outer_reference},
        ident, lit,
    },
};

use crate::traversal::{Traversal as _, outer_columns};

/// The distinct values of the outer columns that a subquery uses.
pub(super) struct Domain<'a> {
    rows: LogicalPlan,
    /// Each outer value as the subquery writes it, and the name of its column in `rows`: its *key*.
    values: Vec<(Expr, String)>,
    names: &'a AliasGenerator,
}

pub(super) fn is_correlated(plan: &LogicalPlan) -> bool {
    !outer_columns(plan).is_empty()
}

pub(super) fn columns(plan: &LogicalPlan) -> impl Iterator<Item = Expr> + use<> {
    plan.schema().columns().into_iter().map(Expr::Column)
}

/// Whether an expression is an outer column or a field of one. Grouping by `info.DP` is cheaper than by `info`.
fn is_outer_value(expr: &Expr) -> bool {
    match expr {
        Expr::OuterReferenceColumn(..) => true,
        Expr::ScalarFunction(call) if call.name() == "get_field" => {
            call.args.first().is_some_and(is_outer_value) && !expr.any_column_refs()
        }
        _ => false,
    }
}

fn same(left: Expr, right: Expr) -> Expr {
    binary_expr(left, Operator::IsNotDistinctFrom, right)
}

impl<'a> Domain<'a> {
    pub(super) fn new(
        outer: &LogicalPlan,
        subquery: &LogicalPlan,
        names: &'a AliasGenerator,
    ) -> Result<Self> {
        let mut values: Vec<(Expr, String)> = Vec::new();
        subquery.apply(|node| {
            for expr in node.expressions() {
                expr.apply(|expr| {
                    if !is_outer_value(expr) {
                        return Ok(TreeNodeRecursion::Continue);
                    }
                    if !values.iter().any(|(known, _)| known == expr) {
                        values.push((expr.clone(), names.next("__outer")));
                    }
                    Ok(TreeNodeRecursion::Jump)
                })?;
            }
            Ok(TreeNodeRecursion::Continue)
        })?;
        let keys = values.iter().map(|(value, key)| strip_outer_reference(value.clone()).alias(key));
        Ok(Self { rows: Builder::from(outer.clone()).project(keys)?.distinct()?.build()?, values, names })
    }

    pub(super) fn keys(&self) -> impl Iterator<Item = Expr> {
        self.values.iter().map(|(_, key)| ident(key))
    }

    /// Returns the conditions that join the outer rows with their rows of the subquery.
    pub(super) fn join_conditions(&self) -> impl Iterator<Item = Expr> {
        self.values.iter().map(|(value, key)| same(strip_outer_reference(value.clone()), ident(key)))
    }

    /// Returns an equivalent subquery whose only correlation is a filter at its top.
    pub(super) fn correlated_by_equality(&self, subquery: &LogicalPlan) -> Result<LogicalPlan> {
        let terms = self.values.iter().map(|(value, key)| same(ident(key), value.clone()));
        let condition = terms.reduce(Expr::and).unwrap_or_else(|| lit(true));
        Builder::from(self.push(subquery)?).filter(condition)?.project(columns(subquery))?.build()
    }

    /// Returns the rows that a plan has for each member of the domain: its columns, and then the keys.
    pub(super) fn push(&self, plan: &LogicalPlan) -> Result<LogicalPlan> {
        let input = |input: &LogicalPlan| self.push(input).map(Builder::from);
        let rows = match plan {
            _ if !is_correlated(plan) => Builder::from(plan.clone()).cross_join(self.rows.clone())?,
            LogicalPlan::Subquery(subquery) => input(&subquery.subquery)?,
            LogicalPlan::SubqueryAlias(alias) => {
                let own = columns(&alias.input).zip(alias.schema.iter());
                let own =
                    own.map(|(column, (table, field))| column.alias_qualified(table.cloned(), field.name()));
                input(&alias.input)?.project(own.chain(self.keys()))?
            }
            LogicalPlan::Filter(filter) => input(&filter.input)?.filter(self.bind(&filter.predicate)?)?,
            LogicalPlan::Projection(projection) => input(&projection.input)?
                .project(self.bind_all(&projection.expr)?.into_iter().chain(self.keys()))?,
            LogicalPlan::Distinct(Distinct::All(rows)) => input(rows)?.distinct()?,
            LogicalPlan::Sort(sort) if sort.fetch.is_none() => input(&sort.input)?,
            LogicalPlan::Unnest(unnest) => input(&unnest.input)?
                .unnest_columns_with_options(unnest.exec_columns.clone(), unnest.options.clone())?,
            LogicalPlan::Window(window) => {
                input(&window.input)?.window(self.bind_all(&window.window_expr)?)?
            }
            LogicalPlan::Union(union) => {
                let inputs = union.inputs.iter().map(|input| self.push(input).map(Arc::new));
                let all =
                    LogicalPlan::Union(Union::try_new_with_loose_types(inputs.collect::<Result<_>>()?)?);
                let own = columns(&all).zip(union.schema.iter());
                let own =
                    own.map(|(column, (table, field))| column.alias_qualified(table.cloned(), field.name()));
                Builder::from(all).project(own.chain(self.keys()))?
            }
            LogicalPlan::Aggregate(aggregate) => self.aggregate(aggregate)?,
            LogicalPlan::Limit(limit) => self.limit(limit)?,
            LogicalPlan::Join(join) => self.join(join)?,
            _ => return unsupported("a table function, VALUES, DISTINCT ON or a recursive query"),
        };
        rows.project(columns(plan).chain(self.keys()))?.build()
    }

    /// Replaces outer values by their keys, and confines windows to one member of the domain.
    fn bind(&self, expr: &Expr) -> Result<Expr> {
        let bound = expr.clone().rewrite_down(|mut expr| {
            if let Expr::WindowFunction(call) = &mut expr {
                call.params.partition_by.extend(self.keys());
            }
            let key = self.values.iter().find(|(value, _)| *value == expr);
            Ok(Transformed::yes(key.map_or(expr, |(_, key)| ident(key))))
        })?;
        Ok(bound.data)
    }

    /// Binds expressions that are columns, whose names must stay.
    fn bind_all(&self, exprs: &[Expr]) -> Result<Vec<Expr>> {
        let names = NamePreserver::new_for_projection();
        exprs.iter().map(|expr| Ok(names.save(expr).restore(self.bind(expr)?))).collect()
    }

    /// Joins two plans that both have the keys.
    fn join_by_keys(
        &self,
        left: LogicalPlan,
        right: LogicalPlan,
        kind: JoinType,
        on: Vec<Expr>,
    ) -> Result<Builder> {
        let others: Vec<String> = self.values.iter().map(|_| self.names.next("__outer")).collect();
        let own: Vec<Expr> = columns(&right).filter(|column| self.keys().all(|key| key != *column)).collect();
        let renamed = self.keys().zip(&others).map(|(key, other)| key.alias(other));
        let right = Builder::from(right).project(own.into_iter().chain(renamed))?.build()?;
        let keys = self.keys().zip(&others).map(|(key, other)| same(key, ident(other)));
        Builder::from(left).join_on(right, kind, keys.chain(on))
    }

    fn aggregate(&self, aggregate: &Aggregate) -> Result<Builder> {
        if matches!(aggregate.group_expr.as_slice(), [Expr::GroupingSet(_)]) {
            return unsupported("ROLLUP, CUBE or GROUPING SETS");
        }
        let groups = self.bind_all(&aggregate.group_expr)?.into_iter().chain(self.keys());
        let rows = Builder::from(self.push(&aggregate.input)?)
            .aggregate(groups, self.bind_all(&aggregate.aggr_expr)?)?;
        if !aggregate.group_expr.is_empty() {
            return Ok(rows);
        }
        // Without GROUP BY, a member of the domain that has no rows still has a result: 0 for a count.
        let mut values = Vec::new();
        for (call, column) in aggregate.aggr_expr.iter().zip(aggregate.schema.columns()) {
            let value = Expr::Column(column.clone());
            let empty = match call.clone().unalias_nested().data {
                Expr::AggregateFunction(call) => {
                    call.func.default_value(&value.get_type(&aggregate.schema)?)?
                }
                _ => ScalarValue::Null,
            };
            let value = if empty.is_null() { value } else { coalesce(vec![value, lit(empty)]) };
            values.push(value.alias_qualified(column.relation, column.name));
        }
        let all = self.join_by_keys(self.rows.clone(), rows.build()?, JoinType::Left, Vec::new())?;
        all.project(values.into_iter().chain(self.keys()))
    }

    fn limit(&self, limit: &Limit) -> Result<Builder> {
        let order = match limit.input.as_ref() {
            // The sort below may use columns that the projection drops.
            above @ LogicalPlan::Projection(projection) => {
                let below =
                    LogicalPlan::Limit(Limit { input: Arc::clone(&projection.input), ..limit.clone() });
                return self
                    .push(&above.with_new_exprs(projection.expr.clone(), vec![below])?)
                    .map(Builder::from);
            }
            LogicalPlan::Sort(sort) => sort.expr.as_slice(),
            _ => &[],
        };
        let order: Vec<_> =
            order.iter().map(|key| Ok(key.with_expr(self.bind(&key.expr)?))).collect::<Result<_>>()?;
        let name = self.names.next("__row");
        let number = row_number().partition_by(self.keys().collect());
        let number = if order.is_empty() { number } else { number.order_by(order) }.build()?.alias(&name);
        let skipped = limit.skip.as_ref().map_or(Ok(lit(0_i64)), |skip| self.bind(skip))?;
        let rank = cast(ident(name), arrow::datatypes::DataType::Int64) - coalesce(vec![skipped, lit(0_i64)]);
        let mut is_kept = rank.clone().gt(lit(0_i64));
        if let Some(fetch) = &limit.fetch {
            is_kept = is_kept.and(rank.lt_eq(self.bind(fetch)?).is_not_false());
        }
        Builder::from(self.push(&limit.input)?).window([number])?.filter(is_kept)
    }

    fn join(&self, join: &Join) -> Result<Builder> {
        let equals = match join.null_equality {
            datafusion::common::NullEquality::NullEqualsNull => same,
            datafusion::common::NullEquality::NullEqualsNothing => Expr::eq,
        };
        let on = join
            .on
            .iter()
            .map(|(left, right)| equals(left.clone(), right.clone()))
            .chain(join.filter.clone());
        let on = on.map(|term| self.bind(&term)).collect::<Result<Vec<_>>>()?;
        let (left, right, kind) = match join.join_type {
            JoinType::Full => return unsupported("a FULL JOIN"),
            JoinType::Inner if !is_correlated(&join.left) => (&join.right, &join.left, JoinType::Inner),
            kind @ (JoinType::Right | JoinType::RightSemi | JoinType::RightAnti) => {
                (&join.right, &join.left, kind.swap())
            }
            kind => (&join.left, &join.right, kind),
        };
        match is_correlated(right) {
            true => self.join_by_keys(self.push(left)?, self.push(right)?, kind, on),
            false => Builder::from(self.push(left)?).join_on(LogicalPlan::clone(right), kind, on),
        }
    }
}

fn unsupported<T>(construct: &str) -> Result<T> {
    not_impl_err!("a column of an outer query within {construct} is not supported; join the tables instead")
}

//! Leads the expansion of macros to each expression, table and query of a tree. No match has a wildcard.

use super::{Expander, Result};
use crate::ast::{
    Access, Argument, ArgumentValue, Distinct, Expr, ExprKind, FrameBound, FunctionCall, GroupBy, Grouping,
    Join, JoinConstraint, Limit, OrderBy, Pipe, Query, QueryBody, RegionTarget, ReshapeKind, Select,
    SelectItem, StarOptions, TableKind, TableWithJoins, Window,
};

impl Expander<'_> {
    pub(super) fn query_parts(&mut self, query: &mut Query) -> Result<()> {
        query.ctes.iter_mut().try_for_each(|cte| self.query(&mut cte.query))?;
        self.query_body(&mut query.body)?;
        self.order(query.order_by.as_mut())?;
        self.limit(&mut query.limit)?;
        query.pipes.iter_mut().try_for_each(|pipe| match pipe {
            Pipe::Where(condition) => self.expr(condition),
            Pipe::OrderBy(order) => self.order(Some(order)),
            Pipe::Limit(limit) => self.limit(limit),
            Pipe::Select(items) | Pipe::Extend(items) => self.items(items),
            Pipe::As(_) => Ok(()),
            Pipe::Set(_, queries) => queries.iter_mut().try_for_each(|query| self.query(query)),
            Pipe::Aggregate(items, keys) => self.items(items.iter_mut().chain(keys)),
            Pipe::Join(join) => self.join(join),
        })
    }

    fn query_body(&mut self, body: &mut QueryBody) -> Result<()> {
        match body {
            QueryBody::Select(select) => self.select(select),
            QueryBody::Values(values) => self.exprs(values.rows.iter_mut().flatten()),
            QueryBody::Table(_) => Ok(()),
            QueryBody::Nested(query) => self.query(query),
            QueryBody::Reshape(reshape) => {
                self.table(&mut reshape.table)?;
                match &mut reshape.kind {
                    ReshapeKind::Pivot { on, using, group_by } => {
                        self.exprs(on)?;
                        self.items(using.iter_mut().chain(group_by))
                    }
                    ReshapeKind::Unpivot { on, .. } => self.items(on),
                    ReshapeKind::Summarize => Ok(()),
                }
            }
            QueryBody::Set { first, rest } => {
                self.query_body(first)?;
                rest.iter_mut().try_for_each(|(_, operand)| self.query_body(operand))
            }
        }
    }

    fn select(&mut self, select: &mut Select) -> Result<()> {
        if let Some(Distinct::On(keys)) = &mut select.distinct {
            self.exprs(keys)?;
        }
        self.items(&mut select.items)?;
        select.from.iter_mut().try_for_each(|tables| self.joined(tables))?;
        if let Some(GroupBy::Items(keys)) = &mut select.group_by {
            self.groupings(keys)?;
        }
        select.windows.iter_mut().try_for_each(|named| self.window(&mut named.window))?;
        self.exprs([&mut select.predicate, &mut select.having, &mut select.qualify].into_iter().flatten())
    }

    fn groupings(&mut self, keys: &mut [Grouping]) -> Result<()> {
        keys.iter_mut().try_for_each(|key| match key {
            Grouping::Expr(key) => self.expr(key),
            Grouping::Sets(sets) => self.nested(|this| this.groupings(sets)),
            Grouping::Rollup(keys) | Grouping::Cube(keys) => self.exprs(keys),
        })
    }

    fn joined(&mut self, tables: &mut TableWithJoins) -> Result<()> {
        self.table(&mut tables.table)?;
        tables.joins.iter_mut().try_for_each(|join| self.join(join))
    }

    fn join(&mut self, join: &mut Join) -> Result<()> {
        self.table(&mut join.table)?;
        match &mut join.constraint {
            JoinConstraint::On(condition) => self.expr(condition),
            JoinConstraint::None | JoinConstraint::Using(_) | JoinConstraint::Natural => Ok(()),
        }
    }

    pub(super) fn table_parts(&mut self, kind: &mut TableKind) -> Result<()> {
        match kind {
            TableKind::Table(..) | TableKind::File(_) | TableKind::AsOf(..) => Ok(()),
            TableKind::Function(_, arguments, _) => self.nested(|this| this.arguments(arguments)),
            TableKind::Query(query) => self.query(query),
            TableKind::Unnest(arrays, _) => self.exprs(arrays),
            TableKind::Nested(tables) => self.nested(|this| this.joined(tables)),
            TableKind::OfSamples(table, samples) => self.table(table).and_then(|()| self.query(samples)),
        }
    }

    fn order(&mut self, order: Option<&mut OrderBy>) -> Result<()> {
        match order {
            Some(OrderBy::Items(items)) => self.exprs(items.iter_mut().map(|item| &mut item.expr)),
            Some(OrderBy::All(_)) | None => Ok(()),
        }
    }

    fn limit(&mut self, limit: &mut Limit) -> Result<()> {
        let fetch = limit.fetch.as_mut().and_then(|(count, ..)| count.as_mut());
        self.exprs([limit.limit.as_mut(), limit.offset.as_mut(), fetch].into_iter().flatten())
    }

    fn items<'i>(&mut self, items: impl IntoIterator<Item = &'i mut SelectItem>) -> Result<()> {
        items.into_iter().try_for_each(|item| self.item(item))
    }

    pub(super) fn star(&mut self, options: &mut StarOptions) -> Result<()> {
        self.exprs(options.replace.iter_mut().flatten().map(|(value, ..)| value))
    }

    fn exprs<'x>(&mut self, exprs: impl IntoIterator<Item = &'x mut Expr>) -> Result<()> {
        exprs.into_iter().try_for_each(|expr| self.expr(expr))
    }

    fn boxed<'x>(&mut self, exprs: impl IntoIterator<Item = &'x mut Box<Expr>>) -> Result<()> {
        self.exprs(exprs.into_iter().map(Box::as_mut))
    }

    pub(super) fn operands(&mut self, kind: &mut ExprKind) -> Result<()> {
        use ExprKind as E;
        match kind {
            E::Column(_) | E::Literal(_) | E::Placeholder(_) | E::Typed(..) => Ok(()),
            E::Interval { value: operand, .. }
            | E::Unary(_, operand)
            | E::Is { operand, .. }
            | E::Cast { operand, .. }
            | E::Extract { operand, .. }
            | E::Rounding { operand, .. }
            | E::Collate(operand, _)
            | E::Nested(operand)
            | E::Lambda { body: operand, .. } => self.expr(operand),
            E::Compared { left, right, .. }
            | E::IsDistinct { left, right, .. }
            | E::InUnnest { operand: left, array: right, .. }
            | E::Like { operand: left, pattern: right, .. }
            | E::Position { needle: left, haystack: right }
            | E::AtTimeZone(left, right) => self.boxed([left, right]),
            E::Chain { first, rest } => {
                self.exprs([first.as_mut()].into_iter().chain(rest.iter_mut().map(|(_, operand)| operand)))
            }
            E::InList { operand, list, .. } => self.exprs([operand.as_mut()].into_iter().chain(list)),
            E::InQuery { operand, query, .. } => self.expr(operand).and_then(|()| self.query(query)),
            E::Between { operand, low, high, .. } => self.boxed([operand, low, high]),
            E::Region { operand, distance, target, .. } => {
                self.boxed([operand].into_iter().chain(distance))?;
                match target {
                    RegionTarget::One(region) => self.expr(region),
                    RegionTarget::List(_, regions) => self.exprs(regions),
                    RegionTarget::Query(_, query) => self.query(query),
                }
            }
            E::Case { operand, branches, otherwise } => {
                self.exprs(branches.iter_mut().flat_map(|(condition, result)| [condition, result]))?;
                self.boxed(operand.iter_mut().chain(otherwise))
            }
            E::Substring { operand, from, length, .. } => {
                self.boxed([operand].into_iter().chain(from).chain(length))
            }
            E::Trim { what, operand, characters, .. } => {
                self.boxed([operand].into_iter().chain(what)).and_then(|()| self.exprs(characters))
            }
            E::Overlay { operand, what, from, length } => {
                self.boxed([operand, what, from].into_iter().chain(length))
            }
            E::Function(call) => self.arguments(&mut call.arguments).and_then(|()| self.clauses(call)),
            E::Exists(query) | E::Subquery(query) => self.query(query),
            E::Row(elements) | E::Array { elements, .. } => self.exprs(elements),
            E::Struct(fields) => self.exprs(fields.iter_mut().map(|(value, _)| value)),
            E::Dictionary(fields) => self.exprs(fields.iter_mut().map(|(_, value)| value)),
            E::Map(entries) => self.exprs(entries.iter_mut().flat_map(|(key, value)| [key, value])),
            E::Access(base, steps) => {
                self.expr(base)?;
                steps.iter_mut().try_for_each(|step| match step {
                    Access::Field(_) => Ok(()),
                    Access::Index(index) => self.expr(index),
                    Access::Slice(from, to, stride) => self.boxed([from, to, stride].into_iter().flatten()),
                })
            }
        }
    }

    fn arguments(&mut self, arguments: &mut [Argument]) -> Result<()> {
        arguments.iter_mut().try_for_each(|argument| self.argument(argument))
    }

    pub(super) fn argument(&mut self, argument: &mut Argument) -> Result<()> {
        match &mut argument.value {
            ArgumentValue::Expr(value) => self.expr(value),
            ArgumentValue::StarWith(options) => self.star(options),
            ArgumentValue::Star | ArgumentValue::QualifiedStar(_) => Ok(()),
        }
    }

    /// Expands all parts of a call but its arguments.
    pub(super) fn clauses(&mut self, call: &mut FunctionCall) -> Result<()> {
        self.order(call.order_by.as_mut())?;
        self.order(call.within_group.as_mut())?;
        self.boxed(call.limit.iter_mut().chain(&mut call.filter))?;
        call.over.iter_mut().try_for_each(|window| self.window(window))
    }

    fn window(&mut self, window: &mut Window) -> Result<()> {
        let Window::Spec(window) = window else { return Ok(()) };
        self.exprs(&mut window.partition_by)?;
        self.order(window.order_by.as_mut())?;
        let bounds =
            window.frame.iter_mut().flat_map(|frame| [&mut frame.start].into_iter().chain(&mut frame.end));
        self.boxed(bounds.filter_map(|bound| match bound {
            FrameBound::Preceding(count) | FrameBound::Following(count) => count.as_mut(),
            FrameBound::CurrentRow => None,
        }))
    }
}

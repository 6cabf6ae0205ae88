//! The names of columns that the query leaves unnamed. In a result, a field keeps its own name: `tags.NM` is
//! `NM`. Everything else keeps DataFusion's name, such as `sum(reads.mapq)`, by which programs know it.
//!
//! Such a column goes by its *plain name* instead, which is its text, `sum(mapq)`, if the query uses that name or if
//! two columns would be called alike.

use std::collections::{HashMap, HashSet};

use arrow::datatypes::FieldRef;
use datafusion::{
    common::{Result as EngineResult, TableReference},
    logical_expr::LogicalPlan,
    sql::sqlparser::ast as sql,
};
use genomdb_grammar::{
    Span, TokenKind,
    ast::{
        Access, Argument, ArgumentValue, Expr, ExprKind, FunctionCall, Literal, LiteralKind, OrderBy,
        OrderItem, Query, QueryBody, Select, SelectItem,
    },
    tokens,
};

use super::{
    Lower, Result,
    call::read_of,
    mentions_in,
    resolve::folded,
    scope::Scope,
    select::expr_of,
    syntax::{IntoQuery as _, all_columns},
    value::keeps_case,
};
use crate::{
    bind::result_names::{ColumnName, rename},
    expressions::columns_of,
    functions::takes_condition,
};

/// The columns of a SELECT that have their plain names. Each includes those before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Naming {
    /// The fields of an inner query.
    Fields,
    /// All columns of an inner query, and the repetitions of a column of the result.
    Inner,
    /// All columns, also the repetitions of those that a star has.
    All,
}

/// A column by DataFusion's names: its table, its name, and its whole text.
#[derive(Clone)]
struct EngineName(Option<TableReference>, String, String);

impl EngineName {
    fn of_alias(alias: &str) -> Self {
        Self(None, alias.to_owned(), alias.to_owned())
    }

    fn of_expr(expr: &datafusion::logical_expr::Expr) -> Self {
        let (table, name) = expr.qualified_name();
        Self(table, name, expr.schema_name().to_string())
    }
}

/// The items of one SELECT, before they get their names.
pub(super) struct SelectList<'q> {
    select: &'q Select,
    /// Whether its columns are those of the result.
    is_result: bool,
    /// The plain name of each item of the query.
    plain_names: Vec<Option<String>>,
    /// For each lowered item, the index of the item that it is, and its columns if it gets no other name.
    lowered: Vec<(Option<usize>, Vec<EngineName>)>,
    /// The items that the query reads by DataFusion's names.
    kept: HashSet<usize>,
    naming: Naming,
}

/// The SELECT whose columns are those of the result.
fn first_select(query: &Query) -> Option<&Select> {
    let mut body = &query.body;
    loop {
        body = match body {
            QueryBody::Select(select) => return Some(select),
            QueryBody::Nested(query) => &query.body,
            QueryBody::Set { first, .. } => first,
            QueryBody::Values(_) | QueryBody::Table(_) | QueryBody::Reshape(_) => return None,
        };
    }
}

impl Lower<'_> {
    /// Chooses the names of a SELECT's columns, and makes them visible to its later clauses. `sources` has the index of
    /// each lowered item.
    pub(super) fn select_list<'q>(
        &self,
        scope: &Scope<'_>,
        select: &'q Select,
        lowered: &sql::Select,
        sources: Vec<Option<usize>>,
    ) -> Result<SelectList<'q>> {
        let columns =
            lowered.projection.iter().map(|item| self.engine_names(scope, item, lowered, select.at.0));
        let mut list = SelectList {
            select,
            is_result: first_select(scope.query).is_some_and(|first| std::ptr::eq(first, select)),
            plain_names: select.items.iter().map(|item| self.item_name(item)).collect(),
            lowered: sources.into_iter().zip(columns.collect::<Result<Vec<_>>>()?).collect(),
            kept: HashSet::new(),
            naming: Naming::Fields,
        };
        let is_kept = |(_, _, own): &(usize, &str, &str)| {
            own.contains(['(', '[']) && scope.mentions.count(own) + scope.mentions_of_readers.count(own) > 0
        };
        list.kept = list.unnamed().filter(is_kept).map(|(index, ..)| index).collect();
        list.naming = list.without_clash(scope, self.is_read_by_plain_name(scope, &list));
        if let Some(frame) = scope.frames.borrow_mut().last_mut() {
            frame.outputs =
                list.columns(list.naming).into_iter().map(|EngineName(_, name, _)| name).collect();
            frame.plain_names = list.unnamed().map(|(_, plain, _)| plain.to_owned()).collect();
        }
        Ok(list)
    }

    /// Gives the lowered items their aliases, once all clauses of their SELECT are lowered.
    pub(super) fn name_items(
        &self,
        scope: &Scope<'_>,
        (list, order): (&SelectList<'_>, &[OrderItem]),
        items: &mut [sql::SelectItem],
    ) {
        // A sort adds its column to the select list, where DataFusion calls a cast of that column alike.
        let is_sorted_by = |(_, plain, own): (usize, &str, &str)| {
            own.to_lowercase().ends_with(&format!(".{plain}").to_lowercase())
                && mentions_in(self.text, |lower| lower.order_keys(order)).count(plain) > 0
        };
        let uses_plain_name = scope.frames.borrow().last().is_some_and(|frame| frame.uses_plain_name)
            || list.unnamed().any(is_sorted_by);
        let aliases = list.aliases(list.without_clash(scope, uses_plain_name));
        for (item, (source, _)) in items.iter_mut().zip(&list.lowered) {
            if let Some((alias, expr)) =
                source.and_then(|index| aliases.get(index)?.as_ref()).zip(expr_of(item))
            {
                *item = self.item(expr.clone(), alias, list.select.at.0);
            }
        }
        let unaliased = list
            .unnamed()
            .filter(|(index, ..)| matches!(aliases.get(*index), Some(None)) && !list.kept.contains(index));
        scope
            .plain_names
            .borrow_mut()
            .extend(unaliased.map(|(_, plain, own)| (own.to_owned(), plain.to_owned())));
        if list.is_result && scope.query.pipes.is_empty() {
            scope.result_names.replace(list.result_names(scope));
        }
    }

    fn engine_names(
        &self,
        scope: &Scope<'_>,
        item: &sql::SelectItem,
        select: &sql::Select,
        span: Span,
    ) -> Result<Vec<EngineName>> {
        Ok(match item {
            sql::SelectItem::ExprWithAlias { alias, .. } => vec![EngineName::of_alias(&folded(alias))],
            sql::SelectItem::UnnamedExpr(expr) => vec![EngineName::of_expr(&scope.plan_expr(expr, span)?)],
            // The frame has these columns already.
            sql::SelectItem::Wildcard(_) if select.projection.len() == 1 => Vec::new(),
            star => {
                let plan = scope.plan(
                    sql::Select { projection: vec![star.clone()], ..all_columns(&select.from) },
                    span,
                )?;
                columns_of(&plan).iter().map(EngineName::of_expr).collect()
            }
        })
    }

    /// Whether a part of the statement outside of a SELECT may read one of its columns by a name that it lacks so far.
    fn is_read_by_plain_name(&self, scope: &Scope<'_>, list: &SelectList<'_>) -> bool {
        // An inner query and a view have named their fields.
        let is_computed = |index| matches!(list.select.items.get(index), Some(SelectItem::Expr(expr, _)) if !is_field(expr));
        let computed = || list.unnamed().filter(|(index, ..)| is_computed(*index)).map(|(_, plain, _)| plain);
        if !list.is_result {
            let mut mentioned = computed().filter(|name| scope.mentions.count(name) > 0).peekable();
            let within = mentioned.peek().map(|_| mentions_in(self.text, |lower| lower.select(list.select)));
            return mentioned.any(|name| {
                within.as_ref().is_some_and(|within| scope.mentions.count(name) > within.count(name))
            });
        }
        let after = mentions_in(self.text, |lower| lower.after_select(scope.query));
        list.unnamed().any(|(_, plain, _)| after.count(plain) > 0)
            || computed().any(|name| scope.mentions_of_readers.count(name) > 0)
    }

    /// Lowers the steps and sorts that follow the first SELECT of a query, except for its own ORDER BY.
    fn after_select(&self, mut query: &Query) -> Result<()> {
        loop {
            self.pipes(all_columns(&[]).into_query(), &query.pipes, query.at.0)?;
            if let (Some(OrderBy::Items(keys)), false) =
                (&query.order_by, matches!(query.body, QueryBody::Select(_)))
            {
                self.order_keys(keys)?;
            }
            let QueryBody::Nested(inner) = &query.body else { return Ok(()) };
            query = inner;
        }
    }

    pub(super) fn item_name(&self, item: &SelectItem) -> Option<String> {
        match item {
            SelectItem::Expr(_, Some(alias)) => Some(alias.folded()),
            SelectItem::Expr(expr, None) => Some(self.column_name(expr)),
            SelectItem::Star(..) | SelectItem::QualifiedStar(..) => None,
        }
    }

    fn column_name(&self, expr: &Expr) -> String {
        match &expr.kind {
            ExprKind::Column(parts) if self.pseudo_interval(parts).is_some() => "interval".to_owned(),
            ExprKind::Column(parts) if let Some(name) = self.resolved_name(parts) => name,
            ExprKind::Column(parts) => match self.column_idents(parts).pop() {
                Some(last) if last.quote_style.is_none() => last.value.to_lowercase(),
                Some(last) => last.value,
                None => text(expr),
            },
            ExprKind::Nested(inner) => self.column_name(inner),
            ExprKind::Cast { operand, .. } if !matches!(operand.kind, ExprKind::Literal(_)) => {
                self.column_name(operand)
            }
            ExprKind::Access(base, path) => match path.last() {
                Some(Access::Field(name)) if keeps_case(base) => name.value.clone(),
                Some(Access::Field(name)) => name.folded(),
                Some(Access::Index(index)) => string(index).map_or_else(|| text(expr), str::to_owned),
                _ => text(expr),
            },
            ExprKind::Exists(_) => "exists".to_owned(),
            ExprKind::Subquery(query) => {
                let item = first_select(query).and_then(|select| select.items.first());
                item.and_then(|item| self.item_name(item)).unwrap_or_else(|| text(expr))
            }
            ExprKind::Function(call) if call.name.parts.iter().all(|part| part.is("get_field")) => {
                let last = call.arguments.last().map(|argument| &argument.value);
                match last {
                    Some(ArgumentValue::Expr(name)) => string(name).map_or_else(|| text(expr), str::to_owned),
                    _ => text(expr),
                }
            }
            _ => text(expr),
        }
    }
}

impl Scope<'_> {
    /// Returns the query's plan, and the names of its columns. If these are plain, so are those that a star has taken from
    /// an inner query, which was planned before that was known.
    pub(super) fn with_names(&self, plan: LogicalPlan) -> EngineResult<(LogicalPlan, Vec<ColumnName>)> {
        let plain_names = self.plain_names.borrow();
        let plain = |field: &FieldRef| {
            plain_names.get(field.name()).cloned().map_or(ColumnName::Unchanged, ColumnName::Named)
        };
        let plan = if self.binder().uses_plain_names() {
            let names = Vec::from_iter(plan.schema().fields().iter().map(plain));
            rename(plan, &names, false)?
        } else {
            plan
        };
        Ok((plan, self.result_names.take()))
    }
}

impl SelectList<'_> {
    /// Returns the items that the query leaves unnamed: the index, the plain name, and DataFusion's other name.
    fn unnamed(&self) -> impl Iterator<Item = (usize, &str, &str)> {
        self.lowered.iter().filter_map(|(source, columns)| {
            let (index, EngineName(_, own, _)) = ((*source)?, columns.first()?);
            let plain = self.plain_names.get(index)?.as_deref()?;
            let is_column = matches!(self.select.items.get(index)?, SelectItem::Expr(Expr { kind: ExprKind::Column(parts), .. }, _) if parts.len() == 1);
            (own.to_lowercase() != plain.to_lowercase() && !is_column).then_some((index, plain, own.as_str()))
        })
    }

    /// Returns the first naming by which no two columns are called alike.
    fn without_clash(&self, scope: &Scope<'_>, is_read_by_plain_name: bool) -> Naming {
        let least = match (is_read_by_plain_name, self.is_result) {
            _ if scope.binder().uses_plain_names() => Naming::All,
            (true, true) => Naming::All,
            (true, false) => Naming::Inner,
            (false, _) => self.naming,
        };
        let mut namings =
            [Naming::Fields, Naming::Inner].into_iter().filter(|naming| *naming >= least.max(self.naming));
        let naming = namings.find(|naming| !has_clash(&self.columns(*naming))).unwrap_or(Naming::All);
        if naming == Naming::All {
            scope.binder().use_plain_names();
        }
        naming
    }

    fn columns(&self, naming: Naming) -> Vec<EngineName> {
        let aliases = self.aliases(naming);
        let columns = self.lowered.iter().flat_map(|(source, own)| {
            let alias = source.and_then(|index| aliases.get(index)?.as_deref());
            alias.map_or_else(|| own.clone(), |alias| vec![EngineName::of_alias(alias)])
        });
        columns.collect()
    }

    /// Returns the aliases that the items get where the query gives none, or gives one twice.
    fn aliases(&self, naming: Naming) -> Vec<Option<String>> {
        let is_star = |item: &SelectItem| !matches!(item, SelectItem::Expr(..));
        let first_star = self.select.items.iter().position(is_star);
        let last_star = self.select.items.iter().rposition(is_star);
        let mut taken = Taken::default();
        if naming == Naming::All {
            let of_stars =
                self.lowered.iter().filter(|(source, _)| source.is_none()).flat_map(|(_, own)| own);
            taken.aliases.extend(of_stars.map(|EngineName(_, name, _)| name.clone()));
        }
        let items =
            self.select.items.iter().zip(&self.plain_names).enumerate().map(|(index, (item, name))| {
                let (SelectItem::Expr(expr, alias), Some(name)) = (item, name) else { return None };
                if self.kept.contains(&index)
                    || naming == Naming::Fields && alias.is_none() && !is_field(expr)
                {
                    return None;
                }
                // The index in the result of an item between two stars is not known.
                let is_between = first_star < Some(index) && Some(index) < last_star;
                let keeps_name = self.is_result && !is_between && naming != Naming::All;
                match (alias, &expr.kind) {
                    (Some(_), _) => taken.alias(name, false),
                    (None, ExprKind::Column(parts)) if keeps_name || parts.len() == 1 => {
                        taken.column(name, &expr.to_string())
                    }
                    _ if keeps_name => taken.expression(&expr.to_string()),
                    _ => taken.alias(name, true),
                }
            });
        items.collect()
    }

    fn result_names(&self, scope: &Scope<'_>) -> Vec<ColumnName> {
        let read = self
            .unnamed()
            .filter(|(index, _, own)| self.kept.contains(index) && scope.mentions_of_readers.count(own) > 0);
        let read: HashSet<usize> = read.map(|(index, ..)| index).collect();
        let single: HashSet<usize> = self.lowered.iter().filter_map(|(source, _)| *source).collect();
        let names = self.select.items.iter().zip(&self.plain_names).enumerate();
        let names = names.map(|(index, (item, name))| match (item, name) {
            (SelectItem::Expr(expr, alias), Some(name)) if single.contains(&index) => {
                if alias.is_some() || is_field(expr) && !read.contains(&index) {
                    ColumnName::Named(name.clone())
                } else {
                    ColumnName::Unchanged
                }
            }
            _ => ColumnName::OfTables,
        });
        names.collect()
    }
}

/// Whether DataFusion refuses columns: two print alike, or one without a table has the name of another.
fn has_clash(columns: &[EngineName]) -> bool {
    let mut printed = HashSet::new();
    let qualified: HashSet<&String> =
        columns.iter().filter(|own| own.0.is_some()).map(|own| &own.1).collect();
    columns.iter().any(|EngineName(table, name, text)| {
        !printed.insert(text) || table.is_none() && qualified.contains(name)
    })
}

/// The names that the items of a SELECT have so far. DataFusion refuses two that are alike.
#[derive(Default)]
struct Taken {
    aliases: HashSet<String>,
    /// Names of columns of tables. `a.pos` and `b.pos` do not clash, so `written` has them as the query
    /// writes them.
    columns: HashSet<String>,
    written: HashSet<String>,
    /// The number that each name got last.
    numbers: HashMap<String, u32>,
}

impl Taken {
    /// Takes a name for an item; returns the alias to write, `None` if the item has that name already.
    fn alias(&mut self, name: &str, is_new: bool) -> Option<String> {
        if !self.aliases.contains(name) && !self.columns.contains(name) {
            self.aliases.insert(name.to_owned());
            return is_new.then(|| name.to_owned());
        }
        Some(self.another(name))
    }

    fn column(&mut self, name: &str, written: &str) -> Option<String> {
        if self.aliases.contains(name) || self.written.contains(written) {
            return Some(self.another(name));
        }
        self.columns.insert(name.to_owned());
        self.written.insert(written.to_owned());
        None
    }

    fn expression(&mut self, written: &str) -> Option<String> {
        if self.written.insert(written.to_owned()) { None } else { Some(self.another(written)) }
    }

    /// Returns the next free name of `a_1`, `a_2`, …, as in DuckDB.
    fn another(&mut self, name: &str) -> String {
        loop {
            let number = self.numbers.entry(name.to_owned()).or_insert(0);
            *number += 1;
            let another = format!("{name}_{number}");
            if !self.columns.contains(&another) && self.aliases.insert(another.clone()) {
                return another;
            }
        }
    }
}

/// Whether an expression keeps its own name: a column, or a field of one such as `tags.NM`, cast to another type or
/// not; and a call with a read, whose columns are none of the query's words.
fn is_field(expr: &Expr) -> bool {
    match &expr.kind {
        ExprKind::Column(_) => true,
        ExprKind::Nested(inner) => is_field(inner),
        ExprKind::Cast { operand, .. } => {
            let is_plain = matches!(&operand.kind, ExprKind::Column(parts) if parts.len() == 1);
            !is_plain && is_field(operand)
        }
        ExprKind::Access(_, path) => match path.last() {
            Some(Access::Field(_)) => true,
            Some(Access::Index(index)) => string(index).is_some(),
            _ => false,
        },
        ExprKind::Function(call) => match call.name.parts.as_slice() {
            // DataFusion's name of a condition on samples would show how it is planned.
            [name] => name.is("get_field") || takes_condition(&name.folded()) || takes_read(call),
            _ => false,
        },
        _ => false,
    }
}

fn takes_read(call: &FunctionCall) -> bool {
    let is_such = |argument: &Argument| match &argument.value {
        ArgumentValue::Expr(Expr { kind: ExprKind::Function(inner), .. }) => takes_read(inner),
        _ => false,
    };
    read_of(call).is_some() || call.arguments.iter().any(is_such)
}

/// Returns the text of a string literal; `None` for any other expression.
fn string(expr: &Expr) -> Option<&str> {
    match &expr.kind {
        ExprKind::Literal(Literal { kind: LiteralKind::String(text), .. }) => Some(text),
        _ => None,
    }
}

/// Returns the text of an expression, the names of functions in lower case.
fn text(expr: &Expr) -> String {
    let text = expr.to_string().replace(char::is_control, " ");
    let tokens = tokens(&text);
    let mut small = text.clone();
    for pair in tokens.windows(2) {
        if let [name, next] = pair
            && matches!(name.kind, TokenKind::Identifier | TokenKind::Keyword)
            && (name.span.end, next.span.text(&text)) == (next.span.start, "(")
            && let Some(written) = small.get_mut(name.span.range())
        {
            written.make_ascii_lowercase();
        }
    }
    small
}

//! The names of columns that the query leaves unnamed. In a result, a field keeps its own name: `tags.NM` is
//! `NM`. Everything else keeps DataFusion's name, such as `sum(reads.mapq)`, by which programs know it.
//!
//! Within a query, such a column goes either by DataFusion's name or by its own text, `sum(mapq)`. The
//! planner tries one [`Naming`] after the other.

use std::collections::{HashMap, HashSet};

use datafusion::sql::sqlparser::ast as sql;
use genomdb_grammar::{
    TokenKind,
    ast::{
        Access, Argument, ArgumentValue, Expr, ExprKind, FunctionCall, Literal, LiteralKind, Query,
        QueryBody, Select, SelectItem,
    },
    tokens,
};

use super::{Lower, Result, call::read_of, select::empty_select, value::keeps_case};
use crate::{bind::result_names::ColumnName, functions::takes_condition};

/// The names by which a query refers to columns that have no name of their own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Naming {
    /// Fields by their names, everything else by DataFusion's names.
    Fields,
    /// Columns of inner queries by their plain names.
    Inner,
    /// Columns of the query itself by their plain names as well: in ORDER BY, and next to a star that has the
    /// column.
    All,
    /// All columns by DataFusion's names.
    Engine,
}

impl Naming {
    /// All namings, in the order in which the planner tries them.
    pub(crate) const ALL: [Self; 4] = [Self::Fields, Self::Inner, Self::All, Self::Engine];
}

/// The SELECT whose columns are those of the result.
pub(super) fn first_select(query: &Query) -> Option<&Select> {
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
    /// Returns the names of the result's columns; none if they stay.
    pub(super) fn result_names(&self, query: &Query) -> Vec<ColumnName> {
        let select = first_select(query).filter(|_| query.pipes.is_empty());
        let items = select.map(|select| select.items.as_slice()).unwrap_or_default();
        items
            .iter()
            .map(|item| match item {
                SelectItem::Expr(expr, _) if self.repeated_items.borrow().contains(&expr.at.0) => {
                    ColumnName::OfTables
                }
                SelectItem::Expr(_, Some(alias)) => ColumnName::Named(alias.folded()),
                SelectItem::Expr(expr, None) if is_field(expr) => ColumnName::Named(self.column_name(expr)),
                SelectItem::Expr(..) => ColumnName::Unchanged,
                SelectItem::Star(..) | SelectItem::QualifiedStar(..) => ColumnName::OfTables,
            })
            .collect()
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

    /// The aliases that the items of a SELECT get where the query gives none, or gives one twice.
    pub(super) fn aliases(
        &self,
        select: &Select,
        from: &[sql::TableWithJoins],
    ) -> Result<Vec<Option<String>>> {
        let Some(scope) = self.scope.as_ref().filter(|scope| scope.naming != Naming::Engine) else {
            return Ok(Vec::new());
        };
        let is_result = scope.first.is_some_and(|first| std::ptr::eq(first, select));
        let is_star = |item: &SelectItem| !matches!(item, SelectItem::Expr(..));
        let first_star = select.items.iter().position(is_star);
        let last_star = select.items.iter().rposition(is_star);
        let mut taken = Taken::default();
        if scope.naming == Naming::All && first_star.is_some() {
            let columns = self.columns_of(scope, all_columns(from), select.at.0)?;
            taken.aliases.extend(columns.into_iter().map(|column| column.name));
        }
        let items = select.items.iter().enumerate().map(|(position, item)| {
            let SelectItem::Expr(expr, alias) = item else { return None };
            if scope.naming == Naming::Fields && alias.is_none() && !is_field(expr) {
                return None;
            }
            let name = self.item_name(item)?;
            // The index in the result of an item between two stars is not known.
            let is_between = first_star < Some(position) && Some(position) < last_star;
            let keeps_name = is_result && !is_between && scope.naming != Naming::All;
            match (alias, &expr.kind) {
                (Some(_), _) => taken.alias(&name, false),
                (None, ExprKind::Column(parts)) if keeps_name || parts.len() == 1 => {
                    taken.column(&name, &expr.to_string())
                }
                _ if keeps_name => taken.expression(&expr.to_string()),
                _ => taken.alias(&name, true),
            }
        });
        Ok(items.collect())
    }
}

/// `SELECT * FROM …`
pub(super) fn all_columns(from: &[sql::TableWithJoins]) -> sql::SetExpr {
    let mut select = empty_select();
    select.projection = vec![sql::SelectItem::Wildcard(sql::WildcardAdditionalOptions::default())];
    select.from = from.to_vec();
    sql::SetExpr::Select(Box::new(select))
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

//! Constructors for the parts of sqlparser's syntax tree that the lowering writes itself.

use datafusion::sql::sqlparser::ast::{self as sql, helpers::attached_token::AttachedToken};
use genomdb_grammar::Span;

use super::Lower;

pub(super) fn null() -> sql::Expr {
    sql::Expr::value(sql::Value::Null)
}

pub(super) fn number(digits: impl ToString) -> sql::Expr {
    sql::Expr::value(sql::Value::Number(digits.to_string(), false))
}

pub(super) fn minus_one() -> sql::Expr {
    sql::Expr::UnaryOp { op: sql::UnaryOperator::Minus, expr: Box::new(number(1)) }
}

pub(super) fn nested(expr: sql::Expr) -> sql::Expr {
    sql::Expr::Nested(Box::new(expr))
}

pub(super) fn binary(left: sql::Expr, op: sql::BinaryOperator, right: sql::Expr) -> sql::Expr {
    sql::Expr::BinaryOp { left: Box::new(left), op, right: Box::new(right) }
}

pub(super) fn not_if(negated: bool, expr: sql::Expr) -> sql::Expr {
    if negated {
        sql::Expr::UnaryOp { op: sql::UnaryOperator::Not, expr: Box::new(nested(expr)) }
    } else {
        expr
    }
}

pub(super) fn cast(expr: sql::Expr, data_type: sql::DataType) -> sql::Expr {
    sql::Expr::Cast { kind: sql::CastKind::Cast, expr: Box::new(expr), data_type, format: None }
}

pub(super) const fn array(elem: Vec<sql::Expr>) -> sql::Expr {
    sql::Expr::Array(sql::Array { elem, named: false })
}

pub(super) const fn unnamed(expr: sql::Expr) -> sql::FunctionArg {
    sql::FunctionArg::Unnamed(sql::FunctionArgExpr::Expr(expr))
}

/// Returns a call without clauses.
pub(super) fn plain_call(name: sql::Ident, args: sql::FunctionArguments) -> sql::Function {
    sql::Function {
        name: sql::ObjectName::from(vec![name]),
        uses_odbc_syntax: false,
        parameters: sql::FunctionArguments::None,
        args,
        filter: None,
        null_treatment: None,
        over: None,
        within_group: Vec::new(),
    }
}

/// Returns a table without joins.
pub(super) const fn alone(relation: sql::TableFactor) -> sql::TableWithJoins {
    sql::TableWithJoins { relation, joins: Vec::new() }
}

pub(super) fn table_alias(
    name: sql::Ident,
    columns: impl IntoIterator<Item = sql::Ident>,
) -> sql::TableAlias {
    let columns = columns.into_iter().map(|name| sql::TableAliasColumnDef { name, data_type: None });
    sql::TableAlias { explicit: true, name, columns: columns.collect(), at: None }
}

pub(super) fn with_alias(mut table: sql::TableFactor, name: Option<sql::TableAlias>) -> sql::TableFactor {
    use sql::TableFactor::{Derived, Function, Table};
    if let Table { alias, .. } | Derived { alias, .. } | Function { alias, .. } = &mut table {
        *alias = name;
    }
    table
}

/// Returns a query as a table.
pub(super) fn derived(query: impl IntoQuery, alias: Option<sql::TableAlias>) -> sql::TableFactor {
    sql::TableFactor::Derived { lateral: false, subquery: Box::new(query.into_query()), alias, sample: None }
}

/// `SELECT * FROM …`
pub(super) fn all_columns(from: &[sql::TableWithJoins]) -> sql::Select {
    sql::Select {
        select_token: AttachedToken::empty(),
        optimizer_hints: Vec::new(),
        distinct: None,
        select_modifiers: None,
        top: None,
        top_before_distinct: false,
        projection: vec![sql::SelectItem::Wildcard(sql::WildcardAdditionalOptions::default())],
        exclude: None,
        into: None,
        from: from.to_vec(),
        lateral_views: Vec::new(),
        prewhere: None,
        selection: None,
        connect_by: Vec::new(),
        group_by: sql::GroupByExpr::Expressions(Vec::new(), Vec::new()),
        cluster_by: Vec::new(),
        distribute_by: Vec::new(),
        sort_by: Vec::new(),
        having: None,
        named_window: Vec::new(),
        qualify: None,
        window_before_qualify: false,
        value_table_mode: None,
        flavor: sql::SelectFlavor::Standard,
    }
}

/// As [`all_columns`], for one table.
pub(super) fn all_of(table: sql::TableFactor) -> sql::Select {
    sql::Select { from: vec![alone(table)], ..all_columns(&[]) }
}

/// A query, or the body of one that has no other clauses.
pub(super) trait IntoQuery {
    fn into_query(self) -> sql::Query;
}

impl IntoQuery for sql::Query {
    fn into_query(self) -> Self {
        self
    }
}

impl IntoQuery for sql::Select {
    fn into_query(self) -> sql::Query {
        sql::SetExpr::Select(Box::new(self)).into_query()
    }
}

impl IntoQuery for sql::SetExpr {
    fn into_query(self) -> sql::Query {
        sql::Query {
            with: None,
            body: Box::new(self),
            order_by: None,
            limit_clause: None,
            fetch: None,
            locks: Vec::new(),
            for_clause: None,
            settings: None,
            format_clause: None,
            pipe_operators: Vec::new(),
        }
    }
}

/// The parts that have a span.
impl Lower<'_> {
    /// Returns a call of a function with plain arguments.
    pub(super) fn call(&self, function: &str, arguments: Vec<sql::Expr>, span: Span) -> sql::Expr {
        let args = arguments.into_iter().map(unnamed).collect();
        let list = sql::FunctionArgumentList { duplicate_treatment: None, args, clauses: Vec::new() };
        let name = sql::Ident::with_span(self.span(span), function);
        sql::Expr::Function(plain_call(name, sql::FunctionArguments::List(list)))
    }

    pub(super) fn string(&self, text: &str, span: Span) -> sql::Expr {
        sql::Expr::Value(self.text_value(text, span))
    }

    pub(super) fn column_named(&self, name: &str, span: Span) -> sql::Expr {
        sql::Expr::Identifier(self.made(name, span))
    }

    /// Returns `expr AS "name"`.
    pub(super) fn item(&self, expr: sql::Expr, name: &str, span: Span) -> sql::SelectItem {
        sql::SelectItem::ExprWithAlias { expr, alias: self.made(name, span) }
    }

    /// Returns an alias without names of columns.
    pub(super) fn alias_of(&self, name: &str, span: Span) -> sql::TableAlias {
        table_alias(self.made(name, span), [])
    }
}

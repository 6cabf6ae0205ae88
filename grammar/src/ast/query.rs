//! Queries.

use super::{Argument, DataType, Expr, Ident, Name, Text, Window};
use crate::span::At;

/// A query: `WITH … SELECT … ORDER BY … LIMIT …`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Query {
    /// `WITH RECURSIVE`
    pub recursive: bool,
    /// The common table expressions.
    pub ctes: Vec<Cte>,
    /// The body.
    pub body: QueryBody,
    /// `ORDER BY`
    pub order_by: Option<OrderBy>,
    /// `LIMIT`, `OFFSET`, `FETCH`
    pub limit: Limit,
    /// `|> …`
    pub pipes: Vec<Pipe>,
    /// The span in the text.
    pub at: At,
}

impl Query {
    /// Creates a query that has only a body.
    pub fn of(body: QueryBody, at: At) -> Self {
        let limit = Limit::default();
        Self { recursive: false, ctes: Vec::new(), body, order_by: None, limit, pipes: Vec::new(), at }
    }

    /// Returns the query of all rows and columns of a table.
    pub fn of_table(table: TableFactor) -> Self {
        let at = table.at;
        Self::of(
            QueryBody::Select(Box::new(Select::all_of(
                vec![TableWithJoins { table, joins: Vec::new() }],
                at,
            ))),
            at,
        )
    }

    /// Returns whether the query itself orders its rows.
    pub fn is_ordered(&self) -> bool {
        self.order_by.is_some()
            || self.pipes.iter().any(|pipe| matches!(pipe, Pipe::OrderBy(_)))
            || matches!(&self.body, QueryBody::Nested(inner) if inner.is_ordered())
    }
}

/// A step after a query, which takes the rows of the one before it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Pipe {
    /// `|> WHERE x`
    Where(Expr),
    /// `|> ORDER BY x`
    OrderBy(OrderBy),
    /// `|> LIMIT x OFFSET y`
    Limit(Limit),
    /// `|> SELECT x, y`
    Select(Vec<SelectItem>),
    /// `|> EXTEND x, y`: adds columns.
    Extend(Vec<SelectItem>),
    /// `|> AS t`
    As(Ident),
    /// `|> UNION ALL (SELECT …), (SELECT …)`
    Set(SetOperator, Vec<Query>),
    /// `|> AGGREGATE x GROUP BY y`
    Aggregate(Vec<SelectItem>, Vec<SelectItem>),
    /// `|> JOIN t ON x`
    Join(Join),
}

/// A common table expression.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cte {
    /// Its name.
    pub name: Ident,
    /// The names of its columns.
    pub columns: Vec<Ident>,
    /// `[NOT] MATERIALIZED`
    pub materialized: Option<bool>,
    /// The query.
    pub query: Box<Query>,
}

/// The body of a query.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum QueryBody {
    /// `SELECT …`
    Select(Box<Select>),
    /// `VALUES …`
    Values(Values),
    /// `TABLE t`
    Table(Name),
    /// `(query)`
    Nested(Box<Query>),
    /// `PIVOT …`, `UNPIVOT …` or `SUMMARIZE …`
    Reshape(Box<super::Reshape>),
    /// `a UNION b EXCEPT c`: operators of one precedence, from left to right.
    Set {
        /// The first operand.
        first: Box<QueryBody>,
        /// Each further operand with the operator before it; at least one.
        rest: Vec<(SetOperator, QueryBody)>,
    },
}

/// A set operator with its quantifier.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SetOperator {
    /// The kind.
    pub kind: SetOperatorKind,
    /// `ALL` (false: `DISTINCT`)
    pub all: Option<bool>,
    /// `BY NAME`
    pub by_name: bool,
}

/// The set operators.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SetOperatorKind {
    /// `UNION`
    Union,
    /// `EXCEPT`
    Except,
    /// `MINUS`
    Minus,
    /// `INTERSECT`
    Intersect,
}

/// `VALUES (1, 2), (3, 4)`
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Values {
    /// Written with `ROW`.
    pub row_word: bool,
    /// The rows.
    pub rows: Vec<Vec<Expr>>,
    /// The span in the text.
    pub at: At,
}

/// `SELECT …`
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Select {
    /// `DISTINCT`
    pub distinct: Option<Distinct>,
    /// The select list.
    pub items: Vec<SelectItem>,
    /// `FROM` was written first.
    pub from_first: bool,
    /// The word `SELECT` is there.
    pub select_word: bool,
    /// `FROM`
    pub from: Vec<TableWithJoins>,
    /// `WHERE`
    pub predicate: Option<Expr>,
    /// `GROUP BY`
    pub group_by: Option<GroupBy>,
    /// `HAVING`
    pub having: Option<Expr>,
    /// `WINDOW`
    pub windows: Vec<NamedWindow>,
    /// `QUALIFY`
    pub qualify: Option<Expr>,
    /// `WINDOW` was written before `QUALIFY`.
    pub windows_first: bool,
    /// The span in the text.
    pub at: At,
}

impl Select {
    /// Returns `SELECT items FROM table`.
    pub fn of(items: Vec<SelectItem>, table: Option<TableFactor>, at: At) -> Self {
        let from = table.map(|table| TableWithJoins { table, joins: Vec::new() });
        Self { items, from_first: false, select_word: true, ..Self::all_of(from.into_iter().collect(), at) }
    }

    /// Returns `FROM a, b`, which requests all columns of the tables.
    pub(crate) const fn all_of(from: Vec<TableWithJoins>, at: At) -> Self {
        Self {
            distinct: None,
            items: Vec::new(),
            from_first: true,
            select_word: false,
            from,
            predicate: None,
            group_by: None,
            having: None,
            windows: Vec::new(),
            qualify: None,
            windows_first: false,
            at,
        }
    }
}

/// `DISTINCT`, `DISTINCT ON (…)` or `ALL`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Distinct {
    /// `ALL`
    All,
    /// `DISTINCT`
    Distinct,
    /// `DISTINCT ON (…)`
    On(Vec<Expr>),
}

/// An item of the select list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SelectItem {
    /// An expression, perhaps with a name.
    Expr(Expr, Option<Ident>),
    /// `*`
    Star(StarOptions, At),
    /// `t.*`
    QualifiedStar(Name, StarOptions),
}

/// The options after a star.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StarOptions {
    /// `ILIKE 'pattern'`
    pub ilike: Option<String>,
    /// `EXCLUDE a` or `EXCLUDE (a, b)`: the names, and whether in parentheses.
    pub exclude: Option<(Vec<Ident>, bool)>,
    /// `EXCEPT (a, b)`
    pub except: Option<Vec<Ident>>,
    /// `REPLACE (x AS a)`: with whether `AS` was written.
    pub replace: Option<Vec<(Expr, Ident, bool)>>,
    /// `RENAME a AS b` or `RENAME (a AS b)`: the names, and whether in parentheses.
    pub rename: Option<(Vec<(Ident, Ident)>, bool)>,
}

/// A table with its joins.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TableWithJoins {
    /// The first table.
    pub table: TableFactor,
    /// The joins, from left to right.
    pub joins: Vec<Join>,
}

/// A join.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Join {
    /// The kind.
    pub kind: JoinKind,
    /// The table joined.
    pub table: TableFactor,
    /// The condition.
    pub constraint: JoinConstraint,
    /// The span in the text.
    pub at: At,
}

/// Kinds of join, as written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum JoinKind {
    /// `JOIN`
    Plain,
    /// `INNER JOIN`
    Inner,
    /// `LEFT JOIN`
    Left,
    /// `LEFT OUTER JOIN`
    LeftOuter,
    /// `LEFT SEMI JOIN`
    LeftSemi,
    /// `LEFT ANTI JOIN`
    LeftAnti,
    /// `RIGHT JOIN`
    Right,
    /// `RIGHT OUTER JOIN`
    RightOuter,
    /// `RIGHT SEMI JOIN`
    RightSemi,
    /// `RIGHT ANTI JOIN`
    RightAnti,
    /// `FULL JOIN`, `FULL OUTER JOIN`
    Full,
    /// `CROSS JOIN`
    Cross,
    /// `SEMI JOIN`
    Semi,
    /// `ANTI JOIN`
    Anti,
}

/// The condition of a join.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum JoinConstraint {
    /// No condition.
    None,
    /// `ON x`
    On(Expr),
    /// `USING (a, b)`
    Using(Vec<Name>),
    /// `NATURAL`
    Natural,
}

/// One table of a `FROM`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TableFactor {
    /// `LATERAL`
    pub lateral: bool,
    /// The kind.
    pub kind: TableKind,
    /// `SAMPLES ('a', 'b')`; empty without it.
    pub samples: Vec<Text>,
    /// `AS t (a, b)`
    pub alias: Option<TableAlias>,
    /// `TABLESAMPLE …`
    pub sample: Option<Sample>,
    /// The span in the text.
    pub at: At,
}

impl TableFactor {
    /// Creates a table without an alias or a sample.
    pub const fn of(kind: TableKind, at: At) -> Self {
        Self { lateral: false, kind, samples: Vec::new(), alias: None, sample: None, at }
    }

    /// Reads an argument as a table: a name, a file, a query, or a call of a table function.
    pub fn of_argument(expr: &Expr) -> Option<Self> {
        use super::{
            ExprKind,
            LiteralKind::{DollarString, EscapedString, String, UnicodeString},
        };
        let at = expr.at;
        let kind = match &expr.kind {
            ExprKind::Nested(inner) => return Self::of_argument(inner),
            ExprKind::Column(parts) => TableKind::Table(Name { parts: parts.clone(), at }, false),
            ExprKind::Function(call) => TableKind::Function(call.name.clone(), call.arguments.clone(), false),
            ExprKind::Subquery(query) => TableKind::Query(query.clone()),
            ExprKind::Literal(literal) => match &literal.kind {
                String(text) | EscapedString(text) | UnicodeString(text) | DollarString(_, text) => {
                    TableKind::File(Text { value: text.clone(), at })
                }
                _ => return None,
            },
            _ => return None,
        };
        Some(Self::of(kind, at))
    }

    /// Returns the table under a name, unless it has one.
    #[must_use]
    pub fn or_named(self, name: Ident) -> Self {
        let alias = self.alias.unwrap_or(TableAlias { name, explicit: true, columns: Vec::new() });
        Self { alias: Some(alias), ..self }
    }
}

/// `TABLESAMPLE BERNOULLI (25) REPEATABLE (42)`
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Sample {
    /// `BERNOULLI` or another method, as written.
    pub method: Option<Ident>,
    /// The size of the sample, as written.
    pub size: String,
    /// The size is a number of rows, and not a percentage.
    pub is_rows: bool,
    /// The seed, as written.
    pub seed: Option<String>,
    /// The span in the text.
    pub at: At,
}

/// The kinds of tables in a `FROM`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TableKind {
    /// A table by name; with `WITH ORDINALITY`.
    Table(Name, bool),
    /// A table function; with `WITH ORDINALITY`.
    Function(Name, Vec<Argument>, bool),
    /// `(SELECT …)`
    Query(Box<Query>),
    /// `UNNEST(x)`; with `WITH ORDINALITY`.
    Unnest(Vec<Expr>, bool),
    /// `(a JOIN b)`
    Nested(Box<TableWithJoins>),
    /// `'sample.bam'`, a file that is read directly.
    File(Text),
    /// `reads AS OF VERSION 12`: a table or view as it was.
    AsOf(Name, super::Moment),
    /// `t SAMPLES (SELECT …)`: a table without an alias, and the query of its samples.
    OfSamples(Box<TableFactor>, Box<Query>),
}

/// The name that a table goes by.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TableAlias {
    /// The name.
    pub name: Ident,
    /// `AS` was written.
    pub explicit: bool,
    /// The names of its columns.
    pub columns: Vec<(Ident, Option<DataType>)>,
}

/// `GROUP BY`
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum GroupBy {
    /// `GROUP BY ALL`
    All,
    /// The things grouped by.
    Items(Vec<Grouping>),
}

/// One thing that is grouped by.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Grouping {
    /// An expression.
    Expr(Expr),
    /// `GROUPING SETS (…)`
    Sets(Vec<Grouping>),
    /// `ROLLUP (…)`
    Rollup(Vec<Expr>),
    /// `CUBE (…)`
    Cube(Vec<Expr>),
}

/// `WINDOW w AS (…)`
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NamedWindow {
    /// Its name.
    pub name: Ident,
    /// Its definition.
    pub window: Window,
}

/// `ORDER BY`
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OrderBy {
    /// `ORDER BY ALL`
    All(OrderOptions),
    /// The things ordered by.
    Items(Vec<OrderItem>),
}

/// One thing that is ordered by.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OrderItem {
    /// The expression.
    pub expr: Expr,
    /// Its direction.
    pub options: OrderOptions,
}

/// A direction.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct OrderOptions {
    /// `ASC` (true) or `DESC` (false)
    pub ascending: Option<bool>,
    /// `NULLS FIRST` (true) or `NULLS LAST` (false)
    pub nulls_first: Option<bool>,
}

/// `LIMIT`, `OFFSET` and `FETCH`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Limit {
    /// `LIMIT x`
    pub limit: Option<Expr>,
    /// `LIMIT ALL` (which is no limit)
    pub limit_all: bool,
    /// `LIMIT offset, limit`
    pub comma: bool,
    /// `OFFSET x`
    pub offset: Option<Expr>,
    /// `OFFSET x ROWS` (true) or `ROW` (false)
    pub offset_rows: Option<bool>,
    /// `FETCH FIRST x ROWS`: the number (none: one), `PERCENT`, `WITH TIES`.
    pub fetch: Option<(Option<Expr>, bool, bool)>,
}

//! Statements that change the rows or the columns of a plain table.

use crate::ast::{
    BinaryOperator, CastStyle, ConflictAction, DataType, Expr, ExprKind, Ident, Join, JoinConstraint,
    JoinKind, Literal, LiteralKind, Name, OnConflict, Query, QueryBody, Select, SelectItem, StarOptions,
    TableFactor, TableKind, TableWithJoins, TruthTest,
};
use crate::span::At;

/// `UPDATE`, `DELETE`, or `ALTER TABLE` of a column.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// The table.
    pub table: Name,
    /// The name by which the statement's expressions know it.
    pub alias: Option<Ident>,
    /// The change.
    pub kind: ChangeKind,
    /// `UPDATE … FROM tables`
    pub from: Vec<TableWithJoins>,
    /// `WHERE`
    pub predicate: Option<Expr>,
    /// The span in the text.
    pub at: At,
}

/// The kinds of [`Change`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ChangeKind {
    /// `SET a = 1, b = 2`
    Update(Vec<(Ident, Expr)>),
    /// `DELETE`, `TRUNCATE`
    Delete,
    /// `ADD COLUMN IF NOT EXISTS a INT DEFAULT 0`
    AddColumn {
        /// Whether the column may exist.
        if_not_exists: bool,
        /// Its name.
        column: Ident,
        /// Its type.
        data_type: DataType,
        /// Its value in the rows that the table has.
        default: Option<Expr>,
    },
    /// `DROP COLUMN a`; with `IF EXISTS`.
    DropColumn(Ident, bool),
    /// `RENAME COLUMN a TO b`
    RenameColumn(Ident, Ident),
    /// `ALTER COLUMN a TYPE INT USING length(a)`
    SetType(Ident, DataType, Option<Expr>),
    /// `ALTER COLUMN a SET DEFAULT 1`; `DROP DEFAULT` sets NULL.
    SetDefault(Ident, Expr),
}

impl Change {
    /// Returns the query of all rows of the table, followed by whether the statement chooses each, and by its new
    /// values. These are computed only for the chosen rows.
    /// With `UPDATE … FROM`, a row comes once for each row that it matches.
    pub fn query(&self) -> Query {
        let (at, span) = (self.at, self.at.0);
        let expr = |kind| Expr::new(kind, span);
        let constant = |kind| expr(ExprKind::Literal(Literal { kind, at }));
        let cast = |operand: Expr, data_type: &DataType| {
            let (operand, data_type) = (Box::new(operand), data_type.clone());
            expr(ExprKind::Cast { operand, data_type, style: CastStyle::Cast, format: None })
        };
        let chosen = Ident::quoted("__chosen", span);
        let values = match &self.kind {
            ChangeKind::Update(assignments) => {
                let guarded = |(_, value): &(Ident, Expr)| {
                    let branches = vec![(expr(ExprKind::Column(vec![chosen.clone()])), value.clone())];
                    expr(ExprKind::Case { operand: None, branches, otherwise: None })
                };
                assignments.iter().map(guarded).collect()
            }
            ChangeKind::AddColumn { data_type, default, .. } => {
                vec![cast(default.clone().unwrap_or_else(|| constant(LiteralKind::Null)), data_type)]
            }
            ChangeKind::SetType(column, data_type, using) => {
                let own = || Expr::new(ExprKind::Column(vec![column.clone()]), column.at.0);
                vec![cast(using.clone().unwrap_or_else(own), data_type)]
            }
            ChangeKind::Delete
            | ChangeKind::DropColumn(..)
            | ChangeKind::RenameColumn(..)
            | ChangeKind::SetDefault(..) => Vec::new(),
        };
        let name = self.alias.as_ref().or(self.table.last()).unwrap_or(&chosen);
        let values = values.into_iter().enumerate().map(|(index, value)| {
            SelectItem::Expr(value, Some(Ident::quoted(format!("__value{index}"), span)))
        });
        let query = |select| Query::of(QueryBody::Select(Box::new(select)), at);
        let named = |kind| Some(TableFactor::of(kind, self.table.at).or_named(name.clone()));
        let is_true = |operand| {
            expr(ExprKind::Is { operand: Box::new(operand), negated: false, test: TruthTest::True })
        };
        let (always, table) =
            (constant(LiteralKind::Boolean(true)), named(TableKind::Table(self.table.clone(), false)));
        let predicate = self.predicate.clone().unwrap_or_else(|| always.clone());
        if self.from.is_empty() {
            let all = || SelectItem::Star(StarOptions::default(), at);
            let rows = query(Select::of(
                vec![all(), SelectItem::Expr(is_true(predicate), Some(chosen.clone()))],
                table,
                at,
            ));
            return query(Select::of(
                [all()].into_iter().chain(values).collect(),
                named(TableKind::Query(Box::new(rows))),
                at,
            ));
        }
        let own = SelectItem::QualifiedStar(Name { parts: vec![name.clone()], at }, StarOptions::default());
        let is_chosen = is_true(expr(ExprKind::Column(vec![chosen.clone()])));
        let items = [own, SelectItem::Expr(is_chosen, Some(Ident::quoted("__matched", span)))];
        let mut select = Select::of(items.into_iter().chain(values).collect(), table, at);
        // The one row of this table tells a match from a row of NULL.
        let mark = query(Select::of(vec![SelectItem::Expr(always, Some(chosen.clone()))], None, at));
        let table = joined(
            TableFactor::of(TableKind::Query(Box::new(mark)), at).or_named(chosen.clone()),
            &self.from,
            at,
        );
        let join = Join { kind: JoinKind::Left, table, constraint: JoinConstraint::On(predicate), at };
        select.from.iter_mut().for_each(|own| own.joins.push(join.clone()));
        query(select)
    }
}

impl OnConflict {
    /// Returns the `UPDATE` of the rows of a table that have the `key` of an inserted row. `inserted` is the
    /// table of the inserted rows, and `given` are the columns that `OR REPLACE` sets.
    #[doc(hidden)]
    pub fn to_change(&self, table: &Name, inserted: TableKind, key: &[&str], given: &[&str]) -> Change {
        let (at, excluded) = (self.at, Ident::new("excluded", self.at.0));
        let column = |table: &Ident, name: &str| {
            Expr::new(ExprKind::Column(vec![table.clone(), Ident::quoted(name, at.0)]), at.0)
        };
        let (assignments, condition) = match &self.action {
            ConflictAction::Nothing => (Vec::new(), None),
            ConflictAction::Replace => (
                given.iter().map(|name| (Ident::quoted(*name, at.0), column(&excluded, name))).collect(),
                None,
            ),
            ConflictAction::Update(assignments, condition) => (assignments.clone(), condition.clone()),
        };
        let is_equal = |name: &&str| {
            let first = Box::new(column(table.last().unwrap_or(&excluded), name));
            Expr::new(
                ExprKind::Chain { first, rest: vec![(BinaryOperator::Symbol("="), column(&excluded, name))] },
                at.0,
            )
        };
        let condition = condition.map(|condition| Expr::new(ExprKind::Nested(Box::new(condition)), at.0));
        let predicate = Some(Expr::all(key.iter().map(is_equal).chain(condition)));
        let from =
            TableWithJoins { table: TableFactor::of(inserted, at).or_named(excluded), joins: Vec::new() };
        let kind = ChangeKind::Update(assignments);
        Change { table: table.clone(), alias: None, kind, from: vec![from], predicate, at }
    }
}

/// Returns the cross join of a table with those of a FROM.
fn joined(table: TableFactor, from: &[TableWithJoins], at: At) -> TableFactor {
    let factor = |tables: TableWithJoins| match tables.joins.is_empty() {
        true => tables.table,
        false => TableFactor::of(TableKind::Nested(Box::new(tables)), at),
    };
    let join =
        |tables| Join { kind: JoinKind::Cross, table: factor(tables), constraint: JoinConstraint::None, at };
    factor(TableWithJoins { table, joins: from.iter().cloned().map(join).collect() })
}

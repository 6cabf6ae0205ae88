//! Statements that change the rows or the columns of a plain table.

use super::{
    CastStyle, DataType, Expr, ExprKind, Ident, Literal, LiteralKind, Name, Query, QueryBody, Select,
    SelectItem, StarOptions, TableFactor, TableKind, TruthTest,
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
    /// `WHERE`
    pub predicate: Option<Expr>,
    /// The place in the text.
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
}

impl Change {
    /// Returns the query of all rows of the table, followed by whether the statement chooses each, and by its new
    /// values. These are computed only for the chosen rows.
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
            ChangeKind::Delete | ChangeKind::DropColumn(..) | ChangeKind::RenameColumn(..) => Vec::new(),
        };
        let name = self.alias.as_ref().or(self.table.last()).unwrap_or(&chosen);
        let with = |more: Vec<SelectItem>, kind| {
            let items = std::iter::once(SelectItem::Star(StarOptions::default(), at)).chain(more).collect();
            let table = TableFactor::of(kind, self.table.at).or_named(name.clone());
            Query::of(QueryBody::Select(Box::new(Select::of(items, Some(table), at))), at)
        };
        let operand =
            Box::new(self.predicate.clone().unwrap_or_else(|| constant(LiteralKind::Boolean(true))));
        let is_chosen = expr(ExprKind::Is { operand, negated: false, test: TruthTest::True });
        let rows = with(
            vec![SelectItem::Expr(is_chosen, Some(chosen.clone()))],
            TableKind::Table(self.table.clone(), false),
        );
        let values = values.into_iter().enumerate().map(|(index, value)| {
            SelectItem::Expr(value, Some(Ident::quoted(format!("__value{index}"), span)))
        });
        with(values.collect(), TableKind::Query(Box::new(rows)))
    }
}

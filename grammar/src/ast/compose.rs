//! Constructors for programs that make queries without text. The trees have no spans, and print as valid GQL.

use super::{
    Access, BinaryOperator, Expr, ExprKind, FunctionCall, Ident, Literal, LiteralKind, Name, Quantifier,
    Query, QueryBody, RegionOperator, RegionTarget, Select, SelectItem, TableFactor, TruthTest,
    UnaryOperator,
};
use crate::keyword::is_reserved;
use crate::span::{At, Span};

impl Ident {
    /// Creates a name that means exactly this string; it has quotes if it would be another name without them.
    pub fn exact(name: &str) -> Self {
        let mut characters = name.chars();
        let is_plain = characters.next().is_some_and(|first| first.is_lowercase() || first == '_')
            && characters.all(|next| next == '_' || next.is_numeric() || next.is_lowercase())
            && !is_reserved(name);
        if is_plain { Self::new(name, Span::default()) } else { Self::quoted(name, Span::default()) }
    }
}

impl Name {
    /// Creates a name of parts that mean exactly these strings.
    pub fn exact<'p>(parts: impl IntoIterator<Item = &'p str>) -> Self {
        Self { parts: parts.into_iter().map(Ident::exact).collect(), at: At::default() }
    }
}

impl From<ExprKind> for Expr {
    fn from(kind: ExprKind) -> Self {
        Self { kind, at: At::default() }
    }
}

impl From<LiteralKind> for Expr {
    fn from(kind: LiteralKind) -> Self {
        ExprKind::Literal(Literal { kind, at: At::default() }).into()
    }
}

impl Expr {
    /// Creates a column. Its name has quotes, so that it is neither a keyword nor a function.
    pub fn column(name: &str) -> Self {
        ExprKind::Column(vec![Ident::quoted(name, Span::default())]).into()
    }

    /// Creates a string.
    pub fn string(value: impl Into<String>) -> Self {
        LiteralKind::String(value.into()).into()
    }

    /// Creates a number, from a value that prints as one.
    pub fn number(value: impl std::fmt::Display) -> Self {
        let text = value.to_string();
        match text.strip_prefix('-') {
            Some(digits) => ExprKind::Unary(UnaryOperator::Minus, Box::new(Self::number(digits))).into(),
            None => LiteralKind::Number(text).into(),
        }
    }

    /// Creates a call of a function.
    pub fn call(function: &str, arguments: impl IntoIterator<Item = Self>) -> Self {
        ExprKind::Function(Box::new(FunctionCall::new(Name::exact([function]), arguments))).into()
    }

    /// Creates the condition that a row overlaps one of some regions.
    pub fn in_regions(regions: Vec<Self>) -> Self {
        if regions.is_empty() {
            return LiteralKind::Boolean(false).into();
        }
        let operand = Box::new(ExprKind::Column(vec![Ident::new("interval", Span::default())]).into());
        let (operator, target) = (RegionOperator::Intersects, RegionTarget::List(Quantifier::Any, regions));
        ExprKind::Region { operand, negated: false, operator, distance: None, target }.into()
    }

    /// Joins conditions with AND, in parentheses; TRUE without any.
    pub fn all(conditions: impl IntoIterator<Item = Self>) -> Self {
        Self::joined(BinaryOperator::And, conditions)
    }

    /// Joins conditions with OR, in parentheses; FALSE without any.
    pub fn any(conditions: impl IntoIterator<Item = Self>) -> Self {
        Self::joined(BinaryOperator::Or, conditions)
    }

    fn joined(operator: BinaryOperator, conditions: impl IntoIterator<Item = Self>) -> Self {
        let mut conditions = conditions.into_iter();
        let Some(first) = conditions.next() else {
            return LiteralKind::Boolean(operator == BinaryOperator::And).into();
        };
        let rest = Vec::from_iter(conditions.map(|next| (operator, next)));
        let inner =
            if rest.is_empty() { first } else { ExprKind::Chain { first: Box::new(first), rest }.into() };
        ExprKind::Nested(Box::new(inner)).into()
    }

    /// Returns `self[index]`.
    #[must_use]
    pub fn element(self, index: Self) -> Self {
        let (base, mut steps) = match self.kind {
            ExprKind::Access(base, steps) => (base, steps),
            _ => (Box::new(self), Vec::new()),
        };
        steps.push(Access::Index(index));
        ExprKind::Access(base, steps).into()
    }

    /// Returns `self IS NULL`, or its opposite.
    #[must_use]
    pub fn null_test(self, is_null: bool) -> Self {
        ExprKind::Is { operand: Box::new(self), negated: !is_null, test: TruthTest::Null }.into()
    }
}

impl Query {
    /// Returns `SELECT items FROM table WHERE condition`.
    pub fn select(items: Vec<SelectItem>, table: TableFactor, condition: Option<Expr>) -> Self {
        let select = Select { predicate: condition, ..Select::of(items, Some(table), At::default()) };
        Self::of(QueryBody::Select(Box::new(select)), At::default())
    }

    /// Returns `SELECT * FROM table WHERE condition`.
    pub fn select_all(table: TableFactor, condition: Option<Expr>) -> Self {
        Self::select(vec![SelectItem::Star(Default::default(), At::default())], table, condition)
    }
}

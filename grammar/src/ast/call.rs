//! Function calls and windows.

use super::{Expr, Ident, Name, OrderBy, StarOptions};
use crate::span::At;

/// A function call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FunctionCall {
    /// The function.
    pub name: Name,
    /// `DISTINCT` (true) or `ALL` (false) before the arguments.
    pub distinct: Option<bool>,
    /// The arguments.
    pub arguments: Vec<Argument>,
    /// `ORDER BY` inside the parentheses.
    pub order_by: Option<OrderBy>,
    /// `LIMIT` inside the parentheses.
    pub limit: Option<Box<Expr>>,
    /// `IGNORE NULLS` inside the parentheses.
    pub inner_null_treatment: Option<NullTreatment>,
    /// `WITHIN GROUP (ORDER BY …)`
    pub within_group: Option<OrderBy>,
    /// `FILTER (WHERE …)`
    pub filter: Option<Box<Expr>>,
    /// `IGNORE NULLS` after the parentheses.
    pub null_treatment: Option<NullTreatment>,
    /// `OVER …`
    pub over: Option<Window>,
}

impl FunctionCall {
    /// Creates a plain call with these arguments.
    pub fn new(name: Name, arguments: impl IntoIterator<Item = Expr>) -> Self {
        let argument = |expr: Expr| Argument { name: None, at: expr.at, value: ArgumentValue::Expr(expr) };
        Self {
            name,
            distinct: None,
            arguments: arguments.into_iter().map(argument).collect(),
            order_by: None,
            limit: None,
            inner_null_treatment: None,
            within_group: None,
            filter: None,
            null_treatment: None,
            over: None,
        }
    }
}

/// An argument of a call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Argument {
    /// `name =>`, with the arrow as written.
    pub name: Option<(Ident, &'static str)>,
    /// The value.
    pub value: ArgumentValue,
    /// The span in the text.
    pub at: At,
}

/// The value of an argument.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ArgumentValue {
    /// An expression.
    Expr(Expr),
    /// `*`
    Star,
    /// `t.*`
    QualifiedStar(Name),
    /// `* EXCLUDE (a)`, as `COLUMNS` takes it.
    StarWith(Box<StarOptions>),
}

/// The treatment of NULL by a window function.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NullTreatment {
    /// `IGNORE NULLS`
    Ignore,
    /// `RESPECT NULLS`
    Respect,
}

/// The window after `OVER`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Window {
    /// A window defined in the `WINDOW` clause.
    Named(Ident),
    /// A window defined here.
    Spec(Box<WindowSpec>),
}

/// The definition of a window.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WindowSpec {
    /// The window that this one extends.
    pub base: Option<Ident>,
    /// `PARTITION BY`
    pub partition_by: Vec<Expr>,
    /// `ORDER BY`
    pub order_by: Option<OrderBy>,
    /// `ROWS …`
    pub frame: Option<WindowFrame>,
}

/// The frame of a window.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WindowFrame {
    /// The unit in which the bounds count.
    pub unit: FrameUnit,
    /// The first bound.
    pub start: FrameBound,
    /// The last bound, if written with `BETWEEN`.
    pub end: Option<FrameBound>,
}

/// The units of a frame.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FrameUnit {
    /// `ROWS`
    Rows,
    /// `RANGE`
    Range,
    /// `GROUPS`
    Groups,
}

/// A bound of a frame.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FrameBound {
    /// `CURRENT ROW`
    CurrentRow,
    /// `n PRECEDING`, or `UNBOUNDED PRECEDING`
    Preceding(Option<Box<Expr>>),
    /// `n FOLLOWING`, or `UNBOUNDED FOLLOWING`
    Following(Option<Box<Expr>>),
}

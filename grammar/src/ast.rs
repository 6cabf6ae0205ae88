//! The syntax tree of a statement, with the span of every part in the text.
//!
//! Trees are compared without their spans ([`At`] is equal to every other). [`std::fmt::Display`] gives
//! a text that parses to the same tree.
//!
//! A tree is never deeper than [`crate::Limits::depth_max`] levels, so that walking or dropping one by
//! recursion is safe: chains of operators of one precedence are flat ([`ExprKind::Chain`]).

mod access;
mod call;
mod compose;
mod conflict;
mod data_type;
mod expression;
mod maintain;
mod query;
mod reshape;
mod statement;
mod transaction;

pub use access::{Expiry, Grant, Grantee, Privilege, Property, Securable, Subject};
pub use call::{
    Argument, ArgumentValue, FrameBound, FrameUnit, FunctionCall, NullTreatment, Window, WindowFrame,
    WindowSpec,
};
pub use conflict::{ConflictAction, OnConflict};
pub use data_type::{DataType, DataTypeKind, StructField, StructStyle, TimeZone};
pub use expression::{
    Access, BinaryOperator, CastStyle, Expr, ExprKind, LikeKind, Literal, LiteralKind, Quantifier,
    RegionOperator, RegionTarget, TrimSide, TruthTest, UnaryOperator,
};
pub use maintain::{CreateIndex, Moment, TableOrSource};
pub use query::{
    Cte, Distinct, GroupBy, Grouping, Join, JoinConstraint, JoinKind, Limit, NamedWindow, OrderBy, OrderItem,
    OrderOptions, Pipe, Query, QueryBody, Sample, Select, SelectItem, SetOperator, SetOperatorKind,
    StarOptions, TableAlias, TableFactor, TableKind, TableWithJoins, Values,
};
pub use reshape::{Reshape, ReshapeKind};
pub use statement::{
    ColumnDefinition, Copy, CopySource, CopyTarget, Describe, DescribeTarget, Drop, DropKind, Insert, Key,
    Kill, Macro, MacroBody, OptionEntry, OptionValue, OptionValueKind, Reset, SetVariable, Setting, Show,
    ShowObject, ShowWhat, Text,
};
pub use transaction::TransactionControl;

#[expect(deprecated)]
pub use crate::compat::{
    AccessControl, Change, ChangeKind, Clauses, Create, CreateKind, Explain, Extension, Maintain,
    MaintainKind, Statement, TableDefinition,
};
use crate::span::{At, Span};

/// A name as it was written.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Ident {
    /// The name, without quotes, in its own case.
    pub value: String,
    /// The quote that was written around it, if any: only an unquoted name is folded to lower case.
    pub quote: Option<char>,
    /// The span in the text.
    pub at: At,
}

impl Ident {
    /// Creates an unquoted name.
    pub fn new(value: impl Into<String>, span: Span) -> Ident {
        Ident { value: value.into(), quote: None, at: At(span) }
    }

    /// Creates a name that keeps its case.
    pub fn quoted(value: impl Into<String>, span: Span) -> Ident {
        Ident { quote: Some('"'), ..Ident::new(value, span) }
    }

    /// Returns the name as the catalog knows it: folded to lower case unless it was quoted.
    pub fn folded(&self) -> String {
        if self.quote.is_some() { self.value.clone() } else { self.value.to_lowercase() }
    }

    /// Returns whether this is the unquoted word, in any case.
    pub fn is(&self, word: &str) -> bool {
        self.quote.is_none() && self.value.eq_ignore_ascii_case(word)
    }
}

/// A name of one or more parts: `reads`, `main.reads`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Name {
    /// The parts; at least one.
    pub parts: Vec<Ident>,
    /// The span in the text.
    pub at: At,
}

impl Name {
    /// Returns the parts as the catalog knows them.
    pub fn folded(&self) -> Vec<String> {
        self.parts.iter().map(Ident::folded).collect()
    }

    /// Returns the last part.
    pub fn last(&self) -> Option<&Ident> {
        self.parts.last()
    }
}

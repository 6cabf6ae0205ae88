//! Builds our syntax tree from pest's parse tree.

mod access;
mod call;
mod change;
mod create;
mod data_type;
mod expression;
mod literal;
mod macros;
mod maintain;
mod operators;
mod pipe;
mod query;
mod region;
mod reshape;
mod select;
mod statement;
mod table;

use std::cell::Cell;

use pest::Parser;
use pest::iterators::Pairs;

pub(crate) use self::macros::{Definition, definition};
use crate::ast::{Expr, Ident, Name};
use crate::error::{ParseError, ParseErrorKind};
use crate::limits::Limits;
use crate::parser::{GqlParser, Node, Rule};
use crate::span::{At, Span};
use crate::statement::Statement;

type Result<T> = std::result::Result<T, ParseError>;

/// Parses the statement at `span` of `text`.
pub(crate) fn statement(text: &str, span: Span, limits: &Limits) -> Result<Statement> {
    if span.range().len() > limits.text_bytes_max {
        let kind = ParseErrorKind::TooLong { bytes: span.range().len(), bytes_max: limits.text_bytes_max };
        return Err(ParseError::new(kind, text, Span::new(span.range().start, span.range().start)));
    }
    let (build, root) = run(Rule::statement_text, text, span, limits)?;
    match root.into_inner().next() {
        Some(node) => build.statement(node),
        None => Err(ParseError::new(ParseErrorKind::Empty, text, span)),
    }
}

/// Parses the default of a column; all its parts get the span of its use.
pub(crate) fn default(text: &str, used: Span) -> Result<Expr> {
    let (build, root) = run(Rule::expression_text, text, Span::new(0, text.len()), &Limits::default())?;
    let is_refused = |kid: &Node<'_>| matches!(kid.as_rule(), Rule::query | Rule::placeholder);
    if let Some(kid) = root.clone().into_inner().flatten().find(is_refused) {
        return build.invalid(build.span(&kid), "a default has no query and no parameter");
    }
    Build { call_of_macro: Some(used), ..build }.only_expr(root)
}

/// Parses a text that is one expression.
pub(crate) fn expression(text: &str, limits: &Limits) -> Result<Expr> {
    let (build, root) = run(Rule::expression_text, text, Span::new(0, text.len()), limits)?;
    match root.into_inner().next() {
        Some(node) => build.expr(node),
        None => Err(ParseError::new(ParseErrorKind::Empty, text, Span::new(0, 0))),
    }
}

fn run<'t>(rule: Rule, text: &'t str, span: Span, limits: &Limits) -> Result<(Build<'t>, Node<'t>)> {
    Limits::guard_pest();
    let source = span.text(text);
    let mut pairs = GqlParser::parse(rule, source)
        .map_err(|error| ParseError::from_pest(&error, text, span, limits.depth_max))?;
    let build = Build {
        text,
        question_marks: question_marks(source, &pairs),
        base: span.range().start,
        limits: limits.clone(),
        height: Cell::new(0),
        depth: Cell::new(0),
        call_of_macro: None,
    };
    match pairs.next() {
        Some(root) => Ok((build, root)),
        None => Err(ParseError::new(ParseErrorKind::Empty, text, span)),
    }
}

/// Returns the offsets of each `?` in a text, in order: the first is `$1`, the second `$2`.
fn question_marks(source: &str, pairs: &Pairs<'_, Rule>) -> Vec<usize> {
    if !source.contains('?') {
        return Vec::new();
    }
    let placeholders = pairs.clone().flatten().filter(|pair| pair.as_rule() == Rule::placeholder);
    let mut offsets: Vec<_> =
        placeholders.filter(|pair| pair.as_str() == "?").map(|pair| pair.as_span().start()).collect();
    offsets.sort_unstable();
    offsets.dedup();
    offsets
}

/// The state of building a tree.
struct Build<'t> {
    text: &'t str,
    /// The offsets of each `?` in pest's text.
    question_marks: Vec<usize>,
    /// The offset of pest's text in `text`.
    base: usize,
    limits: Limits,
    /// The height of the tallest tree built so far in the innermost `nest`.
    height: Cell<usize>,
    /// The number of open `nest`s; the bound on them also limits the recursion of the builder.
    depth: Cell<usize>,
    /// The span of all parts, if they are those of a macro's body.
    call_of_macro: Option<Span>,
}

impl Build<'_> {
    fn span(&self, node: &Node<'_>) -> Span {
        if let Some(call) = self.call_of_macro {
            return call;
        }
        let span = node.as_span();
        // A rule that ends in an optional part also matches the whitespace before it.
        let start = self.base + span.start();
        Span::new(start, start + span.as_str().trim_ascii_end().len())
    }

    fn at(&self, node: &Node<'_>) -> At {
        At(self.span(node))
    }

    fn invalid<T>(&self, span: Span, message: impl Into<String>) -> Result<T> {
        Err(ParseError::new(ParseErrorKind::Invalid(message.into()), self.text, span))
    }

    /// Reports that the grammar and the builder disagree, which is a mistake of ours.
    fn confused<T>(&self, node: &Node<'_>) -> Result<T> {
        self.invalid(self.span(node), format!("cannot read this ({:?})", node.as_rule()))
    }

    fn missing(&self, span: Span, what: &str) -> ParseError {
        ParseError::new(ParseErrorKind::Invalid(format!("{what} is missing")), self.text, span)
    }

    /// Builds one level of the tree; fails if the recursion or the built tree is too deep.
    fn nest<T>(&self, span: Span, build: impl FnOnce() -> Result<T>) -> Result<T> {
        let depth = self.depth.get() + 1;
        if depth > self.limits.depth_max {
            return self.too_deep(span);
        }
        self.depth.set(depth);
        let outside = self.height.replace(0);
        let built = build();
        self.depth.set(depth - 1);
        let built = built?;
        self.grow(span)?;
        self.height.set(self.height.get().max(outside));
        Ok(built)
    }

    /// Counts one more level above the tree that the innermost `nest` has built.
    fn grow(&self, span: Span) -> Result<()> {
        let height = self.height.get() + 1;
        self.height.set(height);
        if height > self.limits.depth_max { self.too_deep(span) } else { Ok(()) }
    }

    fn too_deep<T>(&self, span: Span) -> Result<T> {
        let kind = ParseErrorKind::TooDeep { depth_max: self.limits.depth_max };
        Err(ParseError::new(kind, self.text, span))
    }

    fn check_chain(&self, what: &'static str, length: usize, span: Span) -> Result<()> {
        self.check_count(what, length, self.limits.chain_max, span)
    }

    fn check_count(&self, what: &'static str, length: usize, length_max: usize, span: Span) -> Result<()> {
        if length <= length_max {
            return Ok(());
        }
        let kind = ParseErrorKind::TooManyInChain { what, length, length_max };
        Err(ParseError::new(kind, self.text, span))
    }

    /// Builds a name from a word or a quoted name.
    fn ident(&self, node: &Node<'_>) -> Ident {
        let text = node.as_str();
        let at = self.at(node);
        let quote =
            text.chars().next().filter(|&c| node.as_rule() != Rule::word && matches!(c, '"' | '`' | '\''));
        let value = match quote {
            Some(quote) => literal::unquote(text, quote),
            None => text.to_owned(),
        };
        Ident { value, quote, at }
    }

    /// Builds the first name among the children.
    fn first_ident(&self, node: &Node<'_>) -> Result<Ident> {
        match node.clone().into_inner().find(|kid| matches!(kid.as_rule(), Rule::word | Rule::quoted)) {
            Some(kid) => Ok(self.ident(&kid)),
            None => self.confused(node),
        }
    }

    fn idents(&self, node: Node<'_>) -> Vec<Ident> {
        let names = node.into_inner().filter(|kid| matches!(kid.as_rule(), Rule::word | Rule::quoted));
        names.map(|kid| self.ident(&kid)).collect()
    }

    /// Builds a dotted name.
    fn name(&self, node: Node<'_>) -> Name {
        let at = self.at(&node);
        Name { parts: self.idents(node), at }
    }

    /// Builds all children that are expressions.
    fn exprs(&self, node: Node<'_>) -> Result<Vec<Expr>> {
        node.into_inner().filter(|kid| kid.as_rule() == Rule::expr).map(|kid| self.expr(kid)).collect()
    }

    /// Builds the only child that is an expression.
    fn only_expr(&self, node: Node<'_>) -> Result<Expr> {
        let span = self.span(&node);
        match node.into_inner().find(|kid| kid.as_rule() == Rule::expr) {
            Some(kid) => self.expr(kid),
            None => Err(self.missing(span, "an expression")),
        }
    }
}

/// Returns whether one of the children has this rule.
fn has(kids: &Pairs<'_, Rule>, rule: Rule) -> bool {
    kids.clone().any(|kid| kid.as_rule() == rule)
}

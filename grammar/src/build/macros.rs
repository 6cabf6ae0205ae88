//! Macros: a query is built again, and each call becomes the body of its macro with the arguments in place.
//!
//! Arguments keep their spans; all parts of a body have the span of the call.

use std::cell::{Cell, RefCell};

use super::{Build, Result, run};
use crate::ast::{
    Access, Argument, ArgumentValue, BinaryOperator, Create, CreateKind, Expr, ExprKind, FunctionCall, Ident,
    Macro, MacroBody, Name, Query, Statement, TableDefinition, TableFactor, TableKind,
};
use crate::limits::Limits;
use crate::parser::{Node, Rule};
use crate::span::Span;
use crate::token::{TokenKind, tokens};

/// The most levels of macros that call macros.
const LEVELS_MAX: usize = 16;

/// Columns with fields: `tags.NM` names no table.
const WITH_FIELDS: [&str; 5] = ["tags", "info", "format", "genotypes", "attributes"];

/// Returns the statement `CREATE MACRO …` of a name.
type Find<'f> = &'f dyn Fn(&Name) -> Option<String>;

/// The state of a builder that replaces macros.
#[derive(Clone, Copy)]
pub(super) struct Expansion<'e> {
    shared: &'e Shared<'e>,
    /// The call whose body is built.
    frame: Option<&'e Frame>,
}

/// The state of a whole query.
struct Shared<'s> {
    find: Find<'s>,
    /// The bytes of text that the calls so far stand for.
    bytes: Cell<usize>,
    /// The first name of each column so far, and whether it is that of a table.
    columns: RefCell<Vec<(String, bool)>>,
}

/// One call of a macro.
struct Frame {
    name: Name,
    span: Span,
    level: usize,
    values: Vec<(String, Value)>,
    /// The names in the body, which may be those of its tables.
    words: Vec<String>,
    /// Whether the columns in the arguments are meant to be those of the body's tables.
    is_open: bool,
    /// The number of the body's queries, and the parameters of its lambdas, around the part that is built.
    queries: Cell<usize>,
    lambdas: RefCell<Vec<String>>,
}

/// An argument, with what each use adds to the query.
struct Value {
    argument: Argument,
    height: usize,
    bytes: usize,
    columns: Vec<(String, bool)>,
}

/// Returns a query without calls of macros; `None` if it has none.
pub(crate) fn expand(query: &Query, text: &str, find: Find<'_>) -> Result<Option<Query>> {
    if !calls_macro(query.at.0.text(text), find) {
        return Ok(None);
    }
    let shared = Shared { find, bytes: Cell::new(0), columns: RefCell::default() };
    // Outside of FROM, the text of a query may be that of its relation.
    let parse = |rule| run(rule, text, query.at.0, &Limits::default());
    let (build, root) = parse(Rule::statement_text).or_else(|_| parse(Rule::relation))?;
    let build = Build { expansion: Some(Expansion { shared: &shared, frame: None }), ..build };
    if root.as_rule() == Rule::relation {
        return Ok(Some(Query::of_table(build.table_factor(root)?)));
    }
    Ok(match root.into_inner().next().map(|node| build.statement(node)).transpose()? {
        Some(Statement::Change(change)) => Some(change.query()),
        Some(
            Statement::Query(query)
            | Statement::Create(Create { kind: CreateKind::Table(TableDefinition::Query(query)), .. }),
        ) => Some(*query),
        _ => None,
    })
}

/// A quick test, which spares most queries a second parse.
fn calls_macro(text: &str, find: Find<'_>) -> bool {
    let (mut parts, mut is_dotted) = (Vec::new(), false);
    tokens(text).into_iter().filter(|token| token.kind != TokenKind::Comment).any(|token| {
        let (word, follows_dot) = (token.span.text(text), std::mem::take(&mut is_dotted));
        match token.kind {
            TokenKind::Identifier | TokenKind::Keyword | TokenKind::QuotedIdentifier => {
                parts.truncate(if follows_dot { parts.len() } else { 0 });
                parts.push(match word.chars().next() {
                    Some(quote @ ('"' | '`')) => {
                        Ident::quoted(super::literal::unquote(word, quote), token.span)
                    }
                    _ => Ident::new(word, token.span),
                });
            }
            _ if word == "." => is_dotted = true,
            _ => {
                let name = Name { parts: std::mem::take(&mut parts), at: token.span.into() };
                return word == "(" && !name.parts.is_empty() && find(&name).is_some();
            }
        }
        false
    })
}

impl<'t> Build<'t> {
    fn macro_call(&self) -> Option<&'t Frame> {
        self.expansion?.frame
    }

    /// Returns the span of the call whose body is built.
    pub(super) fn call_of_macro(&self) -> Option<Span> {
        self.macro_call().map(|frame| frame.span)
    }

    pub(super) fn find_macro(&self, name: &Name) -> Option<String> {
        (self.expansion?.shared.find)(name)
    }

    fn with<'w>(&self, expansion: Option<Expansion<'w>>) -> Build<'w>
    where
        't: 'w,
    {
        let (limits, height, depth) = (self.limits.clone(), Cell::new(0), self.depth.clone());
        Build { text: self.text, questions: Vec::new(), base: self.base, limits, height, depth, expansion }
    }

    /// Returns a builder for names that a query defines, and that no argument replaces.
    pub(super) fn without_macros(&self) -> Self {
        self.with(None)
    }

    /// Builds the rule `create_macro`.
    pub(super) fn definition_of_macro(&self, node: Node<'_>) -> Result<Macro> {
        if let Some(kid) = node.clone().into_inner().flatten().find(|kid| kid.as_rule() == Rule::placeholder)
        {
            return self.invalid(self.span(&kid), "a macro has no placeholders; give it a parameter");
        }
        let (mut parameters, mut body) = (Vec::<(Ident, _)>::new(), None);
        for kid in node.clone().into_inner() {
            match kid.as_rule() {
                Rule::parameter => {
                    let name = self.first_ident(&kid)?;
                    if parameters.iter().any(|(other, _)| other.folded() == name.folded()) {
                        return self.invalid(name.at.0, format!("two parameters are named `{name}`"));
                    }
                    parameters.push((name, self.exprs(kid)?.pop()));
                }
                Rule::expr => body = Some(MacroBody::Value(self.expr(kid)?)),
                Rule::query => body = Some(MacroBody::Table(Box::new(self.query(kid)?))),
                _ => {}
            }
        }
        Ok(Macro { parameters, body: body.ok_or_else(|| self.missing(self.span(&node), "a body"))? })
    }

    /// Builds an item of a select list. One with a macro gets its text as its name.
    pub(super) fn named_as_written(&self, node: Node<'_>) -> Result<(Expr, Option<Ident>)> {
        let Some(Expansion { shared, .. }) = self.expansion else { return Ok((self.expr(node)?, None)) };
        let (text, span) = (node.as_str().trim_end(), self.span(&node));
        let is_named = calls_macro(text, shared.find)
            && !calls_macro(text, &|name| (name.folded() == ["columns"]).then(String::new));
        Ok((self.expr(node)?, is_named.then(|| Ident::quoted(text.replace(char::is_control, " "), span))))
    }

    pub(super) fn within_query<T>(&self, build: impl FnOnce() -> T) -> T {
        let Some(Frame { queries, .. }) = self.macro_call() else { return build() };
        queries.set(queries.get() + 1);
        let built = build();
        queries.set(queries.get() - 1);
        built
    }

    /// Builds a lambda, whose parameters hide those of the macro.
    pub(super) fn lambda(
        &self,
        (parameters, parenthesised): (Vec<Ident>, bool),
        span: Span,
        body: impl FnOnce() -> Result<Expr>,
    ) -> Result<Expr> {
        let outside = self.macro_call().map(|frame| (frame, frame.lambdas.borrow().len()));
        outside
            .iter()
            .for_each(|(frame, _)| frame.lambdas.borrow_mut().extend(parameters.iter().map(Ident::folded)));
        let body = Box::new(body()?);
        outside.iter().for_each(|(frame, length)| frame.lambdas.borrow_mut().truncate(*length));
        Ok(Expr::new(ExprKind::Lambda { parameters, parenthesised, body }, span))
    }

    /// Builds a column, or the argument that a parameter stands for.
    pub(super) fn column(&self, parts: Vec<Ident>, span: Span) -> Result<Expr> {
        let (Some(Expansion { shared, .. }), [first, rest @ ..]) = (self.expansion, parts.as_slice()) else {
            return Ok(Expr::new(ExprKind::Column(parts), span));
        };
        let name = first.folded();
        let Some((frame, value, expr)) = self.value_of(&name)? else {
            let is_table = !rest.is_empty() && !WITH_FIELDS.contains(&name.as_str());
            shared.columns.borrow_mut().push((name, is_table));
            return Ok(Expr::new(ExprKind::Column(parts), span));
        };
        let kind = match &expr.kind {
            _ if rest.is_empty() => None,
            ExprKind::Column(own) => Some(ExprKind::Column([own, rest].concat())),
            // A file, a query or a table function in FROM has the name of its parameter.
            ExprKind::Function(_) if frame.is_open => return Ok(Expr::new(ExprKind::Column(parts), span)),
            ExprKind::Literal(_) | ExprKind::Subquery(_) => {
                return Ok(Expr::new(ExprKind::Column(parts), span));
            }
            _ => Some(ExprKind::Access(
                Box::new(expr.clone()),
                rest.iter().cloned().map(Access::Field).collect(),
            )),
        };
        let names_table = matches!(kind, Some(ExprKind::Column(_)));
        for (column, is_table) in &value.columns {
            let is_hidden = match *is_table || names_table && !WITH_FIELDS.contains(&column.as_str()) {
                true => frame.words.contains(column),
                false => true,
            };
            if frame.lambdas.borrow().contains(column)
                || is_hidden && frame.queries.get() > 0 && !frame.is_open
            {
                let message = format!(
                    "`{column}` may mean something else within `{}`; give its table an alias that the macro does not use, and qualify the column",
                    frame.name
                );
                return self.invalid(value.argument.at.0, message);
            }
        }
        shared.columns.borrow_mut().extend(value.columns.iter().cloned());
        Ok(kind.map_or_else(|| expr.clone(), |kind| Expr::new(kind, span)))
    }

    /// Returns the argument of a parameter, and counts its use.
    fn value_of(&self, name: &String) -> Result<Option<(&'t Frame, &'t Value, &'t Expr)>> {
        let Some(frame) = self.macro_call().filter(|frame| !frame.lambdas.borrow().contains(name)) else {
            return Ok(None);
        };
        let Some((_, value)) = frame.values.iter().find(|(parameter, _)| parameter == name) else {
            return Ok(None);
        };
        let ArgumentValue::Expr(expr) = &value.argument.value else {
            return self.invalid(value.argument.at.0, format!("`{}` does not take a star", frame.name));
        };
        self.count(value.bytes, frame.span)?;
        self.height.set(self.height.get().max(value.height));
        Ok(Some((frame, value, expr)))
    }

    fn count(&self, more: usize, span: Span) -> Result<()> {
        let Some(Expansion { shared: Shared { bytes, .. }, .. }) = self.expansion else { return Ok(()) };
        bytes.set(bytes.get() + more);
        match self.limits.text_bytes_max {
            most if bytes.get() > most => {
                self.invalid(span, format!("the macros expand to more than {most} bytes"))
            }
            _ => Ok(()),
        }
    }

    /// Builds an argument of a macro, and measures it.
    fn value(&self, node: Node<'_>, build: impl FnOnce(Node<'_>) -> Result<Argument>) -> Result<Value> {
        let Some(Expansion { shared, .. }) = self.expansion else { return self.confused(&node) };
        let (bytes, columns, outside) =
            (shared.bytes.get(), shared.columns.borrow().len(), self.height.replace(0));
        let (own, argument) = (node.as_str().len(), build(node)?);
        let mut columns = shared.columns.borrow_mut().split_off(columns);
        columns.sort_unstable();
        columns.dedup();
        Ok(Value {
            argument,
            height: self.height.replace(outside),
            bytes: own + shared.bytes.get() - bytes,
            columns,
        })
    }

    /// Builds a call in an expression. A table macro is a subquery there, as an argument of a table function is.
    pub(super) fn expanded_call(
        &self,
        name: Name,
        (node, span): (Node<'_>, Span),
        definition: &str,
    ) -> Result<Expr> {
        let mut values = Vec::new();
        let call = self.call(name, node, |kid| {
            let at = self.at(&kid);
            values.push(self.value(kid, |kid| self.argument(kid))?);
            Ok(Argument { name: None, value: ArgumentValue::Star, at })
        })?;
        let mut body = match self.body_of(definition, (&call.name, span), values, false)? {
            MacroBody::Value(value) => value,
            MacroBody::Table(query) => Expr::new(ExprKind::Subquery(query), span),
        };
        let FunctionCall { name, distinct, order_by, filter, over, .. } = call;
        let has_others = call.limit.is_some() || call.within_group.is_some();
        let has_others = has_others || call.inner_null_treatment.or(call.null_treatment).is_some();
        match &mut body.kind {
            _ if !has_others
                && distinct.is_none()
                && order_by.is_none()
                && filter.is_none()
                && over.is_none() => {}
            ExprKind::Function(own)
                if !has_others && own.over.is_none() && (own.order_by.is_none() || order_by.is_none()) =>
            {
                (own.distinct, own.order_by, own.over) =
                    (distinct.or(own.distinct), order_by.or(own.order_by.take()), over);
                own.filter = own.filter.take().into_iter().chain(filter).reduce(|first, second| {
                    Box::new(Expr::new(
                        ExprKind::Chain { first, rest: vec![(BinaryOperator::And, *second)] },
                        span,
                    ))
                });
            }
            _ => return self.invalid(span, format!("`{name}` is a macro that takes only its arguments")),
        }
        Ok(body)
    }

    /// Builds the rule `table_name` if it is a call of a macro or a parameter; also returns the name of its columns.
    pub(super) fn expanded_table(
        &self,
        node: &Node<'_>,
        is_lateral: bool,
    ) -> Result<Option<(TableKind, Option<Ident>)>> {
        let (span, mut kids) = (self.span(node), node.clone().into_inner());
        let Some(name) = self.expansion.and_then(|_| kids.next()).map(|name| self.name(name)) else {
            return Ok(None);
        };
        match (kids.next(), name.parts.as_slice()) {
            (None, [only]) if let Some((_, value, expr)) = self.value_of(&only.folded())? => {
                let Some(TableFactor { kind, .. }) = TableFactor::of_argument(expr) else {
                    return self.invalid(
                        value.argument.at.0,
                        format!("`{only}` must be a table, a file or a query"),
                    );
                };
                let alias = (!matches!(kind, TableKind::Table(..))).then(|| only.clone());
                Ok(Some((kind, alias)))
            }
            (Some(arguments), _)
                if arguments.as_rule() == Rule::table_arguments
                    && kids.next().is_none()
                    && let Some(definition) = self.find_macro(&name) =>
            {
                let values = arguments.into_inner().map(|kid| self.value(kid, |kid| self.argument(kid)));
                match self.body_of(&definition, (&name, span), values.collect::<Result<_>>()?, is_lateral)? {
                    MacroBody::Table(query) => Ok(Some((TableKind::Query(query), name.last().cloned()))),
                    MacroBody::Value(_) => self.invalid(span, format!("`{name}` gives a value, not a table")),
                }
            }
            _ => Ok(None),
        }
    }

    /// Builds the body of a macro for one call.
    fn body_of(
        &self,
        definition: &str,
        (name, span): (&Name, Span),
        given: Vec<Value>,
        is_lateral: bool,
    ) -> Result<MacroBody> {
        let (level, damaged) =
            (self.macro_call().map_or(1, |frame| frame.level + 1), || self.missing(span, "the macro"));
        if level > LEVELS_MAX {
            let message = format!("macros are nested more than {LEVELS_MAX} deep; `{name}` may call itself");
            return self.invalid(span, message);
        }
        self.count(definition.len(), span)?;
        let whole = Span::new(0, definition.len());
        let (_, root) = run(Rule::statement_text, definition, whole, &self.limits).map_err(|_| damaged())?;
        let node = root
            .into_inner()
            .flatten()
            .find(|kid| kid.as_rule() == Rule::create_macro)
            .ok_or_else(damaged)?;
        let body = node.clone().into_inner().next_back().ok_or_else(damaged)?;
        let names = body
            .clone()
            .into_inner()
            .flatten()
            .filter(|kid| matches!(kid.as_rule(), Rule::word | Rule::quoted));
        let mut frame = Frame {
            name: name.clone(),
            span,
            level,
            values: Vec::new(),
            words: names.map(|kid| self.ident(&kid).folded()).collect(),
            is_open: body.as_rule() == Rule::query && !is_lateral,
            queries: Cell::new(0),
            lambdas: RefCell::default(),
        };
        let shared = self.expansion.ok_or_else(damaged)?.shared;
        let parameters = node.into_inner().filter(|kid| kid.as_rule() == Rule::parameter);
        frame.values =
            self.with(Some(Expansion { shared, frame: Some(&frame) })).bind(parameters.collect(), given)?;
        let inner = self.with(Some(Expansion { shared, frame: Some(&frame) }));
        let built = match body.as_rule() {
            Rule::query => MacroBody::Table(Box::new(inner.query(body)?)),
            _ => MacroBody::Value(inner.expr(body)?),
        };
        self.height.set(self.height.get().max(inner.height.get()));
        Ok(built)
    }

    /// Gives each parameter its argument, or its default.
    fn bind(&self, parameters: Vec<Node<'_>>, given: Vec<Value>) -> Result<Vec<(String, Value)>> {
        let Some(Frame { name, span, .. }) = self.macro_call() else { return Ok(Vec::new()) };
        let usage =
            parameters.iter().map(|parameter| parameter.as_str().trim_end()).collect::<Vec<_>>().join(", ");
        let wrong = || self.invalid(*span, format!("`{name}` is called as {name}({usage})"));
        let mut given: Vec<_> = given.into_iter().map(Some).collect();
        let mut values = Vec::with_capacity(parameters.len());
        for (index, node) in parameters.into_iter().enumerate() {
            let parameter = self.first_ident(&node)?.folded();
            let found = given.iter_mut().enumerate().find_map(|(place, value)| {
                value.take_if(|value| {
                    value
                        .argument
                        .name
                        .as_ref()
                        .map_or(place == index, |(name, _)| name.folded() == parameter)
                })
            });
            let value = match (found, node.into_inner().find(|kid| kid.as_rule() == Rule::expr)) {
                (Some(value), _) => value,
                (None, Some(default)) => self.value(default, |default| {
                    Ok(Argument {
                        name: None,
                        at: self.at(&default),
                        value: ArgumentValue::Expr(self.expr(default)?),
                    })
                })?,
                (None, None) => return wrong(),
            };
            values.push((parameter, value));
        }
        if given.iter().any(Option::is_some) { wrong() } else { Ok(values) }
    }
}

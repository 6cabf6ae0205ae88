//! Macros: in a syntax tree, each call becomes the body of its macro with the arguments in place. The same walk
//! puts values in place of the parameters of a statement.
//!
//! Arguments keep their spans; all parts of a body have the span of the call.

mod walk;

use crate::ast::{
    Access, Argument, ArgumentValue, BinaryOperator, Expr, ExprKind, FunctionCall, Ident, Literal,
    LiteralKind, MacroBody, Name, Query, QueryBody, SelectItem, TableAlias, TableFactor, TableKind, Text,
    UnaryOperator,
};
use crate::build::{self, Definition};
use crate::error::{ParseError, ParseErrorKind};
use crate::limits::Limits;
use crate::span::Span;

type Result<T> = std::result::Result<T, ParseError>;

/// Returns the statement `CREATE MACRO …` of a name.
type Find<'f> = &'f dyn Fn(&Name) -> Option<String>;

/// Returns the literal of `$1` or `$name`.
type Literals<'f> = &'f dyn Fn(&str) -> Option<LiteralKind>;

/// The most levels of macros that call macros.
const LEVELS_MAX: usize = 16;

/// Columns with fields: `tags.NM` names no table.
const WITH_FIELDS: [&str; 5] = ["tags", "info", "format", "genotypes", "attributes"];

/// Returns a query without calls of macros; `None` if it has none.
pub(crate) fn expand(query: &Query, text: &str, find: Find<'_>) -> Result<Option<Query>> {
    let (mut expander, mut query) =
        (Expander { text, find: Some(find), ..Expander::default() }, query.clone());
    expander.query(&mut query)?;
    Ok((expander.bytes > 0).then_some(query))
}

/// Returns a query with literals in place of those parameters that have one.
pub(crate) fn with_literals(query: &Query, literal: Literals<'_>) -> Result<Query> {
    let mut query = query.clone();
    Expander { literal: Some(literal), ..Expander::default() }.query(&mut query)?;
    Ok(query)
}

#[derive(Default)]
struct Expander<'e> {
    text: &'e str,
    find: Option<Find<'e>>,
    literal: Option<Literals<'e>>,
    limits: Limits,
    /// The calls whose bodies are being expanded, the innermost last.
    frames: Vec<Frame>,
    /// The bytes of text that the calls so far stand for.
    bytes: usize,
    /// The level in the tree, and the deepest one so far.
    depth: usize,
    deepest: usize,
    /// The columns so far.
    columns: Vec<ColumnHead>,
    calls: Calls,
}

/// The first name of a column.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct ColumnHead {
    name: String,
    is_table: bool,
}

/// The numbers of calls so far, without those in the bodies of macros.
#[derive(Clone, Copy, Default)]
struct Calls {
    of_macros: usize,
    of_columns: usize,
}

/// One call of a macro.
struct Frame {
    name: Name,
    span: Span,
    values: Vec<(String, Value)>,
    /// The names in the body, which may be those of its tables.
    words: Vec<String>,
    /// Whether the columns in the arguments are meant to be those of the body's tables.
    is_open: bool,
    /// The number of the body's queries, and the parameters of its lambdas, around the part that is expanded.
    queries: usize,
    lambdas: Vec<String>,
}

/// An expanded argument, with what each use adds to the query.
#[derive(Clone)]
struct Value {
    argument: Argument,
    height: usize,
    bytes: usize,
    columns: Vec<ColumnHead>,
}

impl Expander<'_> {
    fn query(&mut self, query: &mut Query) -> Result<()> {
        self.frames.last_mut().into_iter().for_each(|frame| frame.queries += 1);
        self.nested(|this| this.query_parts(query))?;
        self.frames.last_mut().into_iter().for_each(|frame| frame.queries -= 1);
        Ok(())
    }

    /// Expands an item of a select list. One with a macro gets its text as its name.
    fn named(&mut self, expr: &mut Expr, name: &mut Option<Ident>) -> Result<()> {
        let (before, span) = (self.calls, expr.at.0);
        let in_body = (name.is_none() && !self.frames.is_empty()).then(|| expr.to_string());
        self.expr(expr)?;
        if name.is_none()
            && self.calls.of_macros > before.of_macros
            && self.calls.of_columns == before.of_columns
        {
            let text = in_body.as_deref().unwrap_or_else(|| span.text(self.text));
            *name = Some(Ident::quoted(text.replace(char::is_control, " "), span));
        }
        Ok(())
    }

    fn item(&mut self, item: &mut SelectItem) -> Result<()> {
        match item {
            SelectItem::Expr(expr, name) => self.named(expr, name),
            SelectItem::Star(options, _) | SelectItem::QualifiedStar(_, options) => self.star(options),
        }
    }

    fn expr(&mut self, expr: &mut Expr) -> Result<()> {
        let span = expr.at.0;
        let replacement = match &mut expr.kind {
            ExprKind::Column(parts) => self.column(parts, span)?,
            ExprKind::Placeholder(name) => {
                self.literal.and_then(|literal| literal(name)).map(|kind| constant(kind, span))
            }
            ExprKind::Function(call)
                if let Some(definition) = self.find.and_then(|find| find(&call.name)) =>
            {
                Some(self.call(call, span, &definition)?)
            }
            // The parameters of a lambda hide those of the macro.
            ExprKind::Lambda { parameters, body, .. } if let Some(frame) = self.frames.last_mut() => {
                let outside = frame.lambdas.len();
                frame.lambdas.extend(parameters.iter().map(Ident::folded));
                self.nested(|this| this.expr(body))?;
                self.frames.last_mut().into_iter().for_each(|frame| frame.lambdas.truncate(outside));
                None
            }
            kind => {
                let is_columns =
                    matches!(kind, ExprKind::Function(call) if call.name.folded() == ["columns"]);
                self.calls.of_columns += usize::from(is_columns);
                self.nested(|this| this.operands(kind))?;
                None
            }
        };
        if let Some(replacement) = replacement {
            *expr = replacement;
        }
        Ok(())
    }

    /// Returns the argument that a column stands for, if it is a parameter.
    fn column(&mut self, parts: &[Ident], span: Span) -> Result<Option<Expr>> {
        let [first, rest @ ..] = parts else { return Ok(None) };
        let name = first.folded();
        let (Some((value, expr)), Some(frame)) = (self.use_parameter(&name)?, self.frames.last()) else {
            let is_table = !rest.is_empty() && !WITH_FIELDS.contains(&name.as_str());
            self.columns.push(ColumnHead { name, is_table });
            return Ok(None);
        };
        let (expr, names_table) = match &expr.kind {
            _ if rest.is_empty() => (expr, false),
            ExprKind::Column(own) => (Expr::new(ExprKind::Column([own, rest].concat()), span), true),
            // A file, a query or a table function in FROM has the name of its parameter.
            ExprKind::Function(_) if frame.is_open => return Ok(None),
            ExprKind::Literal(_) | ExprKind::Subquery(_) => return Ok(None),
            _ => {
                let fields = rest.iter().cloned().map(Access::Field).collect();
                (Expr::new(ExprKind::Access(Box::new(expr), fields), span), false)
            }
        };
        for ColumnHead { name, is_table } in &value.columns {
            let is_qualified = *is_table || names_table && !WITH_FIELDS.contains(&name.as_str());
            let is_hidden = !is_qualified || frame.words.contains(name);
            if frame.lambdas.contains(name) || is_hidden && frame.queries > 0 && !frame.is_open {
                let message = format!(
                    "`{name}` may mean something else within `{}`; give its table an alias that the macro does not use, and qualify the column",
                    frame.name
                );
                return self.invalid(value.argument.at.0, message);
            }
        }
        self.columns.extend(value.columns);
        Ok(Some(expr))
    }

    /// Returns the argument of a parameter, and counts its use.
    fn use_parameter(&mut self, name: &String) -> Result<Option<(Value, Expr)>> {
        let Some(frame) = self.frames.last().filter(|frame| !frame.lambdas.contains(name)) else {
            return Ok(None);
        };
        let Some((_, value)) = frame.values.iter().find(|(parameter, _)| parameter == name) else {
            return Ok(None);
        };
        let (mut value, span) = (value.clone(), frame.span);
        let ArgumentValue::Expr(expr) = std::mem::replace(&mut value.argument.value, ArgumentValue::Star)
        else {
            return self.invalid(value.argument.at.0, format!("`{}` does not take a star", frame.name));
        };
        self.count(value.bytes, span)?;
        self.reach(self.depth + value.height)?;
        Ok(Some((value, expr)))
    }

    /// Expands a call in an expression. A table macro is a subquery there, as an argument of a table function is.
    fn call(&mut self, call: &mut FunctionCall, span: Span, definition: &str) -> Result<Expr> {
        let values = self.values(std::mem::take(&mut call.arguments))?;
        self.nested(|this| this.clauses(call))?;
        let mut body = match self.body(definition, &call.name, span, values, false)? {
            MacroBody::Value(value) => value,
            MacroBody::Table(query) => Expr::new(ExprKind::Subquery(query), span),
        };
        let FunctionCall { name, distinct, order_by, filter, over, .. } = call.clone();
        let has_others = call.limit.is_some()
            || call.within_group.is_some()
            || call.inner_null_treatment.or(call.null_treatment).is_some();
        let has_clauses = distinct.is_some() || order_by.is_some() || filter.is_some() || over.is_some();
        match &mut body.kind {
            _ if !has_others && !has_clauses => {}
            ExprKind::Function(own)
                if !has_others && own.over.is_none() && (own.order_by.is_none() || order_by.is_none()) =>
            {
                (own.distinct, own.order_by, own.over) =
                    (distinct.or(own.distinct), order_by.or(own.order_by.take()), over);
                own.filter = own.filter.take().into_iter().chain(filter).reduce(|first, second| {
                    let rest = vec![(BinaryOperator::And, *second)];
                    Box::new(Expr::new(ExprKind::Chain { first, rest }, span))
                });
            }
            _ => return self.invalid(span, format!("`{name}` is a macro that takes only its arguments")),
        }
        Ok(body)
    }

    fn table(&mut self, table: &mut TableFactor) -> Result<()> {
        if let Some(name) = self.table_kind(table)? {
            table.alias.get_or_insert(TableAlias { name, explicit: true, columns: Vec::new() });
        }
        Ok(())
    }

    /// Expands a table; returns the name of its columns if it was a parameter or a call of a macro.
    fn table_kind(&mut self, table: &mut TableFactor) -> Result<Option<Ident>> {
        let (kind, name) = match &mut table.kind {
            TableKind::Table(name, false)
                if let [only] = name.parts.as_slice()
                    && let Some((value, expr)) = self.use_parameter(&only.folded())? =>
            {
                let Some(TableFactor { kind, .. }) = TableFactor::of_argument(&expr) else {
                    let message = format!("`{only}` must be a table, a file or a query");
                    return self.invalid(value.argument.at.0, message);
                };
                let name = (!matches!(kind, TableKind::Table(..))).then(|| only.clone());
                (kind, name)
            }
            TableKind::Function(name, arguments, false)
                if let Some(definition) = self.find.and_then(|find| find(name)) =>
            {
                let span = table.at.0;
                let values = self.values(std::mem::take(arguments))?;
                match self.body(&definition, name, span, values, table.lateral)? {
                    MacroBody::Table(query) => (TableKind::Query(query), name.last().cloned()),
                    MacroBody::Value(_) => {
                        return self.invalid(span, format!("`{name}` gives a value, not a table"));
                    }
                }
            }
            TableKind::OfSamples(inner, samples) => {
                let names = self.literal.and_then(|literal| bound_names(samples, literal));
                self.query(samples)?;
                let name = self.table_kind(inner)?;
                if let Some(samples) = names {
                    (table.lateral, table.kind, table.samples) = (inner.lateral, inner.kind.clone(), samples);
                }
                return Ok(name);
            }
            kind => return self.table_parts(kind).map(|()| None),
        };
        table.kind = kind;
        Ok(name)
    }

    /// Expands the arguments of a macro, and measures them.
    fn values(&mut self, arguments: Vec<Argument>) -> Result<Vec<Value>> {
        arguments.into_iter().map(|argument| self.value(argument)).collect()
    }

    fn value(&mut self, mut argument: Argument) -> Result<Value> {
        let (own_bytes, bytes, columns) = (argument.to_string().len(), self.bytes, self.columns.len());
        let outside = std::mem::replace(&mut self.deepest, self.depth);
        self.argument(&mut argument)?;
        let height = std::mem::replace(&mut self.deepest, outside) - self.depth;
        let mut columns = self.columns.split_off(columns);
        columns.sort_unstable();
        columns.dedup();
        Ok(Value { argument, height, bytes: own_bytes + self.bytes - bytes, columns })
    }

    /// Returns the body of a macro for one call.
    fn body(
        &mut self,
        definition: &str,
        name: &Name,
        span: Span,
        given: Vec<Value>,
        is_lateral: bool,
    ) -> Result<MacroBody> {
        if self.frames.len() == LEVELS_MAX {
            let message = format!("macros are nested more than {LEVELS_MAX} deep; `{name}` may call itself");
            return self.invalid(span, message);
        }
        self.count(definition.len(), span)?;
        let Some(Definition { parameters, mut body, words }) = build::definition(definition, span) else {
            return self.invalid(span, "the macro is missing".to_owned());
        };
        let (calls, is_open) = (self.calls, matches!(body, MacroBody::Table(_)) && !is_lateral);
        let (values, lambdas) = (Vec::new(), Vec::new());
        self.frames.push(Frame { name: name.clone(), span, values, words, is_open, queries: 0, lambdas });
        let Some(values) = self.bind(&parameters, given)? else {
            let usage = parameters.iter().map(|(parameter, default)| match default {
                Some(default) => format!("{parameter} := {default}"),
                None => parameter.to_string(),
            });
            return self.invalid(
                span,
                format!("`{name}` is called as {name}({})", Vec::from_iter(usage).join(", ")),
            );
        };
        if let Some(frame) = self.frames.last_mut() {
            frame.values = values;
        }
        match &mut body {
            MacroBody::Table(query) => self.query(query)?,
            MacroBody::Value(value) => self.expr(value)?,
        }
        self.frames.pop();
        self.calls = Calls { of_macros: calls.of_macros + 1, ..calls };
        Ok(body)
    }

    /// Gives each parameter its argument, or its default; `None` if the arguments do not fit.
    fn bind(
        &mut self,
        parameters: &[(Ident, Option<Expr>)],
        given: Vec<Value>,
    ) -> Result<Option<Vec<(String, Value)>>> {
        let mut given: Vec<_> = given.into_iter().map(Some).collect();
        let mut values = Vec::with_capacity(parameters.len());
        for (index, (parameter, default)) in parameters.iter().enumerate() {
            let parameter = parameter.folded();
            let found = given.iter_mut().enumerate().find_map(|(position, value)| {
                value.take_if(|value| {
                    let name = value.argument.name.as_ref();
                    name.map_or(position == index, |(name, _)| name.folded() == parameter)
                })
            });
            let value = match (found, default) {
                (Some(value), _) => value,
                (None, Some(default)) => self.value(Argument {
                    name: None,
                    at: default.at,
                    value: ArgumentValue::Expr(default.clone()),
                })?,
                (None, None) => return Ok(None),
            };
            values.push((parameter, value));
        }
        Ok(given.iter().all(Option::is_none).then_some(values))
    }

    /// Expands the next level of the tree.
    fn nested(&mut self, expand: impl FnOnce(&mut Self) -> Result<()>) -> Result<()> {
        self.depth += 1;
        self.reach(self.depth)?;
        expand(self)?;
        self.depth -= 1;
        Ok(())
    }

    /// Notes a level of the tree. Outside of macros, the parser has checked the depth.
    fn reach(&mut self, depth: usize) -> Result<()> {
        self.deepest = self.deepest.max(depth);
        match (self.frames.last(), self.limits.depth_max) {
            (Some(frame), depth_max) if depth > depth_max => {
                Err(ParseError::new(ParseErrorKind::TooDeep { depth_max }, self.text, frame.span))
            }
            _ => Ok(()),
        }
    }

    fn count(&mut self, bytes: usize, span: Span) -> Result<()> {
        self.bytes += bytes;
        match self.limits.text_bytes_max {
            most if self.bytes > most => {
                self.invalid(span, format!("the macros expand to more than {most} bytes"))
            }
            _ => Ok(()),
        }
    }

    fn invalid<T>(&self, span: Span, message: String) -> Result<T> {
        Err(ParseError::new(ParseErrorKind::Invalid(message), self.text, span))
    }
}

/// Returns the names of `SAMPLES ($1, 'b')`, which the parser has made a query of VALUES.
fn bound_names(query: &Query, literal: Literals<'_>) -> Option<Vec<Text>> {
    let QueryBody::Values(values) = &query.body else { return None };
    let cells = values.rows.iter().flatten();
    let is_list = *query == Query::of(query.body.clone(), query.at)
        && cells.clone().any(|cell| matches!(cell.kind, ExprKind::Placeholder(_)));
    let name = |cell: &Expr| {
        let kind = match &cell.kind {
            ExprKind::Placeholder(name) => literal(name)?,
            ExprKind::Literal(own) => own.kind.clone(),
            _ => return None,
        };
        let (LiteralKind::String(value) | LiteralKind::Number(value)) = kind else { return None };
        Some(Text { value, at: cell.at })
    };
    is_list.then(|| cells.map(name).collect())?
}

/// Returns a literal as the parser would build it, in which a minus sign is an operator.
fn constant(kind: LiteralKind, span: Span) -> Expr {
    let kind = match kind {
        LiteralKind::Number(ref number) if let Some(digits) = number.strip_prefix('-') => ExprKind::Unary(
            UnaryOperator::Minus,
            Box::new(constant(LiteralKind::Number(digits.to_owned()), span)),
        ),
        kind => ExprKind::Literal(Literal { kind, at: span.into() }),
    };
    Expr::new(kind, span)
}

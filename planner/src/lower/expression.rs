//! Expressions.

use datafusion::sql::sqlparser::ast as sql;
use genomdb_grammar::Span;
use genomdb_grammar::ast::{
    Access, BinaryOperator, CastStyle, DataType, Expr, ExprKind, Ident, Literal, LiteralKind, TrimSide,
    UnaryOperator,
};

use super::{
    Lower, LowerError, Result,
    syntax::{binary, minus_one, number},
};
use super::{operator::unary_operator, resolve::Frame, value::keeps_case};
use crate::{bind::Site, names::file_call::text_of};

impl Lower<'_> {
    pub(crate) fn expr(&self, expr: &Expr) -> Result<sql::Expr> {
        super::with_stack(|| Ok(self.marked(expr, self.expr_kind(expr)?)))
    }

    pub(super) fn expr_kind(&self, expr: &Expr) -> Result<sql::Expr> {
        let span = expr.at.0;
        match &expr.kind {
            ExprKind::Column(parts) => match self.implied(parts) {
                Some(quoted) => self.column(&quoted, span),
                None => self.column(parts, span),
            },
            ExprKind::Literal(literal) => self.value(literal),
            ExprKind::Placeholder(text) => {
                let value = sql::Value::Placeholder(text.clone());
                Ok(sql::Expr::Value(sql::ValueWithSpan { value, span: self.span(span) }))
            }
            ExprKind::Unary(operator, operand) => self.unary(*operator, operand),
            ExprKind::Chain { first, rest } => {
                let is_balanced = matches!(rest.first(), Some((BinaryOperator::And | BinaryOperator::Or, _)));
                self.size
                    .chain(if is_balanced { 1 } else { rest.len() }, span, || self.chain(first, rest, span))
            }
            ExprKind::Nested(inner) => Ok(sql::Expr::Nested(self.boxed(inner)?)),
            ExprKind::Subquery(query) => Ok(sql::Expr::Subquery(Box::new(self.query(query)?))),
            ExprKind::Exists(query) => {
                Ok(sql::Expr::Exists { subquery: Box::new(self.query(query)?), negated: false })
            }
            ExprKind::Row(items) => self.row(items),
            ExprKind::Function(call) if matches!(&call.name.parts[..], [name] if name.is("columns")) => {
                self.each_column(call, span)
            }
            ExprKind::Function(call) if matches!(&call.name.parts[..], [name] if name.is("getvariable")) => {
                self.variable(call, span)
            }
            // SQL tools ask for it when they connect.
            ExprKind::Function(call) if matches!(&call.name.parts[..], [name] if name.is("current_schema")) => {
                Ok(sql::Expr::Value(self.text_value(crate::DEFAULT_DATASET, span)))
            }
            ExprKind::Function(call) if let Some(entries) = self.consequences(call, span)? => Ok(entries),
            ExprKind::Function(call) => match self.variants_match(call, span)? {
                Some(condition) => Ok(condition),
                None => self.function(call),
            },
            ExprKind::Access(base, path) => self.access(base, path),
            ExprKind::Lambda { parameters, parenthesised, body } => {
                self.lambda(parameters, *parenthesised, body)
            }
            ExprKind::AtTimeZone(operand, zone) => {
                Ok(sql::Expr::AtTimeZone { timestamp: self.boxed(operand)?, time_zone: self.boxed(zone)? })
            }
            ExprKind::Collate(operand, name) => {
                Ok(sql::Expr::Collate { expr: self.boxed(operand)?, collation: self.object_name(name) })
            }
            ExprKind::Cast { operand, data_type, style, format } => {
                self.cast(operand, data_type, *style, format.as_deref(), span)
            }
            ExprKind::Case { operand, branches, otherwise } => {
                self.case(operand.as_deref(), branches, otherwise.as_deref())
            }
            ExprKind::Typed(data_type, text) => Ok(sql::Expr::TypedString(sql::TypedString {
                data_type: self.data_type(data_type)?,
                value: self.text_value(text, span),
                uses_odbc_syntax: false,
            })),
            ExprKind::Array { .. } | ExprKind::Struct(_) | ExprKind::Dictionary(_) | ExprKind::Map(_) => {
                self.collection(expr)
            }
            ExprKind::Interval { .. }
            | ExprKind::Extract { .. }
            | ExprKind::Position { .. }
            | ExprKind::Substring { .. }
            | ExprKind::Trim { .. }
            | ExprKind::Overlay { .. }
            | ExprKind::Rounding { .. } => self.special(expr),
            _ => self.predicate(expr),
        }
    }

    /// The planner takes a tuple only if it begins with a name or a literal; it is a struct all the same.
    fn row(&self, items: &[Expr]) -> Result<sql::Expr> {
        use sql::Expr::{CompoundIdentifier, Identifier, Struct, Tuple, Value};
        let values = self.exprs(items)?;
        let is_tuple =
            matches!(values.first(), None | Some(Identifier(_) | CompoundIdentifier(_) | Value(_)));
        Ok(if is_tuple || self.scope.is_none() {
            Tuple(values)
        } else {
            Struct { values, fields: Vec::new() }
        })
    }

    /// A literal; the planner takes `0x1F` for bytes and knows no `U&''`.
    fn value(&self, literal: &Literal) -> Result<sql::Expr> {
        let span = literal.at.0;
        let value = match &literal.kind {
            LiteralKind::UnicodeString(text) => self.text_value(text, span),
            LiteralKind::Number(text) if self.scope.is_some() => {
                match text.strip_prefix("0x").or_else(|| text.strip_prefix("0X")) {
                    Some(digits) => {
                        let value = u64::from_str_radix(digits, 16);
                        return Ok(number(
                            value.map_err(|_| LowerError::NotANumber { text: text.clone(), span })?,
                        ));
                    }
                    None if let Some(decimal) = super::digits::long_integer(text) => return Ok(decimal),
                    None => self.literal(literal),
                }
            }
            _ => self.literal(literal),
        };
        Ok(sql::Expr::Value(value))
    }

    fn unary(&self, operator: UnaryOperator, operand: &Expr) -> Result<sql::Expr> {
        if let (UnaryOperator::Not, ExprKind::Exists(query)) = (operator, &operand.kind) {
            return Ok(sql::Expr::Exists { subquery: Box::new(self.query(query)?), negated: true });
        }
        let mut expr = self.boxed(operand)?;
        if operator == UnaryOperator::Minus
            && !matches!(operand.kind, ExprKind::Literal(_) | ExprKind::Interval { .. })
        {
            *expr = self.mark(Site::Negated, *expr, operand.at.0);
        }
        if operator == UnaryOperator::BitwiseNot {
            // The planner has no `~x`; `x # -1` flips every bit as well.
            return Ok(binary(*expr, sql::BinaryOperator::PGBitwiseXor, minus_one()));
        }
        Ok(sql::Expr::UnaryOp { op: unary_operator(operator), expr })
    }

    fn access(&self, base: &Expr, path: &[Access]) -> Result<sql::Expr> {
        let (root, mut chain) = match &base.kind {
            // `a.b[1]` is a path from `a`, not from `a.b`.
            ExprKind::Column(parts) if let Some(field) = self.field_of_call(parts, base.at.0) => {
                (field, Vec::new())
            }
            ExprKind::Column(parts) if let Some(scope) = &self.scope => {
                self.resolved(scope, parts, base.at.0)?
            }
            ExprKind::Column(parts) => {
                if let Some(Access::Index(Expr { kind: ExprKind::Literal(key), .. })) = path.first() {
                    text_of(key).into_iter().for_each(|field| self.mention_field(parts.last(), field));
                }
                let mut idents = self.column_idents(parts).into_iter();
                let Some(first) = idents.next() else {
                    return Err(LowerError::unsupported("an empty name", base.at.0));
                };
                let rest = idents.map(|ident| sql::AccessExpr::Dot(sql::Expr::Identifier(ident)));
                (sql::Expr::Identifier(first), rest.collect())
            }
            _ => (self.expr(base)?, Vec::new()),
        };
        for access in path {
            chain.push(match access {
                // The planner reads `.name` only after a name.
                Access::Field(name) => self.field(name, keeps_case(base)),
                Access::Index(index) => {
                    sql::AccessExpr::Subscript(sql::Subscript::Index { index: self.expr(index)? })
                }
                Access::Slice(first, second, third) => {
                    let part =
                        |part: &Option<Box<Expr>>| part.as_ref().map(|expr| self.expr(expr)).transpose();
                    // A slice without bounds goes from the first element to the last.
                    sql::AccessExpr::Subscript(sql::Subscript::Slice {
                        lower_bound: Some(part(first)?.unwrap_or_else(|| number(1))),
                        upper_bound: Some(part(second)?.unwrap_or_else(minus_one)),
                        stride: part(third)?,
                    })
                }
            });
        }
        Ok(sql::Expr::CompoundFieldAccess { root: Box::new(root), access_chain: chain })
    }

    fn lambda(&self, parameters: &[Ident], parenthesised: bool, body: &Expr) -> Result<sql::Expr> {
        let mut names: Vec<_> = parameters
            .iter()
            .map(|name| sql::LambdaFunctionParameter { name: self.ident(name), data_type: None })
            .collect();
        let params = match names.pop() {
            Some(only) if !parenthesised && names.is_empty() => sql::OneOrManyWithParens::One(only),
            last => {
                names.extend(last);
                sql::OneOrManyWithParens::Many(names)
            }
        };
        // A parameter could hide a column in the expression of an alias.
        let items = self.items.take();
        let frame = Frame::of_lambda(parameters.iter().map(Ident::folded).collect());
        let body = self.within(|_| Ok(frame), || self.boxed(body));
        self.items.replace(items);
        Ok(sql::Expr::Lambda(sql::LambdaFunction { params, body: body?, syntax: sql::LambdaSyntax::Arrow }))
    }

    fn cast(
        &self,
        operand: &Expr,
        data_type: &DataType,
        style: CastStyle,
        format: Option<&str>,
        span: Span,
    ) -> Result<sql::Expr> {
        let kind = match style {
            CastStyle::Cast => sql::CastKind::Cast,
            CastStyle::TryCast => sql::CastKind::TryCast,
            CastStyle::SafeCast => sql::CastKind::SafeCast,
            CastStyle::DoubleColon => sql::CastKind::DoubleColon,
        };
        let data_type = self.data_type(data_type)?;
        let is_decimal = self.scope.is_some()
            && matches!(data_type, sql::DataType::Decimal(_) | sql::DataType::Numeric(_));
        let exact = super::digits::for_decimal(operand).filter(|_| is_decimal);
        Ok(sql::Expr::Cast {
            kind,
            expr: exact.map_or_else(|| self.boxed(operand), |exact| Ok(Box::new(exact)))?,
            data_type,
            format: format.map(|text| sql::CastFormat::Value(self.text_value(text, span))),
        })
    }

    fn case(
        &self,
        operand: Option<&Expr>,
        branches: &[(Expr, Expr)],
        otherwise: Option<&Expr>,
    ) -> Result<sql::Expr> {
        let conditions = branches.iter().map(|(condition, result)| {
            Ok(sql::CaseWhen { condition: self.expr(condition)?, result: self.expr(result)? })
        });
        Ok(sql::Expr::Case {
            case_token: sql::helpers::attached_token::AttachedToken::empty(),
            end_token: sql::helpers::attached_token::AttachedToken::empty(),
            operand: self.maybe(operand)?,
            conditions: conditions.collect::<Result<_>>()?,
            else_result: self.maybe(otherwise)?,
        })
    }

    fn collection(&self, expr: &Expr) -> Result<sql::Expr> {
        match &expr.kind {
            // In brackets, the planner finds neither outer columns nor the parameters of lambdas.
            ExprKind::Array { elements, .. }
                if self.scope.is_some()
                    && !elements.iter().all(|own| matches!(own.kind, ExprKind::Literal(_))) =>
            {
                Ok(self.call("make_array", self.exprs(elements)?, expr.at.0))
            }
            ExprKind::Array { elements, word } => {
                Ok(sql::Expr::Array(sql::Array { elem: self.exprs(elements)?, named: *word }))
            }
            ExprKind::Struct(values) => {
                let values = values.iter().map(|(value, name)| match name {
                    Some(name) => Ok(sql::Expr::Named { expr: self.boxed(value)?, name: self.ident(name) }),
                    None => self.expr(value),
                });
                Ok(sql::Expr::Struct { values: values.collect::<Result<_>>()?, fields: Vec::new() })
            }
            ExprKind::Dictionary(entries) => {
                let fields = entries.iter().map(|(key, value)| {
                    Ok(sql::DictionaryField { key: self.ident(key), value: self.boxed(value)? })
                });
                Ok(sql::Expr::Dictionary(fields.collect::<Result<_>>()?))
            }
            ExprKind::Map(entries) => {
                let entries = entries.iter().map(|(key, value)| {
                    Ok(sql::MapEntry { key: self.boxed(key)?, value: self.boxed(value)? })
                });
                Ok(sql::Expr::Map(sql::Map { entries: entries.collect::<Result<_>>()? }))
            }
            _ => Err(LowerError::unsupported("this collection", expr.at.0)),
        }
    }
}

pub(super) fn trim_side(side: TrimSide) -> sql::TrimWhereField {
    match side {
        TrimSide::Both => sql::TrimWhereField::Both,
        TrimSide::Leading => sql::TrimWhereField::Leading,
        TrimSide::Trailing => sql::TrimWhereField::Trailing,
    }
}

//! Calls of functions, also of those with a syntax of their own.

use datafusion::sql::sqlparser::ast as sql;
use genomdb_grammar::{
    Span,
    ast::{Argument, ArgumentValue, Expr, ExprKind, FunctionCall, Ident, NullTreatment, OrderBy},
};

use super::{
    Lower, LowerError, Result,
    expression::trim_side,
    marker::aggregates_numbers,
    scope::unplanned,
    syntax::{all_of, binary, cast, nested, null, unnamed},
};
use crate::{
    PlanError,
    bind::{Site, table_named},
    functions::{self, Parameter},
    names::file_call::text_of,
};

/// Functions that take an interval as three arguments, so that `f(t.interval)` can be written.
const INTERVAL_FUNCTIONS: &[&str] = &[
    "intersects",
    "contains_region",
    "within_region",
    "within_distance",
    "region",
    "overlap_bp",
    "overlap_fraction",
    "distance",
];

/// Functions whose arguments after the first are subscripts of an array.
const FUNCTIONS_OF_SUBSCRIPTS: &[&str] =
    &["array_element", "array_extract", "array_slice", "list_element", "list_extract", "list_slice"];

impl Lower<'_> {
    /// Notes the reference that an argument names, if it is a constant.
    pub(super) fn note_reference(&self, argument: Option<&Argument>) {
        if let Some(ArgumentValue::Expr(name)) = argument.map(|argument| &argument.value)
            && let ExprKind::Literal(name) = &name.kind
        {
            self.references.borrow_mut().extend(crate::names::file_call::text_of(name).map(str::to_owned));
        }
    }

    pub(super) fn function(&self, call: &FunctionCall) -> Result<sql::Expr> {
        if self.scope.is_none()
            && call.name.last().is_some_and(|name| {
                crate::functions::references::READERS.iter().any(|reader| name.is(reader))
            })
        {
            self.note_reference(call.arguments.first());
        }
        let mut clauses = Vec::new();
        if let Some(treatment) = call.inner_null_treatment {
            clauses.push(sql::FunctionArgumentClause::IgnoreOrRespectNulls(null_treatment(treatment)));
        }
        if let Some(order_by) = &call.order_by {
            clauses.push(sql::FunctionArgumentClause::OrderBy(self.order_items(order_by, call.name.at.0)?));
        }
        if let Some(limit) = &call.limit {
            clauses.push(sql::FunctionArgumentClause::Limit(self.expr(limit)?));
        }
        let duplicate_treatment = call.distinct.map(|distinct| {
            if distinct { sql::DuplicateTreatment::Distinct } else { sql::DuplicateTreatment::All }
        });
        let within_group =
            call.within_group.as_ref().map(|order_by| self.order_items(order_by, call.name.at.0));
        Ok(sql::Expr::Function(sql::Function {
            name: self.object_name(&call.name),
            uses_odbc_syntax: false,
            parameters: sql::FunctionArguments::None,
            args: sql::FunctionArguments::List(sql::FunctionArgumentList {
                duplicate_treatment,
                args: self.call_arguments(call)?,
                clauses,
            }),
            filter: self.maybe(call.filter.as_deref())?,
            null_treatment: call.null_treatment.map(null_treatment),
            over: call.over.as_ref().map(|window| self.window(window)).transpose()?,
            within_group: within_group.transpose()?.unwrap_or_default(),
        }))
    }

    /// Lowers `getvariable('name')` to the value, so that it selects regions and blocks as a literal does.
    pub(super) fn variable(&self, call: &FunctionCall, span: Span) -> Result<sql::Expr> {
        let name = only_text(call)
            .ok_or_else(|| LowerError::unsupported("getvariable of anything but a name in quotes", span))?;
        let Some(scope) = &self.scope else { return Ok(null()) };
        let table = self
            .made(&format!("{}{}", genomdb_grammar::statement::VARIABLE_PREFIX, name.to_lowercase()), span);
        let query = all_of(table_named(vec![table].into()));
        let unknown = |_| {
            let hint = Some(format!("SET VARIABLE {name} = … gives it a value"));
            unplanned(span)(
                PlanError::Mistake { message: format!("unknown variable `{name}`"), at: span, hint }.into(),
            )
        };
        let rows = scope.binder().number_of(self.rows_of(scope, || Ok(query), span).map_err(unknown)?);
        Ok(self.mark(Site::Constant { rows }, null(), span))
    }

    fn call_arguments(&self, call: &FunctionCall) -> Result<Vec<sql::FunctionArg>> {
        if let Some(arguments) = self.sample_arguments(call)? {
            return Ok(arguments);
        }
        if let [Argument { name: None, value: ArgumentValue::Expr(number), .. }] = call.arguments.as_slice()
            && aggregates_numbers(call)
        {
            let outside = self.is_aggregated.replace(true);
            let number = self.mark(Site::Number, self.expr(number)?, number.at.0);
            self.is_aggregated.set(outside);
            return Ok(vec![unnamed(number)]);
        }
        let read = read_of(call).into_iter().flat_map(|(table, columns)| {
            let columns = columns.iter().map(|column| column.name());
            columns.map(|column| self.read_column(table, column, call.name.at.0))
        });
        let mut arguments = Vec::from_iter(read.map(unnamed));
        let takes_intervals = match call.name.parts.as_slice() {
            [only] => INTERVAL_FUNCTIONS.iter().any(|name| only.is(name)),
            _ => false,
        };
        let others = call.arguments.iter().skip(usize::from(!arguments.is_empty()));
        for argument in others {
            if let (true, None, ArgumentValue::Expr(expr)) =
                (takes_intervals, &argument.name, &argument.value)
                && let Some(table) = self.interval_of(expr)
            {
                self.require_interval(table, expr.at.0)?;
                arguments.extend(self.interval_columns(table, expr.at.0).into_iter().map(unnamed));
            } else {
                arguments.push(self.argument(argument)?);
            }
        }
        if self.scope.is_some()
            && FUNCTIONS_OF_SUBSCRIPTS.iter().any(|name| call.name.parts.iter().all(|part| part.is(name)))
        {
            arguments.iter_mut().skip(1).for_each(as_subscript);
        }
        Ok(arguments)
    }

    pub(super) fn argument(&self, argument: &Argument) -> Result<sql::FunctionArg> {
        let arg = match &argument.value {
            ArgumentValue::Expr(expr) => sql::FunctionArgExpr::Expr(self.expr(expr)?),
            ArgumentValue::Star => sql::FunctionArgExpr::Wildcard,
            ArgumentValue::StarWith(_) => {
                return Err(LowerError::unsupported(
                    "a star with options outside of COLUMNS(…)",
                    argument.at.0,
                ));
            }
            ArgumentValue::QualifiedStar(name) => {
                sql::FunctionArgExpr::QualifiedWildcard(self.object_name(name))
            }
        };
        Ok(match &argument.name {
            Some((name, arrow)) => sql::FunctionArg::Named {
                name: self.ident(name),
                arg,
                operator: if *arrow == ":=" {
                    sql::FunctionArgOperator::Assignment
                } else {
                    sql::FunctionArgOperator::RightArrow
                },
            },
            None => sql::FunctionArg::Unnamed(arg),
        })
    }

    /// The ORDER BY of a call or a window, where ALL has no meaning, and a number is not the index of a column.
    pub(super) fn order_items(&self, order_by: &OrderBy, span: Span) -> Result<Vec<sql::OrderByExpr>> {
        let item = |item| {
            let mut item = self.order_item(item)?;
            if self.scope.is_some() && matches!(item.expr, sql::Expr::Value(_)) {
                item.expr = nested(item.expr);
            }
            Ok(item)
        };
        match order_by {
            OrderBy::Items(items) => items.iter().map(item).collect(),
            OrderBy::All(_) => Err(LowerError::unsupported("ORDER BY ALL here", span)),
        }
    }

    /// SUBSTRING, TRIM, EXTRACT, INTERVAL and the like.
    pub(super) fn special(&self, expr: &Expr) -> Result<sql::Expr> {
        match &expr.kind {
            ExprKind::Interval { value, unit, last_unit } => {
                self.interval(value, unit.as_deref(), last_unit.as_deref())
            }
            ExprKind::Extract { field, operand } => Ok(sql::Expr::Extract {
                field: date_field(&field.value.to_uppercase(), Some(self.ident(field))),
                syntax: sql::ExtractSyntax::From,
                expr: self.boxed(operand)?,
            }),
            ExprKind::Position { needle, haystack } => {
                Ok(sql::Expr::Position { expr: self.boxed(needle)?, r#in: self.boxed(haystack)? })
            }
            ExprKind::Substring { operand, from, length, commas, short } => Ok(sql::Expr::Substring {
                expr: self.boxed(operand)?,
                substring_from: self.maybe(from.as_deref())?,
                substring_for: self.maybe(length.as_deref())?,
                special: *commas,
                shorthand: *short,
            }),
            // The planner would read the first of these arguments and ignore the others.
            ExprKind::Trim { characters, .. } if characters.len() > 1 => {
                Err(LowerError::unsupported("TRIM with more than two arguments", expr.at.0))
            }
            ExprKind::Trim { side, what, operand, characters } => Ok(sql::Expr::Trim {
                trim_where: side.map(trim_side),
                trim_what: self.maybe(what.as_deref())?,
                expr: self.boxed(operand)?,
                trim_characters: if characters.is_empty() { None } else { Some(self.exprs(characters)?) },
            }),
            ExprKind::Overlay { operand, what, from, length } => Ok(sql::Expr::Overlay {
                expr: self.boxed(operand)?,
                overlay_what: self.boxed(what)?,
                overlay_from: self.boxed(from)?,
                overlay_for: self.maybe(length.as_deref())?,
            }),
            ExprKind::Rounding { up, operand, field, scale } => {
                self.rounding(*up, operand, field.as_ref(), scale.as_deref(), expr.at.0)
            }
            _ => Err(LowerError::unsupported("this call", expr.at.0)),
        }
    }

    /// The planner takes only constants after INTERVAL; any other count is multiplied by its unit.
    fn interval(&self, value: &Expr, unit: Option<&str>, last_unit: Option<&str>) -> Result<sql::Expr> {
        let constant = |value| {
            sql::Expr::Interval(sql::Interval {
                value: Box::new(value),
                leading_field: unit.map(|unit| date_field(unit, None)),
                leading_precision: None,
                last_field: last_unit.map(|unit| date_field(unit, None)),
                fractional_seconds_precision: None,
            })
        };
        // The planner reads the operators of a constant itself.
        let count = if matches!(value.kind, ExprKind::Chain { .. }) {
            self.expr_kind(value)?
        } else {
            self.expr(value)?
        };
        let is_constant =
            matches!(value.kind, ExprKind::Literal(_) | ExprKind::Unary(..) | ExprKind::Chain { .. });
        Ok(match unit {
            _ if is_constant || self.scope.is_none() => constant(count),
            None => cast(count, sql::DataType::Interval { fields: None, precision: None }),
            Some(_) => binary(count, sql::BinaryOperator::Multiply, constant(self.string("1", value.at.0))),
        })
    }

    fn rounding(
        &self,
        up: bool,
        operand: &Expr,
        field: Option<&Ident>,
        scale: Option<&str>,
        span: Span,
    ) -> Result<sql::Expr> {
        let expr = Box::new(self.mark(Site::Number, self.expr(operand)?, operand.at.0));
        let field = match (field, scale) {
            (Some(field), _) => sql::CeilFloorKind::DateTimeField(date_field(
                &field.value.to_uppercase(),
                Some(self.ident(field)),
            )),
            (None, Some(scale)) => sql::CeilFloorKind::Scale(sql::ValueWithSpan {
                value: sql::Value::Number(scale.to_owned(), false),
                span: self.span(span),
            }),
            (None, None) => sql::CeilFloorKind::DateTimeField(sql::DateTimeField::NoDateTime),
        };
        Ok(if up { sql::Expr::Ceil { expr, field } } else { sql::Expr::Floor { expr, field } })
    }
}

/// Casts a subscript of an array to BIGINT, which DataFusion needs; `cardinality` and most columns have other
/// types.
fn as_subscript(argument: &mut sql::FunctionArg) {
    if let sql::FunctionArg::Unnamed(sql::FunctionArgExpr::Expr(expr)) = argument
        && !matches!(expr, sql::Expr::Value(_))
    {
        *expr = cast(std::mem::replace(expr, null()), sql::DataType::BigInt(None));
    }
}

/// Returns the table whose row a call takes, as `r` in `base_at(r, 5000)`, and the columns that the function needs.
///
/// No column can appear there, because no function takes a whole read as one value.
pub(super) fn read_of(call: &FunctionCall) -> Option<(&[Ident], &'static [Parameter])> {
    let ([name], Some(first)) = (call.name.parts.as_slice(), call.arguments.first()) else { return None };
    let (None, ArgumentValue::Expr(Expr { kind: ExprKind::Column(table), .. })) = (&first.name, &first.value)
    else {
        return None;
    };
    let columns = functions::find(&name.folded())?.columns_of_read(call.arguments.len())?;
    Some((table, columns))
}

/// Returns the argument of a call, if it has one, which is a string.
pub(super) fn only_text(call: &FunctionCall) -> Option<&str> {
    match call.arguments.as_slice() {
        [
            Argument {
                name: None,
                value: ArgumentValue::Expr(Expr { kind: ExprKind::Literal(text), .. }),
                ..
            },
        ] => text_of(text),
        _ => None,
    }
}

fn null_treatment(treatment: NullTreatment) -> sql::NullTreatment {
    match treatment {
        NullTreatment::Ignore => sql::NullTreatment::IgnoreNulls,
        NullTreatment::Respect => sql::NullTreatment::RespectNulls,
    }
}

/// Returns a field of a date; an unknown one is passed on as it was written.
fn date_field(name: &str, written: Option<sql::Ident>) -> sql::DateTimeField {
    use sql::DateTimeField as Field;
    if let Some(quoted) = written.as_ref().filter(|ident| ident.quote_style.is_some()) {
        return Field::Custom(quoted.clone());
    }
    match name {
        "YEAR" => Field::Year,
        "YEARS" => Field::Years,
        "MONTH" => Field::Month,
        "MONTHS" => Field::Months,
        "WEEK" => Field::Week(None),
        "WEEKS" => Field::Weeks,
        "DAY" => Field::Day,
        "DAYOFWEEK" => Field::DayOfWeek,
        "DAYOFYEAR" => Field::DayOfYear,
        "DAYS" => Field::Days,
        "DATE" => Field::Date,
        "DATETIME" => Field::Datetime,
        "HOUR" => Field::Hour,
        "HOURS" => Field::Hours,
        "MINUTE" => Field::Minute,
        "MINUTES" => Field::Minutes,
        "SECOND" => Field::Second,
        "SECONDS" => Field::Seconds,
        "CENTURY" => Field::Century,
        "DECADE" => Field::Decade,
        "DOW" => Field::Dow,
        "DOY" => Field::Doy,
        "EPOCH" => Field::Epoch,
        "ISODOW" => Field::Isodow,
        "ISOYEAR" => Field::Isoyear,
        "ISOWEEK" => Field::IsoWeek,
        "JULIAN" => Field::Julian,
        "MICROSECOND" => Field::Microsecond,
        "MICROSECONDS" => Field::Microseconds,
        "MILLENNIUM" => Field::Millennium,
        "MILLISECOND" => Field::Millisecond,
        "MILLISECONDS" => Field::Milliseconds,
        "NANOSECOND" => Field::Nanosecond,
        "NANOSECONDS" => Field::Nanoseconds,
        "QUARTER" => Field::Quarter,
        "TIME" => Field::Time,
        "TIMEZONE" => Field::Timezone,
        "TIMEZONE_HOUR" => Field::TimezoneHour,
        "TIMEZONE_MINUTE" => Field::TimezoneMinute,
        _ => Field::Custom(written.unwrap_or_else(|| sql::Ident::new(name))),
    }
}

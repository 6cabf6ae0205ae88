//! Tags whose values have several types: the view that a query means by the plain name of a tag.
//!
//! `tags.XS` is a score in the files of one tool and a strand in those of another. The plain name is the view of
//! the type that the table met first (`genomdb_genome::schema::alignment`). Where it is compared with something of
//! another type, the view of that type is used instead, so that each row is judged as if its type were the only
//! one:
//!
//! | a query says | and means |
//! |---|---|
//! | `tags.XS >= 40` | the numbers |
//! | `tags.XS = '+'`, `tags.XS LIKE '+%'` | the strings |
//! | `tags.XS = '40'`, `tags.XS = $1` | the numbers of numbers, the strings of strings |
//! | `tags['XS:A']` | that view, whatever it is called |

use arrow::datatypes::{DataType, Field, Fields};
use datafusion::{
    common::{DFSchema, Result, TableReference, plan_err, tree_node::Transformed},
    functions::core::expr_fn::{coalesce, get_field},
    logical_expr::{
        Between, BinaryExpr, Case, Expr, ExprSchemable, GetFieldAccess, Like, LogicalPlan, Operator, cast,
        expr::{InList, InSubquery, Placeholder},
        planner::{ExprPlanner, PlannerResult, RawFieldAccessExpr},
        try_cast,
        utils::merge_schema,
    },
};

use crate::{expressions::rewrite_named, traversal::Traversal as _};
use genomdb_genome::schema::alignment::find_tag_view;

/// Finds the views of tags by the names that a query gives them.
#[derive(Debug)]
pub struct TagViewPlanner;

impl ExprPlanner for TagViewPlanner {
    fn plan_field_access(
        &self,
        access: RawFieldAccessExpr,
        schema: &DFSchema,
    ) -> Result<PlannerResult<RawFieldAccessExpr>> {
        if let GetFieldAccess::NamedStructField { name } = &access.field_access
            && let Some(Some(name)) = name.try_as_str()
            && name.contains(':')
            && let DataType::Struct(fields) = access.expr.get_type(schema)?
            && let Some(view) = named_view(&fields, name)?
        {
            return Ok(PlannerResult::Planned(get_field(access.expr, view)));
        }
        Ok(PlannerResult::Original(access))
    }

    fn plan_compound_identifier(
        &self,
        field: &Field,
        qualifier: Option<&TableReference>,
        names: &[String],
    ) -> Result<PlannerResult<Vec<Expr>>> {
        if let ([name], DataType::Struct(fields)) = (names, field.data_type())
            && name.contains(':')
            && let Some(view) = named_view(fields, name)?
        {
            let column = Expr::Column((qualifier, field).into());
            return Ok(PlannerResult::Planned(get_field(column, view)));
        }
        Ok(PlannerResult::Original(Vec::new()))
    }
}

/// Returns the field that `XS:i` means; `None` where the struct has no such tag at all.
fn named_view(fields: &Fields, name: &str) -> Result<Option<String>> {
    if let Some(field) = find_tag_view(fields, name) {
        return Ok(Some(field.name().clone()));
    }
    let (key, kind) = name.split_once(':').unwrap_or((name, ""));
    let known: Vec<_> = fields.iter().filter(|field| field.name().split(':').next() == Some(key)).collect();
    if known.is_empty() {
        return Ok(None);
    }
    let known = known.iter().map(|field| format!("tags['{}'] ({})", field.name(), field.data_type()));
    let known = known.collect::<Vec<_>>().join(", ");
    plan_err!("no loaded file has a tag {key} of type {kind}; available: {known}")
}

/// Replaces plain names of tags in comparisons by the views that have the right type.
pub(crate) fn resolve(plan: LogicalPlan) -> Result<LogicalPlan> {
    let resolved = plan.rewrite_up(|node| {
        if !node.inputs().iter().any(|input| has_views(input.schema())) {
            return Ok(Transformed::no(node));
        }
        let schema = merge_schema(&node.inputs());
        let node = rewrite_named(node, |expr| on_matching_views(expr, &schema))?;
        if node.transformed { node.map_data(LogicalPlan::recompute_schema) } else { Ok(node) }
    })?;
    Ok(resolved.data)
}

/// As [`resolve`], for one expression.
pub(super) fn on_matching_views(expr: Expr, schema: &DFSchema) -> Result<Transformed<Expr>> {
    expr.rewrite_up(|expr| on_matching_view(expr, schema))
}

/// Whether a column is a struct with several views of one tag.
fn has_views(schema: &DFSchema) -> bool {
    schema.fields().iter().any(|field| match field.data_type() {
        DataType::Struct(fields) => fields.iter().any(|field| field.name().contains(':')),
        _ => false,
    })
}

/// The views of a tag that can be compared.
struct Views {
    numbers: Option<Expr>,
    strings: Option<Expr>,
}

impl Views {
    /// The views of the tag that an expression names plainly; `None` where it has but one.
    fn from_expr(expr: &Expr, schema: &DFSchema) -> Option<Self> {
        let Expr::ScalarFunction(call) = expr else { return None };
        let ("get_field", [tags, Expr::Literal(name, _)]) = (call.func.name(), call.args.as_slice()) else {
            return None;
        };
        let name = name.try_as_str()??;
        let DataType::Struct(fields) = tags.get_type(schema).ok()? else { return None };
        let is_sibling = |field: &str| {
            field.strip_prefix(name).is_some_and(|rest| rest.starts_with(':'))
                && genomdb_genome::schema::variant::field_id(field) == field
        };
        if !fields.iter().any(|field| is_sibling(field.name())) {
            return None;
        }
        let view = |kind: &str| {
            let field = find_tag_view(&fields, &format!("{name}:{kind}"))?;
            Some(get_field(tags.clone(), field.name().clone()))
        };
        let numbers = match (view("i"), view("f")) {
            (Some(integer), Some(float)) => {
                let [integer, float] = [integer, float].map(|number| cast(number, DataType::Float64));
                Some(coalesce(vec![integer, float]))
            }
            (integer, float) => integer.or(float),
        };
        Some(Self { numbers, strings: view("Z") })
    }

    /// The view that has values of one kind.
    fn one(self, kind: Kind) -> Option<Expr> {
        match kind {
            Kind::Number => self.numbers,
            Kind::Text => self.strings,
            Kind::Either => None,
        }
    }

    /// Compares the views with operands of their kind; `None` where the plain name must do.
    ///
    /// `compare` makes the comparison of a view, having passed each operand through the function that it gets.
    fn compare<'e>(
        self,
        operands: impl IntoIterator<Item = &'e Expr>,
        schema: &DFSchema,
        compare: impl Fn(Expr, &dyn Fn(&Expr) -> Expr) -> Expr,
    ) -> Option<Expr> {
        match (Kind::from_operands(operands, schema)?, self.numbers, self.strings) {
            (Kind::Number, Some(view), _)
            | (Kind::Text, _, Some(view))
            | (Kind::Either, Some(view), None) => Some(compare(view, &Expr::clone)),
            // A text that is no number equals none, and must not end the query.
            (Kind::Either, Some(numbers), Some(strings)) => Some(coalesce(vec![
                compare(numbers, &|operand| try_cast(untyped(operand), DataType::Float64)),
                compare(strings, &|operand| cast(untyped(operand), DataType::Utf8)),
            ])),
            _ => None,
        }
    }
}

/// The kind of value that a tag is compared with.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Number,
    Text,
    /// A parameter, or a text that may hold a number.
    Either,
}

impl Kind {
    /// Returns the kind of an operand; `None` for arrays and the like.
    fn from_expr(operand: &Expr, schema: &DFSchema) -> Option<Self> {
        let data_type = match operand {
            Expr::Placeholder(_) => return Some(Self::Either),
            Expr::Literal(value, _) => match value.try_as_str() {
                Some(Some(text)) if text.trim().parse::<f64>().is_err() => return Some(Self::Text),
                _ => value.data_type(),
            },
            other => other.get_type(schema).ok()?,
        };
        Self::from_type(&data_type)
    }

    fn from_type(data_type: &DataType) -> Option<Self> {
        match data_type {
            DataType::Dictionary(_, values) => Self::from_type(values),
            other if other.is_numeric() => Some(Self::Number),
            other if other.is_string() || other.is_null() => Some(Self::Either),
            _ => None,
        }
    }

    fn from_operands<'e>(operands: impl IntoIterator<Item = &'e Expr>, schema: &DFSchema) -> Option<Self> {
        let mut kinds = operands.into_iter().map(|operand| Self::from_expr(operand, schema));
        let first = kinds.next()??;
        kinds.try_fold(first, |all, kind| Some(if kind? == all { all } else { Self::Either }))
    }
}

/// Removes the type of a parameter, which the plain name had decided.
fn untyped(operand: &Expr) -> Expr {
    match operand {
        Expr::Placeholder(Placeholder { id, .. }) => {
            Expr::Placeholder(Placeholder { id: id.clone(), field: None })
        }
        other => other.clone(),
    }
}

/// Rewrites a comparison of a plain name that has several views.
fn on_matching_view(expr: Expr, schema: &DFSchema) -> Result<Transformed<Expr>> {
    let rewritten = match &expr {
        Expr::BinaryExpr(binary) => binary_on_view(binary, schema),
        Expr::InList(InList { expr, list, negated }) => Views::from_expr(expr, schema).and_then(|views| {
            views.compare(list, schema, |view, to| {
                Expr::InList(InList::new(Box::new(view), list.iter().map(to).collect(), *negated))
            })
        }),
        Expr::Between(Between { expr, negated, low, high }) => {
            Views::from_expr(expr, schema).and_then(|views| {
                views.compare([low.as_ref(), high.as_ref()], schema, |view, to| {
                    Expr::Between(Between::new(
                        Box::new(view),
                        *negated,
                        Box::new(to(low)),
                        Box::new(to(high)),
                    ))
                })
            })
        }
        Expr::Like(like) => text_of(like, schema).map(Expr::Like),
        Expr::SimilarTo(like) => text_of(like, schema).map(Expr::SimilarTo),
        Expr::InSubquery(InSubquery { expr, subquery, negated }) => {
            let column = subquery.subquery.schema().fields().first().map(|field| field.data_type().clone());
            let kind = match column.as_ref().and_then(Kind::from_type) {
                Some(Kind::Number) => Kind::Number,
                _ => Kind::Text,
            };
            let view = Views::from_expr(expr, schema).and_then(|views| views.one(kind));
            view.map(|view| Expr::InSubquery(InSubquery::new(Box::new(view), subquery.clone(), *negated)))
        }
        Expr::Case(case) => case_on_view(case, schema).map(Expr::Case),
        _ => None,
    };
    Ok(match rewritten {
        Some(rewritten) if rewritten != expr => Transformed::yes(rewritten),
        _ => Transformed::no(expr),
    })
}

fn binary_on_view(binary: &BinaryExpr, schema: &DFSchema) -> Option<Expr> {
    let BinaryExpr { left, op, right } = binary;
    let compare = |left: Expr, op: Operator, right: Expr| {
        Expr::BinaryExpr(BinaryExpr::new(Box::new(left), op, Box::new(right)))
    };
    match op {
        Operator::Eq | Operator::NotEq | Operator::Lt | Operator::LtEq | Operator::Gt | Operator::GtEq => {
            let (tag, op, other) = match (Views::from_expr(left, schema), Views::from_expr(right, schema)) {
                (Some(tag), None) => (tag, *op, right),
                (None, Some(tag)) => (tag, op.swap()?, left),
                _ => return None,
            };
            tag.compare([other.as_ref()], schema, |view, to| compare(view, op, to(other)))
        }
        Operator::RegexMatch
        | Operator::RegexIMatch
        | Operator::RegexNotMatch
        | Operator::RegexNotIMatch
        | Operator::LikeMatch
        | Operator::ILikeMatch
        | Operator::NotLikeMatch
        | Operator::NotILikeMatch => {
            let text = Views::from_expr(left, schema)?.one(Kind::Text)?;
            Some(compare(text, *op, right.as_ref().clone()))
        }
        Operator::IsDistinctFrom | Operator::IsNotDistinctFrom => {
            let view = Views::from_expr(left, schema)?.one(Kind::from_expr(right, schema)?)?;
            Some(compare(view, *op, right.as_ref().clone()))
        }
        _ => None,
    }
}

/// Returns a LIKE on the view of strings, as patterns match text.
fn text_of(like: &Like, schema: &DFSchema) -> Option<Like> {
    let text = Views::from_expr(&like.expr, schema)?.one(Kind::Text)?;
    Some(Like { expr: Box::new(text), ..like.clone() })
}

/// `CASE tags.XS WHEN '+' THEN …`
fn case_on_view(case: &Case, schema: &DFSchema) -> Option<Case> {
    let views = Views::from_expr(case.expr.as_ref()?, schema)?;
    let values = case.when_then_expr.iter().map(|(when, _)| when.as_ref());
    let view = views.one(Kind::from_operands(values, schema)?)?;
    Some(Case { expr: Some(Box::new(view)), ..case.clone() })
}

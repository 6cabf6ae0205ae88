//! The values of a single run become literals of the syntax tree, so that each means what it would mean if it were typed.

use std::collections::{BTreeMap, BTreeSet};

use arrow::{
    array::AsArray as _,
    datatypes::{DataType, Field},
};
use datafusion::{
    common::{
        DFSchema, Result, ScalarValue,
        tree_node::{TreeNode as _, TreeNodeRecursion},
    },
    logical_expr::{BinaryExpr, Expr, LogicalPlan, Operator, utils::merge_schema},
};
use genomdb_grammar::ast::LiteralKind;

use super::Parameters;
use crate::{Purpose, expressions::value_type};

/// The key of a field's metadata under which a number has the characters that its user wrote.
const SPELLING: &str = "genomdb.spelling";

impl Parameters {
    /// Returns the field of a number with the characters that its user wrote, such as `1.10`.
    pub fn spelled(field: Field, number: &str) -> Field {
        field.with_metadata([(SPELLING, number)])
    }

    /// Returns the elements of `$1` or `$name` in the first run, if that is a list of strings.
    pub(crate) fn strings(&self, name: &str) -> Option<Vec<LiteralKind>> {
        let column = self.0.iter().find(|batch| batch.num_rows() > 0)?.column(self.index_of(name)?);
        let strings = DataType::new_list(DataType::Utf8, true);
        let lists = column.data_type().is_nested().then(|| arrow::compute::cast(column, &strings).ok())??;
        let values = lists.as_list_opt::<i32>()?.iter().next()??;
        let literal =
            |own: Option<&str>| own.map_or(LiteralKind::Null, |own| LiteralKind::String(own.to_owned()));
        Some(values.as_string::<i32>().iter().map(literal).collect())
    }

    /// Returns the literal of `$1` or `$name` in the first run; `None` for a type that no plain literal has.
    pub fn literal(&self, name: &str) -> Option<LiteralKind> {
        let (batch, index) = (self.0.iter().find(|batch| batch.num_rows() > 0)?, self.index_of(name)?);
        if let Some(number) = batch.schema_ref().field(index).metadata().get(SPELLING) {
            return Some(LiteralKind::Number(number.clone()));
        }
        Some(match ScalarValue::try_from_array(batch.column(index), 0).ok()? {
            ScalarValue::Null => LiteralKind::Null,
            ScalarValue::Boolean(value) => LiteralKind::Boolean(value?),
            ScalarValue::Float64(value) => {
                LiteralKind::Number(format!("{:?}", value.filter(|own| own.is_finite())?))
            }
            value if value.data_type().is_integer() && !value.is_null() => {
                LiteralKind::Number(value.to_string())
            }
            value => LiteralKind::String(value.try_as_str()??.to_owned()),
        })
    }
}

/// The uses of parameters in a plan that lacks their values.
#[derive(Default)]
pub(crate) struct Uses {
    /// For each parameter, the number of its uses that need no string.
    with_others: BTreeMap<String, isize>,
    /// The parameters that are columns, and have another type than their literals.
    columns: BTreeSet<String>,
}

impl Uses {
    pub(crate) fn from_plan(plan: &LogicalPlan, purpose: &Purpose) -> Result<Self> {
        let mut uses = Self::default();
        plan.apply_with_subqueries(|node| {
            let schema = merge_schema(&node.inputs());
            node.apply_expressions(|root| {
                root.apply(|expr| {
                    uses.count(expr, 1);
                    string_operands(expr, &schema).into_iter().for_each(|operand| uses.count(operand, -1));
                    Ok(TreeNodeRecursion::Continue)
                })
            })
        })?;
        let rows = match plan {
            LogicalPlan::Values(values) => &values.values[..],
            LogicalPlan::Projection(projection) => std::slice::from_ref(&projection.expr),
            _ => &[],
        };
        for (index, cell) in rows.iter().flat_map(|row| row.iter().enumerate()) {
            let cell = if let Expr::Alias(alias) = cell { &alias.expr } else { cell };
            let Expr::Placeholder(parameter) = cell else { continue };
            if let Purpose::Insert(columns) = purpose {
                let column = columns.get(index).and_then(Option::as_ref);
                uses.count(cell, -isize::from(column.is_some_and(|column| column.data_type().is_string())));
            } else if !matches!(
                value_type(cell, plan.schema()),
                DataType::Int64 | DataType::Float64 | DataType::Utf8 | DataType::Boolean | DataType::Null
            ) {
                uses.columns.insert(parameter.id.clone());
            }
        }
        Ok(uses)
    }

    fn count(&mut self, expr: &Expr, change: isize) {
        if let Expr::Placeholder(parameter) = expr {
            *self.with_others.entry(parameter.id.clone()).or_default() += change;
        }
    }

    /// Returns the literal of a parameter. A number that appears only where strings do is the string of its characters.
    pub(crate) fn literal(&self, values: &Parameters, name: &str) -> Option<LiteralKind> {
        match values.literal(name).filter(|_| !self.columns.contains(name))? {
            LiteralKind::Number(number) if self.with_others.get(name) == Some(&0) => {
                Some(LiteralKind::String(number))
            }
            other => Some(other),
        }
    }
}

/// Returns the operands that an expression takes as strings.
fn string_operands<'e>(expr: &'e Expr, schema: &DFSchema) -> Vec<&'e Expr> {
    let operands: Vec<&Expr> = match expr {
        Expr::Cast(cast) if cast.field.data_type().is_string() => return vec![&cast.expr],
        Expr::Like(like) => return vec![&like.expr, &like.pattern],
        Expr::BinaryExpr(BinaryExpr {
            op:
                Operator::Eq
                | Operator::NotEq
                | Operator::IsDistinctFrom
                | Operator::IsNotDistinctFrom
                | Operator::StringConcat,
            left,
            right,
        }) => vec![left, right],
        Expr::InList(list) => list.list.iter().chain([&*list.expr]).collect(),
        Expr::ScalarFunction(call) if STRING_FUNCTIONS.contains(&call.name()) => call.args.iter().collect(),
        _ => Vec::new(),
    };
    let has_string = operands.iter().any(|operand| matches!(operand, Expr::Placeholder(_)))
        && operands.iter().any(|operand| {
            !matches!(operand, Expr::Placeholder(_)) && value_type(operand, schema).is_string()
        });
    if has_string { operands } else { Vec::new() }
}

/// The functions of which all arguments are strings if one is.
const STRING_FUNCTIONS: [&str; 10] = [
    "coalesce",
    "concat",
    "concat_ws",
    "contains",
    "ends_with",
    "nullif",
    "nvl",
    "replace",
    "starts_with",
    "strpos",
];

//! Plans the conditions of `ANY SAMPLE`, `count_samples` and their like.

use std::{any::Any, collections::HashMap, sync::Arc};

use arrow::datatypes::{DataType, Field, FieldRef, Schema};
use datafusion::{
    common::{
        Column, DFSchema, Result, TableReference,
        config::ConfigOptions,
        plan_err,
        tree_node::{Transformed, TreeNode as _, TreeNodeRecursion},
    },
    functions::core::expr_fn::get_field,
    logical_expr::{
        Expr, ExprSchemable as _, LogicalPlan, ScalarUDF, Signature, Volatility,
        execution_props::ExecutionProps,
        expr::{HigherOrderFunction, Lambda},
        lit,
        physical_planning_context::PhysicalPlanningContext,
        utils::{conjunction, merge_schema, split_conjunction},
    },
    optimizer::AnalyzerRule,
    physical_expr::create_physical_expr,
};

use super::guard::{can_fail, guard_condition};
use crate::{
    expressions::{rewrite_named, subquery_of},
    functions::{KEEP_CALLS, MAP_CALLS, MASK_CALLS, SampleFunction, calls_of},
    genotype_functions::{count_samples::CountSamples, edit::EditCalls, mask::MaskCalls},
    traversal::Traversal as _,
};

/// Replaces functions of samples by comparisons of what [`CountSamples`] returns.
///
/// The rule runs last of all analysis: then the types within the conditions are known, and functions that need a bound
/// have one.
#[derive(Debug, Default)]
pub struct SampleRule;

impl AnalyzerRule for SampleRule {
    fn name(&self) -> &str {
        "samples"
    }

    fn analyze(&self, plan: LogicalPlan, _: &ConfigOptions) -> Result<LogicalPlan> {
        let plan = plan.rewrite_up(|node| {
            let mut asks = false;
            node.apply_expressions(|expr| {
                asks |= expr.exists(|expr| Ok(function(expr).is_some()))?;
                Ok(TreeNodeRecursion::Continue)
            })?;
            if !asks {
                return Ok(Transformed::no(node));
            }
            let schema = merge_schema(&node.inputs());
            rewrite_named(node, |expr| {
                expr.rewrite_up(|expr| match function(&expr) {
                    Some((function, genotypes, condition)) => {
                        Ok(Transformed::yes(counted((function, &expr), genotypes, condition, &schema)?))
                    }
                    None => Ok(Transformed::no(expr)),
                })
            })
        })?;
        Ok(plan.data)
    }
}

/// Returns the name, the genotypes and the condition of a call of a function of samples.
fn function(expr: &Expr) -> Option<(&'static str, &Expr, &Lambda)> {
    let Expr::HigherOrderFunction(HigherOrderFunction { func, args }) = expr else { return None };
    let inner: &dyn Any = func.inner().as_ref();
    match (inner.downcast_ref::<SampleFunction>()?, args.as_slice()) {
        (found, [genotypes, Expr::Lambda(condition)]) => Some((found.function.name, genotypes, condition)),
        _ => None,
    }
}

fn counted(
    (function, call): (&str, &Expr),
    genotypes: &Expr,
    condition: &Lambda,
    schema: &DFSchema,
) -> Result<Expr> {
    let Lambda { params, body } = condition.clone();
    let body = if function == "all_samples" { Box::new(Expr::IsNotTrue(body)) } else { body };
    let parameter = |expr: &Expr| match expr {
        Expr::LambdaVariable(variable) => params.iter().position(|name| *name == variable.name),
        _ => None,
    };
    let (condition, outer) =
        CountSamples::from_condition(&genotypes.get_type(schema)?, *body, schema, &parameter)?;
    let arguments = std::iter::once(genotypes.clone()).chain(outer).collect();
    Ok(match function {
        MASK_CALLS => ScalarUDF::from(MaskCalls::new(condition)).call(arguments),
        KEEP_CALLS => ScalarUDF::from(EditCalls::keeping(condition)).call(arguments),
        MAP_CALLS => ScalarUDF::from(EditCalls::mapping(condition, call.get_type(schema)?)).call(arguments),
        "any_sample" => ScalarUDF::from(condition).call(arguments).gt(lit(0_i64)),
        "all_samples" => ScalarUDF::from(condition).call(arguments).eq(lit(0_i64)),
        _ => ScalarUDF::from(condition).call(arguments),
    })
}

/// The tables that tell apart the columns of a condition.
const CALL: &str = "call";
const VARIANT: &str = "variant";
const SAMPLE: &str = "sample";

impl CountSamples {
    /// Divides the condition into its terms that read only GT, and the others, if it has such; `None` without the first.
    pub(crate) fn split(&self) -> Result<Option<(Self, Option<Self>)>> {
        let is_of_genotype =
            |term: &&Expr| term.column_refs().into_iter().eq([&Column::new(Some(CALL), "GT")]);
        let (own, others): (Vec<_>, Vec<_>) =
            split_conjunction(&self.logical.0).into_iter().partition(is_of_genotype);
        let part = |terms: Vec<&Expr>, outer: &[DataType]| {
            conjunction(terms.into_iter().cloned())
                .map(|terms| Self::new(terms, self.fields(), outer.to_vec()))
                .transpose()
        };
        let (own, others) = (part(own, &[])?, part(others, &self.logical.1)?);
        let can_split =
            self.can_move() || others.is_none() && self.signature.volatility != Volatility::Volatile;
        Ok(own.filter(|_| can_split).map(|own| (own, others)))
    }

    /// As [`CountSamples::from_condition`], for a condition that has the sample and the call as the columns of these `names`.
    pub(crate) fn from_columns(
        genotypes: &DataType,
        condition: Expr,
        schema: &DFSchema,
        names: [&str; 2],
    ) -> Result<(Self, Vec<Expr>)> {
        Self::from_condition(genotypes, condition, schema, &|expr| {
            names.iter().position(|name| expr.try_as_col().is_some_and(|column| column.name == *name))
        })
    }

    /// Plans a condition; also returns the values of the variant that it reads. `parameter` returns 0 for the expression
    /// that is the sample, and 1 for the call.
    fn from_condition(
        genotypes: &DataType,
        condition: Expr,
        schema: &DFSchema,
        parameter: &dyn Fn(&Expr) -> Option<usize>,
    ) -> Result<(Self, Vec<Expr>)> {
        let Some(DataType::Struct(known)) = calls_of(genotypes).map(|call| call.data_type()) else {
            return plan_err!("genotypes must be a map of calls");
        };
        let mut outer: Vec<Expr> = Vec::new();
        let condition = condition.rewrite_down(|expr| {
            let found = match (&expr, parameter(&expr)) {
                (Expr::ScalarFunction(call), _) if call.func.name() == "get_field" => {
                    match call.args.as_slice() {
                        [base, Expr::Literal(name, _), path @ ..] if parameter(base) == Some(1) => {
                            let name = name.try_as_str().flatten().unwrap_or_default();
                            if known.find(name).is_none() {
                                return plan_err!("no loaded file has a FORMAT field {name}");
                            }
                            path.iter().fold(Expr::Column(Column::new(Some(CALL), name)), |field, name| {
                                match name {
                                    Expr::Literal(name, _) => get_field(field, name.to_string()),
                                    _ => field,
                                }
                            })
                        }
                        _ => return Ok(Transformed::no(expr)),
                    }
                }
                (Expr::Column(_), Some(0)) => datafusion::logical_expr::cast(
                    Column::new_unqualified(SAMPLE).into(),
                    expr.get_type(schema)?,
                ),
                (_, Some(0)) => Column::new_unqualified(SAMPLE).into(),
                (_, Some(_)) => {
                    return plan_err!("a condition on samples must refer to FORMAT fields, such as GT");
                }
                (Expr::Column(_) | Expr::OuterReferenceColumn(..), _) => {
                    let position = outer.iter().position(|known| *known == expr).unwrap_or(outer.len());
                    outer.extend((position == outer.len()).then(|| expr.clone()));
                    Expr::Column(Column::new(Some(VARIANT), position.to_string()))
                }
                _ if subquery_of(&expr).is_some() => {
                    return plan_err!(
                        "the only subquery that a condition on samples can have is `sample IN (SELECT …)`"
                    );
                }
                _ => return Ok(Transformed::no(expr)),
            };
            Ok(Transformed::new(found, true, TreeNodeRecursion::Jump))
        })?;
        let types = outer.iter().map(|expr| expr.get_type(schema)).collect::<Result<_>>()?;
        Ok((Self::new(condition.data, known, types)?, outer))
    }

    /// Plans a condition on some of the `known` fields of a call, on values of the variant, and on the sample.
    fn new(logical: Expr, known: &[FieldRef], outer: Vec<DataType>) -> Result<Self> {
        let (table, read) = (|name: &str| Some(TableReference::bare(name)), logical.column_refs());
        let fields = known.iter().filter(|field| read.contains(&Column::new(Some(CALL), field.name())));
        let mut all: Vec<_> = fields.map(|field| (table(CALL), Arc::clone(field))).collect();
        let (fields, reads_names) = (all.len(), read.contains(&Column::new_unqualified(SAMPLE)));
        let values = outer
            .iter()
            .enumerate()
            .map(|(position, known)| Field::new(position.to_string(), known.clone(), true));
        all.extend(values.map(|field| (table(VARIANT), Arc::new(field))));
        all.extend(reads_names.then(|| (None, Arc::new(Field::new(SAMPLE, DataType::Utf8, false)))));
        let schema = DFSchema::new_with_metadata(all, HashMap::new())?;
        let (properties, context) = (ExecutionProps::new(), PhysicalPlanningContext::default());
        let is_condition = logical.get_type(&schema)? == DataType::Boolean;
        let condition =
            if is_condition { guard_condition(logical.clone(), &schema)? } else { logical.clone() };
        let condition = create_physical_expr(&condition, &schema, &properties, &context)?;
        let volatility = if logical.is_volatile() { Volatility::Volatile } else { Volatility::Immutable };
        Ok(Self {
            name: format!("count_samples[{condition}]"),
            signature: Signature::variadic_any(volatility),
            columns: Arc::new(Schema::clone(schema.as_arrow())),
            fields,
            reads_names,
            can_fail: can_fail(&logical, &schema),
            condition,
            logical: (logical, outer),
        })
    }
}

//! Counting the samples of a variant whose calls pass a condition.
//!
//! The condition is an expression over a few fields of a call, not over the call as a whole. So a scan can read just
//! these fields, of some samples at a time, and never has to make the map `genotypes`.

use std::{
    any::Any,
    cmp::Ordering,
    collections::HashMap,
    hash::{Hash, Hasher},
    sync::Arc,
};

use arrow::{
    array::{Array, ArrayRef, AsArray, Int64Array, MapArray, RecordBatch, RecordBatchOptions, UInt32Array},
    buffer::BooleanBuffer,
    compute::{cast, prep_null_mask_filter, take},
    datatypes::{DataType, Field, FieldRef, Schema, SchemaRef},
};
use datafusion::{
    common::{
        Column, DFSchema, Result, TableReference,
        config::ConfigOptions,
        exec_err, plan_err,
        tree_node::{Transformed, TreeNode, TreeNodeRecursion},
    },
    functions::core::expr_fn::get_field,
    logical_expr::{
        ColumnarValue, Expr, ExprSchemable, ExpressionPlacement, LogicalPlan, ScalarFunctionArgs, ScalarUDF,
        ScalarUDFImpl, Signature, Volatility,
        execution_props::ExecutionProps,
        expr::{HigherOrderFunction, Lambda},
        lit,
        physical_planning_context::PhysicalPlanningContext,
        utils::{conjunction, merge_schema, split_conjunction},
    },
    optimizer::AnalyzerRule,
    physical_expr::{PhysicalExpr, create_physical_expr},
};

use crate::{
    expressions::{rewrite_named, subquery_of},
    functions::{MASK_CALLS, SampleFunction, calls_of},
    genotypes::MaskCalls,
    rules::guard::{can_fail, guard_condition},
    traversal::Traversal as _,
};

/// The function that counts the samples whose calls pass one condition.
///
/// Its first argument are the genotypes; the others are values of the variant that the condition compares.
#[derive(Clone, Debug)]
pub struct CountSamples {
    /// The function's name with the condition, as EXPLAIN shows it.
    name: String,
    signature: Signature,
    /// The columns of the condition: first fields of a call, then values of the variant, and the sample's name last.
    columns: SchemaRef,
    fields: usize,
    reads_names: bool,
    can_fail: bool,
    condition: Arc<dyn PhysicalExpr>,
    /// The condition before it was planned, and the types of the values of the variant.
    logical: (Expr, Vec<DataType>),
}

impl CountSamples {
    /// Returns the fields of a call that the condition reads.
    pub fn fields(&self) -> &[FieldRef] {
        self.columns.fields().get(..self.fields).unwrap_or_default()
    }

    pub(crate) const fn can_fail(&self) -> bool {
        self.can_fail
    }

    /// Whether the condition may be evaluated earlier, and for other variants, than the query says.
    pub(crate) fn can_move(&self) -> bool {
        !self.can_fail && self.signature.volatility != Volatility::Volatile
    }

    /// Returns the condition as EXPLAIN shows it.
    pub(crate) fn text(&self) -> String {
        self.condition.to_string()
    }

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

    /// Tells which calls pass the condition, from the first call of `genotypes` to their last.
    pub(crate) fn passed_in(&self, genotypes: &MapArray, outer: &[ArrayRef]) -> Result<BooleanBuffer> {
        let offsets = genotypes.offsets();
        let entries =
            genotypes.entries().slice(offsets.first() as usize, (offsets.last() - offsets.first()) as usize);
        let mut columns = Vec::with_capacity(self.columns.fields().len());
        for field in self.fields() {
            let call = entries.column(1).as_struct_opt();
            let Some(values) = call.and_then(|call| call.column_by_name(field.name())) else {
                return exec_err!("genotypes have no field {}", field.name());
            };
            columns.push(Arc::clone(values));
        }
        let variants = (0_u32..).zip(offsets.lengths());
        let variants = variants.flat_map(|(variant, length)| std::iter::repeat_n(variant, length));
        let variants = if outer.is_empty() { UInt32Array::new_null(0) } else { variants.collect() };
        for values in outer {
            columns.push(take(values, &variants, None)?);
        }
        if self.reads_names {
            columns.push(cast(entries.column(0), &DataType::Utf8)?);
        }
        self.passed(columns, entries.len())
    }

    /// Whether the condition reads the names of the samples.
    pub const fn reads_names(&self) -> bool {
        self.reads_names
    }

    /// Tells which of so many calls pass the condition, by its columns.
    ///
    /// # Errors
    ///
    /// If the condition fails, as a cast may.
    pub fn passed(&self, columns: Vec<ArrayRef>, calls: usize) -> Result<BooleanBuffer> {
        let options = RecordBatchOptions::new().with_row_count(Some(calls));
        let batch = RecordBatch::try_new_with_options(Arc::clone(&self.columns), columns, &options)?;
        let passed = self.condition.evaluate(&batch)?.into_array(calls)?;
        let Some(passed) = passed.as_boolean_opt() else { return exec_err!("a condition must be boolean") };
        // A sample for which the condition is NULL does not count.
        let passed = if passed.null_count() > 0 { prep_null_mask_filter(passed) } else { passed.clone() };
        Ok(passed.values().clone())
    }
}

// The name has the condition in it, but not the types of its columns.
impl PartialEq for CountSamples {
    fn eq(&self, other: &Self) -> bool {
        self.condition.eq(&other.condition) && self.columns == other.columns
    }
}

impl Eq for CountSamples {}

impl PartialOrd for CountSamples {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.name.cmp(&other.name)).filter(|order| order.is_eq() == (self == other))
    }
}

impl Hash for CountSamples {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.condition.hash(state);
    }
}

/// Returns the genotypes that a function with a condition gets, and the values of the variant after them.
pub(crate) fn arguments(call: &ScalarFunctionArgs) -> Result<(ArrayRef, Vec<ArrayRef>)> {
    let mut arrays = call.args.iter().map(|argument| argument.to_array(call.number_rows));
    let Some(genotypes) = arrays.next() else { return exec_err!("no genotypes") };
    Ok((genotypes?, arrays.collect::<Result<_>>()?))
}

impl ScalarUDFImpl for CountSamples {
    fn name(&self) -> &str {
        &self.name
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, _: &[DataType]) -> Result<DataType> {
        Ok(DataType::Int64)
    }

    /// A scan counts without the genotypes, so that the calls belong there.
    fn placement(&self, args: &[ExpressionPlacement]) -> ExpressionPlacement {
        match args {
            [ExpressionPlacement::Column, ..] if self.signature.volatility != Volatility::Volatile => {
                ExpressionPlacement::MoveTowardsLeafNodes
            }
            _ => ExpressionPlacement::KeepInPlace,
        }
    }

    /// Counts in genotypes that are there as a map.
    fn invoke_with_args(&self, args: ScalarFunctionArgs) -> Result<ColumnarValue> {
        let (genotypes, outer) = &arguments(&args)?;
        let Some(genotypes) = genotypes.as_map_opt() else { return exec_err!("genotypes must be a map") };
        let (passed, mut start) = (self.passed_in(genotypes, outer)?, 0);
        let counts = genotypes.offsets().lengths().map(|length| {
            let of_variant = passed.slice(start, length);
            start += length;
            of_variant.count_set_bits() as i64
        });
        Ok(ColumnarValue::Array(Arc::new(Int64Array::new(counts.collect(), genotypes.nulls().cloned()))))
    }
}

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
                        Ok(Transformed::yes(counted(function, genotypes, condition, &schema)?))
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

fn counted(function: &str, genotypes: &Expr, condition: &Lambda, schema: &DFSchema) -> Result<Expr> {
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
        let condition = guard_condition(logical.clone(), &schema)?;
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

//! Counting the samples of a variant whose calls pass a condition.
//!
//! The condition is an expression over a few fields of a call, not over the call as a whole. So a scan can read just
//! these fields, of some samples at a time, and never has to make the map `genotypes`.

use std::{
    any::Any,
    collections::HashMap,
    hash::{Hash, Hasher},
    sync::Arc,
};

use arrow::{
    array::{Array, ArrayRef, AsArray, Int64Array, RecordBatch, RecordBatchOptions, UInt32Array},
    buffer::BooleanBuffer,
    compute::{prep_null_mask_filter, take},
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
        expr::{HigherOrderFunction, Lambda, ScalarFunction},
        expr_rewriter::NamePreserver,
        lit,
        physical_planning_context::PhysicalPlanningContext,
        utils::merge_schema,
    },
    optimizer::AnalyzerRule,
    physical_expr::{PhysicalExpr, create_physical_expr},
};

use crate::{
    functions::{SampleFunction, calls_of},
    guard::{can_fail, guard_condition},
};

/// The function that counts the samples whose calls pass one condition.
///
/// Its first argument are the genotypes; the others are values of the variant that the condition compares.
#[derive(Debug)]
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
}

impl CountSamples {
    /// Returns the fields of a call that the condition reads.
    pub fn fields(&self) -> &[FieldRef] {
        self.columns.fields().get(..self.fields).unwrap_or_default()
    }

    pub(crate) const fn can_fail(&self) -> bool {
        self.can_fail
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

impl Hash for CountSamples {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.condition.hash(state);
    }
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
        let rows = args.number_rows;
        let arrays = args.args.iter().map(|argument| argument.to_array(rows)).collect::<Result<Vec<_>>>()?;
        let Some((genotypes, outer)) = arrays.split_first() else { return exec_err!("no genotypes") };
        let Some(genotypes) = genotypes.as_map_opt() else { return exec_err!("genotypes must be a map") };
        let lengths: Vec<usize> = (0..rows).map(|variant| genotypes.value_length(variant) as usize).collect();
        let entries = genotypes.entries().slice(genotypes.offsets().first() as usize, lengths.iter().sum());
        let mut columns = Vec::with_capacity(self.columns.fields().len());
        for field in self.fields() {
            let call = entries.column(1).as_struct_opt();
            let Some(values) = call.and_then(|call| call.column_by_name(field.name())) else {
                return exec_err!("genotypes have no field {}", field.name());
            };
            columns.push(Arc::clone(values));
        }
        let variants = (0_u32..).zip(&lengths);
        let variants = variants.flat_map(|(variant, &length)| std::iter::repeat_n(variant, length));
        let variants = if outer.is_empty() { UInt32Array::new_null(0) } else { variants.collect() };
        for values in outer {
            columns.push(take(values, &variants, None)?);
        }
        if self.reads_names {
            columns.push(Arc::clone(entries.column(0)));
        }
        let passed = self.passed(columns, entries.len())?;
        let mut start = 0;
        let counts = lengths.iter().map(|&length| {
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
        let plan = plan.transform_up_with_subqueries(|node| {
            let mut asks = false;
            node.apply_expressions(|expr| {
                asks |= expr.exists(|expr| Ok(function(expr).is_some()))?;
                Ok(TreeNodeRecursion::Continue)
            })?;
            if !asks {
                return Ok(Transformed::no(node));
            }
            let schema = merge_schema(&node.inputs());
            let names = NamePreserver::new(&node);
            node.map_expressions(|expr| {
                let name = names.save(&expr);
                let counted = expr.transform_up(|expr| match function(&expr) {
                    Some((function, genotypes, condition)) => {
                        Ok(Transformed::yes(counted(function, genotypes, condition, &schema)?))
                    }
                    None => Ok(Transformed::no(expr)),
                })?;
                Ok(counted.update_data(|expr| name.restore(expr)))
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
    let condition = Lambda { params, body };
    let count = count(genotypes, condition, schema)?;
    Ok(match function {
        "any_sample" => count.gt(lit(0_i64)),
        "all_samples" => count.eq(lit(0_i64)),
        _ => count,
    })
}

/// The columns of a condition, as they are found in it.
#[derive(Default)]
struct Columns {
    fields: Vec<FieldRef>,
    /// Columns of the variant, and their types.
    outer: Vec<(Expr, DataType)>,
    reads_names: bool,
}

/// The tables that tell apart the columns of a condition.
const CALL: &str = "call";
const VARIANT: &str = "variant";

/// Makes a [`CountSamples`] of a condition.
fn count(genotypes: &Expr, condition: Lambda, schema: &DFSchema) -> Result<Expr> {
    let data_type = genotypes.get_type(schema)?;
    let Some(DataType::Struct(known)) = calls_of(&data_type).map(|call| call.data_type()) else {
        return plan_err!("genotypes must be a map of calls");
    };
    let mut columns = Columns::default();
    let is_volatile = condition.body.is_volatile();
    let body = condition.body.transform_down(|expr| {
        let parameter = |expr: &Expr, place: usize| match expr {
            Expr::LambdaVariable(variable) => condition.params.get(place) == Some(&variable.name),
            _ => false,
        };
        let found = match &expr {
            Expr::ScalarFunction(call) if call.func.name() == "get_field" => match call.args.as_slice() {
                [base, Expr::Literal(name, _), path @ ..] if parameter(base, 1) => {
                    let name = name.try_as_str().flatten().unwrap_or_default();
                    let Some((_, field)) = known.find(name) else {
                        return plan_err!("no loaded file has a FORMAT field {name}");
                    };
                    if !columns.fields.contains(field) {
                        columns.fields.push(Arc::clone(field));
                    }
                    let field = Expr::Column(Column::new(Some(CALL), name));
                    path.iter().fold(field, |field, name| match name {
                        Expr::Literal(name, _) => get_field(field, name.to_string()),
                        _ => field,
                    })
                }
                _ => return Ok(Transformed::no(expr)),
            },
            _ if parameter(&expr, 0) => {
                columns.reads_names = true;
                Expr::Column(Column::new_unqualified("sample"))
            }
            _ if parameter(&expr, 1) => {
                return plan_err!("a condition on samples must refer to FORMAT fields, such as GT");
            }
            Expr::Column(_) | Expr::OuterReferenceColumn(..) => {
                let place = columns.outer.iter().position(|(known, _)| *known == expr);
                let place = place.unwrap_or(columns.outer.len());
                if place == columns.outer.len() {
                    columns.outer.push((expr.clone(), expr.get_type(schema)?));
                }
                Expr::Column(Column::new(Some(VARIANT), place.to_string()))
            }
            _ => return Ok(Transformed::no(expr)),
        };
        Ok(Transformed::new(found, true, TreeNodeRecursion::Jump))
    })?;
    let function = columns.function(&body.data, is_volatile)?;
    let arguments = std::iter::once(genotypes.clone()).chain(columns.outer.into_iter().map(|(expr, _)| expr));
    Ok(Expr::ScalarFunction(ScalarFunction::new_udf(Arc::new(function), arguments.collect())))
}

impl Columns {
    fn function(&self, condition: &Expr, is_volatile: bool) -> Result<ScalarUDF> {
        let table = |name: &str| Some(TableReference::bare(name));
        let fields = self.fields.iter().map(|field| (table(CALL), Arc::clone(field)));
        let outer = self.outer.iter().enumerate().map(|(place, (_, data_type))| {
            (table(VARIANT), Arc::new(Field::new(place.to_string(), data_type.clone(), true)))
        });
        let names = self.reads_names.then(|| (None, Arc::new(Field::new("sample", DataType::Utf8, false))));
        let all = fields.chain(outer).chain(names).collect();
        let schema = DFSchema::new_with_metadata(all, HashMap::new())?;
        let (properties, context) = (ExecutionProps::new(), PhysicalPlanningContext::default());
        let can_fail = can_fail(condition, &schema);
        let condition = guard_condition(condition.clone(), &schema)?;
        let condition = create_physical_expr(&condition, &schema, &properties, &context)?;
        let volatility = if is_volatile { Volatility::Volatile } else { Volatility::Immutable };
        Ok(ScalarUDF::new_from_impl(CountSamples {
            name: format!("count_samples[{condition}]"),
            signature: Signature::variadic_any(volatility),
            columns: Arc::new(Schema::clone(schema.as_arrow())),
            fields: self.fields.len(),
            reads_names: self.reads_names,
            can_fail,
            condition,
        }))
    }
}

//! Functions whose value can be far larger than their arguments, or can take very long: they reserve memory
//! first, and stop with their query.

mod joined_text;
mod lambdas;
mod list_element;
mod size;
mod work;

use std::{
    hash::{Hash, Hasher},
    ops::Range,
    sync::Arc,
};

use datafusion::{
    arrow::{
        array::{Array, ArrayRef, new_empty_array},
        compute::concat,
        datatypes::{DataType, FieldRef},
    },
    common::{
        Result,
        config::ConfigOptions,
        exec_err, resources_err,
        tree_node::{Transformed, TreeNode},
    },
    execution::memory_pool::{MemoryConsumer, MemoryLimit},
    functions_nested::extract::array_element_udf,
    logical_expr::{
        ColumnarValue, Documentation, Expr, LogicalPlan, Operator, ReturnFieldArgs, ScalarFunctionArgs,
        ScalarUDF, ScalarUDFImpl, Signature,
        expr::{HigherOrderFunction, ScalarFunction},
        simplify::{ExprSimplifyResult, SimplifyContext},
    },
    optimizer::AnalyzerRule,
};
use genomdb_planner::rewrite_expressions;

use self::{
    joined_text::JoinedText,
    lambdas::with_bounded_copies,
    list_element::ListElement,
    size::Sizes,
    work::{Estimate, Work},
};
use super::{
    reactor::off_the_reactor,
    usage::{RunOptions, Usage},
};

pub(crate) use size::bytes;

/// Work that is done in one go; after it, a function checks whether the query still runs.
const SLICE: Work = Work { bytes: 16 << 20, steps: 30_000_000 };
/// Work that a function does while a query is planned; more waits for the run, where all limits hold.
const PLANNING: Work = Work { bytes: 1 << 20, steps: 3_000_000 };
/// The most steps for one row, about half a minute: a function cannot be stopped within a row.
const ROW_STEPS_MAX: u64 = 1 << 32;
/// The most copies of a value on its way to the client.
const COPIES: u64 = 4;

/// Replaces functions that need a bound by [`Bounded`] ones, wherever the planner took them from, and `list[n]` by a
/// faster function.
#[derive(Debug, Default)]
pub(crate) struct BoundedFunctionsRule;

impl AnalyzerRule for BoundedFunctionsRule {
    fn analyze(&self, plan: LogicalPlan, _: &ConfigOptions) -> Result<LogicalPlan> {
        let plan = plan.transform_up_with_subqueries(|node| {
            rewrite_expressions(node, &|expr| expr.transform_up(|expr| Ok(bounded(expr))))
        })?;
        Ok(plan.data)
    }

    fn name(&self) -> &str {
        "bounded_functions"
    }
}

fn bounded(expr: Expr) -> Transformed<Expr> {
    match expr {
        Expr::ScalarFunction(call) if call.func == array_element_udf() => {
            let func = Arc::new(ScalarUDF::new_from_impl(ListElement(call.func)));
            Transformed::yes(Expr::ScalarFunction(ScalarFunction { func, args: call.args }))
        }
        Expr::ScalarFunction(call) if !call.func.inner().is::<Bounded>() => {
            match work::estimate(call.func.name()) {
                Some(estimate) => {
                    let func = Arc::new(ScalarUDF::new_from_impl(Bounded { inner: call.func, estimate }));
                    Transformed::yes(Expr::ScalarFunction(ScalarFunction { func, args: call.args }))
                }
                None => Transformed::no(Expr::ScalarFunction(call)),
            }
        }
        Expr::HigherOrderFunction(call) if let Some(func) = with_bounded_copies(&call.func) => {
            Transformed::yes(Expr::HigherOrderFunction(HigherOrderFunction { func, args: call.args }))
        }
        Expr::BinaryExpr(binary) if binary.op == Operator::StringConcat => {
            let inner = Arc::new(ScalarUDF::new_from_impl(JoinedText::default()));
            let func = Arc::new(ScalarUDF::new_from_impl(Bounded { inner, estimate: work::sum }));
            let args = vec![*binary.left, *binary.right];
            Transformed::yes(Expr::ScalarFunction(ScalarFunction { func, args }))
        }
        other => Transformed::no(other),
    }
}

/// Returns the work that a run does in one go: values beyond a small part of its memory are counted.
fn slice(usage: &Usage) -> Work {
    /// The small part is one in this many.
    const PART: u64 = 64;
    match usage.pool().map(|pool| pool.memory_limit()) {
        Some(MemoryLimit::Finite(bytes)) => Work { bytes: SLICE.bytes.min(bytes as u64 / PART), ..SLICE },
        _ => SLICE,
    }
}

/// A function that is computed for some rows at a time, within the memory of its query.
#[derive(Debug)]
struct Bounded {
    inner: Arc<ScalarUDF>,
    estimate: Estimate,
}

impl PartialEq for Bounded {
    fn eq(&self, other: &Self) -> bool {
        self.inner == other.inner
    }
}

impl Eq for Bounded {}

impl Hash for Bounded {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.inner.hash(state);
    }
}

impl Bounded {
    /// Computes the rows of a range; `None` stands for all of them.
    fn compute(&self, args: &ScalarFunctionArgs, rows: Option<Range<usize>>) -> Result<ColumnarValue> {
        let mut args = args.clone();
        if let Some(rows) = rows {
            args.number_rows = rows.len();
            for arg in &mut args.args {
                if let ColumnarValue::Array(array) = arg {
                    *array = array.slice(rows.start, rows.len());
                }
            }
        }
        self.inner.invoke_with_args(args)
    }

    /// Computes more than a slice's work for a run of a query.
    fn compute_long(
        &self,
        args: &ScalarFunctionArgs,
        (sizes, rows): (&[Sizes], usize),
        usage: &Usage,
    ) -> Result<ColumnarValue> {
        let memory = usage.pool().map(|pool| MemoryConsumer::new(self.name()).register(pool));
        let reserve = |bytes: u64| match &memory {
            Some(memory) => {
                memory.try_resize(usize::try_from(bytes.saturating_mul(COPIES)).unwrap_or(usize::MAX))
            }
            None => Ok(()),
        };
        let bound = slice(usage);
        let mut parts: Vec<ColumnarValue> = Vec::new();
        let (mut start, mut held) = (0, 0_u64);
        while start < rows {
            usage.go_on()?;
            let mut work = (self.estimate)(sizes, start);
            let mut end = start + 1;
            while end < rows {
                let more = work.and((self.estimate)(sizes, end));
                if !more.is_within(&bound) {
                    break;
                }
                (work, end) = (more, end + 1);
            }
            reserve(held.saturating_add(work.bytes))?;
            if work.steps > ROW_STEPS_MAX {
                let (name, steps) = (self.name(), work.steps);
                return resources_err!(
                    "`{name}` would take {steps} steps for one row, the maximum is {ROW_STEPS_MAX}"
                );
            }
            let is_all = start == 0 && end == rows;
            let range = (!is_all).then_some(start..end);
            let part = off_the_reactor(|| self.compute(args, range))?;
            held = held.saturating_add(match &part {
                ColumnarValue::Array(array) => array.get_array_memory_size() as u64,
                ColumnarValue::Scalar(_) => work.bytes,
            });
            parts.push(part);
            start = end;
        }
        if parts.len() == 1 {
            return parts.pop().map_or_else(|| exec_err!("no part of a value was computed"), Ok);
        }
        let arrays = parts.into_iter().map(|part| match part {
            ColumnarValue::Array(array) => Ok(array),
            ColumnarValue::Scalar(value) => value.to_array(),
        });
        let arrays = arrays.collect::<Result<Vec<ArrayRef>>>()?;
        let arrays: Vec<&dyn Array> = arrays.iter().map(AsRef::as_ref).collect();
        Ok(ColumnarValue::Array(concat(&arrays)?))
    }
}

impl ScalarUDFImpl for Bounded {
    fn invoke_with_args(&self, args: ScalarFunctionArgs) -> Result<ColumnarValue> {
        // The value of constants is computed once.
        let is_constant = args.args.iter().all(|arg| matches!(arg, ColumnarValue::Scalar(_)));
        let rows = if is_constant { 1 } else { args.number_rows };
        if rows == 0 {
            // DataFusion's `array_positions` would return one row.
            return Ok(ColumnarValue::Array(new_empty_array(args.return_type())));
        }
        let sizes = args.args.iter().map(Sizes::measure).collect::<Result<Vec<_>>>()?;
        let run = RunOptions::usage(&args.config_options).map(Arc::clone);
        let bound = run.as_deref().map_or(PLANNING, slice);
        let all = (0..rows).try_fold(Work::default(), |sum, row| {
            let sum = sum.and((self.estimate)(&sizes, row));
            sum.is_within(&bound).then_some(sum)
        });
        match (all, run) {
            (Some(_), _) => self.inner.invoke_with_args(args),
            (None, Some(usage)) => self.compute_long(&args, (&sizes, rows), &usage),
            (None, None) => {
                exec_err!("`{}` takes too long to be computed before the query runs", self.name())
            }
        }
    }

    fn name(&self) -> &str {
        self.inner.name()
    }

    fn aliases(&self) -> &[String] {
        self.inner.aliases()
    }

    fn schema_name(&self, args: &[Expr]) -> Result<String> {
        self.inner.schema_name(args)
    }

    fn signature(&self) -> &Signature {
        self.inner.signature()
    }

    fn return_type(&self, types: &[DataType]) -> Result<DataType> {
        self.inner.return_type(types)
    }

    fn return_field_from_args(&self, args: ReturnFieldArgs<'_>) -> Result<FieldRef> {
        self.inner.return_field_from_args(args)
    }

    fn is_strict(&self) -> bool {
        self.inner.is_strict()
    }

    fn simplify(&self, args: Vec<Expr>, info: &SimplifyContext) -> Result<ExprSimplifyResult> {
        // The replacement of a call may need a bound as well.
        Ok(match self.inner.simplify(args, info)? {
            ExprSimplifyResult::Simplified(expr) => ExprSimplifyResult::Simplified(bounded(expr).data),
            original => original,
        })
    }

    fn coerce_types(&self, types: &[DataType]) -> Result<Vec<DataType>> {
        self.inner.coerce_types(types)
    }

    fn documentation(&self) -> Option<&Documentation> {
        self.inner.documentation()
    }
}

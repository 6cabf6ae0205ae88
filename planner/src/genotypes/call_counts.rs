//! Aggregates over `_calls` without a row for each call.
//!
//! Calls that an aggregate cannot tell apart become one row with their number: those of a sample with one genotype, or
//! those of a variant with one genotype. Filters and a join with a sample sheet work on these rows as they are, and the
//! aggregates weigh them.

use std::sync::Arc;

use datafusion::{
    common::{
        Column, DFSchema, JoinType, Result,
        tree_node::{Transformed, TreeNode as _, TreeNodeRecursion},
    },
    functions::core::expr_fn::named_struct,
    logical_expr::{
        Aggregate, Expr, Join, LogicalPlan, LogicalPlanBuilder, TableScan, TableSource, col, lit,
        utils::conjunction,
    },
    optimizer::{ApplyOrder, OptimizerConfig, OptimizerRule},
};

use super::weighted::weighted;
use crate::{
    CountSamples, can_fail,
    contigs::origin::shown_column,
    expressions::{column_named, input_schema, project, string_literal, subquery_of},
    functions::has_genotypes,
    genotype_functions::pack::{Effect, PackCalls},
    interval_node::{IntervalNode, analysis::COUNTED, operator_spec::OperatorSpec},
    packed_genotypes::PACKED,
    traversal::with_input,
};

/// The dependencies of a value, as bits: GT, the sample, the variant, and the other fields of FORMAT.
type Reads = u8;
const GT: Reads = 1;
const SAMPLE: Reads = 2;
const VARIANT: Reads = 4;
const FORMAT: Reads = 8;

/// The columns of variants that have few values.
const COARSE: [&str; 3] = ["chrom", "source", "filter"];

/// Returns the variants whose calls a table has, if counting them saves time.
type VariantsOf = fn(&Arc<dyn TableSource>) -> Option<Arc<dyn TableSource>>;

/// Rewrites aggregates over calls as aggregates over their counts.
#[derive(Debug)]
pub struct CallCountsRule(pub VariantsOf);

/// The values that the nodes between an aggregate and its scan of calls read.
#[derive(Default)]
struct Needs {
    reads: Reads,
    /// The sample sheet that is joined by sample: that key, then its other columns.
    sample_sheet: Option<LogicalPlan>,
    /// The input at each node on the way up.
    path: Vec<usize>,
}

impl OptimizerRule for CallCountsRule {
    fn name(&self) -> &str {
        "call_counts"
    }

    fn apply_order(&self) -> Option<ApplyOrder> {
        Some(ApplyOrder::BottomUp)
    }

    fn rewrite(&self, plan: LogicalPlan, _: &dyn OptimizerConfig) -> Result<Transformed<LogicalPlan>> {
        let counted = match &plan {
            LogicalPlan::Aggregate(aggregate) => self.counted(aggregate)?,
            _ => None,
        };
        Ok(counted.map_or(Transformed::no(plan), Transformed::yes))
    }
}

impl CallCountsRule {
    fn counted(&self, aggregate: &Aggregate) -> Result<Option<LogicalPlan>> {
        let mut needs = Needs::default();
        let Some(columns) = self.follow(&aggregate.input, &mut needs) else { return Ok(None) };
        let exprs = aggregate.group_expr.iter().chain(&aggregate.aggr_expr);
        needs.reads |= exprs.fold(0, |all, expr| all | reads(expr, aggregate.input.schema(), &columns));
        if needs.reads & FORMAT != 0 {
            return Ok(None);
        }
        let Some(input) = self.rebuild(&aggregate.input, &needs, &needs.path)? else { return Ok(None) };
        let count = column_named(&input, COUNTED[2])?;
        weighted(aggregate, input, &count, needs.reads & SAMPLE != 0)
    }

    /// Follows a plan down to a scan of calls; returns what each of its columns depends on.
    fn follow(&self, plan: &LogicalPlan, needs: &mut Needs) -> Option<Vec<Reads>> {
        let input = match plan {
            LogicalPlan::TableScan(scan) => {
                return self.0(&scan.source)
                    .filter(|_| scan.fetch.is_none())
                    .map(|_| of_calls(plan.schema()));
            }
            LogicalPlan::Join(join) => return self.follow_join(join, needs),
            LogicalPlan::Projection(_) | LogicalPlan::Filter(_) | LogicalPlan::SubqueryAlias(_) => {
                *plan.inputs().first()?
            }
            _ => return None,
        };
        let columns = self.follow(input, needs)?;
        needs.path.push(0);
        let exprs = plan.expressions();
        let of = |expr: &Expr| reads(expr, input.schema(), &columns);
        let computed = exprs.iter().filter(|expr| {
            !matches!(Expr::clone(expr).unalias(), Expr::Column(_)) || matches!(plan, LogicalPlan::Filter(_))
        });
        needs.reads |= computed.fold(0, |all, expr| all | of(expr));
        Some(if let LogicalPlan::Projection(_) = plan { exprs.iter().map(of).collect() } else { columns })
    }

    /// Follows a join of calls with a sample sheet, by the sample.
    fn follow_join(&self, join: &Join, needs: &mut Needs) -> Option<Vec<Reads>> {
        use JoinType::{Inner, Left, LeftAnti, LeftSemi, Right, RightAnti, RightSemi};
        let [(left_key, right_key)] = join.on.as_slice() else { return None };
        let (left, right) = ((&*join.left, left_key), (&*join.right, right_key));
        let is_left = !self.is_sample_sheet(left.0);
        let ((calls, own_key), (sample_sheet, key)) = if is_left { (left, right) } else { (right, left) };
        let keeps_calls =
            if is_left { [Inner, Left, LeftSemi, LeftAnti] } else { [Inner, Right, RightSemi, RightAnti] };
        if !keeps_calls.contains(&join.join_type) || !self.is_sample_sheet(sample_sheet) || join.null_aware {
            return None;
        }
        let own = self.follow(calls, needs)?;
        let key = sample_sheet.schema().maybe_index_of_column(shown_column(key)?)?;
        let own_key = calls.schema().maybe_index_of_column(shown_column(own_key)?)?;
        let is_text = |data_type: &arrow::datatypes::DataType| match data_type {
            arrow::datatypes::DataType::Dictionary(_, values) => values.is_string(),
            other => other.is_string(),
        };
        if needs.sample_sheet.is_some()
            || own.get(own_key) != Some(&SAMPLE)
            || !is_text(sample_sheet.schema().field(key).data_type())
        {
            return None;
        }
        let mut columns: Vec<Expr> = sample_sheet.schema().columns().into_iter().map(Expr::Column).collect();
        columns.swap(0, key);
        needs.sample_sheet = Some(project(columns, sample_sheet.clone()).ok()?);
        needs.path.push(usize::from(!is_left));
        let others = (0..sample_sheet.schema().fields().len())
            .map(|column| if column == key { SAMPLE } else { 0 })
            .collect();
        let both = if is_left { [own.clone(), others] } else { [others, own.clone()] }.concat();
        let schema = join.left.schema().join(join.right.schema()).ok()?;
        needs.reads |= join.filter.as_ref().map_or(0, |filter| reads(filter, &schema, &both));
        Some(if matches!(join.join_type, Inner | Left | Right) { both } else { own })
    }

    /// Whether a plan is cheap to run once more, and has the same rows then.
    fn is_sample_sheet(&self, plan: &LogicalPlan) -> bool {
        let is_stable = !plan.expressions().iter().any(is_unstable);
        is_stable
            && match plan {
                LogicalPlan::TableScan(scan) => {
                    scan.source.schema().index_of("format").is_err() && scan.fetch.is_none()
                }
                LogicalPlan::Projection(_) | LogicalPlan::Filter(_) | LogicalPlan::SubqueryAlias(_) => {
                    plan.inputs().iter().all(|input| self.is_sample_sheet(input))
                }
                _ => false,
            }
    }

    /// Returns a plan whose rows stand for several calls each, with their number as one more column.
    fn rebuild(&self, plan: &LogicalPlan, needs: &Needs, path: &[usize]) -> Result<Option<LogicalPlan>> {
        let inputs = plan.inputs();
        let (side, input) = match (plan, path.split_last()) {
            (LogicalPlan::TableScan(scan), _) => {
                return self.0(&scan.source).map_or(Ok(None), |variants| counts(scan, variants, needs));
            }
            (_, Some((side, below))) if let Some(input) = inputs.get(*side) => {
                (*side, self.rebuild(input, needs, below)?)
            }
            _ => return Ok(None),
        };
        let rebuilt = input.map(|input| match plan {
            LogicalPlan::Projection(projection) => project(
                projection.expr.iter().cloned().chain([column_named(&input, COUNTED[2])?]).collect(),
                input,
            ),
            _ => with_input(plan.clone(), side, input),
        });
        rebuilt.transpose()
    }
}

fn is_unstable(expr: &Expr) -> bool {
    expr.is_volatile()
        || expr.contains_outer()
        || expr.exists(|expr| Ok(subquery_of(expr).is_some())).unwrap_or(true)
}

/// Returns what the columns of calls depend on.
fn of_calls(schema: &DFSchema) -> Vec<Reads> {
    let of = |name: &str| match name {
        "sample" => SAMPLE,
        "format" => FORMAT,
        _ => VARIANT,
    };
    schema.fields().iter().map(|field| of(field.name())).collect()
}

/// Returns what an expression depends on, given that of its `columns`.
fn reads(expr: &Expr, schema: &DFSchema, columns: &[Reads]) -> Reads {
    let of =
        |column: &Column| schema.maybe_index_of_column(column).and_then(|index| columns.get(index).copied());
    let mut found = if is_unstable(expr) { FORMAT } else { 0 };
    let _never_fails = expr.apply(|expr| {
        match expr {
            Expr::ScalarFunction(call)
                if let ("get_field", [Expr::Column(format), field]) = (call.name(), call.args.as_slice())
                    && (of(format), string_literal(field)) == (Some(FORMAT), Some("GT")) =>
            {
                found |= GT;
                return Ok(TreeNodeRecursion::Jump);
            }
            Expr::Column(column) => found |= of(column).unwrap_or(FORMAT),
            _ => {}
        }
        Ok(TreeNodeRecursion::Continue)
    });
    found
}

/// Returns the counted calls of a scan, with its columns.
fn counts(scan: &TableScan, variants: Arc<dyn TableSource>, needs: &Needs) -> Result<Option<LogicalPlan>> {
    let (table, schema) = (&scan.table_name, input_schema(&LogicalPlan::TableScan(scan.clone()))?);
    let schema = if scan.filters.is_empty() { &scan.projected_schema } else { &schema };
    let names = scan.projected_schema.fields().iter().map(|field| field.name().as_str());
    let of_variant: Vec<&str> = names.filter(|name| !matches!(*name, "sample" | "format")).collect();
    let is_coarse = of_variant.iter().all(|name| COARSE.contains(name));
    let is_by_sample = needs.reads & SAMPLE != 0 || needs.sample_sheet.is_some() && is_coarse;
    let genotypes = variants.schema().field_with_name("genotypes")?.data_type().clone();
    // The catalog knows the number of all calls.
    let is_plain_count = scan.filters.is_empty() && scan.projected_schema.fields().is_empty();
    if is_by_sample && !is_coarse
        || is_plain_count
        || !has_genotypes(&genotypes)
        || scan.filters.iter().any(|filter| can_fail(filter, schema))
    {
        return Ok(None);
    }
    let [mut below, mut on_calls, mut on_genotypes, mut above] = [const { Vec::new() }; 4];
    let reads = |filter: &Expr| reads(filter, schema, &of_calls(schema));
    for filter in &scan.filters {
        match reads(filter) {
            0 | VARIANT => &mut below,
            GT if is_by_sample => &mut on_genotypes,
            GT => &mut above,
            found if is_by_sample && found & !(GT | SAMPLE) == 0 => &mut above,
            _ => &mut on_calls,
        }
        .push(filter.clone());
    }
    let own = |name: &str| Expr::Column(Column::new(Some(table.clone()), name));
    let (mut pack, mut outer) = (PackCalls::new(is_by_sample || needs.sample_sheet.is_some()), Vec::new());
    let has_parameter =
        |term: &Expr| term.exists(|expr| Ok(matches!(expr, Expr::Placeholder(_)))).unwrap_or(true);
    if on_calls.iter().chain(&on_genotypes).any(has_parameter) {
        return Ok(None);
    }
    let plan = |condition| CountSamples::from_columns(&genotypes, condition, schema, ["sample", "format"]);
    let planned = [on_calls, on_genotypes].map(|terms| conjunction(terms).map(plan).transpose());
    let [Ok(on_calls), Ok(on_genotypes)] = planned else { return Ok(None) };
    if let Some((condition, values)) = on_calls {
        (pack, outer) = (pack.with_condition(condition, Effect::Keep), values);
    }
    let rows = LogicalPlanBuilder::scan(table.clone(), variants, None)?;
    let rows = conjunction(below).into_iter().try_fold(rows, LogicalPlanBuilder::filter)?.build()?;
    let columns = std::iter::once(pack.call(&own("genotypes"), &outer).alias(PACKED))
        .chain(of_variant.iter().map(|name| own(name)));
    let mut inputs = vec![project(columns.collect(), rows)?];
    inputs.extend(needs.sample_sheet.clone().filter(|_| !is_by_sample));
    let sample_columns = inputs.get(1).map_or(0, |sample_sheet| sample_sheet.schema().fields().len());
    let spec = match is_by_sample {
        true => OperatorSpec::count_by_sample(
            on_genotypes.map(|(condition, _)| Arc::new(condition)),
            above.iter().map(reads).chain([needs.reads]).any(|reads| reads & GT != 0),
        ),
        false => OperatorSpec::count_by_variant(sample_columns),
    };
    let counted = IntervalNode::plan(spec, inputs)?;
    let [sample, gt, count] = COUNTED.map(col);
    let columns = [("sample", sample), ("format", named_struct(vec![lit("GT"), gt]))];
    let columns =
        columns.into_iter().chain(of_variant.iter().map(|name| (*name, Column::from_name(*name).into())));
    let columns = columns.map(|(name, expr): (_, Expr)| expr.alias_qualified(Some(table.clone()), name));
    let rows = LogicalPlanBuilder::from(project(columns.chain([count]).collect(), counted)?);
    conjunction(above).into_iter().try_fold(rows, LogicalPlanBuilder::filter)?.build().map(Some)
}

//! The samples of a relation of variants follow its filters and joins on `source`.
//!
//! The rows cannot tell them: a file that has no record in a region still has its samples. So the plan is reduced to a
//! *roster query*, which has a row for each source and sample instead of the variants, and only the conditions that it
//! can evaluate. One attempt to plan the statement requests that query, and the next has its result.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use arrow::{
    array::{RecordBatch, StringArray},
    compute::cast,
    datatypes::DataType,
};
use datafusion::{
    common::{
        Column, JoinType, Result,
        tree_node::{TreeNode as _, TreeNodeRecursion},
    },
    datasource::{MemTable, provider_as_source},
    functions_nested::expr_fn::map_keys,
    logical_expr::{
        BinaryExpr, Expr, Join, LogicalPlan, LogicalPlanBuilder, MaterializedCtePlan, Operator, Projection,
        Union, col,
    },
};

use super::{Binder, samples_in};
use crate::{
    FileCall, Tables, Warning, WarningCode,
    column_metadata::{Samples, field_keys::stepped, sample_set::SampleSet},
    expressions::subquery_of,
    lineage::shown,
    stack::with_stack,
    traversal::has_node,
};

const SOURCE: &str = FileCall::SOURCE;
const SAMPLE: &str = "__sample";

/// The samples of each roster query, by its plan; `None` if a parameter lacks its value.
pub(crate) type Rosters = BTreeMap<String, Option<SampleSet>>;

impl Binder {
    /// Returns a plan whose `genotypes` have the metadata of only the sources that it chooses.
    pub(crate) fn with_chosen_samples(&self, plan: LogicalPlan) -> Result<LogicalPlan> {
        let Ok(index) = plan.schema().inner().index_of("genotypes") else { return Ok(plan) };
        let known = self.metadata_of_field(plan.schema().field(index));
        if known.is_none_or(|known| known.samples().is_none_or(|sources| sources.len() < 2)) {
            return Ok(plan);
        }
        let mut roster = Roster::new(self);
        let rows = roster.of(&plan, index)?;
        if roster.is_uncertain {
            self.warn_of_unfiltered()?;
        }
        let Some(rows) = rows.filter(|_| roster.is_narrowed) else { return Ok(plan) };
        let query = LogicalPlanBuilder::from(rows).project([col(SAMPLE)])?.distinct()?.build()?;
        let key = query.display_indent().to_string();
        // Materialized rows exist only while the statement runs.
        let is_late = has_node(&query, |node| matches!(node, LogicalPlan::MaterializedCte(_)))?;
        let chosen = if is_late { Some(&None) } else { self.rosters.get(&key) };
        match chosen {
            Some(Some(samples)) => {
                let step = self.pick(samples.clone());
                let columns =
                    plan.schema().columns().into_iter().enumerate().map(|(own, column)| match own == index {
                        true => stepped(column.into(), plan.schema(), step.name()),
                        false => Ok(column.into()),
                    });
                let columns = columns.collect::<Result<_>>()?;
                self.add_early_plan(&query);
                return Projection::try_new(columns, Arc::new(plan)).map(LogicalPlan::Projection);
            }
            Some(None) => self.warn_of_unfiltered()?,
            None => self.state.lock().rosters.push((key, query)),
        }
        Ok(plan)
    }

    fn warn_of_unfiltered(&self) -> Result<()> {
        let message = "if this condition on `source` leaves files out, their samples still count";
        self.warnings.report(
            Warning::new(WarningCode::UnfilteredSamples, message).with_hint("choose them with SAMPLES (…)"),
        )
    }

    /// Warns of conditions on `source` within the materialized queries that a roster has read; only the whole plan has these.
    pub(crate) fn check_materialized_rosters(&self, plan: &LogicalPlan) -> Result<()> {
        while let Some((id, genotypes)) = { self.state.lock().materialized_rosters.pop() } {
            plan.apply_with_subqueries(|node| {
                let mut roster = Roster::new(self);
                if let LogicalPlan::MaterializedCte(MaterializedCtePlan::Cte(with)) = node
                    && with.id == id
                    && roster.of(&with.cte, genotypes)?.is_some()
                    && (roster.is_narrowed || roster.is_uncertain)
                {
                    self.warn_of_unfiltered()?;
                }
                Ok(TreeNodeRecursion::Continue)
            })?;
        }
        Ok(())
    }

    /// Runs the requested roster queries whose parameters have values; returns all rosters, if any was requested.
    pub(crate) fn run_rosters(&self, tables: &dyn Tables) -> Result<Option<Rosters>> {
        let (requested, mut rosters) = (std::mem::take(&mut self.state.lock().rosters), self.rosters.clone());
        for (key, query) in requested {
            let has_values =
                query.get_parameter_names()?.iter().all(|name| tables.parameter_type(name).is_some());
            let samples = has_values.then(|| samples_in(&tables.rows(self.finish(query)?)?)).transpose()?;
            rosters.insert(key, samples.map(|(samples, _)| samples));
        }
        Ok((rosters.len() > self.rosters.len()).then_some(rosters))
    }

    /// Whether the samples of a relation depend on a parameter that lacks its value.
    pub(crate) fn needs_values(&self) -> bool {
        self.rosters.values().any(Option::is_none)
    }
}

struct Roster<'a> {
    binder: &'a Binder,
    /// The names of the columns that are computed from `source`.
    derived: BTreeSet<String>,
    /// Whether a condition reads one of these.
    is_narrowed: bool,
    /// Whether a condition reads one of these, and cannot be evaluated without the variants.
    is_uncertain: bool,
}

impl<'a> Roster<'a> {
    fn new(binder: &'a Binder) -> Self {
        Self { binder, derived: [SOURCE.to_owned()].into(), is_narrowed: false, is_uncertain: false }
    }

    /// Returns the roster of a column of genotypes: `SAMPLE`, and the columns of the node that no variant decides.
    fn of(&mut self, node: &LogicalPlan, genotypes: usize) -> Result<Option<LogicalPlan>> {
        match node {
            LogicalPlan::Union(union) => return self.of_union(union, genotypes),
            LogicalPlan::MaterializedCte(MaterializedCtePlan::Cte(with)) => {
                return self.of(&with.continuation, genotypes);
            }
            LogicalPlan::MaterializedCte(MaterializedCtePlan::Scan(scan)) => {
                self.binder.state.lock().materialized_rosters.push((scan.id, genotypes))
            }
            _ => {}
        }
        let inputs = node.inputs();
        let below =
            origin(node, genotypes).and_then(|(side, column)| Some((side, *inputs.get(side)?, column)));
        let Some((side, input, column)) = below else { return self.of_table(node, genotypes) };
        let Some(rows) = with_stack(|| self.of(input, column))? else { return Ok(None) };
        let has = |column: &Column| rows.schema().has_column(column);
        let roster = LogicalPlanBuilder::from(rows.clone());
        let roster = match node {
            LogicalPlan::SubqueryAlias(alias) => roster.alias(alias.alias.clone())?,
            LogicalPlan::Filter(filter) => match self.implied(&filter.predicate, &has) {
                Some(condition) => roster.filter(condition)?,
                None => roster,
            },
            LogicalPlan::Projection(projection) => {
                let mut exprs = vec![col(SAMPLE)];
                for (expr, field) in projection.expr.iter().zip(projection.schema.fields()) {
                    self.derived.extend(
                        (!field.data_type().is_nested() && self.is_derived(expr))
                            .then(|| field.name().clone()),
                    );
                    exprs.extend(is_computable(expr, &has).then(|| expr.clone()));
                }
                roster.project(exprs)?
            }
            LogicalPlan::Window(window) => {
                let calls = window.window_expr.iter().filter(|call| self.is_derived(call));
                self.derived.extend(Vec::from_iter(calls.map(|call| call.schema_name().to_string())));
                roster
            }
            LogicalPlan::Join(join) => self.of_join(join, side, roster)?,
            _ => roster,
        };
        roster.build().map(Some)
    }

    fn of_table(&self, node: &LogicalPlan, genotypes: usize) -> Result<Option<LogicalPlan>> {
        let genotypes = node.schema().qualified_field(genotypes);
        let source = node.schema().qualified_field_with_unqualified_name(SOURCE).ok();
        let (Some((table, source)), DataType::Map(..)) = (source, genotypes.1.data_type()) else {
            return Ok(None);
        };
        let samples = self.binder.metadata_of_field(genotypes.1).and_then(|known| known.samples);
        let (Some(Samples::InCatalog(stored)), Some(table), LogicalPlan::TableScan(_)) =
            (samples, table, node)
        else {
            // Of a copy, only the rows tell which source has a sample.
            let columns = [Expr::from((table, source)), map_keys(genotypes.into()).alias(SAMPLE)];
            let pairs = LogicalPlanBuilder::from(node.clone()).project(columns)?.unnest_column(SAMPLE)?;
            return pairs.distinct()?.build().map(Some);
        };
        let pairs = stored
            .table()
            .sources
            .iter()
            .flat_map(|own| own.samples.iter().map(|sample| (&*own.name, &**sample)));
        let (sources, samples): (Vec<_>, Vec<_>) = pairs.unzip();
        let sources = cast(&StringArray::from(sources), source.data_type())?;
        let pairs =
            RecordBatch::try_from_iter([(SOURCE, sources), (SAMPLE, Arc::new(StringArray::from(samples)))])?;
        let pairs = provider_as_source(Arc::new(MemTable::try_new(pairs.schema(), vec![vec![pairs]])?));
        LogicalPlanBuilder::scan(table.clone(), pairs, None)?.build().map(Some)
    }

    fn of_union(&mut self, union: &Union, genotypes: usize) -> Result<Option<LogicalPlan>> {
        let mut sides = Vec::new();
        for input in &union.inputs {
            let Some(rows) = with_stack(|| self.of(input, genotypes))? else { return Ok(None) };
            sides.push((input.schema(), rows));
        }
        let is_common = |index: &usize| {
            sides.iter().all(|(own, rows)| rows.schema().has_column(&own.qualified_field(*index).into()))
        };
        let common: Vec<_> = (0..union.schema.fields().len()).filter(is_common).collect();
        // A constant tells the operands apart, as `source` does.
        self.derived.extend(common.iter().map(|index| union.schema.field(*index).name().clone()));
        let sides = sides.into_iter().map(|(own, rows)| {
            let columns = common.iter().map(|index| {
                Expr::from(own.qualified_field(*index)).alias(union.schema.field(*index).name())
            });
            LogicalPlanBuilder::from(rows).project(columns.chain([col(SAMPLE)]))?.build().map(Arc::new)
        });
        Ok(Some(LogicalPlan::Union(Union::try_new_with_loose_types(sides.collect::<Result<_>>()?)?)))
    }

    fn of_join(
        &mut self,
        join: &Join,
        side: usize,
        roster: LogicalPlanBuilder,
    ) -> Result<LogicalPlanBuilder> {
        let (other, kind) =
            if side == 0 { (&join.right, join.join_type) } else { (&join.left, join.join_type.swap()) };
        let keys = join.on.iter().map(|(left, right)| left.clone().eq(right.clone()));
        let Some(whole) = keys.chain(join.filter.clone()).reduce(Expr::and) else {
            return roster.cross_join(LogicalPlan::clone(other));
        };
        let has = |column: &Column| roster.schema().has_column(column) || other.schema().has_column(column);
        // With a weaker condition, the other joins would lose their rows without a match.
        let may_weaken = matches!(kind, JoinType::Inner | JoinType::Right | JoinType::LeftSemi);
        let is_usable = may_weaken || is_computable(&whole, &has);
        // EXCEPT is such a join.
        self.is_uncertain |= !is_usable && kind == JoinType::LeftAnti && self.is_derived(&whole);
        let condition = is_usable.then(|| self.implied(&whole, &has)).flatten();
        match condition.filter(|condition| self.is_derived(condition)) {
            Some(condition) => roster.join_on(LogicalPlan::clone(other), kind, [condition]),
            None => Ok(roster),
        }
    }

    /// Returns a condition on some columns that each row meets for which `condition` holds.
    fn implied(&mut self, condition: &Expr, has: &dyn Fn(&Column) -> bool) -> Option<Expr> {
        match condition {
            Expr::BinaryExpr(BinaryExpr { left, op: Operator::And, right }) => {
                [left, right].into_iter().filter_map(|term| self.implied(term, has)).reduce(Expr::and)
            }
            Expr::BinaryExpr(BinaryExpr { left, op: Operator::Or, right }) => {
                Some(self.implied(left, has)?.or(self.implied(right, has)?))
            }
            Expr::Not(negated)
                if let Expr::BinaryExpr(BinaryExpr {
                    left,
                    op: op @ (Operator::And | Operator::Or),
                    right,
                }) = &**negated =>
            {
                let [left, right] = [left, right].map(|term| Expr::Not(term.clone()));
                self.implied(&if *op == Operator::And { left.or(right) } else { left.and(right) }, has)
            }
            _ if is_computable(condition, has) => {
                self.is_narrowed |= self.is_derived(condition);
                Some(condition.clone())
            }
            _ => {
                self.is_uncertain |= self.is_derived(condition);
                None
            }
        }
    }

    fn is_derived(&self, expr: &Expr) -> bool {
        columns(expr).iter().any(|column| self.derived.contains(&column.name))
    }
}

/// Returns the input of a node, and the column of it, that genotypes are or are computed from.
fn origin(node: &LogicalPlan, genotypes: usize) -> Option<(usize, usize)> {
    let LogicalPlan::Projection(projection) = node else { return shown(node, genotypes) };
    let input = projection.input.schema();
    let read = projection.expr.get(genotypes)?.column_refs();
    let read = read.into_iter().filter_map(|column| input.maybe_index_of_column(column));
    let mut maps = read.filter(|index| matches!(input.field(*index).data_type(), DataType::Map(..)));
    Some((0, maps.next().filter(|_| maps.next().is_none())?))
}

fn is_computable(expr: &Expr, has: &dyn Fn(&Column) -> bool) -> bool {
    !expr.is_volatile() && columns(expr).into_iter().all(has)
}

/// Returns the columns that an expression reads, also from within its subqueries.
fn columns(expr: &Expr) -> Vec<&Column> {
    let mut columns = Vec::new();
    let _infallible = expr.apply(|expr| {
        for expr in subquery_of(expr).into_iter().flat_map(|query| &query.outer_ref_columns).chain([expr]) {
            if let Expr::Column(column) | Expr::OuterReferenceColumn(_, column) = expr {
                columns.push(column);
            }
        }
        Ok(TreeNodeRecursion::Continue)
    });
    columns
}

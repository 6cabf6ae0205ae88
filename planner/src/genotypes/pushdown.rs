//! Gives functions of genotypes the packed form, and packs where the genotypes come from.

use std::{cell::Cell, sync::Arc};

use datafusion::{
    common::{
        Column, DFSchema, Result,
        config::ConfigOptions,
        tree_node::{Transformed, TreeNode as _, TreeNodeRecursion},
    },
    logical_expr::{Expr, ExprSchemable as _, LogicalPlan, ScalarUDF, Union},
    optimizer::AnalyzerRule,
};

use crate::{
    CountSamples,
    expressions::{column_named, input_schema, project, rewrite_named, subquery_of},
    functions::{has_genotypes, reads_codes},
    genotype_functions::{
        count::CountGenotypes,
        pack::{Effect, PackCalls},
    },
    interval_node::IntervalNode,
    lineage::shown,
    packed_genotypes::PACKED,
    traversal::{Traversal as _, with_input},
};

/// Moves the packing of genotypes through projections, joins and the like, to the scan or the cohort.
#[derive(Debug, Default)]
pub struct PackRule;

impl AnalyzerRule for PackRule {
    fn name(&self) -> &str {
        "pack"
    }

    fn analyze(&self, plan: LogicalPlan, _: &ConfigOptions) -> Result<LogicalPlan> {
        let pushdown = Pushdown::default();
        let plan = plan.rewrite_up(|node| {
            let mut has_any = false;
            node.apply_expressions(|expr| {
                has_any |= expr.exists(|expr| Ok(takes_genotypes(expr)))?;
                Ok(TreeNodeRecursion::Continue)
            })?;
            if !has_any {
                return Ok(Transformed::no(node));
            }
            let schema = input_schema(&node)?;
            pushdown.push(rewritten(node, |expr| packing(expr, &schema))?, 0).map(Transformed::yes)
        })?;
        Ok(plan.data)
    }
}

fn takes_genotypes(expr: &Expr) -> bool {
    matches!(expr, Expr::ScalarFunction(call)
        if call.func.inner().is::<CountSamples>() || call.func.inner().is::<PackCalls>() || reads_codes(call.name()).is_some())
}

/// Replaces the parts of a node's expressions for which `replace` returns others; the columns keep their names.
fn rewritten(
    node: LogicalPlan,
    mut replace: impl FnMut(&Expr) -> Result<Option<Expr>>,
) -> Result<LogicalPlan> {
    let node = rewrite_named(node, |expr| {
        expr.rewrite_up(|expr| Ok(replace(&expr)?.map_or(Transformed::no(expr), Transformed::yes)))
    })?;
    Ok(node.data)
}

/// Returns a call of a function of genotypes with these packed.
fn packing(expr: &Expr, schema: &DFSchema) -> Result<Option<Expr>> {
    let Expr::ScalarFunction(call) = expr else { return Ok(None) };
    let is_map = |genotypes: &Expr| genotypes.get_type(schema).is_ok_and(|known| has_genotypes(&known));
    let Some((genotypes, rest)) =
        call.args.split_first().filter(|(genotypes, _)| takes_genotypes(expr) && is_map(genotypes))
    else {
        return Ok(None);
    };
    if let Some(count) = call.func.inner().downcast_ref() {
        return packed_count(count, genotypes, rest);
    }
    if let Some(pack) = call.func.inner().downcast_ref::<PackCalls>() {
        return Ok(Some(pack.clone().call(genotypes, rest)));
    }
    let packed = reads_codes(call.name()).map(|has_codes| PackCalls::new(has_codes).call(genotypes, &[]));
    Ok(packed.map(|packed| call.func.call(std::iter::once(packed).chain(rest.iter().cloned()).collect())))
}

/// The number of the columns that were added.
#[derive(Default)]
struct Pushdown(Cell<usize>);

impl Pushdown {
    /// Returns a node with the same columns, whose input packs the genotypes that it needs. Its first expressions are `done`.
    fn push(&self, node: LogicalPlan, done: usize) -> Result<LogicalPlan> {
        use LogicalPlan::{Aggregate, Filter, Projection as Project, Sort, Window};
        let passes_columns = matches!(node, Filter(_) | Sort(_) | Window(_));
        let input = node.inputs().first().copied().cloned();
        let Some(mut input) = input.filter(|_| passes_columns || matches!(node, Project(_) | Aggregate(_)))
        else {
            return Ok(node);
        };
        if matches!(input, LogicalPlan::TableScan(_)) && matches!(node, Project(_)) && is_only_packing(&node)
        {
            return Ok(node);
        }
        let (columns, mut added) = (node.schema().columns(), Vec::<(Expr, String)>::new());
        let is_column = |expr: &Expr| matches!(expr, Expr::Column(_));
        for expr in node.expressions().iter().skip(done) {
            expr.apply(|expr| {
                let is_plain = PackCalls::from_expr(expr)
                    .is_some_and(|(_, genotypes, outer)| is_column(genotypes) && outer.iter().all(is_column));
                if is_plain && !added.iter().any(|(known, _)| known == expr) {
                    let name = format!("{PACKED}_{}", self.0.replace(self.0.get() + 1));
                    input = self.provide(&input, expr, &name)?;
                    added.push((expr.clone(), name));
                }
                Ok(TreeNodeRecursion::Continue)
            })?;
        }
        let node = rewritten(with_input(node, 0, input.clone())?, |expr| {
            added
                .iter()
                .find(|(known, _)| known == expr)
                .map(|(_, name)| column_named(&input, name))
                .transpose()
        })?;
        if passes_columns { project(columns.into_iter().map(Expr::Column).collect(), node) } else { Ok(node) }
    }

    /// Returns a plan with one more column, `name`, which has the value of `pack`, a call on columns of the plan.
    fn provide(&self, plan: &LogicalPlan, pack: &Expr, name: &str) -> Result<LogicalPlan> {
        let Some((function, genotypes, outer)) = PackCalls::from_expr(pack) else {
            return with_column(plan, pack, name);
        };
        let index = |expr: &Expr| plan.schema().maybe_index_of_column(expr.try_as_col()?);
        let Some(indexes) = std::iter::once(genotypes).chain(outer).map(index).collect::<Option<Vec<_>>>()
        else {
            return with_column(plan, pack, name);
        };
        let call = |arguments: Vec<Expr>| match arguments.split_first() {
            Some((genotypes, outer)) => function.clone().call(genotypes, outer),
            None => pack.clone(),
        };
        let column = |plan: &LogicalPlan, index: usize| {
            Expr::Column(Column::from(plan.schema().qualified_field(index)))
        };
        match plan {
            LogicalPlan::Projection(projection) => {
                let exprs = indexes.iter().filter_map(|index| projection.expr.get(*index));
                let pack = call(exprs.map(|expr| expr.clone().unalias_nested().data).collect());
                if !pack.is_volatile() && !pack.exists(|expr| Ok(subquery_of(expr).is_some()))? {
                    let exprs = projection.expr.iter().cloned().chain([pack.alias(name)]).collect();
                    return self
                        .push(project(exprs, LogicalPlan::clone(&projection.input))?, projection.expr.len());
                }
            }
            LogicalPlan::Union(union) => {
                let pack = |input: &_| call(indexes.iter().map(|index| column(input, *index)).collect());
                return self.provide_in_union(union, pack, name);
            }
            LogicalPlan::Extension(extension) => {
                let is_cohort = extension.node.as_any().downcast_ref().is_some_and(IntervalNode::is_cohort);
                if is_cohort
                    && function.condition().is_none()
                    && genotypes.try_as_col().is_some_and(|column| column.name == "genotypes")
                {
                    return with_column(plan, &call(vec![column_named(plan, PACKED)?]), name);
                }
                let joined = indexes.first().and_then(|index| IntervalNode::joined_genotypes(plan, *index));
                if let (Some(index), None, [input]) = (joined, function.condition(), &plan.inputs()[..]) {
                    let (all, own) =
                        (PackCalls::new(true).call(&column(input, index), &[]), format!("{name}_split"));
                    let joined = with_input(plan.clone(), 0, self.provide(input, &all, &own)?)?;
                    let columns = plan.schema().columns().into_iter().map(Expr::Column);
                    return project(
                        columns.chain([call(vec![column_named(&joined, &own)?]).alias(name)]).collect(),
                        joined,
                    );
                }
            }
            _ => {
                let origins: Vec<_> = indexes.iter().filter_map(|index| shown(plan, *index)).collect();
                if let Some(&(side, _)) = origins.first()
                    && origins.iter().filter(|(own, _)| *own == side).count() == indexes.len()
                    && let Some(input) = plan.inputs().get(side)
                {
                    let pack = call(origins.iter().map(|(_, index)| column(input, *index)).collect());
                    return with_input(plan.clone(), side, self.provide(input, &pack, name)?);
                }
            }
        }
        with_column(plan, pack, name)
    }

    /// Returns a union with one more column, `name`, which has the value of `pack` in each input.
    fn provide_in_union(
        &self,
        union: &Union,
        pack: impl Fn(&LogicalPlan) -> Expr,
        name: &str,
    ) -> Result<LogicalPlan> {
        let inputs = union.inputs.iter().map(|input| {
            let with = self.provide(input, &pack(input), name)?;
            let own = input.schema().columns().into_iter().map(Expr::Column);
            project(own.chain([column_named(&with, name)?]).collect(), with).map(Arc::new)
        });
        let with = LogicalPlan::Union(Union::try_new_with_loose_types(inputs.collect::<Result<_>>()?)?);
        let own = union.schema.iter().zip(with.schema().columns());
        let own = own.map(|((table, field), column)| {
            Expr::Column(column).alias_qualified(table.cloned(), field.name())
        });
        project(own.chain([column_named(&with, name)?]).collect(), with)
    }
}

/// Whether each expression of a projection either packs or has no packing in it.
fn is_only_packing(node: &LogicalPlan) -> bool {
    let is_pack = |expr: &Expr| PackCalls::from_expr(expr).is_some();
    node.expressions()
        .into_iter()
        .map(Expr::unalias)
        .all(|expr| is_pack(&expr) || !expr.exists(|expr| Ok(is_pack(expr))).unwrap_or(true))
}

fn with_column(plan: &LogicalPlan, expr: &Expr, name: &str) -> Result<LogicalPlan> {
    let own = plan.schema().columns().into_iter().map(Expr::Column);
    project(own.chain([expr.clone().alias(name)]).collect(), plan.clone())
}

/// Returns a count of samples as one of packed genotypes, if its condition has a term that reads only GT.
fn packed_count(count: &CountSamples, genotypes: &Expr, outer: &[Expr]) -> Result<Option<Expr>> {
    let Some((of_genotype, rest)) = count.split()? else { return Ok(None) };
    let pack =
        rest.into_iter().fold(PackCalls::new(false), |pack, rest| pack.with_condition(rest, Effect::Keep));
    Ok(Some(ScalarUDF::from(CountGenotypes(of_genotype)).call(vec![pack.call(genotypes, outer)])))
}

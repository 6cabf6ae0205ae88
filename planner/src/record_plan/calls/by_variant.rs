//! A query that only filters calls and computes columns, as one over their variants. It needs no grouping, and its rows
//! still have the lines and the order of their file.

use datafusion::{
    common::{
        Column, Result,
        tree_node::{Transformed, TreeNode as _, TreeNodeRecursion},
    },
    logical_expr::{
        Expr, ExprSchemable as _, LogicalPlan, LogicalPlanBuilder, Operator, lit,
        utils::{conjunction, split_conjunction_owned},
    },
};
use genomdb_genome::schema::ROW_FORMATS;

use super::{Columns, ForFile, column};
use crate::{
    PickSamples,
    column_metadata::sample_set::SampleSet,
    expressions::{compared_strings, subquery_of},
    functions::{KEEP_CALLS, MAP_CALLS, call_for_samples},
    table_functions::UNNESTED_CALLS,
    traversal::Traversal as _,
};

/// The columns that stand for the sample and for the FORMAT fields of a call.
const SAMPLE: &str = "__sample";
const FORMAT: &str = "__format";

/// Rows of calls, as expressions of the columns of their variants, [`SAMPLE`] and [`FORMAT`].
pub(super) struct ByVariant {
    variants: LogicalPlan,
    columns: Vec<Expr>,
    conditions: Vec<Expr>,
}

fn is(expr: &Expr, name: &str) -> bool {
    expr.try_as_col().is_some_and(|column| column.name == name)
}

fn reads_call(expr: &Expr) -> bool {
    expr.column_refs().iter().any(|column| [SAMPLE, FORMAT].contains(&column.name.as_str()))
}

/// Whether a function of samples can evaluate an expression: it has no subquery, and reads FORMAT field by field.
fn fits_lambda(expr: &Expr) -> bool {
    let search = expr.apply(|part| {
        Ok(match part {
            Expr::ScalarFunction(call)
                if call.name() == "get_field" && call.args.first().is_some_and(|base| is(base, FORMAT)) =>
            {
                TreeNodeRecursion::Jump
            }
            _ if is(part, FORMAT) || subquery_of(part).is_some() => TreeNodeRecursion::Stop,
            _ => TreeNodeRecursion::Continue,
        })
    });
    search.is_ok_and(|end| end != TreeNodeRecursion::Stop)
}

/// Reads `sample = 'a'` and `sample IN ('a', 'b')`.
fn named_samples(condition: &Expr) -> Option<SampleSet> {
    let (_, names) = compared_strings(condition).filter(|(operand, _)| is(operand, SAMPLE))?;
    let is_equality = match condition {
        Expr::InList(test) => !test.negated && test.list.len() == names.len(),
        other => matches!(other, Expr::BinaryExpr(test) if test.op == Operator::Eq),
    };
    is_equality.then(|| names.into_iter().collect())
}

impl ByVariant {
    /// Returns `None` if a row of the plan is not one call of a table of variants.
    pub(super) fn new(node: &LogicalPlan, for_file: &ForFile<'_>) -> Result<Option<Self>> {
        let inputs = node.inputs();
        let variants = match (node, &inputs[..]) {
            (LogicalPlan::TableScan(scan), _) if scan.filters.is_empty() && scan.fetch.is_none() => {
                let table = for_file(&scan.source)
                    .map(|table| LogicalPlanBuilder::scan(scan.table_name.clone(), table.source, None));
                table.map(|rows| rows?.build()).transpose()?
            }
            (LogicalPlan::Projection(_), [LogicalPlan::Unnest(unnest)])
                if unnest.exec_columns.iter().map(|column| column.name.as_str()).eq(UNNESTED_CALLS) =>
            {
                unnest.input.inputs().first().copied().cloned()
            }
            (_, [input]) => {
                return Self::new(input, for_file)?.map_or(Ok(None), |below| below.through(node, input));
            }
            _ => None,
        };
        let Some(variants) = variants.filter(|_| node.schema().has_column_with_unqualified_name("format"))
        else {
            return Ok(None);
        };
        let columns = node.schema().fields().iter().map(|field| match field.name().as_str() {
            "sample" => Ok(Column::from_name(SAMPLE).into()),
            "format" => Ok(Column::from_name(FORMAT).into()),
            name => column(&variants, name),
        });
        let columns = columns.collect::<Result<_>>()?;
        Ok(Some(Self { variants, columns, conditions: Vec::new() }))
    }

    /// Returns the rows of a node, given those of its `input`.
    fn through(mut self, node: &LogicalPlan, input: &LogicalPlan) -> Result<Option<Self>> {
        let is_bound =
            |part: &Expr| Ok(subquery_of(part).is_some_and(|own| !own.outer_ref_columns.is_empty()));
        let mut exprs = Vec::new();
        for expr in node.expressions() {
            if expr.is_volatile() || expr.exists(is_bound)? {
                return Ok(None);
            }
            let inlined = expr.unalias_nested().data.rewrite_up(|part| {
                let index = part.try_as_col().and_then(|column| input.schema().maybe_index_of_column(column));
                Ok(index
                    .and_then(|index| self.columns.get(index))
                    .cloned()
                    .map_or(Transformed::no(part), Transformed::yes))
            });
            exprs.push(inlined?.data);
        }
        match node {
            LogicalPlan::Projection(_) => self.columns = exprs,
            LogicalPlan::Filter(_) => {
                self.conditions.extend(exprs.into_iter().flat_map(split_conjunction_owned))
            }
            // A file of variants is coordinate-sorted in any case.
            LogicalPlan::Sort(sort) if sort.fetch.is_none() => {}
            LogicalPlan::SubqueryAlias(_) => {}
            _ => return Ok(None),
        }
        Ok(Some(self))
    }

    /// Returns the variants for the `columns` of a `query`; `None` if the calls of a variant may end in several.
    /// `all_have_calls` tells that no variant lacks samples.
    pub(super) fn plan(
        self,
        (query, columns): (&LogicalPlan, &Columns),
        all_have_calls: bool,
    ) -> Result<Option<LogicalPlan>> {
        let value = |index: usize| self.columns.get(index).cloned().unwrap_or_default();
        let format = Some(value(columns.format)).filter(|format| !is(format, FORMAT));
        let added = columns.added_fields(query, &self.columns);
        let (of_calls, of_variants): (Vec<_>, Vec<_>) = self.conditions.iter().cloned().partition(reads_call);
        if !is(&value(columns.sample), SAMPLE)
            || columns.of_variants.iter().any(|index| reads_call(&value(*index)))
            || !format.iter().chain(&added).chain(&of_calls).all(fits_lambda)
        {
            return Ok(None);
        }
        let mut genotypes = column(&self.variants, "genotypes")?;
        let data_type = genotypes.get_type(self.variants.schema())?;
        let for_samples = |name, genotypes: &Expr, body: Expr| {
            call_for_samples(name, (genotypes.clone(), &data_type), |[sample, call]| {
                let bound = body.rewrite_up(|part| match part {
                    _ if is(&part, SAMPLE) => Ok(Transformed::yes(sample.clone())),
                    _ if is(&part, FORMAT) => Ok(Transformed::yes(call.clone())),
                    part => Ok(Transformed::no(part)),
                });
                Ok(bound?.data)
            })
        };
        let may_lack_calls = !(all_have_calls && of_calls.is_empty());
        let mut tests = Vec::new();
        for condition in of_calls {
            match named_samples(&condition) {
                // A scan then reads no other samples.
                Some(samples) => genotypes = PickSamples::function(samples).call(vec![genotypes]),
                None => tests.push(condition),
            }
        }
        let test = conjunction(tests);
        let has_calls = for_samples("any_sample", &genotypes, test.clone().unwrap_or(lit(true)))?;
        let mut rows = LogicalPlanBuilder::from(self.variants.clone());
        if let Some(condition) =
            conjunction(of_variants.into_iter().chain(may_lack_calls.then_some(has_calls)))
        {
            rows = rows.filter(condition)?;
        }
        if let Some(test) = test {
            genotypes = for_samples(KEEP_CALLS, &genotypes, test)?;
        }
        let added = added.map(|fields| for_samples(MAP_CALLS, &genotypes, fields)).transpose()?;
        if let Some(format) = format {
            genotypes = for_samples(MAP_CALLS, &genotypes, format)?;
        }
        let own =
            columns.of_variants.iter().map(|index| value(*index).alias(query.schema().field(*index).name()));
        let maps =
            [genotypes.alias("genotypes")].into_iter().chain(added.map(|added| added.alias(ROW_FORMATS)));
        rows.project(own.chain(maps))?.build().map(Some)
    }
}

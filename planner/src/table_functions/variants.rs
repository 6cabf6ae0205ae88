//! The table of variants that a function of genotypes takes.

use std::sync::Arc;

use arrow::datatypes::DataType;
use datafusion::{
    common::{DFSchema, Result, plan_datafusion_err, plan_err},
    functions::core::expr_fn::get_field,
    logical_expr::{
        Expr, ExprSchemable as _, LogicalPlan, LogicalPlanBuilder, ScalarUDF, cast, col, lit, when,
    },
};
use genomdb_genome::{Contigs, Karyotype};

use super::{
    Arguments,
    coordinates::{column, coordinate_columns},
};
use crate::{
    ColumnMetadata, CountSamples,
    contigs::karyotype::karyotype_of,
    functions::{calls_of, has_genotypes},
    genotype_functions::{mask::MaskCalls, pack::PackCalls},
    interval_node::{IntervalNode, operator_spec::OperatorSpec},
    lints::separate_sources,
    packed_genotypes::PACKED,
};

/// A table with genotypes.
pub(super) struct Variants {
    pub(super) plan: LogicalPlan,
    pub(super) genotypes: Expr,
    pub(super) metadata: ColumnMetadata,
    pub(super) karyotype: Karyotype,
    function: &'static str,
}

impl Variants {
    /// Takes the table of a call, whose rows may be those of separate files.
    pub(super) fn from_files(arguments: &mut Arguments) -> Result<Self> {
        let (plan, function) = (arguments.table("table")?, arguments.function());
        let plan = arguments.binder()?.with_chosen_samples(plan)?;
        let has_calls =
            |genotypes: &Expr| genotypes.get_type(plan.schema()).is_ok_and(|known| has_genotypes(&known));
        let Some(genotypes) = column(&plan, "genotypes").filter(has_calls) else {
            return plan_err!(
                "`{function}` needs a table of variants whose column `genotypes` has the field GT"
            );
        };
        let metadata = arguments.metadata(&genotypes, &plan).unwrap_or_default();
        Ok(Self { plan, genotypes, metadata, karyotype: Karyotype::default(), function })
    }

    /// Takes the table of a call, with a warning if no row has all of its samples.
    pub(super) fn from_arguments(arguments: &mut Arguments) -> Result<Self> {
        let variants = Self::from_files(arguments)?;
        arguments.report(separate_sources::of_function(variants.function, &variants.metadata))?;
        Ok(variants)
    }

    /// Takes the karyotype that the call declares, or else that of the table.
    pub(super) fn with_karyotype(self, arguments: &Arguments) -> Result<Self> {
        let (table, none) = (arguments.contigs(&self.plan).ok(), Contigs::default());
        let contigs = table.as_ref().map_or(&none, |table| &table.table().contigs);
        let karyotype = match (arguments.text("karyotype"), &table) {
            (Some(text), _) => Karyotype::parse(text, contigs).or_else(|error| plan_err!("{error}"))?,
            (None, Some(table)) => karyotype_of(table, &arguments.binder()?.warnings)?,
            (None, None) => Karyotype::of(contigs),
        };
        Ok(Self { karyotype, ..self })
    }

    /// Returns a column in a type; NULL if the table lacks it.
    pub(super) fn optional(&self, name: &str, data_type: DataType) -> Expr {
        super::coordinates::optional(&self.plan, name, data_type).alias(format!("__{name}"))
    }

    /// Returns a column that the function needs.
    pub(super) fn column(&self, name: &str) -> Result<Expr> {
        column(&self.plan, name)
            .ok_or_else(|| plan_datafusion_err!("`{}` needs a table with the column `{name}`", self.function))
    }

    /// Returns a column that the function needs, in a type.
    pub(super) fn typed(&self, name: &str, data_type: DataType) -> Result<Expr> {
        Ok(self.column(name)?.cast_to(&data_type, self.plan.schema())?.alias(format!("__{name}")))
    }

    /// Returns REF and ALT.
    pub(super) fn alleles(&self) -> Result<[Expr; 2]> {
        Ok([self.typed("ref", DataType::Utf8)?, self.typed("alt", DataType::new_list(DataType::Utf8, true))?])
    }

    /// Returns the columns that name a variant, as far as the table has them.
    pub(super) fn names(&self) -> Vec<Expr> {
        ["chrom", "pos", "id", "ref", "alt"].into_iter().filter_map(|name| column(&self.plan, name)).collect()
    }

    /// Returns the samples of all sources, each once, in the order in which they were loaded.
    pub(super) fn samples(&self) -> Result<Arc<[String]>> {
        let Some(samples) = self.metadata.distinct_samples() else {
            return plan_err!(
                "`{}` must know the samples of its table; INSERT computed genotypes into a table first, \
                 and define a shared view of several files with SAMPLES",
                self.function
            );
        };
        Ok(samples.into())
    }

    /// Turns the calls with less than `min_gq` or `min_depth`, or without these values, into no-calls: in the variants for
    /// which `applies` is true. A default is ignored if the table lacks its field.
    pub(super) fn mask_weak_calls(&mut self, arguments: &Arguments, applies: Expr) -> Result<()> {
        const CALL: &str = "__call";
        let data_type = self.genotypes.get_type(self.plan.schema())?;
        let Some(DataType::Struct(fields)) = calls_of(&data_type).map(|call| call.data_type()) else {
            return Ok(());
        };
        let mut strong = Vec::new();
        for (parameter, names) in [("min_gq", &["GQ"][..]), ("min_depth", &["MIN_DP", "DP"])] {
            let known = names
                .iter()
                .filter(|name| fields.find(name).is_some_and(|(_, field)| field.data_type().is_numeric()));
            let values = known.map(|name| Ok(cast(get_field(col(CALL), *name), DataType::Float64)));
            let value = values.reduce(|first: Result<Expr>, other| {
                let first = first?;
                when(first.clone().is_not_null(), first).otherwise(other?)
            });
            match (arguments.number(parameter, 0)?, value) {
                (0, _) => {}
                (least, Some(value)) => strong.push(value?.gt_eq(lit(least as f64))),
                (_, None) if arguments.gives(parameter) => {
                    return plan_err!(
                        "`{parameter}` of `{}` needs the FORMAT field {}",
                        self.function,
                        names.join(" or ")
                    );
                }
                (_, None) => {}
            }
        }
        let Some(strong) = strong.into_iter().reduce(Expr::and) else { return Ok(()) };
        let schema: &DFSchema = self.plan.schema();
        let (weak, outer) =
            CountSamples::from_columns(&data_type, applies.and(strong.is_not_true()), schema, ["", CALL])?;
        let arguments = std::iter::once(self.genotypes.clone()).chain(outer).collect();
        self.genotypes = ScalarUDF::from(MaskCalls::new(weak)).call(arguments);
        Ok(())
    }

    /// Returns an analysis of the genotypes, and of the `others` columns.
    pub(super) fn analysed(
        self,
        spec: OperatorSpec,
        others: impl IntoIterator<Item = Expr>,
    ) -> Result<LogicalPlan> {
        let mut columns = Vec::new();
        if spec.needs_order {
            columns.extend(coordinate_columns(
                &self.plan,
                [self.column("chrom")?, self.column("start")?, self.column("end")?],
            )?);
        }
        columns.push(PackCalls::new(true).call(&self.genotypes, &[]).alias(PACKED));
        let rows = LogicalPlanBuilder::from(self.plan).project(columns.into_iter().chain(others))?.build()?;
        IntervalNode::plan(OperatorSpec { karyotype: self.karyotype.into(), ..spec }, vec![rows])
    }
}

/// Returns a column of a result by its exact name.
pub(super) fn named(name: &str) -> Expr {
    datafusion::common::Column::from_name(name).into()
}

/// Returns a ratio of two integers; NULL if the second is 0.
pub(super) fn ratio(part: Expr, whole: Expr) -> Result<Expr> {
    when(whole.clone().gt(lit(0)), cast(part, DataType::Float64) / cast(whole, DataType::Float64)).end()
}

//! Table functions that compute statistics of variants, of samples, and of pairs of them.

use std::sync::Arc;

use arrow::datatypes::DataType;
use datafusion::{
    common::{Result, plan_err},
    functions::core::expr_fn::get_field,
    functions_aggregate::expr_fn::sum,
    functions_nested::expr_fn::array_to_string,
    logical_expr::{Expr, LogicalPlan, LogicalPlanBuilder, cast, lit},
};
use genomdb_genome::variant::GenotypeClass;

use super::{
    Arguments, ParameterDef, ParameterType, TableFunctionDef,
    list::{KARYOTYPE, parameter, table},
    variants::{Variants, named, ratio},
};
use crate::{
    column_metadata::sample_set::SampleSet,
    contigs::karyotype::is_autosome,
    functions::call,
    interval_node::{analysis::ALLELE_COUNTS, operator_spec::OperatorSpec},
};

pub(super) const fn rows(name: &'static str) -> ParameterDef {
    ParameterDef { name, kind: ParameterType::Rows, default: None }
}

pub(super) const CASE_CONTROL: TableFunctionDef = TableFunctionDef {
    name: "case_control",
    parameters: &[table("table"), rows("cases"), rows("controls")],
    purpose: "Counts the alleles of `alt`, and all called ones, in two sets of samples, and compares them by Fisher's exact test.",
    columns: "chrom, pos, id, ref, alt, case_ac, case_an, control_ac, control_an, odds_ratio, p",
    example: "case_control(calls, (SELECT 'NA12878'), (SELECT 'NA12891'))",
    reads_genotypes: true,
    plan: case_control,
};

pub(super) const KINSHIP: TableFunctionDef = TableFunctionDef {
    name: "kinship",
    parameters: &[table("table"), parameter("min", ParameterType::Fraction, "NULL"), KARYOTYPE],
    purpose: "Returns the KING-robust kinship of each pair of samples, from the autosomal variants that both have called.",
    columns: "sample1, sample2, variants, het_het, ibs0, kinship",
    example: "kinship(calls, min => 0.0884)",
    reads_genotypes: true,
    plan: |arguments| {
        let mut variants = Variants::from_arguments(arguments)?.with_karyotype(arguments)?;
        let is_autosome = is_autosome(variants.karyotype.clone(), variants.column("chrom")?);
        variants.plan = LogicalPlanBuilder::from(variants.plan).filter(is_autosome)?.build()?;
        let spec = OperatorSpec::kinship(variants.samples()?, arguments.fraction("min")?.map(f64::to_bits));
        variants.analysed(spec, [])
    },
};

pub(super) const LD: TableFunctionDef = TableFunctionDef {
    name: "ld",
    parameters: &[
        table("table"),
        parameter("distance", ParameterType::Number, "100000"),
        parameter("min_r2", ParameterType::Fraction, "0.2"),
    ],
    purpose: "Returns the squared correlation of the `alt` dosages of variants at most `distance` bases apart, in the samples called in both.",
    columns: "chrom, pos1, id1, ref1, alt1, pos2, id2, ref2, alt2, samples, r2",
    example: "ld(calls, distance => 50000, min_r2 => 0.8)",
    reads_genotypes: true,
    plan: |arguments| {
        let variants = Variants::from_arguments(arguments)?;
        let [reference, alternatives] = variants.alleles()?;
        let alternatives =
            cast(array_to_string(alternatives.unalias(), lit(",")), DataType::Utf8).alias("__alt");
        let others = [variants.typed("id", DataType::Utf8)?, reference, alternatives];
        let min = arguments.fraction("min_r2")?.unwrap_or_default().to_bits();
        variants.analysed(OperatorSpec::linkage(arguments.number("distance", 0)?, min), others)
    },
};

pub(super) const SAMPLE_QC: TableFunctionDef = TableFunctionDef {
    name: "sample_qc",
    parameters: &[table("table")],
    purpose: "Counts the calls of each sample by their class, and those with each kind of allele.",
    columns: "sample, variants, call_rate, hom_ref, het, hom_alt, haploid_ref, haploid_alt, missing, singletons, transitions, \
              transversions, insertions, deletions, ti_tv, het_hom",
    example: "sample_qc(calls)",
    reads_genotypes: true,
    plan: |arguments| {
        let variants = Variants::from_arguments(arguments)?;
        let (alleles, counts) = (variants.alleles()?, [&GenotypeClass::NAMES[..], &ALLELE_COUNTS].concat());
        let totals = by_sample(variants.analysed(OperatorSpec::sample_qc(), alleles)?, &counts)?;
        let first = [named("sample"), total(named).alias("variants"), call_rate(named)?];
        let ratios = [("ti_tv", "transitions", "transversions"), ("het_hom", "het", "hom_alt")];
        let ratios =
            ratios.into_iter().map(|(name, part, whole)| Ok(ratio(named(part), named(whole))?.alias(name)));
        let columns =
            first.into_iter().chain(counts.into_iter().map(named)).chain(ratios.collect::<Result<Vec<_>>>()?);
        totals.project(columns)?.build()
    },
};

pub(super) const VARIANT_QC: TableFunctionDef = TableFunctionDef {
    name: "variant_qc",
    parameters: &[table("table")],
    purpose: "Counts the calls of each variant by their class, with the frequency of `alt` and the exact Hardy-Weinberg test.",
    columns: "chrom, pos, id, ref, alt, ac, an, af, call_rate, hom_ref, het, hom_alt, haploid_ref, haploid_alt, missing, hwe",
    example: "variant_qc(calls)",
    reads_genotypes: true,
    plan: |arguments| {
        let variants = Variants::from_arguments(arguments)?;
        let functions = [
            ("ac", "allele_count"),
            ("an", "allele_number"),
            ("af", "allele_frequency"),
            ("__counts", "genotype_counts"),
            ("hwe", "hwe"),
        ];
        let values = functions
            .into_iter()
            .map(|(name, function)| Ok(call(function, vec![variants.genotypes.clone()])?.alias(name)));
        let (values, names) = (values.collect::<Result<Vec<_>>>()?, variants.names());
        let rows = LogicalPlanBuilder::from(variants.plan).project(names.iter().cloned().chain(values))?;
        let count = |class: &str| get_field(named("__counts"), class);
        let columns = names.into_iter().chain(["ac", "an", "af"].map(named)).chain([call_rate(count)?]);
        rows.project(
            columns.chain(GenotypeClass::NAMES.map(|class| count(class).alias(class))).chain([named("hwe")]),
        )?
        .build()
    },
};

/// Returns the number of calls of all classes.
fn total(count: impl Fn(&str) -> Expr) -> Expr {
    GenotypeClass::NAMES.map(count).into_iter().reduce(|sum, count| sum + count).unwrap_or_default()
}

fn call_rate(count: impl Fn(&str) -> Expr + Copy) -> Result<Expr> {
    Ok(ratio(total(count) - count("missing"), total(count))?.alias("call_rate"))
}

/// Adds up the rows that the partitions of an analysis have for each sample.
pub(super) fn by_sample(parts: LogicalPlan, columns: &[&str]) -> Result<LogicalPlanBuilder> {
    LogicalPlanBuilder::from(parts)
        .aggregate([named("sample")], columns.iter().map(|name| sum(named(name)).alias(*name)))
}

fn case_control(arguments: &mut Arguments) -> Result<LogicalPlan> {
    let (variants, binder) = (Variants::from_arguments(arguments)?, Arc::clone(arguments.binder()?));
    let [cases, controls] = ["cases", "controls"].map(|name| arguments.samples(name, &variants.metadata));
    let (cases, controls): (SampleSet, SampleSet) = (cases?, controls?);
    if let Some(name) = cases.and(&controls).sorted().first() {
        return plan_err!("sample `{name}` is both a case and a control");
    }
    let names = variants.names();
    let mut columns = names.clone();
    for (group, samples) in [("case", cases), ("control", controls)] {
        if variants.metadata.sample_names().is_some_and(|known| !known.iter().any(|name| samples.has(name))) {
            return plan_err!("no sample of the table is a {group}");
        }
        let genotypes = binder.pick(samples).call(vec![variants.genotypes.clone()]);
        for (name, function) in [("ac", "allele_count"), ("an", "allele_number")] {
            columns.push(call(function, vec![genotypes.clone()])?.alias(format!("{group}_{name}")));
        }
    }
    let counts = ["case_ac", "case_an", "control_ac", "control_an"].map(named);
    let [case_ac, case_an, control_ac, control_an] = counts.clone();
    let (case_ref, control_ref) = (case_an - case_ac.clone(), control_an - control_ac.clone());
    let odds = ratio(case_ac.clone() * control_ref.clone(), control_ac.clone() * case_ref.clone())?;
    let test = call("fisher_exact", vec![case_ac, case_ref, control_ac, control_ref])?;
    let rows = LogicalPlanBuilder::from(variants.plan).project(columns)?;
    rows.project(names.into_iter().chain(counts).chain([odds.alias("odds_ratio"), test.alias("p")]))?.build()
}

//! Table functions that compare children with their parents, by a pedigree.

use std::collections::HashSet;

use arrow::{
    array::{Array as _, AsArray as _, RecordBatch},
    compute::cast,
    datatypes::DataType,
};
use datafusion::{
    common::{Result, plan_err},
    functions_aggregate::expr_fn::array_agg,
    logical_expr::{Expr, ExprFunctionExt as _, LogicalPlan, LogicalPlanBuilder, lit},
};

use super::{
    Arguments, ParameterDef, ParameterType, TableFunctionDef,
    list::{KARYOTYPE, parameter, table},
    statistics::rows,
    variants::{Variants, named},
};
use crate::{
    Warning, WarningCode,
    interval_node::{
        analysis::{Trio, TrioTest},
        operator_spec::OperatorSpec,
    },
    lints::unknown_sample,
};

const PARAMETERS: &[ParameterDef] = &[
    table("table"),
    rows("pedigree"),
    parameter("min_gq", ParameterType::Number, "0"),
    parameter("min_depth", ParameterType::Number, "0"),
    KARYOTYPE,
];
const COLUMNS: &str = "all of the table but genotypes, child, father, mother, child_gt, father_gt, mother_gt";

pub(super) const COMPOUND_HETS: TableFunctionDef = TableFunctionDef {
    name: "compound_hets",
    parameters: PARAMETERS,
    purpose: "Returns the genes in which a child is heterozygous for an allele that only the father has, and for one that only \
              the mother has, with the positions of these. The table needs a column `gene`.",
    columns: "chrom, gene, child, paternal, maternal",
    example: "compound_hets((SELECT *, 'PRNP' AS gene FROM trio), pedigree)",
    reads_genotypes: true,
    plan: |arguments| {
        let inherited = LogicalPlanBuilder::from(tested(arguments, TrioTest::Inherited, &["gene", "pos"])?);
        let positions = |(parent, name): (&str, &str)| {
            let positions = array_agg(named("pos")).distinct().order_by(vec![named("pos").sort(true, false)]);
            Ok(positions.filter(named("__parent").eq(lit(parent))).build()?.alias(name))
        };
        let lists = [("father", "paternal"), ("mother", "maternal")]
            .map(positions)
            .into_iter()
            .collect::<Result<Vec<_>>>()?;
        let keys = ["chrom", "gene", "child"].map(named);
        let genes = inherited.filter(named("gene").is_not_null())?.aggregate(keys, lists)?;
        genes.filter(named("paternal").is_not_null().and(named("maternal").is_not_null()))?.build()
    },
};

pub(super) const DE_NOVO: TableFunctionDef = TableFunctionDef {
    name: "de_novo",
    parameters: &[
        table("table"),
        rows("pedigree"),
        parameter("min_gq", ParameterType::Number, "20"),
        parameter("min_depth", ParameterType::Number, "10"),
        KARYOTYPE,
    ],
    purpose: "Returns the variants of which a child has an ALT, while its parents are called without it.",
    columns: COLUMNS,
    example: "de_novo(trio, pedigree, min_depth => 15)",
    reads_genotypes: true,
    plan: |arguments| without_parent(tested(arguments, TrioTest::DeNovo, &[])?),
};

pub(super) const MENDEL_ERRORS: TableFunctionDef = TableFunctionDef {
    name: "mendel_errors",
    parameters: PARAMETERS,
    purpose: "Returns the calls of children that cannot come from the calls of their parents.",
    columns: COLUMNS,
    example: "mendel_errors(trio, pedigree)",
    reads_genotypes: true,
    plan: |arguments| without_parent(tested(arguments, TrioTest::MendelError, &[])?),
};

fn without_parent(plan: LogicalPlan) -> Result<LogicalPlan> {
    let columns = plan.schema().columns().into_iter().filter(|column| column.name != "__parent");
    LogicalPlanBuilder::from(plan).project(columns.map(Expr::Column))?.build()
}

/// Returns the calls that a test finds in a table, which has the `needed` columns.
fn tested(arguments: &mut Arguments, test: TrioTest, needed: &[&str]) -> Result<LogicalPlan> {
    let mut variants = Variants::from_arguments(arguments)?.with_karyotype(arguments)?;
    needed.iter().try_for_each(|name| variants.column(name).map(drop))?;
    variants.mask_weak_calls(arguments, lit(true))?;
    let (samples, mut trios) =
        (variants.samples()?, trios(&arguments.rows("pedigree")?, variants.karyotype.is_zw())?);
    let members: Vec<&str> = trios
        .iter()
        .flat_map(|trio| &trio.members)
        .map(String::as_str)
        .filter(|name| !name.is_empty())
        .collect();
    arguments.report(unknown_sample::of_names(&variants.metadata, &members.into_iter().collect()))?;
    let samples: HashSet<&String> = samples.iter().collect();
    trios.retain(|trio| samples.contains(&trio.members[0]));
    let children = trios.len();
    trios.retain(|trio| trio.members.iter().all(|member| samples.contains(member)));
    let finding = format!("`{}` skipped children of whom the table lacks a parent", arguments.function());
    // Each node of a cluster plans the query, so this number must not be added up.
    if children > trios.len() {
        let message = format!("{finding}: {}", children - trios.len());
        arguments.report(Some(Warning::new(WarningCode::SkippedInput, message)))?;
    }
    if trios.is_empty() {
        return plan_err!("the table has no child of the pedigree together with both of its parents");
    }
    let shown = variants.plan.schema().columns().into_iter().filter(|column| column.name != "genotypes");
    let alternatives = variants.optional("alt", DataType::new_list(DataType::Utf8, true));
    variants.analysed(
        OperatorSpec::trios(test, trios.into()),
        [alternatives].into_iter().chain(shown.map(Expr::Column)),
    )
}

/// Reads the children with a known parent; the name of an unknown one is empty.
fn trios(pedigree: &RecordBatch, is_zw: bool) -> Result<Vec<Trio>> {
    const NAMES: [&[&str]; 4] = [
        &["sample", "child", "iid", "individualid", "sampleid"],
        &["father", "pat", "paternalid", "fatherid"],
        &["mother", "mat", "maternalid", "motherid"],
        &["sex", "gender"],
    ];
    let columns = NAMES.map(|names| {
        let plain =
            |name: &str| name.chars().filter(char::is_ascii_alphabetic).collect::<String>().to_lowercase();
        let index = pedigree
            .schema_ref()
            .fields()
            .iter()
            .position(|field| names.contains(&plain(field.name()).as_str()));
        index.map(|index| cast(pedigree.column(index), &DataType::Utf8)).transpose()
    });
    let [Some(children), Some(fathers), Some(mothers), sexes] =
        &columns.into_iter().collect::<Result<Vec<_>, _>>()?[..]
    else {
        return plan_err!(
            "a pedigree needs the columns `sample`, `father` and `mother`, as a .ped or .fam file has them"
        );
    };
    let (mut trios, mut known) = (Vec::new(), HashSet::new());
    for row in 0..pedigree.num_rows() {
        let text = |column: &arrow::array::ArrayRef| {
            column.is_valid(row).then(|| column.as_string::<i32>().value(row).to_owned())
        };
        let member = |column| text(column).filter(|name| !matches!(name.as_str(), "0" | "" | "." | "NA"));
        if let [Some(child), father, mother] = [children, fathers, mothers].map(member)
            && (father.is_some() || mother.is_some())
        {
            if !known.insert(child.clone()) {
                return plan_err!("the pedigree has sample `{child}` twice");
            }
            let names = if is_zw { ["2", "f", "female"] } else { ["1", "m", "male"] };
            let is_male =
                sexes.as_ref().and_then(text).is_some_and(|sex| names.contains(&sex.to_lowercase().as_str()));
            trios.push(Trio {
                members: [child, father.unwrap_or_default(), mother.unwrap_or_default()],
                is_male,
            });
        }
    }
    Ok(trios)
}

//! `polygenic_score`: finds the columns of the weights, and gives the kernel these and the variants.

use std::sync::Arc;

use arrow::{
    array::{Array as _, StringArray},
    datatypes::DataType,
};
use datafusion::{
    common::{Result, exec_err, plan_err},
    logical_expr::{Expr, ExprSchemable as _, LogicalPlan, LogicalPlanBuilder, cast, lit, try_cast, when},
    prelude::{coalesce, concat_ws, lower},
};
use genomdb_genome::variant::Inheritance;

use super::{
    Arguments, ParameterType, TableFunctionDef,
    cohort::at_positions,
    coordinates::{column, coordinate_columns},
    list::{REFERENCE, parameter, table},
    statistics::by_sample,
    variants::{Variants, named},
};
use crate::{
    Warnings,
    alleles::normalize::Sequence,
    contigs::karyotype::karyotype_of,
    functions::{
        calls_of,
        internal::{Internal, value},
        references::WITH_REFERENCE,
    },
    genotype_functions::pack::PackCalls,
    interval_node::{
        IntervalNode, computation::Computation, operator_spec::OperatorSpec, options::ScoreOptions,
    },
    packed_genotypes::PACKED,
};

pub(super) const FUNCTION: TableFunctionDef = TableFunctionDef {
    name: "polygenic_score",
    parameters: &[
        table("table"),
        table("weights"),
        REFERENCE,
        parameter("dosages", ParameterType::Truth, "true"),
    ],
    purpose: "Sums up, for each sample, its dosage of each `effect_allele` times the `weight`; a no-call has the mean of the others. \
              The weights name variants by `chrom`, `pos` and `other_allele`, or by `id`. Each is used once, or reported.",
    columns: "sample, score, variants, missing",
    example: "polygenic_score(calls, (SELECT id, alt[1] AS effect_allele, 0.5 AS weight FROM calls))",
    reads_genotypes: true,
    plan,
};

/// The way in which a weight depends on the dosage.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
#[repr(u8)]
pub enum WeightModel {
    /// Each copy counts.
    Additive,
    /// Only the first copy counts.
    Dominant,
    /// Only the last copy counts.
    Recessive,
    /// The weight belongs to a haplotype, a diplotype or an interaction.
    Unsupported,
}

const ID: [&str; 3] = ["id", "rsID", "hm_rsID"];
const CHROM: [&str; 3] = ["chrom", "hm_chr", "chr_name"];
const POS: [&str; 3] = ["pos", "hm_pos", "chr_position"];

/// A table of weights. The later names of each column are those of the PGS Catalog.
struct Weights(LogicalPlan);

impl Weights {
    fn column(&self, names: &[&str]) -> Option<Expr> {
        let columns = self.0.schema().columns();
        let found = names
            .iter()
            .find_map(|name| columns.iter().find(|column| column.name.eq_ignore_ascii_case(name)))?;
        Some(Expr::Column(found.clone()))
    }

    fn find(&self, names: &[&str], data_type: DataType) -> Option<Expr> {
        Some(cast(self.column(names)?, data_type))
    }

    fn text(&self, names: &[&str]) -> Option<Expr> {
        self.find(names, DataType::Utf8)
    }

    /// The error for a weight that is no number names its column and its variant.
    fn weight(&self) -> Option<Expr> {
        let column = self.column(&["weight", "effect_weight"])?;
        if column.get_type(self.0.schema()).is_ok_and(|own| own.is_numeric()) {
            return Some(cast(column, DataType::Float64));
        }
        let (name, text) = (column.qualified_name().1, cast(column, DataType::Utf8));
        let keys = [ID, CHROM, POS].into_iter().filter_map(|names| self.text(&names));
        let checked = try_cast(text.clone(), DataType::Float64);
        let function = Internal::new("weight_number", move |batch| {
            let (numbers, texts, keys) = (batch.column(0)?, batch.strings(1)?, batch.strings(2)?);
            match (0..numbers.len()).find(|row| numbers.is_null(*row) && texts.is_valid(*row)) {
                Some(row) => exec_err!(
                    "the column `{name}` of the weights has `{}` for the variant {}, which is not a number",
                    texts.value(row),
                    keys.value(row)
                ),
                None => Ok(Arc::clone(numbers)),
            }
        });
        Some(function.call([
            checked,
            text,
            concat_ws(lit(":"), keys.chain([cast(Expr::default(), DataType::Utf8)]).collect()),
        ]))
    }

    fn other_allele(&self) -> Result<Option<Expr>> {
        let inferred = self
            .text(&["hm_inferOtherAllele"])
            .map(|allele| when(allele.clone().not_like(lit("%/%")), allele).end());
        let alleles = Vec::from_iter(self.text(&["other_allele"]).into_iter().chain(inferred.transpose()?));
        Ok((!alleles.is_empty()).then(|| coalesce(alleles)))
    }

    fn model(&self) -> Result<Expr> {
        use WeightModel::{Additive, Dominant, Recessive, Unsupported};
        let flags = [("is_dominant", Dominant), ("is_recessive", Recessive)].into_iter();
        let flags =
            flags.chain(["is_haplotype", "is_diplotype", "is_interaction"].map(|name| (name, Unsupported)));
        flags.filter_map(|(name, model)| Some((self.text(&[name])?, model))).try_fold(
            lit(Additive as u8),
            |others, (flag, model)| {
                when(lower(flag).in_list(vec![lit("true"), lit("1")], false), lit(model as u8))
                    .otherwise(others)
            },
        )
    }

    /// Returns the rows for the kernel, and whether they have positions.
    fn rows(self, arguments: &Arguments, variants: &Variants) -> Result<(LogicalPlan, bool)> {
        let (other, id) = (self.other_allele()?, self.text(&ID));
        let position = self.text(&CHROM).zip(self.find(&POS, DataType::Int64));
        let position =
            position.filter(|_| other.is_some() || id.is_none() || self.text(&["hm_pos"]).is_some());
        let (weight, is_by_position) = (self.weight(), position.is_some());
        let (Some(effect), Some(weight), true) =
            (self.text(&["effect_allele"]), weight, is_by_position || id.is_some())
        else {
            return plan_err!(
                "the weights need the columns `effect_allele` and `weight`, with `chrom`, `pos` and `other_allele`, or with `id`"
            );
        };
        let null = |data_type| cast(Expr::default(), data_type);
        let (chrom, pos) = position.unwrap_or_else(|| (null(DataType::Utf8), null(DataType::Int64)));
        let (chrom, start) = (as_named_in(arguments, variants, chrom), pos.clone() - lit(1_i64));
        let [id, other] = [id, other].map(|column| column.unwrap_or_else(|| null(DataType::Utf8)));
        let bases = reference_bases(arguments)
            .map(|function| function.call([&chrom, &start, &effect, &other].map(Expr::clone)));
        let own = [id, effect, other, bases.unwrap_or_else(|| null(DataType::Utf8)), weight, self.model()?];
        let own = own.into_iter().zip(["__id", "__effect", "__other", "__bases", "__weight", "__model"]);
        let columns = coordinate_columns(&self.0, [chrom, start, pos])?
            .into_iter()
            .chain(own.map(|(expr, name)| expr.alias(name)));
        Ok((LogicalPlanBuilder::from(self.0).project(columns)?.build()?, is_by_position))
    }
}

/// Returns the names that the variants have for some contigs.
fn as_named_in(arguments: &Arguments, variants: &Variants, chrom: Expr) -> Expr {
    let Some(contigs) = arguments.contigs(&variants.plan).ok() else { return chrom };
    let karyotype = karyotype_of(&contigs, &Warnings::default()).unwrap_or_default();
    let function = Internal::new("contig_name", move |batch| {
        let (names, mut last) = (batch.strings(0)?, ("", ""));
        let names = names.iter().map(|name| {
            // pandas writes a column of integers that has gaps as 20.0.
            let name = name?.strip_suffix(".0").filter(|number| number.parse::<u8>().is_ok()).or(name)?;
            if last.0 != name {
                let (listed, inheritance) = (&contigs.table().contigs, karyotype.of_contig(name));
                // PLINK's 23 is X.
                let is_unlisted = inheritance != Inheritance::Autosomal && listed.id(name).is_none();
                let numbered = || {
                    listed
                        .iter()
                        .take_while(|_| is_unlisted)
                        .find(|own| karyotype.of_contig(&own.name) == inheritance)
                };
                last = (name, listed.alias(name).or_else(numbered).map_or(name, |contig| &contig.name));
            }
            Some(last.1)
        });
        Ok(Arc::new(names.collect::<StringArray>()))
    });
    function.returning(DataType::Utf8).call([chrom])
}

/// Returns the function of a contig, a start and two alleles that reads as many bases as the longer allele has.
fn reference_bases(arguments: &Arguments) -> Option<Internal> {
    let (references, name) = arguments.reference()?;
    let function = Internal::new(WITH_REFERENCE, move |batch| {
        let (contigs, starts, alleles) =
            (batch.strings(0)?, batch.integers(1)?, [batch.strings(2)?, batch.strings(3)?]);
        let bases = contigs.iter().zip(&starts).enumerate().map(|(row, (contig, start))| {
            let length = alleles.iter().filter_map(|own| value(own, row)).map(str::len).max().unwrap_or(0);
            let Some((contig, start @ 0..)) = contig.zip(start) else { return Ok(None) };
            Sequence { references: &*references, name: &name, contig }
                .bases(start, start.saturating_add(length as i64))
                .map(Some)
        });
        Ok(Arc::new(bases.collect::<Result<StringArray>>()?))
    });
    Some(function.returning(DataType::Utf8))
}

fn plan(arguments: &mut Arguments) -> Result<LogicalPlan> {
    let (variants, weights) = (Variants::from_arguments(arguments)?, Weights(arguments.table("weights")?));
    let (weights, is_by_position) = weights.rows(arguments, &variants)?;
    let needed: &[&str] = if is_by_position { &["chrom", "pos"] } else { &["id"] };
    needed.iter().try_for_each(|name| variants.column(name).map(drop))?;
    let own = |name| column(&variants.plan, name);
    let pos = own("pos").unwrap_or_else(|| lit(1_i64));
    let is_loaded = |name| crate::lineage::is_loaded(&variants.plan, &[name]);
    let interval = own("start").zip(own("end")).filter(|_| is_loaded("pos") == is_loaded("start"));
    let (start, end) = interval.unwrap_or_else(|| (pos.clone() - lit(1_i64), pos));
    let coordinates =
        coordinate_columns(&variants.plan, [own("chrom").unwrap_or_else(|| lit("")), start, end])?;
    let genotypes = variants.genotypes.get_type(variants.plan.schema())?;
    let has_dosages = matches!(calls_of(&genotypes).map(|call| call.data_type()), Some(DataType::Struct(fields)) if fields.find("DS").is_some());
    let dosages =
        (has_dosages && arguments.is("dosages")).then(|| variants.genotypes.clone().alias("__genotypes"));
    let first = [
        PackCalls::new(true).call(&variants.genotypes, &[]).alias(PACKED),
        variants.optional("id", DataType::Utf8),
    ];
    let columns: Vec<_> =
        coordinates.into_iter().chain(first).chain(variants.alleles()?).chain(dosages).collect();
    let cohort = if is_by_position { at_positions(&variants.plan, &weights)? } else { None };
    let computation = Computation::Score(ScoreOptions { is_by_position, is_complete: cohort.is_some() });
    let spec = OperatorSpec {
        own_columns: [columns.len(), weights.schema().fields().len()],
        needs_order: true,
        ..OperatorSpec::new("Score", computation, 0, score_columns())
    };
    let rows = LogicalPlanBuilder::from(cohort.unwrap_or(variants.plan)).project(columns)?.build()?;
    let score = when(named("variants").gt(lit(0)), named("score")).end()?;
    by_sample(IntervalNode::plan(spec, vec![rows, weights])?, &["score", "variants", "missing"])?
        .project([named("sample"), score.alias("score"), named("variants"), named("missing")])?
        .build()
}

/// Returns the columns of the kernel's result.
pub(crate) const fn score_columns() -> [(&'static str, DataType); 4] {
    use DataType::{Float64, Int64, Utf8};
    [("sample", Utf8), ("score", Float64), ("variants", Int64), ("missing", Int64)]
}

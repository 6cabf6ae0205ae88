//! `consensus(t, reference, region)`: the sequence of a sample or a haplotype.

use std::sync::Arc;

use arrow::{
    array::{Array as _, ArrayRef, AsArray as _, ListArray, StringArray, StructArray},
    datatypes::{DataType, Int64Type, UInt64Type},
};
use datafusion::{
    common::{Result, exec_err, internal_err, plan_datafusion_err, plan_err},
    functions::core::expr_fn::{get_field, r#struct},
    functions_aggregate::expr_fn::array_agg,
    logical_expr::{Expr, ExprSchemable as _, LogicalPlan, LogicalPlanBuilder, cast, lit},
};
use genomdb_genome::variant::{Consensus, Genotype, NotApplied, Site};

use super::{
    Arguments, ParameterDef, ParameterType, TableFunctionDef,
    coordinates::{ROW_NUMBER, column, interval, needed, numbered},
    list::{parameter, table},
    variants::named,
};
use crate::{
    ReferenceLocus, References, Warning, WarningCode, Warnings,
    functions::{
        call, has_genotypes,
        internal::{Internal, value},
        list::strings,
        references::WITH_REFERENCE,
    },
};

const NAME: &str = "consensus";

pub(super) const FUNCTION: TableFunctionDef = TableFunctionDef {
    name: NAME,
    parameters: &[
        table("table"),
        ParameterDef { name: "reference", kind: ParameterType::Text, default: None },
        ParameterDef { name: "region", kind: ParameterType::Text, default: None },
        parameter("sample", ParameterType::Text, "NULL"),
        parameter("haplotype", ParameterType::Number, "NULL"),
    ],
    purpose: "Returns the reference sequence of a region with the alleles of a sample, or of one of its haplotypes, as \
              `bcftools consensus` does. Without a sample, the first ALT of each record is applied.",
    columns: "name, seq",
    example: "consensus(calls, 'grch38', 'chr20:1-1000', sample => 'NA12878', haplotype => 1)",
    reads_genotypes: true,
    plan,
};

/// One call of the function.
struct Request {
    references: Arc<dyn References>,
    reference: String,
    contig: String,
    interval: (i64, i64),
    /// The index of the allele in each genotype; `None` for all.
    haplotype: Option<usize>,
}

fn plan(arguments: &mut Arguments) -> Result<LogicalPlan> {
    let (rows, region) = (arguments.table("table")?, arguments.text("region").unwrap_or_default().to_owned());
    let (references, reference) =
        arguments.reference().ok_or_else(|| plan_datafusion_err!("`{NAME}` needs a reference"))?;
    let intervals = arguments.region_interval(&rows, &region, false)?;
    let [(contig, first, last)] = &intervals[..] else { return internal_err!("a region is one interval") };
    let haplotype = arguments.gives("haplotype").then(|| arguments.number("haplotype", 1)).transpose()?;
    let genotype = match arguments.text("sample") {
        Some(sample) => genotype_of(sample, &rows, arguments)?,
        None if haplotype.is_some() => return plan_err!("`haplotype` of `{NAME}` needs a `sample`"),
        None => lit("1"),
    };
    let [chrom, start, end] = interval(&rows, NAME)?;
    let overlaps = chrom.eq(lit(contig)).and(start.clone().lt(lit(*last))).and(end.clone().gt(lit(*first)));
    let is_reference = call("is_hom_ref", vec![genotype.clone()])?;
    let record = [
        cast(start, DataType::Int64),
        cast(end, DataType::Int64),
        cast(needed(&rows, NAME, "ref")?, DataType::Utf8),
        cast(needed(&rows, NAME, "alt")?, DataType::new_list(DataType::Utf8, true)),
        genotype,
    ];
    let names = ["__start", "__end", "__ref", "__alt", "__gt"];
    let rows = LogicalPlanBuilder::from(rows)
        .filter(overlaps.and(is_reference.is_false()))?
        .project(record.into_iter().zip(names).map(|(value, name)| value.alias(name)))?;
    let records = array_agg(r#struct([ROW_NUMBER].into_iter().chain(names).map(named).collect()));
    let request = Request {
        references,
        reference,
        contig: contig.clone(),
        interval: (*first, *last),
        haplotype: haplotype.map(|number| number as usize - 1),
    };
    let function = Internal::new(WITH_REFERENCE, move |batch| {
        request.sequence(batch.column(0)?.as_list(), &batch.warnings)
    });
    LogicalPlanBuilder::from(numbered(rows.build()?)?)
        .aggregate(Vec::<Expr>::new(), [records.alias("__records")])?
        .project([function.returning(DataType::Utf8).volatile().call([named("__records")]).alias("seq")])?
        .project([lit(region).alias("name"), named("seq")])?
        .build()
}

/// Returns the GT of a sample, which is NULL in the records of other files.
fn genotype_of(sample: &str, rows: &LogicalPlan, arguments: &Arguments) -> Result<Expr> {
    let has_calls = |genotypes: &Expr| genotypes.get_type(rows.schema()).is_ok_and(|own| has_genotypes(&own));
    let Some(genotypes) = column(rows, "genotypes").filter(has_calls) else {
        return plan_err!(
            "`sample` of `{NAME}` needs a table of variants whose column `genotypes` has the field GT"
        );
    };
    let metadata = arguments.metadata(&genotypes, rows).unwrap_or_default();
    if metadata.sample_names().is_some_and(|names| !names.contains(sample)) {
        return plan_err!("the table of `{NAME}` has no sample `{sample}`");
    }
    Ok(get_field(get_field(genotypes, sample), "GT"))
}

/// The numbers of variants that deserve a warning.
#[derive(Default)]
struct Doubts {
    missing: u64,
    overlapping: u64,
    symbolic: u64,
    /// Heterozygous genotypes, and those among them that are unphased.
    heterozygous: u64,
    unphased: u64,
}

impl Request {
    /// Returns the sequence for the only list of records.
    fn sequence(&self, lists: &ListArray, warnings: &Warnings) -> Result<ArrayRef> {
        let (chrom, (start, end)) = (self.contig.as_str(), self.interval);
        let bases = self.references.letters(&self.reference, ReferenceLocus::Bases { chrom, start, end })?;
        let sequences = lists.iter().map(|records| {
            let (mut consensus, mut doubts) = (Consensus::new(bases.as_bytes(), start), Doubts::default());
            records
                .iter()
                .try_for_each(|records| self.apply(records.as_struct(), &mut consensus, &mut doubts))?;
            doubts.report(warnings)?;
            String::from_utf8(consensus.finish()).map(Some).or_else(|_| internal_err!("bases are ASCII"))
        });
        Ok(Arc::new(sequences.collect::<Result<StringArray>>()?))
    }

    fn apply(&self, records: &StructArray, consensus: &mut Consensus<'_>, doubts: &mut Doubts) -> Result<()> {
        let [numbers, starts, ends, references, alternatives, genotypes] = records.columns() else {
            return internal_err!("the records lack their columns");
        };
        let [starts, ends] = [starts, ends].map(|column| column.as_primitive::<Int64Type>());
        let mut rows = Vec::from_iter(0..records.len());
        rows.sort_by_key(|row| (starts.value(*row), numbers.as_primitive::<UInt64Type>().value(*row)));
        for row in rows {
            let reference = value(references.as_string::<i32>(), row).unwrap_or("N");
            let genotype = genotypes.as_string::<i32>().value(row);
            let all = genotype.trim_start_matches(['/', '|']).split(['/', '|']);
            let chosen = all.enumerate().filter(|(index, _)| self.haplotype.is_none_or(|own| own == *index));
            let allele = |number: usize| {
                [reference].into_iter().chain(strings(alternatives.as_list(), row)).nth(number)
            };
            let numbers = Vec::from_iter(chosen.map(|(_, text)| text.parse().ok()));
            doubts.missing += u64::from(numbers.is_empty() || numbers.contains(&None));
            let class = Genotype::of(genotype.as_bytes());
            if self.haplotype.is_some() && class.is_heterozygous() {
                doubts.heterozygous += 1;
                doubts.unphased += u64::from(!class.is_phased);
            }
            let site = Site::new(starts.value(row), ends.value(row), reference);
            match consensus.apply(site, &Vec::from_iter(numbers.into_iter().flatten().filter_map(allele))) {
                Ok(()) => {}
                Err(NotApplied::Overlap) => doubts.overlapping += 1,
                Err(NotApplied::Symbolic) => doubts.symbolic += 1,
                Err(NotApplied::WrongReference) => {
                    let (Self { contig, reference: name, .. }, position) = (self, site.start + 1);
                    return exec_err!("{contig}:{position}: REF is {reference}, which differs from `{name}`");
                }
            }
        }
        Ok(())
    }
}

impl Doubts {
    fn report(&self, warnings: &Warnings) -> Result<()> {
        // A single heterozygous site has no phase to get wrong.
        let unphased = if self.heterozygous > 1 { self.unphased } else { 0 };
        let findings = [
            (WarningCode::SkippedInput, "has the bases of the reference for missing alleles", self.missing),
            (WarningCode::SkippedInput, "skipped variants that overlap an earlier one", self.overlapping),
            (
                WarningCode::SkippedInput,
                "skipped breakends, and symbolic alleles other than <DEL>",
                self.symbolic,
            ),
            (
                WarningCode::AssumedInput,
                "took the alleles of unphased genotypes in their written order",
                unphased,
            ),
        ];
        findings.into_iter().try_for_each(|(code, finding, count)| {
            warnings.report(Warning::new(code, format!("`{NAME}` {finding}")).with_count(count))
        })
    }
}

//! The operations on packed genotypes, and their columns.

use std::{
    cmp::Ordering,
    fmt,
    hash::{DefaultHasher, Hash, Hasher},
    sync::Arc,
};

use arrow::datatypes::DataType;
use datafusion::{common::Result, logical_expr::Expr};
use genomdb_genome::{
    schema::alignment::dictionary,
    variant::{FieldRule, GenotypeClass, Number, Section},
};

use super::{Descriptor, Division, Kernel, Operation, PLACE_COLUMNS, descriptor::Shown};
use crate::{
    CountSamples,
    alleles::FieldRules,
    column_metadata::Definitions,
    genotypes::{PACKED, packed_type},
};

/// The columns of counted calls: the sample, GT, and the number of calls.
pub const COUNTED: [&str; 3] = ["__sample", "__gt", "__count"];

/// The counts of `sample_qc` behind those of the [classes](GenotypeClass::NAMES).
pub const ALLELE_COUNTS: [&str; 5] =
    ["singletons", "transitions", "transversions", "insertions", "deletions"];

/// An operation on genotypes. The first columns of its input are named here; those in brackets are the place.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Hash)]
pub enum Analysis {
    /// Merges the records of sources: (place), genotypes, kind of record, REF, ALT, source. A second input lists
    /// positions that get a row even without a record.
    Cohort(Arc<CohortOptions>),
    /// Counts the calls of each sample and genotype, among the rows with equal other columns: genotypes.
    CountBySample {
        /// The condition on GT that counted calls pass.
        condition: Option<Arc<CountSamples>>,
        /// Whether genotypes are told apart; if not, GT is NULL in the result.
        is_by_genotype: bool,
    },
    /// Counts the calls of each genotype in each variant: genotypes. A second input lists samples with other columns;
    /// samples that are alike in it are counted together, under the name of one of them.
    CountByVariant {
        /// The number of columns of the second input.
        sheet_columns: usize,
    },
    /// Counts classes of calls for each sample: genotypes, REF, ALT.
    SampleQc,
    /// Sums up weighted dosages for each sample; [`Kernel::Score`] has taken its place in plans.
    Score,
    /// Compares all pairs of samples: genotypes.
    Kinship {
        /// All samples.
        samples: Arc<[String]>,
        /// The bits of the least kinship that is returned.
        min: Option<u64>,
    },
    /// Correlates the variants near each other: (place), genotypes, ID, REF, ALT.
    Linkage {
        /// The most bases between the starts of two variants.
        window: i64,
        /// The bits of the least r² that is returned.
        min: u64,
    },
    /// Compares children with their parents: (place), genotypes, ALT.
    Trios(TrioTest, Arc<[Trio]>),
}

/// How a cohort is merged.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Hash)]
pub struct CohortOptions {
    /// The samples, in the order of the result.
    pub samples: Arc<[String]>,
    /// Whether a sample without a record has the reference allele; `None` if the query does not say.
    pub is_absent_reference: Option<bool>,
    /// Whether the stretches that only reference blocks cover are rows, too.
    pub has_blocks: bool,
    /// The definitions of the fields of INFO, and of those of FORMAT.
    pub definitions: [FieldDefinitions; 2],
    /// Conditions that every wanted row of the result passes.
    pub filters: Vec<Expr>,
}

/// The definitions of the fields of a column. They follow from its table, and so tell no two plans apart.
#[derive(Clone)]
pub struct FieldDefinitions(pub(super) Option<Definitions>);

impl FieldDefinitions {
    /// Returns the fields whose values depend on the alleles; may block on the store.
    ///
    /// # Errors
    ///
    /// If a header cannot be read.
    #[deprecated(note = "`rules` also knows local alleles and annotations")]
    pub fn numbers(&self) -> Result<Vec<(String, Number)>> {
        let reserved = ["AC", "AD", "ADF", "ADR", "AF", "CIGAR", "EC", "GL", "GP", "PL", "PP"].into_iter();
        let reserved = reserved.filter_map(|id| {
            Some((id.to_owned(), FieldRule::Independent.or_reserved(Section::Info, id).number()?))
        });
        Ok(self.rules(Section::Info)?.declared.by_alleles().into_iter().chain(reserved).collect())
    }

    /// Returns the rules of the fields, which are those of a section; may block on the store.
    ///
    /// # Errors
    ///
    /// If a header cannot be read.
    pub fn rules(&self, section: Section) -> Result<FieldRules> {
        Ok(FieldRules {
            declared: self.0.as_ref().map(Definitions::numbers).transpose()?.unwrap_or_default(),
            section,
        })
    }
}

impl fmt::Debug for FieldDefinitions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("FieldDefinitions")
    }
}

impl PartialEq for FieldDefinitions {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for FieldDefinitions {}

impl PartialOrd for FieldDefinitions {
    fn partial_cmp(&self, _: &Self) -> Option<Ordering> {
        Some(Ordering::Equal)
    }
}

impl Hash for FieldDefinitions {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

/// A child and its parents.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Hash)]
pub struct Trio {
    /// The child, the father and the mother.
    pub members: [String; 3],
    /// Whether the child is known to have one X or Z: a male, or in a ZW karyotype a female.
    pub is_male: bool,
}

/// The calls of a trio that are returned.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Hash)]
pub enum TrioTest {
    /// The parents cannot have passed on the child's alleles.
    MendelError,
    /// The child has an ALT that its parents lack.
    DeNovo,
    /// The child is heterozygous for an allele that exactly one parent has.
    Inherited,
}

impl Analysis {
    /// The name, as EXPLAIN shows it.
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Cohort(_) => "Cohort",
            Self::CountBySample { .. } => "CountBySample",
            Self::CountByVariant { .. } => "CountByVariant",
            Self::SampleQc => "SampleQc",
            Self::Score => "Score",
            Self::Kinship { .. } => "Kinship",
            Self::Linkage { .. } => "Linkage",
            Self::Trios(..) => "Trios",
        }
    }

    /// Describes the condition, or what a subquery has contributed, so that workers notice if theirs gave other rows.
    pub fn details(&self) -> Option<String> {
        let mut hasher = DefaultHasher::new();
        let (count, what) = match self {
            Self::Cohort(options) => (options.samples.len(), "samples"),
            Self::Trios(_, trios) => (trios.len(), "trios"),
            Self::Kinship { samples, .. } => (samples.len(), "samples"),
            Self::CountBySample { condition, .. } => return condition.as_deref().map(CountSamples::text),
            _ => return None,
        };
        match self {
            Self::Cohort(options) => options.samples.hash(&mut hasher),
            other => other.hash(&mut hasher),
        }
        Some(format!("{count} {what}, {:016x}", hasher.finish()))
    }

    /// Whether the rows begin with their place, and come in its order.
    pub const fn has_places(&self) -> bool {
        matches!(self, Self::Cohort(_) | Self::Linkage { .. } | Self::Trios(..))
    }

    /// Whether any part of the rows can be worked on without the others.
    pub const fn is_by_partition(&self) -> bool {
        matches!(
            self,
            Self::CountBySample { .. } | Self::CountByVariant { .. } | Self::SampleQc | Self::Score
        )
    }

    pub(super) fn descriptor(&self) -> Descriptor {
        let (shown, division) = match self {
            Self::Cohort(_) => (Shown::Merged, Division::ByRegion),
            _ if self.is_by_partition() => (Shown::Unchanged, Division::ByPartition),
            _ => (Shown::Unchanged, Division::Undivided),
        };
        let kernel = Kernel::Operation(Operation::Genotypes(self.clone()));
        Descriptor {
            own_columns: [self.own_columns(0), self.own_columns(1)],
            shown: [shown, Shown::No],
            needs_order: self.has_places(),
            division,
            ..Descriptor::new(self.name(), kernel, 0, self.computed())
        }
    }

    const fn own_columns(&self, input: usize) -> usize {
        let own = match self {
            Self::CountByVariant { sheet_columns } if input == 1 => return *sheet_columns,
            Self::Cohort(_) if input == 1 => 0,
            Self::CountBySample { .. } | Self::CountByVariant { .. } | Self::Kinship { .. } => 1,
            Self::Trios(..) => 2,
            Self::SampleQc => 3,
            Self::Linkage { .. } => 4,
            Self::Cohort(_) => 5,
            Self::Score => 6,
        };
        own + if self.has_places() { PLACE_COLUMNS.len() } else { 0 }
    }

    pub(super) fn computed(&self) -> Vec<(&'static str, DataType)> {
        use DataType::{Float64, Int64, Utf8};
        let (texts, alt) = (
            |names: &[&'static str]| names.iter().map(|name| (*name, Utf8)).collect(),
            DataType::new_list(Utf8, true),
        );
        let numbers =
            |names: &[&'static str]| -> Vec<_> { names.iter().map(|name| (*name, Int64)).collect() };
        let (chrom, sample) = (vec![("chrom", dictionary())], vec![("sample", Utf8)]);
        let columns: Vec<Vec<(&str, DataType)>> = match self {
            Self::Cohort(_) => vec![
                chrom,
                numbers(&["start", "end", "pos"]),
                vec![("ref", Utf8), ("alt", alt), (PACKED, packed_type())],
            ],
            Self::CountBySample { .. } | Self::CountByVariant { .. } => {
                vec![COUNTED.into_iter().zip([dictionary(), Utf8, Int64]).collect()]
            }
            Self::SampleQc => vec![sample, numbers(&GenotypeClass::NAMES), numbers(&ALLELE_COUNTS)],
            Self::Score => vec![sample, vec![("score", Float64)], numbers(&["variants", "missing"])],
            Self::Kinship { .. } => vec![
                texts(&["sample1", "sample2"]),
                numbers(&["variants", "het_het", "ibs0"]),
                vec![("kinship", Float64)],
            ],
            Self::Linkage { .. } => vec![
                chrom,
                numbers(&["pos1"]),
                texts(&["id1", "ref1", "alt1"]),
                numbers(&["pos2"]),
                texts(&["id2", "ref2", "alt2"]),
                vec![("samples", Int64), ("r2", Float64)],
            ],
            Self::Trios(..) => {
                vec![texts(&["child", "father", "mother", "child_gt", "father_gt", "mother_gt", "__parent"])]
            }
        };
        columns.concat()
    }
}

//! The operations on packed genotypes, and their columns.

use std::{
    cmp::Ordering,
    hash::{Hash, Hasher},
    sync::Arc,
};

use arrow::datatypes::DataType::{self, Float64, Int64, Utf8};
use datafusion::{common::Result, logical_expr::Expr};
use genomdb_genome::{
    schema::alignment::dictionary,
    variant::{GenotypeClass, Section},
};

use super::{
    computation::Computation,
    intervals::COORDINATE_COLUMNS,
    operator_spec::{Division, OperatorSpec, Shown},
};
use crate::{
    CountSamples,
    alleles::FieldRules,
    column_metadata::Definitions,
    packed_genotypes::{PACKED, packed_type},
};

/// The columns of counted calls: the sample, GT, and the number of calls.
pub const COUNTED: [&str; 3] = ["__sample", "__gt", "__count"];

/// The counts of `sample_qc` after those of the [classes](GenotypeClass::NAMES).
pub const ALLELE_COUNTS: [&str; 5] =
    ["singletons", "transitions", "transversions", "insertions", "deletions"];

/// How a cohort is merged.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Hash)]
pub struct CohortOptions {
    /// The samples, in the order of the result.
    pub samples: Arc<[String]>,
    /// Whether a sample without a record has the reference allele; `None` if the query does not say.
    pub is_absent_reference: Option<bool>,
    /// Whether the intervals that only reference blocks cover are rows, too.
    pub has_blocks: bool,
    /// The definitions of the fields of INFO, and of those of FORMAT.
    pub definitions: [FieldDefinitions; 2],
    /// Conditions that every wanted row of the result passes.
    pub filters: Vec<Expr>,
}

/// How split records are joined.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Hash)]
#[doc(hidden)]
pub struct JoinOptions {
    /// Whether alleles of different types, such as an SNV and an indel, share a record.
    pub is_mixed: bool,
    /// The definitions of the fields of INFO, and of those of FORMAT.
    pub definitions: [FieldDefinitions; 2],
}

/// The definitions of the fields of a column. They follow from its table, and so tell no two plans apart.
#[derive(Clone, derive_more::Debug)]
#[debug("FieldDefinitions")]
pub struct FieldDefinitions(pub(crate) Option<Definitions>);

impl FieldDefinitions {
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

impl OperatorSpec {
    pub(crate) fn cohort(options: Arc<CohortOptions>, is_multiallelic: bool) -> Self {
        let alleles = vec![("ref", Utf8), ("alt", DataType::new_list(Utf8, true)), (PACKED, packed_type())];
        let columns = [vec![("chrom", dictionary())], typed(&["start", "end", "pos"], &Int64), alleles];
        Self {
            own_columns: [COORDINATE_COLUMNS.len() + 7, COORDINATE_COLUMNS.len()],
            shown: [Shown::Merged, Shown::No],
            division: Division::ByRegion,
            ..sorted("Cohort", Computation::Cohort { options, is_multiallelic }, 0, &columns)
        }
    }

    pub(crate) fn join(options: JoinOptions) -> Self {
        let spec = sorted("JoinAlleles", Computation::JoinAlleles(options), 4, &[]);
        Self { shown: [Shown::Joined, Shown::No], ..spec }
    }

    pub(crate) fn count_by_sample(condition: Option<Arc<CountSamples>>, is_by_genotype: bool) -> Self {
        by_partition("CountBySample", Computation::CountBySample { condition, is_by_genotype }, 1, &counted())
    }

    pub(crate) fn count_by_variant(sample_columns: usize) -> Self {
        let spec =
            by_partition("CountByVariant", Computation::CountByVariant { sample_columns }, 1, &counted());
        Self { own_columns: [1, sample_columns], ..spec }
    }

    pub(crate) fn sample_qc() -> Self {
        let columns =
            [vec![("sample", Utf8)], typed(&GenotypeClass::NAMES, &Int64), typed(&ALLELE_COUNTS, &Int64)];
        by_partition("SampleQc", Computation::SampleQc, 3, &columns)
    }

    pub(crate) fn kinship(samples: Arc<[String]>, min: Option<u64>) -> Self {
        let counts = typed(&["variants", "het_het", "ibs0"], &Int64);
        let columns = [typed(&["sample1", "sample2"], &Utf8), counts, vec![("kinship", Float64)]];
        undivided("Kinship", Computation::Kinship { samples, min }, 1, &columns)
    }

    pub(crate) fn linkage(window: i64, min: u64) -> Self {
        let columns = [
            vec![("chrom", dictionary()), ("pos1", Int64)],
            typed(&["id1", "ref1", "alt1"], &Utf8),
            vec![("pos2", Int64)],
            typed(&["id2", "ref2", "alt2"], &Utf8),
            vec![("samples", Int64), ("r2", Float64)],
        ];
        sorted("Linkage", Computation::Linkage { window, min }, 4, &columns)
    }

    pub(crate) fn trios(test: TrioTest, trios: Arc<[Trio]>) -> Self {
        let names = ["child", "father", "mother", "child_gt", "father_gt", "mother_gt", "__parent"];
        sorted("Trios", Computation::Trios(test, trios), 2, &[typed(&names, &Utf8)])
    }
}

type Columns = Vec<(&'static str, DataType)>;

/// Specifies an analysis that reads the `own` first columns of its input, and shows the others.
fn undivided(name: &'static str, computation: Computation, own: usize, computed: &[Columns]) -> OperatorSpec {
    let spec = OperatorSpec::new(name, computation, 0, computed.concat());
    OperatorSpec { own_columns: [own; 2], shown: [Shown::Unchanged, Shown::No], ..spec }
}

/// Specifies an analysis that can work on any part of the rows without the others.
fn by_partition(
    name: &'static str,
    computation: Computation,
    own: usize,
    computed: &[Columns],
) -> OperatorSpec {
    OperatorSpec { division: Division::ByPartition, ..undivided(name, computation, own, computed) }
}

/// Specifies an analysis whose rows begin with their coordinates, and are coordinate-sorted.
fn sorted(name: &'static str, computation: Computation, own: usize, computed: &[Columns]) -> OperatorSpec {
    OperatorSpec {
        needs_order: true,
        ..undivided(name, computation, COORDINATE_COLUMNS.len() + own, computed)
    }
}

fn counted() -> [Columns; 1] {
    [COUNTED.into_iter().zip([dictionary(), Utf8, Int64]).collect()]
}

fn typed(names: &[&'static str], data_type: &DataType) -> Columns {
    names.iter().map(|name| (*name, data_type.clone())).collect()
}

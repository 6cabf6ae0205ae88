//! The specification of a table function's operator: all that plans need to know of it.

use std::sync::Arc;

use arrow::datatypes::{DataType, Field, FieldRef};
use genomdb_genome::Karyotype;

use super::computation::Computation;

/// The columns of an operator, the order that it needs, and how its work divides.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Hash)]
#[doc(hidden)]
pub struct OperatorSpec {
    /// The name, as EXPLAIN shows it.
    pub name: &'static str,
    /// The computation, with its options.
    pub computation: Computation,
    /// The number of columns that the kernel reads, before the table's own, in each input.
    pub own_columns: [usize; 2],
    /// How the result shows the other columns of each input.
    pub(crate) shown: [Shown; 2],
    /// The columns that follow those of the inputs.
    pub(crate) computed: Vec<FieldRef>,
    /// The table name of the computed columns. With it, the columns of the inputs keep theirs.
    pub(crate) qualifier: Option<String>,
    /// Whether the first input must be coordinate-sorted.
    pub needs_order: bool,
    /// How several tasks share the work.
    pub division: Division,
    /// Whether the kernel runs for each value of a key: the last own column of the first input, and of the result.
    pub is_by_key: bool,
    /// The karyotype of the first input, if the kernel depends on it.
    pub karyotype: Arc<Karyotype>,
    /// The integer tags that the first input has if its alignments do, though the query need not name them.
    pub tags: &'static [&'static str],
    /// The keys for which a kernel that counts in each partition has rows, even if it sees none of theirs.
    pub keys: Option<Arc<[String]>>,
    /// Whether a third input may give the keys, so that the kernel need not see a row of each.
    pub(crate) takes_keys: bool,
}

/// How the result of an operator shows the columns of an input.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Hash)]
pub(crate) enum Shown {
    No,
    Unchanged,
    /// Unchanged, or NULL.
    Optional,
    /// Unchanged but for the coordinates.
    Cut,
    /// Several rows become one.
    Merged,
    /// Several variants of one position become the first, with the alleles and the values of all.
    Joined,
}

/// How several tasks share the work of an operator.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Hash)]
#[non_exhaustive]
pub enum Division {
    /// One task does all.
    Undivided,
    /// Each partition of the input gives one of the result.
    ByPartition,
    /// As `ByPartition`, and each partition has whole contigs.
    ByContig,
    /// Each task takes any rows. The result has a string and then counts, which are added up for equal strings.
    Summed,
    /// Each task takes regions of the genome, in the kernel's own way.
    ByRegion,
    /// Each task takes rows of the second table, and reads what overlaps them.
    ByTarget,
}

impl Division {
    /// Whether each partition of the input gives one of the result.
    pub const fn is_by_partition(self) -> bool {
        matches!(self, Self::ByPartition | Self::ByContig)
    }
}

impl OperatorSpec {
    /// Describes an undivided kernel of one unsorted input, whose result has only computed columns.
    pub(crate) fn new<N: Into<String>>(
        name: &'static str,
        computation: Computation,
        own_columns: usize,
        computed: impl IntoIterator<Item = (N, DataType)>,
    ) -> Self {
        let field = |(name, data_type)| Arc::new(Field::new(name, data_type, true));
        Self {
            name,
            computation,
            own_columns: [own_columns, 0],
            shown: [Shown::No; 2],
            computed: computed.into_iter().map(field).collect(),
            qualifier: None,
            needs_order: false,
            division: Division::Undivided,
            is_by_key: false,
            karyotype: Arc::default(),
            tags: &[],
            keys: None,
            takes_keys: false,
        }
    }

    /// Returns the same operator for each value of a key.
    pub(crate) fn by_key(self) -> Self {
        let [first, second] = self.own_columns;
        Self { own_columns: [first + 1, second], is_by_key: true, ..self }
    }

    /// Whether each key of the first input gets rows, even if none of its rows overlaps the second table.
    pub const fn needs_all_keys(&self) -> bool {
        self.is_by_key && !self.takes_keys
    }

    /// The number of columns that follow those of the inputs, without the key.
    pub const fn computed_columns(&self) -> usize {
        self.computed.len()
    }

    pub(crate) fn own_columns_of(&self, input: usize) -> usize {
        // A third input has keys.
        self.own_columns.get(input).copied().unwrap_or(1)
    }

    pub(crate) fn shown_of(&self, input: usize) -> Shown {
        self.shown.get(input).copied().unwrap_or(Shown::No)
    }
}

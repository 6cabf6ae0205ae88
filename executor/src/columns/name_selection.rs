//! The samples or the fields of genotypes that a query reads.

use genomdb_planner::genotypes::SampleSet;

/// Names of which some or all are wanted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum NameSelection {
    These(SampleSet),
    All,
}

impl Default for NameSelection {
    fn default() -> Self {
        Self::These(SampleSet::default())
    }
}

impl NameSelection {
    pub(crate) fn add(&mut self, more: &Self) {
        match (&mut *self, more) {
            (Self::These(names), Self::These(more)) => *names = names.or(more),
            _ => *self = Self::All,
        }
    }

    pub(crate) fn has(&self, name: &str) -> bool {
        match self {
            Self::These(names) => names.has(name),
            Self::All => true,
        }
    }
}

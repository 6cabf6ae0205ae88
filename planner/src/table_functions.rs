//! Table functions: tables made of the intervals of others, as `merge(peaks, distance => 100)`.
//!
//! One list, which the planner calls and the reference page prints. Each function checks its arguments, and puts an
//! [`IntervalNode`] with its [`Descriptor`] over the rows of its tables; a kernel of the executor does the work.

mod analysis;
mod annotation;
mod arguments;
mod assignment;
mod calls;
mod cohort;
mod contigs;
mod dependents;
mod descriptor;
mod fragments;
mod liftover;
mod list;
mod methylation;
mod nearest;
mod node;
mod operation;
mod places;
mod read_counts;
mod read_stats;
mod reads;
mod relation;
mod resize;
mod score;
mod signal;
mod statistics;
mod support;
mod trios;
mod variants;

use datafusion::{common::Result, logical_expr::LogicalPlan};

pub use analysis::{ALLELE_COUNTS, Analysis, COUNTED, CohortOptions, FieldDefinitions, Trio, TrioTest};
use arguments::Arguments;
pub use assignment::{Assignment, Mate, Status};
pub(crate) use calls::CALLS;
pub(crate) use calls::UNNESTED_CALLS;
pub use cohort::with_cohort_filters;
pub(crate) use contigs::contigs_of;
pub(crate) use dependents::with_parts;
pub use descriptor::{Descriptor, Division};
pub(crate) use liftover::is_lifted;
pub use list::Kernel;
pub use node::IntervalNode;
pub use operation::{
    CoverMode, DepthOptions, NearestOptions, NearestTies, Operation, PILEUP_COLUMNS, PLACE_COLUMNS, Stretches,
};
pub use read_counts::CountOptions;
pub use read_stats::StatsSection;
pub(crate) use relation::BoundTableFunctions;
pub use relation::TableFunctionPlanner;
pub use score::{ScoreOptions, WeightModel};

/// One table function: its name, parameters and purpose, with an example.
#[derive(Debug)]
pub struct TableFunction {
    /// The name, in lower case.
    pub name: &'static str,
    /// The parameters. A call names them, or gives them in this order.
    pub parameters: &'static [TableParameter],
    /// The purpose, in one sentence.
    pub purpose: &'static str,
    /// The columns of its rows, as the reference page lists them.
    pub columns: &'static str,
    /// A call, as it stands behind FROM.
    pub example: &'static str,
    /// Whether it works on the genotypes of its first table, so that SAMPLES selects among these.
    pub(crate) reads_genotypes: bool,
    plan: fn(&mut Arguments) -> Result<LogicalPlan>,
}

/// A parameter of a table function.
#[derive(Debug)]
pub struct TableParameter {
    /// The name, which a call writes before `=>`.
    pub name: &'static str,
    /// The values that it takes.
    pub kind: ParameterKind,
    /// The value where a call gives none; `None` for what it must give.
    pub default: Option<&'static str>,
}

/// The values that a parameter takes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ParameterKind {
    /// A table, a file, a query, or a call of another table function.
    Table,
    /// The interval of each row of the tables before a lateral call.
    Interval,
    /// An integer.
    Number,
    /// Several integers, as `[1, 10]`.
    Numbers,
    /// True or false.
    Truth,
    /// Any text.
    Text,
    /// One of these words.
    Word(&'static [&'static str]),
    /// Any number.
    Fraction,
    /// A small table, which is read while the query is planned.
    Rows,
    /// A column of the table `table`, or an expression of its columns.
    Key,
}

/// Returns every table function, sorted by name.
pub fn all() -> &'static [TableFunction] {
    list::FUNCTIONS
}

/// Returns a table function by its name, in any case.
pub fn find(name: &str) -> Option<&'static TableFunction> {
    all().iter().find(|function| function.name.eq_ignore_ascii_case(name))
}

/// The function that stands beside the rows of other tables, behind LATERAL.
pub(crate) const NEAREST: &str = "nearest";

/// Returns how a table function is called, as `merge(table, distance => 0)`.
pub fn usage(function: &TableFunction) -> String {
    let parameter = |parameter: &TableParameter| match parameter.default {
        Some(default) => format!("{} => {default}", parameter.name),
        None => parameter.name.to_owned(),
    };
    format!("{}({})", function.name, function.parameters.iter().map(parameter).collect::<Vec<_>>().join(", "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_in_order_and_unique() {
        assert!(all().is_sorted_by(|a, b| a.name < b.name));
    }

    #[test]
    fn a_call_is_written_with_its_defaults() {
        let merge = find("MERGE").unwrap();
        assert_eq!(usage(merge), "merge(table, distance => 0, strand => 'any', by => NULL)");
    }
}

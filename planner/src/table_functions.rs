//! Table functions: tables made of the intervals of others, as `merge(peaks, distance => 100)`.
//!
//! One list, which the planner calls and `SHOW FUNCTIONS` prints. Each function checks its arguments, and puts an
//! [`IntervalNode`] with its [`OperatorSpec`] over the rows of its tables; a kernel of the executor does the work.

mod annotation;
mod arguments;
mod assignment;
mod barcodes;
mod calls;
mod cohort;
mod consensus;
mod coordinates;
mod dependents;
mod fragments;
mod join;
mod liftover;
mod list;
mod methylation;
mod nearest;
mod pairs;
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

use self::arguments::Arguments;

#[expect(deprecated)]
pub use crate::compat::{
    PLACE_COLUMNS, Stretches,
    definitions::{ParameterKind, TableFunction, TableFunctionPlanner, TableParameter, all, find, usage},
    operations::{Analysis, Descriptor, Kernel, Operation},
};
pub use crate::interval_node::{
    IntervalNode,
    analysis::{ALLELE_COUNTS, COUNTED, CohortOptions, FieldDefinitions, JoinOptions, Trio, TrioTest},
    computation::Computation,
    intervals::{
        COORDINATE_COLUMNS, CoverMode, DepthOptions, NearestOptions, NearestTies, PILEUP_COLUMNS,
        SortedIntervals,
    },
    operator_spec::{Division, OperatorSpec},
    options::{CountOptions, ScoreOptions, StatsSection},
};
pub use assignment::{Assignment, Mate, Status};
pub(crate) use calls::{CALLS, UNNESTED_CALLS};
pub use cohort::with_cohort_filters;
pub use coordinates::coordinate_order;
pub(crate) use dependents::with_parts;
pub(crate) use liftover::is_lifted;
pub use list::FUNCTIONS;
pub(crate) use relation::{BoundTableFunctions, ContigsOf};
pub use score::WeightModel;
pub(crate) use score::score_columns;
#[doc(hidden)]
pub use support::VARIANT_REACH;

/// One table function: its name, parameters and purpose, with an example.
#[derive(Debug)]
#[doc(hidden)]
pub struct TableFunctionDef {
    /// The name, in lower case.
    pub name: &'static str,
    /// The parameters. A call names them, or gives them in this order.
    pub parameters: &'static [ParameterDef],
    /// The purpose, in one sentence.
    pub purpose: &'static str,
    /// The columns of its rows, as `SHOW FUNCTIONS` lists them.
    pub columns: &'static str,
    /// A call, as it is written after FROM.
    pub example: &'static str,
    /// Whether it works on the genotypes of its first table, so that SAMPLES selects among these.
    pub(crate) reads_genotypes: bool,
    plan: fn(&mut Arguments) -> Result<LogicalPlan>,
}

/// A parameter of a table function.
#[derive(Debug)]
#[doc(hidden)]
pub struct ParameterDef {
    /// The name, which a call writes before `=>`.
    pub name: &'static str,
    /// The values that it takes.
    pub kind: ParameterType,
    /// The value where a call gives none; `None` for what it must give.
    pub default: Option<&'static str>,
}

/// The values that a parameter takes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[doc(hidden)]
pub enum ParameterType {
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
    /// SAM flags: their names, or a number.
    Flags,
}

/// The function that is joined laterally to the rows of other tables, after LATERAL.
pub(crate) const NEAREST: &str = "nearest";

impl TableFunctionDef {
    /// Returns a table function by its name, in any case.
    pub fn find(name: &str) -> Option<&'static Self> {
        FUNCTIONS.iter().find(|function| function.name.eq_ignore_ascii_case(name))
    }

    /// Returns how the function is called, as `merge(table, distance => 0)`.
    pub fn usage(&self) -> String {
        usage_line(self.name, self.parameters.iter().map(|parameter| (parameter.name, parameter.default)))
    }
}

/// Formats a call from the names and the defaults of its parameters.
pub(crate) fn usage_line<'a>(
    name: &str,
    parameters: impl Iterator<Item = (&'a str, Option<&'a str>)>,
) -> String {
    let parameters = parameters.map(|(name, default)| match default {
        Some(default) => format!("{name} => {default}"),
        None => name.to_owned(),
    });
    format!("{name}({})", parameters.collect::<Vec<_>>().join(", "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_in_order_and_unique() {
        assert!(FUNCTIONS.is_sorted_by(|a, b| a.name < b.name));
    }

    #[test]
    fn a_call_is_written_with_its_defaults() {
        let merge = TableFunctionDef::find("MERGE").unwrap();
        assert_eq!(merge.usage(), "merge(table, distance => 0, strand => 'any', by => NULL)");
    }
}

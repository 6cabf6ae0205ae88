//! Lints: the warnings that follow from a query and the metadata of its tables. A lint reads the bound plan, and changes
//! nothing. If its warning depends on the data, it leaves a watch for the function that sees the data.
//!
//! Each lint is a file with the name of its code. The examples in its comment are its tests (`tests/sql/lints.rs`): a
//! query must raise the warning once for each `-- at`, which is followed by the text that is underlined.

mod allele_count;
mod bound_plan;
pub(crate) mod cast_truncates;
pub(crate) mod circular_contig;
pub(crate) mod column_case;
mod depth_rows;
mod field_types;
mod file_spelling;
mod file_value;
mod integer_division;
mod list_as_string;
mod negated_field;
mod other_allele;
mod outer_column;
mod repeated_attribute;
mod repeated_random;
pub(crate) mod separate_sources;
pub(crate) mod shift_precedence;
mod string_order;
pub(crate) mod unknown_sample;
mod xor_operator;
mod zero_index;

use datafusion::{common::Result, logical_expr::LogicalPlan};

use self::bound_plan::BoundPlan;
use crate::{Purpose, bind::Binder};

/// A plan has neither parentheses nor the spellings of names, so the lowering calls the two lints that need these.
const LINTS: [fn(&BoundPlan<'_>) -> Result<()>; 18] = [
    allele_count::check,
    cast_truncates::check,
    circular_contig::check,
    depth_rows::check,
    field_types::check,
    file_spelling::check,
    integer_division::check,
    list_as_string::check,
    negated_field::check,
    other_allele::check,
    outer_column::check,
    repeated_attribute::check,
    repeated_random::check,
    separate_sources::check,
    string_order::check,
    unknown_sample::check,
    xor_operator::check,
    zero_index::check,
];

/// Adds the warnings of a plan to those of its binder.
pub(crate) fn check(plan: &LogicalPlan, binder: &Binder, purpose: &Purpose) -> Result<()> {
    let bound = BoundPlan::new(plan, binder, purpose);
    LINTS.iter().try_for_each(|lint| lint(&bound))
}

//! Variants whose alleles change, and the columns that follow them (ALLELE-1).
//!
//! A split, a normalisation, a liftover and a join each compute a column of new records with their
//! [mappings](genomdb_genome::variant::Renumbering). One function applies these to `info`, `format` and `genotypes`.

pub(crate) mod describe;
mod fields;
pub(crate) mod follow;
pub(crate) mod joined;
pub(crate) mod lines;
pub(crate) mod normalize;
pub(crate) mod records;
pub(crate) mod split;
pub(crate) mod trim;
mod withdraw;

use std::ops::Range;

use arrow::array::{Array as _, AsArray as _, ListArray};

pub use fields::{FieldRules, Fields, Origin};
pub use records::is_new_record;
pub use withdraw::{CopiedRecords, Withdrawn};

/// Returns the indexes of a row's elements; none for NULL.
pub fn elements(lists: &ListArray, row: usize) -> Range<usize> {
    match lists.value_offsets().get(row..row + 2) {
        Some(&[start, end]) if lists.is_valid(row) => start as usize..end as usize,
        _ => 0..0,
    }
}

/// Returns the strings of a row, such as its ALTs; one that is missing is `.`.
///
/// # Panics
///
/// If the elements are not of the type `Utf8`.
pub fn strings(lists: &ListArray, row: usize) -> impl ExactSizeIterator<Item = &str> + Clone {
    let texts = lists.values().as_string::<i32>();
    elements(lists, row).map(|index| if texts.is_valid(index) { texts.value(index) } else { "." })
}

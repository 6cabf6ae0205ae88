//! Variants whose alleles change, and the columns that follow them (ALLELE-1).
//!
//! A split, a normalisation, a liftover and a join each compute a column of new records with their
//! [mappings](genomdb_genome::variant::Renumbering). One function applies these to `info`, `format` and `genotypes`.

pub(crate) mod describe;
mod fields;
pub(crate) mod follow;
pub(crate) mod lines;
pub(crate) mod normalize;
pub(crate) mod records;
pub(crate) mod split;
pub(crate) mod trim;
mod withdraw;

pub use crate::column_metadata::shared_samples::SharedSamples;
pub use crate::diagnostics::ambiguous::Ambiguous;
pub use crate::functions::list::{elements, strings};
pub use fields::{FieldRules, Fields, Origin};
#[doc(hidden)]
pub use lines::joined_line;
pub use records::is_new_record;
pub use withdraw::{CopiedRecords, Withdrawn};

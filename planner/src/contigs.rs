//! The contigs of tables, and comparisons of their names.

pub(crate) mod equality;
pub(crate) mod karyotype;
pub(crate) mod known;
pub(crate) mod matching;
pub(crate) mod names;
pub(crate) mod origin;

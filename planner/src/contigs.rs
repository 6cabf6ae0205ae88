//! Contigs in a plan: the tables that they belong to, and comparisons of their names.

pub(crate) mod equality;
pub(crate) mod karyotype;
pub(crate) mod known;
pub(crate) mod matching;
pub(crate) mod origin;
pub(crate) mod table;

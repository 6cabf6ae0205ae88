//! The kinds of relations that a query reads.

pub(crate) mod assumed_tags;
pub(crate) mod files;
pub(crate) mod header_table;
pub(crate) mod information_schema;
pub(crate) mod references;
pub(crate) mod snapshot;
pub(crate) mod system;
pub(crate) mod table;
pub(crate) mod temporary;

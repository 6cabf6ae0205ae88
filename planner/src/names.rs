//! The names of relations, and what they resolve to.

pub(crate) mod file_call;
pub(crate) mod header_table;
pub(crate) mod table_name;

//! Rules that rewrite a physical plan; `session.rs` and `planned.rs` apply them.

pub(crate) mod adapter;
pub(crate) mod few_groups;
pub(crate) mod genome_order;
pub(crate) mod join_names;
pub(crate) mod large_limit;
pub(crate) mod nulls_first;
pub(crate) mod projection_pushdown;
pub(crate) mod ranks;
pub(crate) mod yielding;

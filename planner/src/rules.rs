//! Rules that rewrite a bound plan; `executor/src/session.rs` gives their order.

pub(crate) mod arithmetic;
pub(crate) mod contig_numbers;
pub(crate) mod decorrelate;
pub(crate) mod dictionary_equality;
pub(crate) mod distinct_tuples;
pub(crate) mod existence;
pub(crate) mod filter_pushdown;
pub(crate) mod lateral_unnest;
pub(crate) mod leaf_pushdown;
pub(crate) mod nested_subqueries;
pub(crate) mod overlap_count;
pub(crate) mod plannable;
pub(crate) mod seq_length;
pub(crate) mod single_distinct;
pub(crate) mod stored_calls;
pub(crate) mod table_order;
pub(crate) mod whole_numbers;

//! Errors and warnings of planning, in the terms of GQL.

pub(crate) mod accepted_types;
pub(crate) mod error;
pub(crate) mod messages;
pub(crate) mod type_name;
pub(crate) mod unknown_function;
pub(crate) mod warning;
pub(crate) mod wrong_call;

//! The errors of function calls: unknown names, and wrong arguments.

pub(crate) mod accepted_types;
pub(crate) mod unknown_function;
pub(crate) mod wrong_call;

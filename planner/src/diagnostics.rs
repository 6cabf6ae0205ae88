//! Errors and warnings of planning, in the terms of GQL.

pub(crate) mod ambiguous;
pub(crate) mod error;
pub(crate) mod location;
pub(crate) mod messages;
pub(crate) mod type_name;
pub(crate) mod warning;

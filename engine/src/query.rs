//! The query path: a statement in, an answer out.

mod autocommit;
mod dispatch;
mod path;
mod prepared;

pub use prepared::{Prepared, prepare};

pub use crate::bind::ParameterTypes;
#[expect(deprecated)]
pub use crate::compat::{parameters_of_change, parameters_of_insert};

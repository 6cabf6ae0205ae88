//! The query path: a statement in, an answer out.

mod autocommit;
mod path;
mod prepared;

pub use prepared::{Prepared, parameters_of_change, parameters_of_insert, prepare};

pub use crate::bind::ParameterTypes;

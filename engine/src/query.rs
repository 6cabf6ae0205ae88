//! The query path: a statement in, a result out.

mod autocommit;
mod dispatch;
pub(crate) mod lineage;
pub(crate) mod missing_directory;
mod path;
mod prepared;
#[cfg(feature = "distributed")]
pub(crate) mod worker;

pub use prepared::{Prepared, prepare};

#[expect(deprecated)]
pub use crate::compat::{parameters_of_change, parameters_of_insert};
pub use crate::statement::bind::ParameterTypes;

//! Planning with the values of parameters, so that each has the type of its value, as a literal does.

use std::sync::Arc;

use datafusion::common::{ParamValues, Result};
use genomdb_layout::catalog::Catalog;
use genomdb_planner::{Parameters, Query};

use crate::{Executor, Prepared};

impl Executor {
    /// The same executor for a statement with these values. Those of a single run become part of its plans.
    #[must_use]
    pub fn with_parameters(mut self, parameters: Parameters) -> Self {
        self.parameters = parameters;
        self
    }

    /// Plans with the values of the parameters. If their types do not fit, as that of 11 for a region, plans with
    /// the types of the fractions alone, and at last with none: the others are converted as their context needs.
    pub(crate) fn with_or_without_values<T>(&self, plan: impl Fn(&Self) -> Result<T>) -> Result<T> {
        let with = |parameters| plan(&self.clone().with_parameters(parameters));
        match plan(self) {
            Err(_) if self.parameters.are_bound() => {
                with(self.parameters.types_of_fractions()).or_else(|_| with(Parameters::default()))
            }
            planned => planned,
        }
    }
}

/// A query whose plan lacks the values of its parameters.
#[derive(Debug)]
pub(crate) struct Unbound {
    executor: Executor,
    query: Query,
    text: String,
}

impl Unbound {
    pub(crate) fn new(executor: &Executor, query: &Query, text: &str) -> Self {
        Self { executor: executor.clone(), query: query.clone(), text: text.to_owned() }
    }

    pub(crate) fn prepare(&self, catalog: &Arc<Catalog>, values: &ParamValues) -> Result<Prepared> {
        let executor = self.executor.clone().with_parameters(Parameters::of_values(values)?);
        executor.prepare(catalog, &self.query, &self.text)
    }
}

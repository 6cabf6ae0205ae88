//! Planning with the values of parameters, so that each means what its literal does.

use std::sync::Arc;

use datafusion::common::{ParamValues, Result};
use genomdb_layout::catalog::Catalog;
use genomdb_planner::{Parameters, Query};

use crate::{Executor, Prepared};

impl Executor {
    /// The same executor for a statement with these values. Those of a single run become part of its plans.
    #[must_use]
    pub fn with_parameters(mut self, parameters: Parameters) -> Self {
        (self.has_literals, self.parameters) =
            (parameters.are_bound() && parameters.is_single_run(), parameters);
        self
    }

    /// Plans with literals for the parameters, or else with their values. If their types do not fit, as that of 11 for a
    /// region, plans with the types of the fractions alone, and at last with none: the others are converted as their
    /// context needs.
    pub(crate) fn with_or_without_values<T>(&self, plan: impl Fn(&Self) -> Result<T>) -> Result<T> {
        let error = match plan(self) {
            Err(error) if self.parameters.are_bound() => error,
            planned => return planned,
        };
        let values = self.has_literals.then(|| self.parameters.clone());
        let mut others =
            values.into_iter().chain([self.parameters.types_of_fractions(), Parameters::default()]);
        others
            .find_map(|parameters| plan(&Self { parameters, has_literals: false, ..self.clone() }).ok())
            .ok_or(error)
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

//! The time, seed and settings that a worker takes from a coordinator, so that both make the same plan of a query.

use std::{
    collections::HashMap,
    hash::{BuildHasher as _, RandomState},
    sync::Arc,
    time::SystemTime,
};

use datafusion::common::{Result, config::ConfigField as _};

use crate::Executor;

/// All that makes two plans of one query differ, on one catalog version and with the same settings.
#[derive(Clone, Copy, Debug)]
pub struct Origin {
    /// The value of `now()`.
    pub time: SystemTime,
    /// The seed of samples that have none.
    pub seed: u32,
}

impl Origin {
    /// Returns the present time, with a random seed.
    pub fn now() -> Self {
        Self { time: SystemTime::now(), seed: RandomState::new().hash_one(()) as u32 }
    }
}

impl Executor {
    /// The same executor for one statement, which has the same plan on every node.
    #[must_use]
    pub fn with_origin(mut self, origin: Origin) -> Self {
        self.origin = Some(origin);
        self
    }

    pub(crate) fn origin(&self) -> Origin {
        self.origin.unwrap_or_else(Origin::now)
    }

    /// The same executor with the settings of another node, which has checked them.
    ///
    /// # Errors
    ///
    /// If a setting is unknown.
    pub fn with_settings(&self, settings: &HashMap<String, String>) -> Result<Self> {
        let mut state = self.state.as_ref().clone();
        for (name, own, _) in self.settings() {
            let options = state.config_mut().options_mut();
            match (settings.get(&name), own) {
                (Some(value), own) if own.as_ref() != Some(value) => options.set(&name, value)?,
                (None, Some(_)) => options.reset(&name)?,
                _ => {}
            }
        }
        let mut executor = self.clone();
        executor.state = Arc::new(state);
        Ok(executor)
    }
}

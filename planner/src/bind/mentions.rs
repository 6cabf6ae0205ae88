//! The column names that a query mentions. A table is planned before the names above it are resolved, so this is all
//! that it can know about them.

use std::collections::HashMap;

use super::Binder;

/// The number of times that each name occurs, in any case.
#[derive(Clone, Debug, Default)]
pub(crate) struct Mentions(HashMap<String, usize>);

impl Mentions {
    pub(crate) fn add(&mut self, name: &str) {
        *self.0.entry(name.to_lowercase()).or_default() += 1;
    }

    pub(crate) fn count(&self, name: &str) -> usize {
        self.0.get(&name.to_lowercase()).copied().unwrap_or_default()
    }

    /// Whether a name begins with a prefix in lower case.
    pub(crate) fn has_prefix(&self, prefix: &str) -> bool {
        self.0.keys().any(|name| name.starts_with(prefix))
    }
}

impl Binder {
    /// Plans a query whose views may be read by these names.
    pub(crate) fn with_mentions<T>(&self, mentions: &Mentions, plan: impl FnOnce() -> T) -> T {
        let outside = self.state.lock().mentions.clone();
        self.state.lock().mentions.0.extend(mentions.0.clone());
        let planned = plan();
        self.state.lock().mentions = outside;
        planned
    }

    /// Returns the names in the queries around the view that is planned.
    pub(crate) fn mentions(&self) -> Mentions {
        self.state.lock().mentions.clone()
    }

    /// Whether unnamed columns are called by their text, from the time that one of them had to be.
    pub(crate) fn uses_plain_names(&self, from_now_on: bool) -> bool {
        let uses_plain_names = &mut self.state.lock().uses_plain_names;
        *uses_plain_names |= from_now_on;
        *uses_plain_names
    }
}

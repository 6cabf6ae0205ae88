//! The column names that a query mentions. A table is planned before the names above it are resolved, so this is all
//! that it can know about them.

use std::collections::{BTreeSet, HashMap};

use super::Binder;

/// The column whose fields are not known before a file has been read.
pub(crate) const TAGS: &str = "tags";

#[derive(Clone, Debug, Default)]
pub(crate) struct Mentions {
    /// The number of times that each name occurs, in any case.
    names: HashMap<String, usize>,
    /// The fields of [`TAGS`].
    pub(crate) tags: BTreeSet<String>,
}

impl Mentions {
    pub(crate) fn add(&mut self, name: &str) {
        *self.names.entry(name.to_lowercase()).or_default() += 1;
    }

    pub(crate) fn count(&self, name: &str) -> usize {
        self.names.get(&name.to_lowercase()).copied().unwrap_or_default()
    }

    /// Whether a name begins with a prefix in lower case.
    pub(crate) fn has_prefix(&self, prefix: &str) -> bool {
        self.names.keys().any(|name| name.starts_with(prefix))
    }
}

impl Binder {
    /// Plans a query whose views may be read by these names.
    pub(crate) fn with_mentions<T>(&self, mentions: &Mentions, plan: impl FnOnce() -> T) -> T {
        let outside = self.state.lock().mentions.clone();
        self.state.lock().mentions.names.extend(mentions.names.clone());
        let planned = plan();
        self.state.lock().mentions = outside;
        planned
    }

    /// Returns the names in the queries around the view that is planned.
    pub(crate) fn mentions(&self) -> Mentions {
        self.state.lock().mentions.clone()
    }

    /// Whether unnamed columns are called by their text.
    pub(crate) fn uses_plain_names(&self) -> bool {
        self.state.lock().uses_plain_names
    }

    /// Calls them so from now on, because one of them has to be.
    pub(crate) fn use_plain_names(&self) {
        self.state.lock().uses_plain_names = true;
    }
}

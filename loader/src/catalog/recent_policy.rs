//! The policy that this process knows, and its age.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use genomdb_layout::{access::Policy, catalog::Catalog};

use crate::{Database, Draft};

#[derive(Debug, Default)]
pub(super) struct RecentPolicy {
    policy: Arc<Policy>,
    version: u64,
    /// The policy has all changes from before this moment.
    read: Option<Instant>,
    forgotten: Option<Instant>,
}

impl Database {
    /// Notes the policy of a catalog whose read or write began at a moment.
    pub fn note_policy(&self, catalog: &Catalog, began: Instant) {
        let recent = &mut *self.state.policy.lock();
        if catalog.version >= recent.version && Draft::of(self).is_none() {
            (recent.policy, recent.version) = (Arc::clone(&catalog.lifecycle.policy), catalog.version);
            recent.read = recent.read.max(Some(began));
        }
    }

    /// Makes the next request read the policy again.
    pub fn forget_policy(&self) {
        self.state.policy.lock().forgotten = Some(Instant::now());
    }

    /// Returns the policy, unless it is older than `age_max`.
    pub fn recent_policy(&self, age_max: Duration) -> Option<Arc<Policy>> {
        let recent = self.state.policy.lock();
        let is_fresh = recent.read > recent.forgotten && recent.read?.elapsed() < age_max;
        is_fresh.then(|| Arc::clone(&recent.policy))
    }
}

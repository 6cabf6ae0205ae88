//! Released items that the product no longer uses. They only convert and forward.

use std::path::Path;

use crate::{Executor, SystemTable};

/// The former name of [`WorkerSet`](crate::stages::worker_set::WorkerSet).
#[cfg(feature = "distributed")]
#[deprecated(note = "renamed to `WorkerSet`")]
pub type Team = crate::stages::worker_set::WorkerSet;

impl Executor {
    /// The former name of [`Executor::spill_directory`].
    #[deprecated(note = "renamed to `spill_directory`")]
    pub fn spill_folder(&self) -> &Path {
        self.spill_directory()
    }

    /// The tables of the dataset `system`.
    pub fn system_tables(&self) -> &[SystemTable] {
        &self.system
    }
}

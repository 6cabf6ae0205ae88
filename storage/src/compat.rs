//! The names that earlier releases used.

use std::time::Duration;

pub(crate) mod companions;
#[cfg(feature = "testing")]
pub(crate) mod testing;

use crate::{NodeMetrics, Storage, StorageError};

/// The former name of [`NodeMetrics`].
#[deprecated(note = "renamed to `NodeMetrics`")]
pub type Figures = NodeMetrics;

impl Storage {
    /// The former name of [`Storage::expect_directory`].
    #[deprecated(note = "renamed to `expect_directory`")]
    pub fn expect_folder(&self) -> Result<(), StorageError> {
        self.expect_directory()
    }

    /// The former name of [`Storage::is_read_only`].
    #[deprecated(note = "renamed to `is_read_only`")]
    pub fn is_looking_on(&self) -> bool {
        self.is_read_only()
    }

    /// The former name of [`Storage::wait_for_connection`].
    #[deprecated(note = "renamed to `wait_for_connection`")]
    pub fn reach(&self, within: Duration) -> Result<(), StorageError> {
        self.wait_for_connection(within)
    }

    /// The former name of [`Storage::metrics`].
    #[deprecated(note = "renamed to `metrics`")]
    pub async fn figures(&self) -> Result<NodeMetrics, StorageError> {
        self.metrics().await
    }
}

impl StorageError {
    /// The former name of [`StorageError::is_unreachable`].
    #[deprecated(note = "renamed to `is_unreachable`")]
    pub fn is_out_of_reach(&self) -> bool {
        self.is_unreachable()
    }
}

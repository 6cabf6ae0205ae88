//! The names that earlier releases used in [`crate::testing`].

use crate::testing::history::{Call, watch::WatchInterval};
pub use crate::testing::history::{Response as Answer, bank::BankResponse as BankAnswer};

/// The former name of [`WatchInterval`].
#[deprecated(note = "renamed to `WatchInterval`")]
pub type Stretch = WatchInterval;

impl<A, R> Call<A, R> {
    /// The former name of [`Call::response`].
    #[deprecated(note = "renamed to `response`")]
    pub const fn answer(&self) -> Option<(u64, &R)> {
        self.response()
    }
}

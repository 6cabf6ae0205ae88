//! Remote files in processes of their own, whose environment names the store, its credentials and its timeouts.

#![expect(clippy::unwrap_used, clippy::indexing_slicing, reason = "a test may panic")]

mod faults;
#[expect(dead_code, reason = "made for the tests of local files")]
#[path = "direct/lab.rs"]
mod lab;
#[path = "direct/mock_server.rs"]
mod mock_server;
mod object_store;
mod s3;
mod stores;

use lab::{About, Lab, SEED, example};

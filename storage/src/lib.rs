//! A replicated, ordered key-value store of opaque bytes; it knows no genomics.
//!
//! ```text
//! write   batch → ranges of keys → each range's Raft group: log of a majority, one fsync for all that wait
//!               → redb: applied → acknowledged
//!                 … later, one durable commit of redb; the log forgets what is before it
//! read    keys → the range's leader, sure to lead still → one redb read transaction → bytes
//! open    redb at its last durable commit → the log after it
//! ```
//! - A batch that [`Storage::write`] acknowledged is durable, and every later read sees it.
//! - A transaction takes effect whole or not at all, through any crash.
//! - Damaged bytes are an error that names them, and are never returned as data.
//! - After a failed write or fsync a node writes nothing more; reads go on.
//!
//! A directory that one process has alone is a cluster of one node. `docs/internals/on-disk-format.md` describes it.

mod action;
mod applier;
mod block_on;
mod client;
mod clock;
mod cluster;
mod command;
#[deprecated(note = "only programs of earlier releases use this")]
mod compat;
mod config;
mod data_directory;
mod disk;
mod durability;
mod error;
mod fence;
mod fields;
mod health;
mod kv;
mod log;
mod log_id;
mod network;
mod node;
pub mod placement;
mod quarantine;
mod raft;
mod range;
mod recovery;
mod rpc;
mod runtime;
// With one attribute for both, clippy does not treat the module as a test.
#[cfg(test)]
#[cfg(simulation)]
mod simulation;
mod state;
mod storage;
#[cfg(feature = "testing")]
pub mod testing;
mod value_store;

#[expect(deprecated)]
pub use crate::compat::Figures;
pub use action::{OperationResult, Session, TransactionId};
pub use client::{Position, WatchEvent, WatchPage, WatchStamp};
pub use clock::{Clock, SystemClock};
pub use cluster::{Admin, ClusterNode, NodeConfig, NodeOptions, ReplicaChecksum};
pub use config::{Config, RaftConfig, Sabotage};
pub use data_directory::{host::host_name, keys::keys_of_directory, own_files::is_cache_file};
pub use disk::{Disk, DiskFile, LocalDisk, MemoryDisk};
pub use durability::RelaxedDurability;
pub use error::StorageError;
pub use genomdb_encryption::{KeyError, KeyId, Keyring, TRAILER_BYTES, TempFile};
pub use kv::{
    Condition, End, Key, KeyRange, Operation, Outcome, ScanLimit, ScanPage, Timestamp, Transaction, Value,
    WriteBatch,
};
pub use log_id::LogId;
pub use network::{ClusterTls, Extension, open_files_max};
pub use node::{NodeMetrics, encrypt};
pub use range::{NodeId, RangeDescriptor, RangeId, Space};
pub use recovery::{RecoveredRange, recover};
pub use rpc::NodeVacuum;
pub use storage::{Freshness, Stats, Storage};
pub use value_store::ValueStore;

//! Clusters of real processes, as an operator runs them.

#![expect(clippy::unwrap_used, reason = "a test may panic")]

mod backups;
mod buckets;
mod cluster_load;
mod cluster_tls;
mod database;
mod deploy;
mod distributed;
mod full_disk;
mod history;
mod lifecycle;
mod loads;
mod object_store;
mod operators;
mod ports;
mod process;
mod pruning;
mod read_replicas;
mod recovery;
mod security;
mod serving;
mod settings;
mod targets;
mod upgrade;

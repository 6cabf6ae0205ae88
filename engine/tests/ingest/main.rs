//! Rows into tables and out again, through a node.

#![expect(clippy::unwrap_used, clippy::indexing_slicing, reason = "a test fails by panicking")]

mod changes;
mod exported_rows;
mod exporting;
mod loading;
mod node;
mod parameters;
mod progress;
mod record_tables;
mod references;
mod rejected;
mod released_loader;
mod requests;
mod statements;
mod stopping;
mod zones;

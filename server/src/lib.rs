//! A [`Node`] for clients elsewhere: HTTP and Arrow Flight SQL, on one port.

// To find out whether a request is `Send`, the compiler goes through all types of Raft.
#![recursion_limit = "256"]

mod base64_text;
pub mod cluster;
mod flight;
pub mod http;
mod pieces;
mod reader;
mod server_files;
mod sessions;
mod slices;
mod warnings;

// Programs that embed a node and serve it need one name.
pub use genomdb_engine::*;

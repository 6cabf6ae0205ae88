//! The command line: the parts that the binaries `genomdb` and `gql` share.

// The proof that a statement can move between threads goes through all types that Raft is made of.
#![recursion_limit = "256"]

#[macro_use]
mod print;

pub mod args;
pub mod command;
#[deprecated(note = "only programs of earlier releases use this")]
mod compat;
pub mod connection;
pub mod exit;
pub mod last_result;
pub mod logging;
pub mod pager;
pub mod printer;
pub mod program;
pub mod progress;
pub mod progress_line;
pub mod script;
pub mod shell;
mod state;

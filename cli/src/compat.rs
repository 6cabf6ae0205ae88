//! The items of earlier releases that the programs no longer use. They only convert and forward.

#![allow(deprecated, reason = "they take the released types of other crates")]

mod aliases;
mod args;
mod cluster;
mod entry_points;
mod printer;
mod token;

pub use aliases::{Asking, Place, PlaceError, Question, Reach, questions};
pub use args::{Command, Genomdb, Gql, Load, Query};
pub use cluster::{Action as ClusterAction, Cluster};
pub use entry_points::{
    open_connection, run_cluster, run_export, run_load, run_query, run_restore, run_serve, run_shell,
    run_token, run_view,
};
pub use printer::{Printer, Style, run_script};
pub use token::{Action as TokenAction, Token};

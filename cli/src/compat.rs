//! The items of earlier releases that the programs no longer use. They only convert and forward.

#![allow(deprecated, reason = "they take the released types of other crates")]
#![allow(clippy::needless_update, reason = "a later flag gets its default")]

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

/// Returns the flags of a command that is given only its `required` arguments, and no environment.
#[expect(clippy::expect_used, reason = "the arguments are constants, which a test parses")]
pub(crate) fn defaults<T: clap::Args>(required: &[&str]) -> T {
    let command = T::augment_args(clap::Command::new("defaults")).mut_args(|flag| flag.env(None));
    let matches = command.no_binary_name(true).try_get_matches_from(required);
    matches.and_then(|matches| T::from_arg_matches(&matches)).expect("these arguments are valid")
}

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

// That crate only selects features of other crates.
use genomdb_workspace_hack as _;

#[cfg(test)]
mod tests {
    #[test]
    #[expect(deprecated)]
    fn released_commands_get_the_defaults_of_later_flags() {
        use crate::{args::*, compat::defaults};
        assert!(!defaults::<QueryArgs>(&["query"]).header.no_header);
        assert!(!defaults::<GqlArgs>(&[]).header.no_header);
        assert!(!defaults::<LoadArgs>(&["file"]).link);
        assert!(!defaults::<ViewArgs>(&["table"]).count);
        assert!(!defaults::<ExportArgs>(&["table", "file"]).read_only.read_only);
        assert!(!defaults::<backup::RestoreArgs>(&["target"]).keep_archives);
        assert!(!defaults::<cluster::ClusterArgs>(&["status"]).json);
        assert!(!defaults::<token::TokenArgs>(&["list"]).json);
    }
}

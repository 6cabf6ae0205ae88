//! The directory for what the programs remember of a user: history, logins, and the directories of nodes.

use std::{env, path::PathBuf};

/// Returns `$XDG_STATE_HOME/genomdb`, or `~/.local/state/genomdb`; `None` if the user has neither.
pub(crate) fn directory() -> Option<PathBuf> {
    let absolute = |name: &str| env::var_os(name).map(PathBuf::from).filter(|path| path.is_absolute());
    let state = absolute("XDG_STATE_HOME").or_else(|| Some(absolute("HOME")?.join(".local/state")))?;
    Some(state.join("genomdb"))
}

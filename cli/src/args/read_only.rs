//! `--read-only`, which holds for the whole process.

use std::sync::atomic::{AtomicBool, Ordering};

use clap::{Arg, ArgAction, ArgMatches, Command};

const FLAG: &str = "read-only";

static IS_SET: AtomicBool = AtomicBool::new(false);

/// Adds the flag to a command that opens its data as a [`Connection`](crate::connection::Connection).
pub(crate) fn extend(command: Command) -> Command {
    let help = "Only read the data directory: refuse every change, and never keep a writer waiting";
    command.arg(Arg::new(FLAG).long(FLAG).action(ArgAction::SetTrue).help(help))
}

/// Keeps the flag, if a command has it.
pub(crate) fn note(matches: &ArgMatches) {
    IS_SET.store(matches!(matches.try_get_one::<bool>(FLAG), Ok(Some(true))), Ordering::Relaxed);
}

pub(crate) fn is_set() -> bool {
    IS_SET.load(Ordering::Relaxed)
}

//! The two programs, for the binaries and for the Python package.

use std::{ffi::OsString, path::Path, process::ExitCode};

use crate::{
    args::{Command, Genomdb, Gql, encryption},
    command, shell,
};

/// Runs `genomdb` with a command line. Called as `gql`, as by the link in packages, it is the shell.
pub fn run(arguments: Vec<OsString>) -> ExitCode {
    if arguments.first().and_then(|called| Path::new(called).file_stem()).is_some_and(|name| name == "gql") {
        return shell::run(&Gql::of(arguments));
    }
    match encryption::parse::<Genomdb>(arguments).command {
        Command::Load(arguments) => command::load::run(&arguments),
        Command::Export(arguments) => command::export::run(&arguments),
        Command::Query(arguments) => command::query::run(&arguments),
        Command::Serve(arguments) => command::serve::run(&arguments),
        Command::Kv(arguments) => command::kv::run(&arguments),
        Command::Cluster(arguments) => command::cluster::run(&arguments),
        Command::Token(arguments) => command::token::run(&arguments),
        Command::Backup(arguments) => command::backup::run(&arguments),
        Command::Encrypt(arguments) => command::encrypt::run(&arguments),
        Command::View(arguments) => command::view::run(&arguments),
        Command::Restore(arguments) => command::backup::restore(&arguments),
    }
}

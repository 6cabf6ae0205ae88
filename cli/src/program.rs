//! The two programs, for the binaries and for the Python package.

use std::{ffi::OsString, path::Path, process::ExitCode};

use crate::{
    args::{GenomdbArgs, GenomdbCommand},
    command, shell,
};

/// Runs `genomdb` with a command line. Called as `gql`, as by the link in packages, it is the shell.
pub fn run(arguments: Vec<OsString>) -> ExitCode {
    if arguments.first().and_then(|called| Path::new(called).file_stem()).is_some_and(|name| name == "gql") {
        return shell::run_command_line(arguments);
    }
    match GenomdbArgs::from_command_line(arguments).command {
        GenomdbCommand::Load(arguments) => command::load::execute(&arguments),
        GenomdbCommand::Export(arguments) => command::export::execute(&arguments),
        GenomdbCommand::Query(arguments) => command::query::execute(&arguments),
        GenomdbCommand::Serve(arguments) => command::serve::execute(&arguments),
        GenomdbCommand::Kv(arguments) => command::kv::run(&arguments),
        GenomdbCommand::Cluster(arguments) => command::cluster::execute(&arguments),
        GenomdbCommand::Token(arguments) => command::token::execute(&arguments),
        GenomdbCommand::Backup(arguments) => command::backup::run(&arguments),
        GenomdbCommand::Restore(arguments) => command::backup::restore_backup(&arguments),
        GenomdbCommand::View(arguments) => command::view::execute(&arguments),
        GenomdbCommand::Encrypt(arguments) => command::encrypt::run(&arguments),
        GenomdbCommand::TakeOver(arguments) => command::backup::take_over(&arguments),
        GenomdbCommand::Publish(arguments) => command::publication::publish(&arguments),
        GenomdbCommand::Pack(arguments) => command::publication::pack(&arguments),
        GenomdbCommand::Adopt(arguments) => command::publication::adopt(&arguments),
        GenomdbCommand::Login(arguments) => command::login::run(&arguments),
        GenomdbCommand::Session(arguments) => command::session::execute(&arguments),
    }
}

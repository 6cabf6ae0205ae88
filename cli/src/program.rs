//! The two programs, for the binaries and for the Python package.

use std::{ffi::OsString, path::Path, process::ExitCode};

use clap::{Args as _, CommandFactory as _};

use crate::{
    args::{
        Command, Genomdb, HeaderOption, ViewOptions, backup, cluster,
        encryption::{self, from_matches},
        serve::ServeOptions,
        token::TokenOptions,
    },
    command::{self, login},
    shell,
};

/// Runs `genomdb` with a command line. Called as `gql`, as by the link in packages, it is the shell.
pub fn run(arguments: Vec<OsString>) -> ExitCode {
    if arguments.first().and_then(|called| Path::new(called).file_stem()).is_some_and(|name| name == "gql") {
        return shell::run_command_line(arguments);
    }
    let genomdb = backup::extend(Genomdb::command()).mut_subcommands(|command| match command.get_name() {
        "serve" => ServeOptions::augment_args(command),
        "query" => HeaderOption::augment_args(command),
        "view" => with_query_in_usage(
            ViewOptions::augment_args(command),
            "view [OPTIONS] <TABLE> [REGION]... [> FILE]",
        ),
        "export" => with_query_in_usage(command, "export [OPTIONS] <TABLE> <FILE>"),
        "cluster" => cluster::extend(command),
        "token" => command
            .mut_subcommand("create", TokenOptions::augment_args)
            .mut_subcommand("import", TokenOptions::augment_args),
        _ => command,
    });
    let genomdb = genomdb.subcommand(login::Login::augment_args(clap::Command::new(login::NAME)));
    let matches = encryption::matches(genomdb, arguments);
    if let Some(("cluster", arguments)) = matches.subcommand()
        && let Some(arguments) = arguments.subcommand_matches(cluster::PROMOTE)
    {
        return command::cluster::promote(arguments);
    }
    if let Some(arguments) = matches.subcommand_matches(login::NAME) {
        return login::run(&from_matches(arguments));
    }
    if let Some(arguments) = matches.subcommand_matches(backup::TAKE_OVER) {
        return command::backup::take_over(&from_matches(arguments));
    }
    match from_matches::<Genomdb>(&matches).command {
        Command::Load(arguments) => command::load::run(&arguments),
        Command::Export(arguments) => command::export::run(&arguments),
        Command::Query(arguments) => command::query::run_with_options(&arguments, options_of(&matches)),
        Command::Serve(arguments) => command::serve::run_with(&arguments, &options_of(&matches)),
        Command::Kv(arguments) => command::kv::run(&arguments),
        Command::Cluster(arguments) => command::cluster::run(&arguments),
        Command::Token(arguments) => {
            let action = matches.subcommand_matches("token").and_then(|token| token.subcommand());
            let options = action
                .filter(|(name, _)| ["create", "import"].contains(name))
                .map(|(_, own)| from_matches(own));
            command::token::run_with(&arguments, &options.unwrap_or_default())
        }
        Command::Backup(arguments) => command::backup::run(&arguments),
        Command::Encrypt(arguments) => command::encrypt::run(&arguments),
        Command::View(arguments) => command::view::run_with(&arguments, &options_of(&matches)),
        Command::Restore(arguments) => command::backup::restore_with(&arguments, &options_of(&matches)),
    }
}

/// Returns the options that a command has beside its released arguments.
fn options_of<Options: clap::FromArgMatches + Default>(matches: &clap::ArgMatches) -> Options {
    matches.subcommand().map(|(_, own)| from_matches(own)).unwrap_or_default()
}

/// The error of an unknown flag prints the usage, which then shows how a query chooses records and samples.
fn with_query_in_usage(command: clap::Command, usage: &str) -> clap::Command {
    command.override_usage(format!(
        "genomdb {usage}\n       genomdb query --output <FILE> \"FROM <TABLE> [SAMPLES ('a', 'b')] WHERE interval INTERSECTS 'chr1:1-1000' AND …\""
    ))
}

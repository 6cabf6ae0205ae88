//! The two programs, for the binaries and for the Python package.

use std::{ffi::OsString, path::Path, process::ExitCode};

use clap::{Args as _, CommandFactory as _};

use crate::{
    args::{
        Command, Genomdb, HeaderOption, LinkOptions, ServerOptions, ViewOptions, backup, cluster,
        encryption::{self, from_matches},
        publication, read_only,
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
    let matches = encryption::matches(command_line(), arguments);
    if let Some(("cluster", arguments)) = matches.subcommand()
        && let Some(arguments) = arguments.subcommand_matches(cluster::PROMOTE)
    {
        return command::cluster::promote(arguments);
    }
    let Some((name, own)) = matches.subcommand() else { return ExitCode::from(crate::exit::USAGE) };
    read_only::note(own);
    match name {
        login::NAME => return login::run(&from_matches(own)),
        backup::TAKE_OVER => return command::backup::take_over(&from_matches(own)),
        publication::PUBLISH => return command::publication::publish(&from_matches(own)),
        publication::PACK => return command::publication::pack(&from_matches(own)),
        publication::ADOPT => return command::publication::adopt(&from_matches(own)),
        _ => {}
    }
    match from_matches::<Genomdb>(&matches).command {
        Command::Load(arguments) => command::load::run_with(&arguments, own),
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

/// Returns the released command line, with the commands and flags that its types cannot get without breaking programs.
fn command_line() -> clap::Command {
    let genomdb = backup::extend(Genomdb::command()).mut_subcommands(|command| match command.get_name() {
        "load" => LinkOptions::augment_args(ServerOptions::augment_args(command))
            .mut_arg("files", |files| files.required(false).required_unless_present("file_list")),
        "serve" => ServeOptions::augment_args(command),
        "query" => read_only::extend(HeaderOption::augment_args(command)),
        "view" => with_query_in_usage(
            read_only::extend(ViewOptions::augment_args(command)),
            "view [OPTIONS] <TABLE> [REGION]... [> FILE]",
        ),
        "export" => with_query_in_usage(read_only::extend(command), "export [OPTIONS] <TABLE> <FILE>"),
        "cluster" => cluster::extend(command),
        "token" => command
            .mut_subcommand("create", TokenOptions::augment_args)
            .mut_subcommand("import", TokenOptions::augment_args),
        _ => command,
    });
    publication::extend(genomdb).subcommand(login::Login::augment_args(clap::Command::new(login::NAME)))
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

//! The program `genomdb`: reads its arguments and calls one command. Called as `gql`, as a link in packages
//! does, it is the shell.

use std::{path::Path, process::ExitCode};

use clap::Parser;
use genomdb_cli::{
    args::{Command, Genomdb, Gql},
    command, shell,
};

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    let called = std::env::args_os().next().unwrap_or_default();
    if Path::new(&called).file_stem().is_some_and(|name| name == "gql") {
        return shell::run(&Gql::of_process());
    }
    match Genomdb::parse().command {
        Command::Load(arguments) => command::load::run(&arguments),
        Command::Export(arguments) => command::export::run(&arguments),
        Command::Query(arguments) => command::query::run(&arguments),
        Command::Serve(arguments) => command::serve::run(&arguments),
        Command::Kv(arguments) => command::kv::run(&arguments),
        Command::Cluster(arguments) => command::cluster::run(&arguments),
        Command::Token(arguments) => command::token::run(&arguments),
        Command::Backup(arguments) => command::backup::run(&arguments),
        Command::View(arguments) => command::view::run(&arguments),
        Command::Restore(arguments) => command::backup::restore(&arguments),
    }
}

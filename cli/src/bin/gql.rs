//! The binary `gql`: statements from the command line, from files, from a pipe, or from a prompt.

use std::process::ExitCode;

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    genomdb_cli::exit::quickly(genomdb_cli::shell::run_command_line(std::env::args_os().collect()))
}

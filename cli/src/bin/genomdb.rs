//! The program `genomdb`.

use std::process::ExitCode;

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    genomdb_cli::exit::quickly(genomdb_cli::program::run(std::env::args_os().collect()))
}

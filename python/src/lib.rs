//! The native module of the Python package: the connection of the shell, for `python/genomdb`, which has the API.
//!
//! A Python thread only waits here, without the GIL; the work runs on threads of the connection.

// The proof that a statement can move between threads goes through all types that Raft is made of.
#![recursion_limit = "256"]

mod error;
mod function;
mod keys;
mod load;
mod process_local;
mod rows;
mod session;
mod statement;
mod wait;

use std::{ffi::OsString, io::Write as _, process::ExitCode};

use pyo3::prelude::*;

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Runs `genomdb` or `gql`, and returns the exit code.
#[pyfunction]
fn run_program(py: Python<'_>, arguments: Vec<OsString>) -> u8 {
    let code = py.detach(|| genomdb_cli::program::run(arguments));
    // The command has reported a failure of its output.
    let _reported = std::io::stdout().flush();
    (0..=u8::MAX).find(|number| ExitCode::from(*number) == code).unwrap_or(1)
}

#[pymodule]
fn _native(module: &Bound<'_, PyModule>) -> PyResult<()> {
    module.add("VERSION", env!("CARGO_PKG_VERSION"))?;
    module.add_function(wrap_pyfunction!(run_program, module)?)?;
    module.add_function(wrap_pyfunction!(statement::parse, module)?)?;
    module.add_function(wrap_pyfunction!(statement::tokens, module)?)?;
    module.add_function(wrap_pyfunction!(statement::heading, module)?)?;
    module.add_class::<statement::Statement>()?;
    module.add_class::<session::Session>()?;
    module.add_class::<session::Table>()?;
    module.add_class::<keys::Keys>()?;
    module.add_class::<rows::Rows>()
}

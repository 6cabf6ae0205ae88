//! The exit codes of the programs, and the text of errors.

use std::process::ExitCode;

/// Everything that was requested was done.
pub const DONE: u8 = 0;
/// A statement or a load failed.
pub const FAILED: u8 = 1;
/// The command line is wrong (clap exits with it, too).
pub const USAGE: u8 = 2;
/// The data directory cannot be opened, or the cluster does not respond.
pub const UNREACHABLE: u8 = 3;
/// Ctrl-C: 128 plus the number of SIGINT, as shells expect.
pub const INTERRUPTED: u8 = 130;
/// A closed pipe ended a script before its last statement: 128 plus the number of SIGPIPE.
pub(crate) const OUTPUT_CLOSED: u8 = 141;

/// Ends the process at once if it has succeeded. Otherwise, the allocator first returns its memory piece by piece, which
/// takes a tenth of a short command.
pub fn quickly(code: ExitCode) -> ExitCode {
    if code == ExitCode::SUCCESS && std::io::Write::flush(&mut std::io::stdout()).is_ok() {
        signal_hook::low_level::exit(0);
    }
    code
}

/// Prints an error with its causes on standard error, and returns the exit code.
pub fn fail(code: u8, error: &dyn std::error::Error) -> ExitCode {
    eprintln!("error: {}", chain(error));
    ExitCode::from(code)
}

/// Returns a function that prints an error, and gives an exit code.
pub(crate) fn failing<E: std::error::Error>(code: u8) -> impl Fn(E) -> ExitCode {
    move |error| fail(code, &error)
}

/// Writes an error and its causes in one line, without causes that the text before them already quotes.
pub fn chain(error: &dyn std::error::Error) -> String {
    let mut text = error.to_string();
    let mut cause = error.source();
    while let Some(error) = cause {
        let words = error.to_string();
        if !text.contains(&words) {
            text.push_str(": ");
            text.push_str(&words);
        }
        cause = error.source();
    }
    text
}

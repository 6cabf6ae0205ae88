//! The printing macros of this crate. Unlike those of the standard library, they do not panic at a closed pipe.

use std::io::{self, Write as _};

use crate::exit;

macro_rules! eprintln {
    ($($text:tt)*) => { $crate::print::message(format_args!("{}\n", format_args!($($text)*))) };
}

macro_rules! println {
    ($($text:tt)*) => { print!("{}\n", format_args!($($text)*)) };
}

macro_rules! print {
    ($($text:tt)*) => { $crate::print::output(format_args!($($text)*)) };
}

/// Writes on standard error. The work goes on if nobody reads it.
pub(crate) fn message(text: std::fmt::Arguments<'_>) {
    let _unread = io::stderr().write_fmt(text);
}

/// Writes on standard output. Any error but a closed pipe ends the program: its output would be incomplete.
pub(crate) fn output(text: std::fmt::Arguments<'_>) {
    if let Err(error) = io::stdout().write_fmt(text)
        && error.kind() != io::ErrorKind::BrokenPipe
    {
        eprintln!("error: cannot write to standard output: {error}");
        std::process::exit(exit::FAILED.into());
    }
}

//! The errors that stop a script, and their reports.

use std::{io, process::ExitCode};

use genomdb_engine::output::{OutputError, ResultFileError};

use crate::{connection::Failure, exit};

/// An error that stops a script.
#[derive(Debug, thiserror::Error)]
pub enum RunError {
    /// A statement is wrong or failed.
    #[error("{0}")]
    Failed(#[from] Failure),
    /// The result could not be written.
    #[error(transparent)]
    Output(#[from] OutputError),
    /// The output is impossible as requested, such as a binary format on a terminal.
    #[error("{0}")]
    Usage(String),
    /// Ctrl-C.
    #[error("interrupted")]
    Interrupted,
}

impl From<io::Error> for RunError {
    fn from(error: io::Error) -> Self {
        Self::Output(error.into())
    }
}

impl From<ResultFileError> for RunError {
    fn from(error: ResultFileError) -> Self {
        match error {
            ResultFileError::Name(error) => Self::Usage(error.to_string()),
            error @ ResultFileError::Write { .. } => Failure::new(error).into(),
        }
    }
}

impl RunError {
    /// Returns whether standard output is closed, so that nobody reads the rest.
    pub fn is_broken_pipe(&self) -> bool {
        matches!(self, Self::Output(error) if error.is_broken_pipe())
    }

    /// Returns the exit code of the error.
    pub fn code(&self) -> u8 {
        match self {
            error if error.is_broken_pipe() => exit::DONE,
            Self::Failed(failure) => failure.code(),
            Self::Interrupted => exit::INTERRUPTED,
            Self::Usage(_) => exit::USAGE,
            Self::Output(_) => exit::FAILED,
        }
    }

    /// Reports the error on standard error, and returns its exit code.
    pub fn report(&self) -> ExitCode {
        match self {
            error if error.is_broken_pipe() => {}
            Self::Failed(_) | Self::Interrupted => eprintln!("{self}"),
            Self::Usage(_) | Self::Output(_) => eprintln!("error: {}", exit::chain(self)),
        }
        ExitCode::from(self.code())
    }
}

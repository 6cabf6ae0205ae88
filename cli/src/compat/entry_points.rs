//! The released functions that run a command or open a connection.

use std::{
    process::ExitCode,
    sync::atomic::{AtomicBool, Ordering},
};

use genomdb_engine::{Config, output::Format};
use tokio::runtime::Runtime;

use super::{Cluster, Gql, Load, Query, Token, defaults};
use crate::{
    args::{
        Export, ExportArgs, QueryArgs, ReadOnlyFlag, View, ViewArgs,
        backup::{Restore, RestoreArgs},
        serve::{Serve, ServeArgs},
    },
    command::{
        self,
        serve::settings::{Settings, SettingsError},
    },
    connection::{self, Connection, ConnectionTarget, OpenFailure},
    shell,
};

/// Whether [`Gql::of_process`] has read `--read-only`. [`Gql`] has no field for the flag, and the functions of this file
/// must not write in spite of it.
static IS_READ_ONLY: AtomicBool = AtomicBool::new(false);

pub(super) fn set_read_only(flag: ReadOnlyFlag) {
    IS_READ_ONLY.store(flag.read_only, Ordering::Relaxed);
}

pub(super) fn read_only() -> ReadOnlyFlag {
    ReadOnlyFlag { read_only: IS_READ_ONLY.load(Ordering::Relaxed) }
}

/// Runs `gql`, with all of `-c` before all of `-f`.
pub fn run_shell(arguments: &Gql) -> ExitCode {
    shell::execute(&arguments.clone().into()).unwrap_or_else(|code| code)
}

/// Runs `genomdb load`.
pub fn run_load(arguments: &Load) -> ExitCode {
    command::load::execute(&arguments.clone().into())
}

/// Runs `genomdb export`.
pub fn run_export(arguments: &Export) -> ExitCode {
    command::export::execute(&ExportArgs {
        export: arguments.clone(),
        read_only: read_only(),
        ..defaults(&["table", "file"])
    })
}

/// Runs `genomdb query`.
pub fn run_query(arguments: &Query) -> ExitCode {
    let Query { text, format, output, asking: statement, reach: connection } = arguments.clone();
    let (format, read_only) = (format.map(Format::current), read_only());
    command::query::execute(&QueryArgs {
        text,
        format,
        output,
        statement,
        connection,
        read_only,
        ..defaults(&["query"])
    })
}

/// Runs `genomdb serve`.
pub fn run_serve(arguments: &Serve) -> ExitCode {
    command::serve::execute(&ServeArgs { serve: arguments.clone(), ..ServeArgs::default() })
}

/// Runs `genomdb cluster`.
pub fn run_cluster(arguments: &Cluster) -> ExitCode {
    command::cluster::execute(&arguments.clone().into())
}

/// Runs `genomdb token`.
pub fn run_token(arguments: &Token) -> ExitCode {
    command::token::execute(&arguments.clone().into())
}

/// Runs `genomdb restore`.
pub fn run_restore(arguments: &Restore) -> ExitCode {
    command::backup::restore_backup(&RestoreArgs { restore: arguments.clone(), ..defaults(&["target"]) })
}

/// Runs `genomdb view`.
pub fn run_view(arguments: &View) -> ExitCode {
    command::view::execute(&ViewArgs {
        view: arguments.clone(),
        read_only: read_only(),
        ..defaults(&["table"])
    })
}

/// Builds the runtime, and opens the connection.
///
/// # Errors
///
/// With the exit code; the reason has been printed.
pub fn open_connection(target: &ConnectionTarget) -> Result<(Runtime, Connection), ExitCode> {
    connection::start(target, read_only().mode())
}

impl Connection {
    /// Opens a data directory, or connects to a cluster or server. It must be called on a runtime.
    ///
    /// # Errors
    ///
    /// If the directory cannot be opened, or the address is wrong. A server that does not respond is an error of the
    /// first statement.
    pub fn open(target: &ConnectionTarget) -> Result<Self, OpenFailure> {
        Self::open_with(target, &Config::default())
    }

    /// As [`Connection::open`], with the configuration of the engine in this process.
    ///
    /// # Errors
    ///
    /// As [`Connection::open`].
    pub fn open_with(target: &ConnectionTarget, config: &Config) -> Result<Self, OpenFailure> {
        Self::new(target, read_only().mode(), config)
    }
}

impl Settings {
    /// Merges flags and environment, which clap has joined, with the file.
    ///
    /// # Errors
    ///
    /// If one of them is wrong; the message says which.
    pub fn of(arguments: &Serve) -> Result<Self, SettingsError> {
        let arguments = ServeArgs { serve: arguments.clone(), ..ServeArgs::default() };
        Self::from_arguments(&arguments).map(|(settings, _)| settings)
    }
}

//! Arguments of `genomdb login`.

use std::path::PathBuf;

use clap::Args;

/// `genomdb login`.
#[derive(Args, Debug)]
pub(crate) struct Login {
    /// HTTP address of the server.
    #[arg(long, value_name = "URL", env = "GENOMDB_HOST")]
    pub(crate) host: String,
    /// PEM file with the certificates to trust for https, instead of those of the machine.
    #[arg(long, value_name = "FILE", env = "GENOMDB_CA_FILE")]
    pub(crate) ca_file: Option<PathBuf>,
    /// Print the current token of the saved login, for other clients.
    #[arg(long)]
    pub(crate) print_token: bool,
    /// Delete the saved login.
    #[arg(long, conflicts_with = "print_token")]
    pub(crate) forget: bool,
}

//! `genomdb encrypt`.

use std::process::ExitCode;

use genomdb_server::cluster::StorageConfig;

use crate::{
    args::encryption::{self, Encrypt},
    exit,
};

/// Runs `genomdb encrypt`.
pub(crate) fn run(Encrypt { data }: &Encrypt) -> ExitCode {
    let config = match encryption::keys() {
        Ok(Some(keys)) => StorageConfig::default().with_encryption(keys),
        Ok(None) => {
            eprintln!("error: set --encryption-key-file or --encryption-key-command");
            return ExitCode::from(exit::USAGE);
        }
        Err(error) => return exit::fail(exit::UNREACHABLE, &error),
    };
    match genomdb_engine::encrypt(data, &config) {
        Ok(true) => {
            println!("encrypted `{}`; its earlier backups and archives stay unencrypted", data.display())
        }
        Ok(false) => println!("`{}` is already encrypted", data.display()),
        Err(error) if error.is_unreachable() || error.key_error().is_some() => {
            return exit::fail(exit::UNREACHABLE, &error);
        }
        Err(error) => return exit::fail(exit::FAILED, &error),
    }
    ExitCode::from(exit::DONE)
}

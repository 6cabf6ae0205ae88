//! The source of the encryption keys, which holds for the whole process, and `genomdb encrypt`.

use std::{env, path::PathBuf, sync::OnceLock};

use clap::Args;
use genomdb_engine::{KeyError, Keyring};
use genomdb_server::cluster::StorageConfig;

/// The flags of this process, if it was started with one of them.
static FLAGS: OnceLock<KeySource> = OnceLock::new();

/// The flags that name the encryption keys.
#[derive(Args, Clone, Debug, Default)]
pub(crate) struct KeySource {
    /// File with the key for encryption at rest, as `openssl rand -hex 32` writes it; additional lines hold previous
    /// keys. [env: GENOMDB_ENCRYPTION_KEY_FILE]
    #[arg(long, value_name = "FILE", global = true, help_heading = "Encryption")]
    encryption_key_file: Option<PathBuf>,
    /// Shell command that prints the keys, instead of a file. [env: GENOMDB_ENCRYPTION_KEY_COMMAND]
    #[arg(long, value_name = "COMMAND", global = true, help_heading = "Encryption")]
    encryption_key_command: Option<String>,
}

impl KeySource {
    /// Keeps the flags for [`keys`], if one of them is given.
    pub(super) fn install(&self) {
        if self.encryption_key_file.is_some() || self.encryption_key_command.is_some() {
            FLAGS.get_or_init(|| self.clone());
        }
    }
}

/// `genomdb encrypt`.
#[derive(Args, Debug)]
pub struct Encrypt {
    /// The data directory; its disk needs room for a copy.
    #[arg(long, value_name = "DIR", env = "GENOMDB_DATA", default_value = "./genomdb-data")]
    pub data: PathBuf,
}

/// Whether the command line names a key.
pub(crate) fn has_key_flag() -> bool {
    FLAGS.get().is_some()
}

/// Reads the keys that the flags name, or else the environment; an empty variable counts as unset.
pub(crate) fn keys() -> Result<Option<Keyring>, KeyError> {
    let variable = |name| env::var_os(name).filter(|value| !value.is_empty());
    let source = FLAGS.get().cloned().unwrap_or_else(|| KeySource {
        encryption_key_file: variable("GENOMDB_ENCRYPTION_KEY_FILE").map(PathBuf::from),
        encryption_key_command: variable("GENOMDB_ENCRYPTION_KEY_COMMAND")
            .map(|text| text.to_string_lossy().into()),
    });
    match (source.encryption_key_file, source.encryption_key_command) {
        (None, None) => Ok(None),
        (Some(file), None) => Keyring::from_file(file).map(Some),
        (None, Some(command)) => Keyring::from_command(&command).map(Some),
        (Some(_), Some(_)) => Err(KeyError::TwoSources),
    }
}

/// Gives a configuration the [`keys`], unless it has its own.
pub(crate) fn add_keys(config: &mut StorageConfig) -> Result<(), KeyError> {
    if config.disk.keys().is_none()
        && let Some(keys) = keys()?
    {
        *config = config.clone().with_encryption(keys);
    }
    Ok(())
}

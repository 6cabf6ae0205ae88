//! Errors of keys. No message contains key material.

use std::{io, path::PathBuf, process::ExitStatus};

use crate::KeyId;

/// The keys cannot be read, or do not fit the data.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum KeyError {
    /// The key file cannot be read.
    #[error("cannot read the encryption key from `{}`: {source}", path.display())]
    File {
        /// The file.
        path: PathBuf,
        /// The error of the system.
        source: io::Error,
    },
    /// The key command cannot be run.
    #[error("cannot run the encryption key command: {0}")]
    Command(#[source] io::Error),
    /// The key command failed.
    #[error("the encryption key command failed ({0})")]
    CommandStatus(ExitStatus),
    /// Both a file and a command are set.
    #[error("set only one of the encryption key file and the encryption key command")]
    TwoSources,
    /// A line is not a key, or there is no key.
    #[error(
        "invalid encryption key in line {line}: expected 64 hexadecimal digits, as from `openssl rand -hex 32`"
    )]
    Invalid {
        /// The line, counted from 1.
        line: usize,
    },
    /// The data is encrypted, and there are no keys.
    #[error("it is encrypted, and no key is given; set --encryption-key-file or GENOMDB_ENCRYPTION_KEY_FILE")]
    Missing,
    /// The data needs a key that the keyring lacks.
    #[error(
        "wrong encryption key: it needs the key with the id {needed}, and the given key has the id {given}"
    )]
    Wrong {
        /// The key that is lacking.
        needed: KeyId,
        /// The current key of the keyring.
        given: KeyId,
    },
    /// The data directory is not encrypted, but a key is given.
    #[error("an encryption key is given, but it is not encrypted; run `genomdb encrypt`, or give no key")]
    NotEncrypted,
}

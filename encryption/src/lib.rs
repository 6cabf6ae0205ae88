//! Encryption at rest: the keys, the cipher that every stored message uses, and temporary files.
//!
//! `docs/guides/encryption.md` says what is protected, and `docs/internals/on-disk-format.md` where each message is stored.

mod cipher;
mod error;
mod keyring;
mod temp_file;

pub use cipher::{TRAILER_BYTES, Trailer};
pub use error::KeyError;
pub use keyring::{KeyId, Keyring};
pub use temp_file::TempFile;

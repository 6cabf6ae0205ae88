//! The user's keys, from a text, a file or a command.

use std::{
    fs::File,
    io::{self, Read},
    path::Path,
    process::{Command, Stdio},
    sync::Arc,
};

use ring::hmac;

use crate::{KeyError, cipher::random};

const KEY_BYTES: usize = 32;
/// The longest text of keys.
const TEXT_BYTES_MAX: u64 = 64 << 10;

/// One or more keys of 256 bits: the current one encrypts, and all of them decrypt. Cheap to clone.
///
/// # Examples
///
/// ```
/// # fn main() -> Result<(), Box<dyn std::error::Error>> {
/// let keys = genomdb_encryption::Keyring::parse(&"5a".repeat(32))?;
/// let mut stored = Vec::new();
/// keys.encrypt_into(b"sample 1", b"ACGT", &mut stored)?;
/// assert_eq!(keys.decrypt(b"sample 1", stored), Some(b"ACGT".to_vec()));
/// # Ok(())
/// # }
/// ```
#[derive(Clone, derive_more::Debug)]
#[debug("Keyring {{ current: {:?}, .. }}", self.current())]
pub struct Keyring {
    pub(crate) current: Arc<Key>,
    former: Arc<[Key]>,
}

/// The public fingerprint of a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, derive_more::Display)]
#[display("{:016x}", self.0)]
pub struct KeyId(pub u64);

pub(crate) struct Key {
    pub(crate) id: KeyId,
    pub(crate) secret: hmac::Key,
}

impl Keyring {
    /// Parses lines of 64 hexadecimal digits, the current key first. Empty lines and `#` comments are ignored.
    ///
    /// # Errors
    ///
    /// If a line is something else, or there is no key.
    pub fn parse(text: &str) -> Result<Self, KeyError> {
        let lines = text.lines().map(|line| line.split('#').next().unwrap_or_default().trim());
        let lines = lines.zip(1..).filter(|(digits, _)| !digits.is_empty());
        let mut keys = lines.map(|(digits, line)| Key::parse(digits).ok_or(KeyError::Invalid { line }));
        let current = keys.next().ok_or(KeyError::Invalid { line: 1 })??;
        Ok(Self { current: Arc::new(current), former: keys.collect::<Result<_, _>>()? })
    }

    /// Reads the keys from a file.
    ///
    /// # Errors
    ///
    /// If the file cannot be read, or as [`Keyring::parse`].
    pub fn from_file(path: impl AsRef<Path>) -> Result<Self, KeyError> {
        let text = File::open(&path).and_then(read_text);
        Self::parse(&text.map_err(|source| KeyError::File { path: path.as_ref().to_owned(), source })?)
    }

    /// Runs a command with `sh -c`, and reads the keys from its standard output. Blocks until it ends.
    ///
    /// # Errors
    ///
    /// If the command fails, or as [`Keyring::parse`].
    pub fn from_command(command: &str) -> Result<Self, KeyError> {
        // Standard input may be a file that is about to be loaded.
        let child =
            Command::new("sh").args(["-c", command]).stdin(Stdio::null()).stdout(Stdio::piped()).spawn();
        let mut child = child.map_err(KeyError::Command)?;
        let text = child.stdout.take().map(read_text).transpose();
        let status = child.wait().map_err(KeyError::Command)?;
        let text = text.map_err(KeyError::Command)?.unwrap_or_default();
        if status.success() { Self::parse(&text) } else { Err(KeyError::CommandStatus(status)) }
    }

    /// Returns a new key that exists only in memory.
    pub(crate) fn ephemeral() -> io::Result<Self> {
        Ok(Self { current: Arc::new(Key::new(&random()?)), former: Arc::default() })
    }

    /// Returns the id of the key that encrypts.
    pub fn current(&self) -> KeyId {
        self.current.id
    }

    /// Checks that the keyring has a key.
    ///
    /// # Errors
    ///
    /// [`KeyError::Wrong`] if it does not.
    pub fn require(&self, needed: KeyId) -> Result<(), KeyError> {
        self.find(needed).map(drop).ok_or(KeyError::Wrong { needed, given: self.current() })
    }

    pub(crate) fn find(&self, id: KeyId) -> Option<&Key> {
        std::iter::once(&*self.current).chain(&*self.former).find(|key| key.id == id)
    }
}

impl std::str::FromStr for KeyId {
    type Err = std::num::ParseIntError;

    fn from_str(digits: &str) -> Result<Self, Self::Err> {
        u64::from_str_radix(digits, 16).map(Self)
    }
}

impl Key {
    fn new(bytes: &[u8; KEY_BYTES]) -> Self {
        let secret = hmac::Key::new(hmac::HMAC_SHA256, bytes);
        // The label is shorter than a salt, so the id is never part of a message's key.
        let id = hmac::sign(&secret, b"genomdb key id").as_ref().first_chunk().copied().unwrap_or_default();
        Self { id: KeyId(u64::from_be_bytes(id)), secret }
    }

    fn parse(digits: &str) -> Option<Self> {
        let (pairs, []) = digits.as_bytes().as_chunks() else { return None };
        let digit = |byte: &u8| char::from(*byte).to_digit(16);
        let bytes = pairs.iter().map(|[high, low]| u8::try_from(digit(high)? * 16 + digit(low)?).ok());
        Some(Self::new(&bytes.collect::<Option<Vec<u8>>>()?.try_into().ok()?))
    }
}

fn read_text(reader: impl Read) -> io::Result<String> {
    let mut bytes = Vec::new();
    if reader.take(TEXT_BYTES_MAX + 1).read_to_end(&mut bytes)? as u64 > TEXT_BYTES_MAX {
        return Err(io::Error::other(format!("the text has more than {TEXT_BYTES_MAX} bytes")));
    }
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_lines_of_64_digits_are_keys() {
        let key = "aB".repeat(32);
        let keys = Keyring::parse(&format!("# new\n\n {key} # 2027\r\n{}", "00".repeat(32))).unwrap();
        assert_eq!(keys.current(), Keyring::parse(&key.to_lowercase()).unwrap().current());
        assert_eq!(keys.former.len(), 1);
        for bad in ["password", &key[1..], &key[2..], &format!("{key}00"), &"+1".repeat(32), &"é".repeat(32)]
        {
            assert!(
                matches!(Keyring::parse(&format!("{key}\n{bad}")), Err(KeyError::Invalid { line: 2 })),
                "{bad}"
            );
        }
        assert!(matches!(Keyring::parse("\n"), Err(KeyError::Invalid { line: 1 })));
    }

    #[test]
    fn a_failed_or_endless_command_gives_no_key() {
        let print = format!("echo {}", "11".repeat(32));
        assert!(Keyring::from_command(&print).is_ok());
        assert!(matches!(
            Keyring::from_command(&format!("{print}; exit 4")),
            Err(KeyError::CommandStatus(_))
        ));
        assert!(matches!(Keyring::from_command("yes"), Err(KeyError::Command(_))));
    }
}

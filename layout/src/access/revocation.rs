//! The record that a token was revoked. It outlives the token, so that its secret cannot be registered again.

use crate::{cursor::put_varint, envelope};

/// The kind of the keys, and their first byte within it.
const PREFIX: [u8; 2] = [36, 0];

/// The revocation of a token. Its presence counts, whatever its value.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
#[doc(hidden)]
pub struct Revocation;

impl Revocation {
    /// Returns the bytes with which the keys of all revocations begin.
    pub fn prefix() -> Vec<u8> {
        PREFIX.to_vec()
    }

    /// Returns the key for the SHA-256 of a token.
    pub fn key(hash: &[u8; 32]) -> Vec<u8> {
        [&PREFIX[..], hash].concat()
    }

    /// Returns the stored value for a time in ms since 1970.
    pub fn value(time_ms: u64) -> Vec<u8> {
        let mut out = Vec::new();
        put_varint(&mut out, time_ms);
        envelope::seal_as(envelope::WITH_IDENTITIES, &out)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_stored_bytes_stay() {
        assert_eq!(Revocation::key(&[7; 32]), [&[36, 0][..], &[7; 32]].concat());
        let value = Revocation::value(300);
        assert_eq!(
            (envelope::version(&value), envelope::open("revocation", &value)),
            (16, Ok(vec![0xac, 2]))
        );
    }
}

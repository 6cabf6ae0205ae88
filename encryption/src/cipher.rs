//! AES-256-GCM with a key of its own for each message: the HMAC-SHA256 of a random salt under the user's key.
//!
//! Random nonces of 96 bits would limit a key to 2^32 messages, and a counter would repeat after a crash or in a
//! copy of a directory. A salt of 128 bits allows 2^48 messages at the same risk, and needs no state.

use std::io;

use ring::{
    aead::{AES_256_GCM, Aad, LessSafeKey, Nonce, Tag, UnboundKey},
    hmac,
    rand::{SecureRandom as _, SystemRandom},
};

use crate::{KeyId, Keyring, keyring::Key};

const SALT_BYTES: usize = 16;
/// The bytes that encryption adds to a message.
pub const TRAILER_BYTES: usize = 40;

/// The key id (8 bytes), the salt (16) and the authentication tag (16) of a message.
pub type Trailer = [u8; TRAILER_BYTES];

impl Keyring {
    /// Encrypts a message in place. `context` names where it belongs, and must be the same to decrypt it.
    ///
    /// # Errors
    ///
    /// If the system gives no random bytes.
    pub fn encrypt_in_place(&self, context: &[u8], message: &mut [u8]) -> io::Result<Trailer> {
        let salt = random()?;
        let mut encrypt = || {
            let (key, nonce) = derive(&self.current, &salt)?;
            let tag = key.seal_in_place_separate_tag(nonce, Aad::from(context), message).ok()?;
            [self.current().0.to_be_bytes().as_slice(), &salt, tag.as_ref()].concat().try_into().ok()
        };
        encrypt().ok_or_else(|| io::Error::other("a message is too long to be encrypted"))
    }

    /// Decrypts a message in place; `None` if it is damaged, or of another context or key.
    #[must_use]
    pub fn decrypt_in_place(&self, context: &[u8], message: &mut [u8], trailer: &Trailer) -> Option<()> {
        let (id, rest) = trailer.split_first_chunk()?;
        let (salt, tag) = rest.split_first_chunk()?;
        let (key, nonce) = derive(self.find(KeyId(u64::from_be_bytes(*id)))?, salt)?;
        let tag = Tag::try_from(tag).ok()?;
        key.open_in_place_separate_tag(nonce, Aad::from(context), tag, message, 0..).ok().map(drop)
    }

    /// Appends the encrypted message and its trailer to `stored`.
    ///
    /// # Errors
    ///
    /// As [`Keyring::encrypt_in_place`].
    pub fn encrypt_into(&self, context: &[u8], message: &[u8], stored: &mut Vec<u8>) -> io::Result<()> {
        let start = stored.len();
        stored.reserve(message.len() + TRAILER_BYTES);
        stored.extend_from_slice(message);
        let trailer = self.encrypt_in_place(context, stored.split_at_mut(start).1)?;
        stored.extend_from_slice(&trailer);
        Ok(())
    }

    /// Decrypts the bytes that [`Keyring::encrypt_into`] appended; `None` as for [`Keyring::decrypt_in_place`].
    pub fn decrypt(&self, context: &[u8], mut stored: Vec<u8>) -> Option<Vec<u8>> {
        let (message, trailer) = stored.split_last_chunk_mut()?;
        self.decrypt_in_place(context, message, trailer)?;
        stored.truncate(stored.len() - TRAILER_BYTES);
        Some(stored)
    }
}

/// Returns the key of one message; as it has no other, its nonce is constant.
fn derive(key: &Key, salt: &[u8; SALT_BYTES]) -> Option<(LessSafeKey, Nonce)> {
    let key = UnboundKey::new(&AES_256_GCM, hmac::sign(&key.secret, salt).as_ref()).ok()?;
    Some((LessSafeKey::new(key), Nonce::assume_unique_for_key([0; _])))
}

/// Returns bytes from the system's generator, which a fork does not duplicate.
pub(crate) fn random<const N: usize>() -> io::Result<[u8; N]> {
    let mut bytes = [0; N];
    SystemRandom::new().fill(&mut bytes).map_err(|_| io::Error::other("the system gives no random bytes"))?;
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_needs_its_key_its_context_and_every_bit() {
        let (keys, mut stored, mut again) = (Keyring::ephemeral().unwrap(), Vec::new(), Vec::new());
        keys.encrypt_into(b"here", b"ACGTACGTACGT", &mut stored).unwrap();
        keys.encrypt_into(b"here", b"ACGTACGTACGT", &mut again).unwrap();
        assert_ne!(stored[..12], again[..12]);
        assert_eq!(keys.decrypt(b"here", stored.clone()).unwrap(), b"ACGTACGTACGT");
        assert_eq!(keys.decrypt(b"there", stored.clone()), None);
        assert_eq!(Keyring::ephemeral().unwrap().decrypt(b"here", stored.clone()), None);
        for bit in 0..stored.len() * 8 {
            let mut damaged = stored.clone();
            damaged[bit / 8] ^= 1 << (bit % 8);
            assert_eq!(keys.decrypt(b"here", damaged), None, "bit {bit}");
            assert_eq!(keys.decrypt(b"here", stored[..bit / 8].to_vec()), None);
        }
    }
}

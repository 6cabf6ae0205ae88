//! Tokens, by which clients identify themselves.
//!
//! A token is `gdb_`, 64 random hexadecimal digits, and 8 that check them. So a mistyped token differs from a
//! revoked one, and programs that look for leaked secrets recognise tokens.

use rand::TryRng as _;
use sha2::{Digest as _, Sha256};
use subtle::ConstantTimeEq as _;

const PREFIX: &str = "gdb_";
/// The number of random bytes.
const RANDOM_BYTES: usize = 32;
/// The number of bytes that check the random ones.
const CHECK_BYTES: usize = 4;

/// A secret. Only [`Token::reveal`] shows it: not `{:?}`, and no error.
#[derive(Clone, derive_more::Debug)]
#[debug("Token(…)")]
pub struct Token(String);

/// The error of a text that is no token. It does not quote the text, which may be a mistyped token.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid token: expected `gdb_` and 72 hexadecimal digits, the last eight of which are a checksum")]
pub struct ParseTokenError;

/// The system gave no random bytes.
#[derive(Debug, thiserror::Error)]
#[error("the system's random number generator failed")]
pub struct RngError(#[source] rand::rngs::SysError);

/// The stored hash of a token.
///
/// The hash is a plain SHA-256, without salt and without the slowness of a hash of passwords: those protect
/// secrets that people think up, which can be guessed. 256 random bits cannot be guessed, however fast the
/// hash, and a slow one would cost every request its milliseconds.
#[derive(Clone, Copy, PartialEq, Eq, derive_more::Debug)]
#[debug("TokenHash(…)")]
pub(crate) struct TokenHash(pub(crate) [u8; 32]);

impl TokenHash {
    /// Returns whether this is the hash `stored`; the time taken reveals nothing about either.
    pub(crate) fn is(&self, stored: &[u8; 32]) -> bool {
        self.0.ct_eq(stored).into()
    }
}

impl Token {
    /// Makes a token from random bytes of the system.
    ///
    /// # Errors
    ///
    /// If the system gives no random bytes.
    pub fn random() -> Result<Self, RngError> {
        let mut random = [0; RANDOM_BYTES];
        rand::rngs::SysRng.try_fill_bytes(&mut random).map_err(RngError)?;
        let mut text = String::from(PREFIX);
        text.push_str(&hex::encode(random));
        let check = check(&text);
        text.push_str(&hex::encode(check));
        Ok(Self(text))
    }

    /// Parses a text as a token, be it a known one or not.
    ///
    /// # Errors
    ///
    /// If the text is no token.
    pub fn parse(text: &str) -> Result<Self, ParseTokenError> {
        let digits = text.strip_prefix(PREFIX).ok_or(ParseTokenError)?;
        let is_hex = digits.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'));
        if digits.len() != 2 * (RANDOM_BYTES + CHECK_BYTES) || !is_hex {
            return Err(ParseTokenError);
        }
        let (before, digits) = text.split_at_checked(text.len() - 2 * CHECK_BYTES).ok_or(ParseTokenError)?;
        let mut expected = String::new();
        expected.push_str(&hex::encode(check(before)));
        if expected == digits { Ok(Self(text.to_owned())) } else { Err(ParseTokenError) }
    }

    /// Returns the text of the token, for its user.
    pub fn reveal(&self) -> &str {
        &self.0
    }

    pub(crate) fn hash(&self) -> TokenHash {
        TokenHash(Sha256::digest(self.0.as_bytes()).into())
    }
}

/// Returns the bytes that check a text. Their hash has a prefix, so that it differs from the stored hash.
fn check(text: &str) -> [u8; CHECK_BYTES] {
    let hash: [u8; 32] = Sha256::new().chain_update(b"check").chain_update(text.as_bytes()).finalize().into();
    hash.first_chunk().copied().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_token_is_itself_and_no_other() {
        let (one, two) = (Token::random().unwrap(), Token::random().unwrap());
        assert_eq!(one.reveal().len(), 76);
        let read = Token::parse(one.reveal()).unwrap();
        assert!(read.hash().is(&one.hash().0) && !read.hash().is(&two.hash().0));
        assert_eq!(format!("{one:?} {:?}", one.hash()), "Token(…) TokenHash(…)");
    }

    #[test]
    fn a_typing_error_is_detected() {
        let token = Token::random().unwrap();
        let text = token.reveal();
        for index in 0..text.len() {
            let mut wrong = text.to_owned();
            let other = if text.as_bytes()[index] == b'0' { "1" } else { "0" };
            wrong.replace_range(index..=index, other);
            assert_eq!(Token::parse(&wrong).err(), Some(ParseTokenError), "{index}");
            assert!(Token::parse(&text[..index]).is_err());
        }
        for wrong in ["", "gdb_", "gdb_é", &format!("{text}0"), &text.to_uppercase()] {
            assert!(Token::parse(wrong).is_err(), "{wrong}");
        }
    }
}

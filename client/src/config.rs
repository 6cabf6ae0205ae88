//! The address of a server, and the settings of connections to it.

use std::{path::PathBuf, time::Duration};

/// The address of a server, and the settings of connections to it.
#[derive(Clone, Debug)]
pub struct Config {
    /// `http://host:port` or `https://host:port`; without a scheme it is http, without a port 7480.
    pub address: String,
    /// The token, for a server that requires one.
    pub token: Option<Token>,
    /// PEM file with the certificates that are trusted for https, instead of those of the machine.
    pub ca_file: Option<PathBuf>,
    /// The longest time to open a connection.
    ///
    /// Default: 10 s.
    pub connect_timeout: Duration,
    /// The most connections that are kept open between requests.
    ///
    /// Default: 8.
    pub idle_connections_max: usize,
}

impl Config {
    /// Returns the defaults, for the server at an address.
    pub fn new(address: impl Into<String>) -> Self {
        Self {
            address: address.into(),
            token: None,
            ca_file: None,
            connect_timeout: Duration::from_secs(10),
            idle_connections_max: 8,
        }
    }
}

/// A bearer token. It is sent, and never shown.
#[derive(Clone, PartialEq, Eq, derive_more::Debug)]
#[debug("Token(…)")]
pub struct Token(String);

impl Token {
    /// Creates a token; blanks around the text, such as the end of a file's line, are left out.
    pub fn new(text: &str) -> Self {
        Self(text.trim().to_owned())
    }

    /// Returns the text after `Bearer`.
    pub(crate) fn secret(&self) -> &str {
        &self.0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_token_is_never_shown() {
        let mut config = Config::new("x");
        config.token = Some(Token::new(" secret\n"));
        assert_eq!(config.token.as_ref().map(Token::secret), Some("secret"));
        assert!(!format!("{config:?}").contains("secret"));
    }
}

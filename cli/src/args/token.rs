//! The command line of `genomdb token`.

use std::{path::PathBuf, time::Duration};

use clap::{Args, Subcommand};
use genomdb_engine::{Role, duration};

use super::Data;
#[expect(deprecated)]
pub use crate::compat::{Token, TokenAction as Action};

/// `genomdb token`.
#[derive(Args, Debug)]
pub(crate) struct TokenArgs {
    /// The command to run.
    #[command(subcommand)]
    pub(crate) command: TokenCommand,
    /// Print JSON, for programs.
    #[arg(long, global = true)]
    pub(crate) json: bool,
    /// The data directory.
    #[command(flatten)]
    pub(crate) data: Data,
}

/// The commands of `genomdb token`.
#[derive(Debug, Subcommand)]
pub(crate) enum TokenCommand {
    /// Creates a token and prints it; the token cannot be shown again.
    Create(CreateArgs),
    /// Lists the tokens, without their secrets.
    List,
    /// Revokes a token; within two seconds, every node refuses it.
    Revoke(Revoke),
    /// Registers an existing token, such as one from a secret store; succeeds if it is registered already.
    Import(ImportArgs),
}

/// All arguments of `genomdb token create`.
#[derive(Args, Debug)]
pub(crate) struct CreateArgs {
    #[command(flatten)]
    pub(crate) create: Create,
    #[command(flatten)]
    pub(crate) owner: UserFlag,
}

/// All arguments of `genomdb token import`.
#[derive(Args, Debug)]
pub(crate) struct ImportArgs {
    #[command(flatten)]
    pub(crate) import: Import,
    #[command(flatten)]
    pub(crate) owner: UserFlag,
}

/// A token in a file, and its account.
#[derive(Args, Clone, Debug)]
pub struct Import {
    /// The name, role and lifetime of the token.
    #[command(flatten)]
    pub account: Create,
    /// File with the token.
    #[arg(long, value_name = "FILE")]
    pub file: PathBuf,
}

/// The account of a token.
#[derive(Args, Clone, Debug)]
pub struct Create {
    /// Name of the token; lists of queries show it as the user.
    pub name: String,
    /// Role of the token: reader runs queries; writer also loads, creates and drops; admin also stops the
    /// queries of others and creates tokens.
    #[arg(long, value_name = "reader|writer|admin")]
    pub role: Role,
    /// Time until the token expires, such as 30d, 12h, 15m or 90s; by default, it is valid until it is
    /// revoked.
    #[arg(long, value_name = "TIME", value_parser = lifetime)]
    pub expires: Option<Duration>,
}

/// `--user`.
#[derive(Args, Debug, Default)]
pub(crate) struct UserFlag {
    /// The user whose rights the token has; by default, the user with the same name as the token.
    #[arg(long, value_name = "NAME")]
    pub(crate) user: Option<String>,
}

/// `genomdb token revoke`.
#[derive(Args, Clone, Debug)]
pub struct Revoke {
    /// The name of the token, not the token itself.
    pub name: String,
}

/// Parses a positive duration with a unit.
fn lifetime(text: &str) -> Result<Duration, String> {
    duration::parse(text)
        .filter(|duration| !duration.is_zero() && text.ends_with(char::is_alphabetic))
        .ok_or_else(|| "a duration is a number and a unit: 30d, 12h, 15m or 90s".to_owned())
}

pub(crate) const EXAMPLES: &str = "\
Examples:
  genomdb token create alice --role admin                      on a data directory
  genomdb token create pipeline --role writer --expires 30d --connect 127.0.0.1:7400 > token
  curl -H \"Authorization: Bearer $(cat token)\" -d 'SHOW TABLES' https://localhost:7480/v1/query
  genomdb token import admin --role admin --file /run/secrets/token
  genomdb token list
  genomdb token revoke pipeline

`create` prints only the token on standard output, and messages about it on standard error.";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lifetime_has_a_unit() {
        for (text, seconds) in [("30d", Some(2_592_000)), ("12h", Some(43_200)), ("15m", Some(900))] {
            assert_eq!(lifetime(text).ok(), seconds.map(Duration::from_secs), "{text}");
        }
        for text in ["", "d", "30", "0s", "-1d", "1y", "99999999999999999999d", "300000000000000d"] {
            assert!(lifetime(text).is_err(), "{text}");
        }
    }
}

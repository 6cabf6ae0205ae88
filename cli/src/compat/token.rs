//! The released command line of `genomdb token`, which lacks `--user`.

use clap::{Args, Subcommand};

use crate::args::{
    Data,
    token::{Create, CreateArgs, Import, ImportArgs, Revoke, TokenArgs, TokenCommand, UserFlag},
};

/// `genomdb token`.
#[derive(Args, Clone, Debug)]
pub struct Token {
    /// The command to run.
    #[command(subcommand)]
    pub action: Action,
    /// Print JSON, for programs.
    #[arg(long, global = true)]
    pub json: bool,
    /// The data directory.
    #[command(flatten)]
    pub data: Data,
}

/// The commands of `genomdb token`.
#[derive(Clone, Debug, Subcommand)]
pub enum Action {
    /// Creates a token and prints it; the token cannot be shown again.
    Create(Create),
    /// Lists the tokens, without their secrets.
    List,
    /// Revokes a token; within two seconds, every node refuses it.
    Revoke(Revoke),
    /// Registers an existing token, such as one from a secret store; succeeds if it is registered already.
    Import(Import),
}

impl From<Token> for TokenArgs {
    fn from(Token { action, json, data }: Token) -> Self {
        let owner = UserFlag::default();
        let command = match action {
            Action::Create(create) => TokenCommand::Create(CreateArgs { create, owner }),
            Action::List => TokenCommand::List,
            Action::Revoke(revoke) => TokenCommand::Revoke(revoke),
            Action::Import(import) => TokenCommand::Import(ImportArgs { import, owner }),
        };
        Self { command, json, data, ..super::defaults(&["list"]) }
    }
}

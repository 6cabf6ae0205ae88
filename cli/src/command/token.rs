//! `genomdb token`: makes, lists and revokes tokens.

use std::{
    fmt::Write as _,
    fs::File,
    io::{self, Read as _},
    process::ExitCode,
    time::{SystemTime, UNIX_EPOCH},
};

use genomdb_engine::{Account, AccountError, ErrorClass, Node, ParseTokenError, QueryError, Role};
use serde_json::{Value, json};

#[expect(deprecated)]
pub use crate::compat::run_token as run;
use crate::{
    args::token::{Create, CreateArgs, Import, ImportArgs, TokenArgs, TokenCommand},
    command, exit, logging,
};

/// The failure of a command.
#[derive(Debug, thiserror::Error)]
enum TokenError {
    #[error(transparent)]
    Account(#[from] AccountError),
    /// The name is not quoted: it may be a token.
    #[error("there is no token of that name; `genomdb token list` lists the tokens")]
    None,
    /// The path is not quoted: it may be a token.
    #[error("cannot read the file of --file")]
    File(#[from] io::Error),
    #[error(transparent)]
    Invalid(#[from] ParseTokenError),
    #[error("the token is already registered with another name or role")]
    Registered,
    #[error(transparent)]
    User(#[from] QueryError),
}

impl TokenError {
    fn code(&self) -> u8 {
        match self {
            Self::Account(AccountError::Storage(_) | AccountError::Late) => exit::UNREACHABLE,
            Self::Account(AccountError::Name | AccountError::Expired) | Self::File(_) | Self::Invalid(_) => {
                exit::USAGE
            }
            Self::User(error) if error.class() == ErrorClass::Unavailable => exit::UNREACHABLE,
            Self::Account(_) | Self::None | Self::Registered | Self::User(_) => exit::FAILED,
        }
    }
}

/// Runs `genomdb token`.
pub(crate) fn execute(arguments: &TokenArgs) -> ExitCode {
    let (runtime, node) = match command::open(&arguments.data) {
        Ok(opened) => opened,
        Err(code) => return code,
    };
    if let (TokenCommand::List | TokenCommand::Revoke(_), Err(absent)) =
        (&arguments.command, node.storage().expect_directory())
    {
        return exit::fail(exit::UNREACHABLE, &absent);
    }
    let done = runtime.block_on(act(&node, arguments));
    let closed = runtime.block_on(node.close());
    match (done, closed) {
        (Err(error), _) => exit::fail(error.code(), &error),
        (Ok(()), Err(error)) => exit::fail(exit::FAILED, &error),
        (Ok(()), Ok(())) => ExitCode::from(exit::DONE),
    }
}

/// In a database with users, a token without one is probably a mistake.
async fn warn_without_user(node: &Node, Account { name, role, .. }: &Account) {
    let Ok(catalog) = node.catalog().await else { return };
    let policy = &catalog.lifecycle.policy;
    if *role < Role::Admin
        && (policy.is_production || !policy.users.is_empty())
        && !policy.users.contains_key(name)
    {
        let rights = if policy.restricts(name) { "has no rights" } else { "can read all data" };
        eprintln!("warning: the token {rights} until CREATE USER \"{name}\"");
    }
}

async fn act(node: &Node, arguments: &TokenArgs) -> Result<(), TokenError> {
    let accounts = node.accounts();
    match &arguments.command {
        TokenCommand::Create(CreateArgs { create, owner }) => {
            let user = owner.user.as_deref();
            let token =
                genomdb_engine::Token::random().map_err(|error| AccountError::Chance(error.into()))?;
            let account = register(node, create, user, &token).await?;
            if user.is_none() {
                warn_without_user(node, &account).await;
            }
            if arguments.json {
                let mut shown = shown(&account, user);
                if let Some(fields) = shown.as_object_mut() {
                    fields.insert("token".to_owned(), token.reveal().into());
                }
                println!("{shown:#}");
            } else {
                println!("{}", token.reveal());
                let role = account.role.with_article();
                eprintln!("created `{}`, {role}; the token is shown only once", account.name);
            }
        }
        TokenCommand::Import(ImportArgs { import: options, owner }) => {
            match (import(node, options, owner.user.as_deref()).await?, arguments.json) {
                (true, true) => println!("{:#}", json!({ "imported": options.account.name })),
                (true, false) => println!("imported `{}`", options.account.name),
                (false, is_json) => {
                    eprintln!(
                        "warning: the token was revoked, and is not imported; `genomdb token create` makes a new one"
                    );
                    if is_json {
                        println!("{:#}", json!({ "imported": null }));
                    }
                }
            }
        }
        TokenCommand::List => {
            let list = accounts.list_with_users().await?;
            match arguments.json {
                true => println!(
                    "{:#}",
                    Value::Array(
                        list.iter().map(|(account, user)| shown(account, user.as_deref())).collect()
                    )
                ),
                false => print!("{}", table(&list)),
            }
        }
        TokenCommand::Revoke(revoke) => {
            if !accounts.revoke(&revoke.name).await? {
                return Err(TokenError::None);
            }
            match arguments.json {
                true => println!("{:#}", json!({ "revoked": revoke.name })),
                false => println!("revoked `{}`", revoke.name),
            }
        }
    }
    Ok(())
}

async fn register(
    node: &Node,
    create: &Create,
    user: Option<&str>,
    token: &genomdb_engine::Token,
) -> Result<Account, TokenError> {
    let Create { name, role, expires } = create;
    Ok(match user {
        Some(user) => node.accounts().import_for((name, user), *role, *expires, token).await?,
        None => node.accounts().import(name, *role, *expires, token).await?,
    })
}

/// Returns false for a revoked token. That is no failure: a deployment may import its first token each time it runs.
async fn import(node: &Node, options: &Import, user: Option<&str>) -> Result<bool, TokenError> {
    const FILE_BYTES_MAX: u64 = 1024;
    let Create { name, role, .. } = &options.account;
    let text = io::read_to_string(File::open(&options.file)?.take(FILE_BYTES_MAX))?;
    let token = genomdb_engine::Token::parse(text.trim())?;
    if node.accounts().is_revoked(&token).await? {
        return Ok(false);
    }
    match node.accounts().authenticate(&token).await? {
        Some(known) if *known.name == *user.unwrap_or(name) && known.role == *role => Ok(true),
        Some(_) => Err(TokenError::Registered),
        None => register(node, &options.account, user, &token).await.map(|_| true),
    }
}

fn shown(account: &Account, user: Option<&str>) -> Value {
    let ms = |moment: SystemTime| {
        let since = moment.duration_since(UNIX_EPOCH).unwrap_or_default();
        u64::try_from(since.as_millis()).unwrap_or(u64::MAX)
    };
    let mut shown = json!({
        "name": account.name,
        "role": account.role.name(),
        "created_ms": ms(account.created),
        "expires_ms": account.expires.map(ms),
        "expired": account.is_expired(),
    });
    shown.as_object_mut().zip(user).map(|(fields, user)| fields.insert("user".to_owned(), user.into()));
    shown
}

/// Formats accounts as a table, a line each.
fn table(accounts: &[(Account, Option<String>)]) -> String {
    let width =
        accounts.iter().map(|(account, _)| account.name.len()).max().unwrap_or_default().max("name".len());
    let mut text = format!("{:width$}  role    made                      expires\n", "name");
    for (account, user) in accounts {
        let expires = match account.expires {
            None => "never".to_owned(),
            Some(_) if account.is_expired() => "expired".to_owned(),
            Some(expires) => logging::time(expires),
        };
        let (name, role, made) = (&account.name, account.role.name(), logging::time(account.created));
        let user = user.as_ref().map(|user| format!("  of user {user}")).unwrap_or_default();
        // Writing into a string does not fail.
        let _written = writeln!(text, "{name:width$}  {role:6}  {made}  {expires}{user}");
    }
    text
}

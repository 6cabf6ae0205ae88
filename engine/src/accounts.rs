//! The access tokens of users: made, listed, revoked and recognised, the same on every node of a cluster. The modules
//! below decide what the user of a token may do, and record what it did.

pub(crate) mod audit;
mod authenticate;
pub(crate) mod login;
pub(crate) mod policy;
pub(crate) mod rights;
pub(crate) mod snapshot;

use std::{
    sync::Arc,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use genomdb_layout::{access::Revocation, catalog::TokenEntry, key::tokens_prefix};
use genomdb_loader::Database;
use genomdb_storage::{Condition, KeyRange, Outcome, ScanLimit, StorageError, Transaction};
use parking_lot::Mutex;

use self::authenticate::Reading;
use crate::{
    ErrorClass, Principal, QueryError, Role, UnknownRole,
    identity::token::{RngError, Token},
    runtime::{blocking::off_reactor, milliseconds},
};

/// The most tokens that may exist; a node compares a shown token with all of them.
const TOKENS_MAX: usize = 1000;
/// The longest name of a token, in bytes.
const NAME_BYTES_MAX: usize = 64;
/// The longest time for which a node accepts a token that another node revoked.
pub const REVOKED_WITHIN: Duration = Duration::from_secs(2);
/// The age up to which a read of the tokens or the policy is used. The rest of that time is for ending queries.
const FRESH_FOR: Duration = Duration::from_secs(1);
/// The time between two checks of the running queries.
pub(crate) const CHECK_EVERY: Duration = Duration::from_millis(400);

pub(crate) const REVOKED: &str = "the token or the user was revoked, or has expired";

/// An error of making, reading or revoking tokens.
#[derive(Clone, Debug, thiserror::Error)]
pub enum AccountError {
    /// The text is not allowed as the name of a token.
    #[error(
        "invalid token name: use 1 to 64 letters, digits and `.`, `_`, `-`, `@`; `local` and names that \
         begin with `gdb_` are reserved"
    )]
    Name,
    /// A token of that name exists, or the imported one [was revoked](Accounts::is_revoked).
    #[error("token `{0}` already exists; revoke it first, or choose another name")]
    Exists(String),
    /// The number of tokens has reached its limit.
    #[error("the limit of {TOKENS_MAX} tokens is reached; revoke some")]
    Full,
    /// The token would expire before its first use.
    #[error("the lifetime of a token must be greater than zero")]
    Expired,
    /// The system gives no random bytes for a token.
    #[error(transparent)]
    Chance(Arc<RngError>),
    /// The store does not respond.
    #[error("tokens cannot be read or written")]
    Storage(#[source] Arc<StorageError>),
    /// The store does not respond in time.
    #[error("tokens cannot be read in time")]
    Late,
}

impl From<StorageError> for AccountError {
    fn from(error: StorageError) -> Self {
        Self::Storage(Arc::new(error))
    }
}

impl From<AccountError> for QueryError {
    fn from(error: AccountError) -> Self {
        match error {
            AccountError::Name | AccountError::Expired | AccountError::Exists(_) | AccountError::Full => {
                Self::invalid(error.to_string())
            }
            AccountError::Chance(_) | AccountError::Storage(_) | AccountError::Late => {
                Self::of_class(ErrorClass::Unavailable, error.to_string())
            }
        }
    }
}

/// A token without its secret.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Account {
    /// The name of the token, by which lists of queries name its user.
    pub name: String,
    /// The role that the token gives.
    pub role: Role,
    /// The time when the token was made.
    pub created: SystemTime,
    /// The time from which the token is refused; `None` if it does not expire.
    pub expires: Option<SystemTime>,
}

impl Account {
    /// Returns whether the token has expired.
    pub fn is_expired(&self) -> bool {
        self.expires.is_some_and(|expires| expires <= SystemTime::now())
    }
}

impl TryFrom<&TokenEntry> for Account {
    type Error = UnknownRole;

    fn try_from(entry: &TokenEntry) -> Result<Self, UnknownRole> {
        // A time that `SystemTime` cannot hold is as good as never.
        let moment = |ms| UNIX_EPOCH.checked_add(Duration::from_millis(ms));
        Ok(Self {
            name: entry.name.clone(),
            role: entry.role.parse()?,
            created: moment(entry.created_ms).unwrap_or(UNIX_EPOCH),
            expires: entry.expires_ms.and_then(moment),
        })
    }
}

/// The tokens of a data directory or a cluster.
#[derive(Debug)]
pub struct Accounts {
    database: Database,
    /// The latest read of the tokens.
    latest: Mutex<Option<Reading>>,
    /// Held during a read; other tasks wait for its result.
    reading: tokio::sync::Mutex<()>,
}

impl Accounts {
    pub(crate) fn new(database: Database) -> Self {
        Self { database, latest: Mutex::default(), reading: tokio::sync::Mutex::default() }
    }

    /// Returns the time of the store, by which tokens expire on all nodes.
    fn now(&self) -> SystemTime {
        UNIX_EPOCH + Duration::from_millis(self.database.now().0)
    }

    /// Makes a token that is valid for `lifetime` or until it is revoked. Its secret is not stored.
    ///
    /// # Errors
    ///
    /// If the name is taken or not allowed, there are too many tokens, or the store does not respond.
    pub async fn create(
        &self,
        name: &str,
        role: Role,
        lifetime: Option<Duration>,
    ) -> Result<(Account, Token), AccountError> {
        let token = Token::random().map_err(|error| AccountError::Chance(Arc::new(error)))?;
        Ok((self.import(name, role, lifetime, &token).await?, token))
    }

    /// Registers a token that was generated elsewhere.
    ///
    /// # Errors
    ///
    /// As [`Self::create`]; [`AccountError::Exists`] also if the token was revoked, under whatever name.
    pub async fn import(
        &self,
        name: &str,
        role: Role,
        lifetime: Option<Duration>,
        token: &Token,
    ) -> Result<Account, AccountError> {
        self.store((name, None), role, lifetime, token).await
    }

    /// Registers one more token of a user.
    ///
    /// # Errors
    ///
    /// As [`Self::create`]; if there is no such user, the name is that of another one, the role is `admin`, or the
    /// token was revoked.
    pub async fn import_for(
        &self,
        (name, user): (&str, &str),
        role: Role,
        lifetime: Option<Duration>,
        token: &Token,
    ) -> Result<Account, QueryError> {
        let policy =
            Arc::clone(&policy::read_stored::<QueryError>(&self.database).await?.catalog.lifecycle.policy);
        let unknown =
            || QueryError::invalid(format!("unknown user `{user}`")).with_hint("CREATE USER makes one");
        let id = policy.id_of(user).ok_or_else(unknown)?;
        if role == Role::Admin {
            return Err(QueryError::invalid(
                "the token of a user is that of a reader or a writer: no grant limits an admin",
            ));
        }
        if name != user && policy.users.contains_key(name) {
            return Err(QueryError::invalid(format!("`{name}` is the name of another user")));
        }
        if self.is_revoked(token).await? {
            return Err(QueryError::invalid("the token was revoked, and cannot be registered again"));
        }
        let database = self.database.clone();
        off_reactor(move || {
            genomdb_loader::catalog::upgrade::expect_layout_16(&database, "tokens with --user")
        })
        .await?;
        Ok(self.store((name, Some((user, id))), role, lifetime, token).await?)
    }

    async fn store(
        &self,
        (name, user): (&str, Option<(&str, u64)>),
        role: Role,
        lifetime: Option<Duration>,
        token: &Token,
    ) -> Result<Account, AccountError> {
        check_name(name)?;
        let now = self.now();
        let expires = lifetime.and_then(|lifetime| now.checked_add(lifetime));
        if expires.is_some_and(|expires| expires <= now) {
            return Err(AccountError::Expired);
        }
        if self.entries().await?.len() >= TOKENS_MAX {
            return Err(AccountError::Full);
        }
        let entry = TokenEntry {
            name: name.to_owned(),
            role: role.name().to_owned(),
            hash: token.hash().0,
            created_ms: milliseconds::since_1970(now),
            expires_ms: expires.map(milliseconds::since_1970),
        };
        let key = TokenEntry::key(name).to_bytes();
        let absent = [key.clone(), Revocation::key(&entry.hash)].map(|key| Condition::Absent(key.into()));
        let mut transaction = Transaction { conditions: absent.into(), ..Transaction::default() };
        transaction.batch.put(key, entry.to_bytes_for(user));
        if self.database.transact(transaction).await? != Outcome::Committed {
            return Err(AccountError::Exists(name.to_owned()));
        }
        self.forget();
        tracing::info!(name, %role, "a token was created");
        Ok(Account { name: name.to_owned(), role, created: now, expires })
    }

    /// Returns all tokens, sorted by name.
    ///
    /// # Errors
    ///
    /// If the store does not respond.
    pub async fn list(&self) -> Result<Vec<Account>, AccountError> {
        Ok(self.list_with_users().await?.into_iter().map(|(account, _)| account).collect())
    }

    /// As [`Self::list`], each with the user for whom it was made. Any other token is that of the user of its name.
    ///
    /// # Errors
    ///
    /// If the store does not respond.
    pub async fn list_with_users(&self) -> Result<Vec<(Account, Option<String>)>, AccountError> {
        let entries = self.entries().await?.into_iter();
        let mut accounts = Vec::from_iter(entries.map(|own| (own.account, own.user.map(|(name, _)| name))));
        accounts.sort_by(|(a, _), (b, _)| a.name.cmp(&b.name));
        Ok(accounts)
    }

    /// Returns whether a token was revoked, so that it cannot be imported.
    ///
    /// # Errors
    ///
    /// If the store does not respond.
    pub async fn is_revoked(&self, token: &Token) -> Result<bool, AccountError> {
        Ok(self.database.get(Revocation::key(&token.hash().0)).await?.is_some())
    }

    /// Revokes a token for good, also under its other names; returns false if there is none of that name. New requests
    /// are refused here at once. Within [`REVOKED_WITHIN`] they are on all nodes, and its running ones end.
    ///
    /// # Errors
    ///
    /// If the store does not respond.
    pub async fn revoke(&self, name: &str) -> Result<bool, AccountError> {
        let key = TokenEntry::key(name).to_bytes();
        // The condition fails only if another request has revoked the token meanwhile.
        while let Some(value) = self.database.get(key.clone()).await? {
            let unchanged = Condition::Equals(key.clone().into(), value.clone());
            let mut transaction = Transaction { conditions: vec![unchanged], ..Transaction::default() };
            transaction.batch.for_deleting().delete(key.clone());
            // A damaged entry has no secret to remember.
            if let Ok(TokenEntry { hash, .. }) = TokenEntry::from_bytes(&value) {
                transaction.batch.put(Revocation::key(&hash), Revocation::value(self.database.now().0));
                for other in
                    self.entries().await?.iter().filter(|own| own.hash == hash && own.account.name != name)
                {
                    transaction.batch.delete(TokenEntry::key(&other.account.name).to_bytes());
                }
            }
            if self.database.transact(transaction).await? == Outcome::Committed {
                self.forget();
                tracing::info!(name, "a token was revoked");
                return Ok(true);
            }
        }
        self.forget();
        Ok(false)
    }

    /// Revokes all tokens of a user.
    pub(crate) async fn revoke_all_of(&self, user: &str) -> Result<(), AccountError> {
        for (account, owner) in self.list_with_users().await? {
            if owner.as_ref().unwrap_or(&account.name) == user {
                self.revoke(&account.name).await?;
            }
        }
        Ok(())
    }

    async fn entries(&self) -> Result<Vec<Stored>, AccountError> {
        let mut accounts = Vec::new();
        let mut next = Some(KeyRange::prefix(tokens_prefix()));
        while let Some(range) = next {
            let page = self.database.scan(range, ScanLimit::default()).await?;
            for (_, value) in page.entries {
                match entry(&value) {
                    Ok(entry) => accounts.push(entry),
                    // A damaged token gives no access; the other tokens still do.
                    Err(error) => tracing::error!(%error, "a token cannot be read"),
                }
            }
            next = page.next;
        }
        Ok(accounts)
    }
}

/// A stored token.
#[derive(Debug)]
struct Stored {
    account: Account,
    hash: [u8; 32],
    /// The name and the id of the user for whom it was made.
    user: Option<(String, u64)>,
}

fn entry(value: &[u8]) -> Result<Stored, Box<dyn std::error::Error + Send + Sync>> {
    let (entry, user) = TokenEntry::with_user(value)?;
    Ok(Stored { account: Account::try_from(&entry)?, hash: entry.hash, user })
}

/// A secret that is given as a name by mistake must not get into a log.
fn is_reserved(name: &str) -> bool {
    *name == *Principal::local().name || name.starts_with("gdb_")
}

pub(crate) fn check_name(name: &str) -> Result<(), AccountError> {
    let is_plain = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-@".contains(&byte));
    match is_plain && !is_reserved(name) && (1..=NAME_BYTES_MAX).contains(&name.len()) {
        true => Ok(()),
        false => Err(AccountError::Name),
    }
}

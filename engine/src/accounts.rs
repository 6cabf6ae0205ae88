//! The access tokens of users: made, listed, revoked and recognised, the same on every node of a cluster. The modules
//! below decide what the user of a token may do, and record what it did.

pub(crate) mod audit;
mod authorize;
pub(crate) mod policy;
pub(crate) mod quota;
pub(crate) mod rights;
pub(crate) mod snapshot;

use std::{
    sync::Arc,
    time::{Duration, Instant, SystemTime, UNIX_EPOCH},
};

use genomdb_layout::{catalog::TokenEntry, key::tokens_prefix};
use genomdb_storage::{Condition, KeyRange, Outcome, ScanLimit, Storage, StorageError, Transaction};
use parking_lot::Mutex;

use crate::{
    Principal, Role, UnknownRole, milliseconds,
    token::{NoChance, Token},
};

/// The most tokens that may exist; a node compares a shown token with all of them.
const TOKENS_MAX: usize = 1000;
/// The longest name of a token, in bytes.
const NAME_BYTES_MAX: usize = 64;
/// The longest time for which a node accepts a token that another node revoked.
pub const REVOKED_WITHIN: Duration = Duration::from_secs(2);
/// The longest time that one read of the tokens may take.
const READ_TIMEOUT: Duration = Duration::from_secs(3);
/// The shortest time between two reads of the token list for unknown tokens.
const READ_PAUSE: Duration = Duration::from_millis(50);

/// An error of making, reading or revoking tokens.
#[derive(Clone, Debug, thiserror::Error)]
pub enum AccountError {
    /// The text is not allowed as the name of a token.
    #[error(
        "invalid token name: use 1 to 64 letters, digits and `.`, `_`, `-`, `@`; `local` and names that \
         begin with `gdb_` are reserved"
    )]
    Name,
    /// A token of that name exists.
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
    Chance(Arc<NoChance>),
    /// The store does not answer.
    #[error("tokens cannot be read or written")]
    Storage(#[source] Arc<StorageError>),
    /// The store does not answer in time.
    #[error("tokens cannot be read in time")]
    Late,
}

impl From<StorageError> for AccountError {
    fn from(error: StorageError) -> Self {
        Self::Storage(Arc::new(error))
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

/// The tokens of a data folder or a cluster.
#[derive(Debug)]
pub struct Accounts {
    storage: Storage,
    /// The latest read of the tokens.
    latest: Mutex<Option<Reading>>,
    /// Held during a read; other tasks wait for its result.
    reading: tokio::sync::Mutex<()>,
}

/// The result of reading all tokens.
#[derive(Clone, Debug)]
struct Reading {
    /// The start of the read; all tokens written before it are included.
    began: Instant,
    tokens: Result<Arc<[Known]>, AccountError>,
}

/// A stored token, with which shown tokens are compared.
#[derive(Debug)]
struct Known {
    hash: [u8; 32],
    principal: Principal,
    expires: Option<SystemTime>,
}

impl Accounts {
    pub(crate) fn new(storage: Storage) -> Self {
        Self { storage, latest: Mutex::default(), reading: tokio::sync::Mutex::default() }
    }

    /// Returns the time of the store, by which tokens expire on all nodes.
    fn now(&self) -> SystemTime {
        UNIX_EPOCH + Duration::from_millis(self.storage.now().0)
    }

    /// Makes a token that is valid for `lifetime` or until it is revoked. Its secret is not stored.
    ///
    /// # Errors
    ///
    /// If the name is taken or not allowed, there are too many tokens, or the store does not answer.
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
    /// As [`Self::create`].
    pub async fn import(
        &self,
        name: &str,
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
        let absent = Condition::Absent(key.clone().into());
        let mut transaction = Transaction { conditions: vec![absent], ..Transaction::default() };
        transaction.batch.put(key, entry.to_bytes());
        if self.storage.transact(transaction).await? != Outcome::Committed {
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
    /// If the store does not answer.
    pub async fn list(&self) -> Result<Vec<Account>, AccountError> {
        let mut accounts: Vec<Account> =
            self.entries().await?.into_iter().map(|(account, _)| account).collect();
        accounts.sort_by(|a, b| a.name.cmp(&b.name));
        Ok(accounts)
    }

    /// Revokes a token; returns false if there is none of that name. Its running requests go on. New ones are
    /// refused here at once, and on other nodes after [`REVOKED_WITHIN`].
    ///
    /// # Errors
    ///
    /// If the store does not answer.
    pub async fn revoke(&self, name: &str) -> Result<bool, AccountError> {
        let key = TokenEntry::key(name).to_bytes();
        let present = Condition::Present(key.clone().into());
        let mut transaction = Transaction { conditions: vec![present], ..Transaction::default() };
        transaction.batch.delete(key);
        let was_there = self.storage.transact(transaction).await? == Outcome::Committed;
        self.forget();
        if was_there {
            tracing::info!(name, "a token was revoked");
        }
        Ok(was_there)
    }

    /// Returns the user of a token; `None` if the token is unknown, revoked or expired.
    ///
    /// Every node accepts a new token at once. If another node revokes a token, this one accepts it for up to
    /// [`REVOKED_WITHIN`] more.
    ///
    /// # Errors
    ///
    /// If the store does not answer.
    pub async fn authenticate(&self, token: &Token) -> Result<Option<Principal>, AccountError> {
        let hash = token.hash();
        let asked = Instant::now();
        let find = |tokens: &[Known]| {
            let now = self.now();
            // All tokens are compared, so that the time taken does not reveal which one matches.
            let known = tokens.iter().filter(|known| hash.is(&known.hash)).fold(None, |_, known| Some(known));
            known
                .filter(|known| known.expires.is_none_or(|expires| now < expires))
                .map(|known| known.principal.clone())
        };
        let (began, tokens) = self.read_within(asked, REVOKED_WITHIN).await?;
        let found = find(&tokens);
        if found.is_some() || asked <= began {
            return Ok(found);
        }
        // The token may have been made after that read.
        let (_, tokens) = self.read_within(asked, Duration::ZERO).await?;
        Ok(find(&tokens))
    }

    /// Returns all tokens, from a read that began at most `age` before `asked`, and the start of that read.
    async fn read_within(
        &self,
        asked: Instant,
        age: Duration,
    ) -> Result<(Instant, Arc<[Known]>), AccountError> {
        let latest = || {
            let latest = self.latest.lock().clone()?;
            (latest.began + age >= asked).then(|| latest.tokens.map(|tokens| (latest.began, tokens)))
        };
        // A failed read is reused only by callers that waited for it.
        if let Some(Ok(fresh)) = latest() {
            return Ok(fresh);
        }
        let _reading = self.reading.lock().await;
        let last = self.latest.lock().as_ref().map(|reading| reading.began);
        if let Some(fresh) = latest()
            && (fresh.is_ok() || last.is_some_and(|began| began >= asked))
        {
            return fresh;
        }
        if let Some(last) = last {
            tokio::time::sleep_until((last + READ_PAUSE).into()).await;
        }
        let began = Instant::now();
        let entries = tokio::time::timeout(READ_TIMEOUT, self.entries()).await;
        let entries = entries.unwrap_or(Err(AccountError::Late));
        let tokens = entries.map(|entries| {
            let known = entries.into_iter().map(|(account, hash)| Known {
                hash,
                principal: Principal { name: account.name.into(), role: account.role },
                expires: account.expires,
            });
            known.collect::<Arc<[Known]>>()
        });
        // A new token must not meet a policy from before its user was restricted.
        policy::forget(&self.storage);
        *self.latest.lock() = Some(Reading { began, tokens: tokens.clone() });
        tokens.map(|tokens| (began, tokens))
    }

    /// Discards the latest read, so that later requests read the tokens anew.
    fn forget(&self) {
        *self.latest.lock() = None;
    }

    async fn entries(&self) -> Result<Vec<(Account, [u8; 32])>, AccountError> {
        let mut accounts = Vec::new();
        let mut next = Some(KeyRange::prefix(tokens_prefix()));
        while let Some(range) = next {
            let page = self.storage.scan(range, ScanLimit::default()).await?;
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

fn entry(value: &[u8]) -> Result<(Account, [u8; 32]), Box<dyn std::error::Error + Send + Sync>> {
    let entry = TokenEntry::from_bytes(value)?;
    Ok((Account::try_from(&entry)?, entry.hash))
}

pub(crate) fn check_name(name: &str) -> Result<(), AccountError> {
    let is_plain = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-@".contains(&byte));
    // A secret that is given as a name by mistake must not get into a log.
    let is_free = *name != *Principal::local().name && !name.starts_with("gdb_");
    match is_plain && is_free && (1..=NAME_BYTES_MAX).contains(&name.len()) {
        true => Ok(()),
        false => Err(AccountError::Name),
    }
}

//! Finds the user of a token, from a read of all tokens that is at most [`FRESH_FOR`] old.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use genomdb_layout::access::Policy;
use genomdb_storage::StorageError;
use xxhash_rust::xxh3::xxh3_64;

use super::{AccountError, Accounts, FRESH_FOR, Stored, login, policy};
use crate::{
    Identity, Principal, QueryError, QueryErrorKind, Role, Token,
    identity::{Credential, token::TokenHash},
};

/// The longest time that one read of the tokens may take.
const READ_TIMEOUT: Duration = Duration::from_secs(3);
/// The shortest time between two reads of the token list for unknown tokens.
const READ_PAUSE: Duration = Duration::from_millis(50);

/// The result of reading all tokens.
#[derive(Clone, Debug)]
pub(super) struct Reading {
    /// The start of the read; all tokens written before it are included.
    began: Instant,
    tokens: Result<Arc<[Stored]>, AccountError>,
}

impl Accounts {
    /// Returns the user of a token; `None` if the token is unknown, revoked or expired.
    ///
    /// Every node accepts a new token at once. If another node revokes a token, this one accepts it for up to
    /// [`REVOKED_WITHIN`](super::REVOKED_WITHIN) more.
    ///
    /// # Errors
    ///
    /// If the store does not respond.
    pub async fn authenticate(&self, token: &Token) -> Result<Option<Principal>, AccountError> {
        Ok(self.identify(token).await?.map(|identity| Principal::clone(&identity)))
    }

    /// As [`Self::authenticate`], with what it takes to notice a later revocation.
    ///
    /// # Errors
    ///
    /// If the store does not respond.
    pub async fn identify(&self, token: &Token) -> Result<Option<Identity>, AccountError> {
        let (hash, requested) = (token.hash(), Instant::now());
        let (began, tokens) = self.read_within(requested, FRESH_FOR).await?;
        let found = self.find(&tokens, hash).await?;
        if found.is_some() || requested <= began {
            return Ok(found);
        }
        // The token may have been made after that read.
        self.find(&self.read_within(requested, Duration::ZERO).await?.1, hash).await
    }

    /// Whether the credential of a sender still stands for the same user and role.
    pub(crate) async fn holds(&self, sender: &Identity) -> Result<bool, AccountError> {
        Ok(match &sender.credential {
            Credential::Given => true,
            Credential::Token { hash, .. } => {
                let (_, tokens) = self.read_within(Instant::now(), FRESH_FOR).await?;
                self.find(&tokens, *hash).await?.is_some_and(|now| now.is(sender))
            }
            Credential::Login { subject, .. } => login::holds(&*self.policy().await?, sender, subject),
        })
    }

    async fn find(&self, tokens: &[Stored], hash: TokenHash) -> Result<Option<Identity>, AccountError> {
        // All tokens are compared, so that the time taken does not reveal which one matches.
        let known = tokens.iter().filter(|known| hash.is(&known.hash)).fold(None, |_, known| Some(known));
        let known = known.filter(|known| known.account.expires.is_none_or(|expires| self.now() < expires));
        let Some(Stored { account, user, .. }) = known else { return Ok(None) };
        let name = user.as_ref().map_or(&account.name, |(name, _)| name);
        // An admin must get in while the catalog has no leader.
        let id = if account.role == Role::Admin { None } else { self.policy().await?.id_of(name) };
        if user.as_ref().is_some_and(|(_, then)| id != Some(*then)) {
            return Ok(None);
        }
        let principal = Principal { name: name.as_str().into(), role: account.role };
        let credential = Credential::Token { name: account.name.as_str().into(), hash };
        Ok(Some(Identity::new(principal, id.unwrap_or_else(|| xxh3_64(&hash.0)), credential)))
    }

    async fn policy(&self) -> Result<Arc<Policy>, AccountError> {
        let read = tokio::time::timeout(READ_TIMEOUT, policy::recent::<QueryError>(&self.database)).await;
        read.map_err(|_| AccountError::Late)?.map_err(|error| match error.kind() {
            QueryErrorKind::Storage(error) => error.clone().into(),
            _ => StorageError::Refused { reason: error.to_string().into() }.into(),
        })
    }

    /// Returns all tokens, from a read that began at most `age` before `requested`, and the start of that read.
    async fn read_within(
        &self,
        requested: Instant,
        age: Duration,
    ) -> Result<(Instant, Arc<[Stored]>), AccountError> {
        let latest = || {
            let latest = self.latest.lock().clone()?;
            (latest.began + age >= requested).then(|| latest.tokens.map(|tokens| (latest.began, tokens)))
        };
        // A failed read is reused only by callers that waited for it.
        if let Some(Ok(fresh)) = latest() {
            return Ok(fresh);
        }
        let _reading = self.reading.lock().await;
        let last = self.latest.lock().as_ref().map(|reading| reading.began);
        if let Some(fresh) = latest()
            && (fresh.is_ok() || last.is_some_and(|began| began >= requested))
        {
            return fresh;
        }
        if let Some(last) = last {
            tokio::time::sleep_until((last + READ_PAUSE).into()).await;
        }
        let began = Instant::now();
        let entries = tokio::time::timeout(READ_TIMEOUT, self.entries()).await;
        let tokens = entries.unwrap_or(Err(AccountError::Late)).map(Arc::from);
        // A new token must not meet a policy from before its user was restricted.
        self.database.forget_policy();
        *self.latest.lock() = Some(Reading { began, tokens: tokens.clone() });
        tokens.map(|tokens| (began, tokens))
    }

    /// Discards the latest read, so that later requests read the tokens anew.
    pub(super) fn forget(&self) {
        *self.latest.lock() = None;
    }
}

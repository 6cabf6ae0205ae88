//! Users, their tokens and their shares of resources. An identity is the sender of a request: a user,
//! the credential that proves it, and the address from which it came.

pub(crate) mod principal;
pub(crate) mod shares;
pub(crate) mod token;

use std::{
    hash::{Hash, Hasher},
    net::IpAddr,
    sync::Arc,
    time::SystemTime,
};

use genomdb_layout::access::{AuditEntry, AuditRecord};
use xxhash_rust::xxh3::xxh3_64;

use self::token::TokenHash;
use crate::Principal;

/// A user with its credential. A later user of the same name is another one.
#[derive(Clone, Debug, derive_more::Deref)]
pub struct Identity {
    #[deref]
    principal: Principal,
    id: u64,
    pub(crate) credential: Credential,
    address: Option<IpAddr>,
}

#[derive(Clone, Debug)]
pub(crate) enum Credential {
    /// The embedding program has named the user.
    Given,
    Token {
        name: Arc<str>,
        hash: TokenHash,
    },
    Login {
        subject: Arc<str>,
        expires: SystemTime,
    },
}

impl From<Principal> for Identity {
    fn from(principal: Principal) -> Self {
        let id = xxh3_64(principal.name.as_bytes());
        Self::new(principal, id, Credential::Given)
    }
}

/// Requests that may share a session have the same hash: those of one token, or of one person's logins.
impl Hash for Identity {
    fn hash<H: Hasher>(&self, state: &mut H) {
        let token = if let Credential::Token { hash, .. } = &self.credential { Some(hash.0) } else { None };
        (self.id, self.role as u8, token).hash(state);
    }
}

impl Identity {
    pub(crate) const fn new(principal: Principal, id: u64, credential: Credential) -> Self {
        Self { principal, id, credential, address: None }
    }

    /// Sets the address of the client.
    #[must_use]
    pub fn at(self, address: Option<IpAddr>) -> Self {
        Self { address, ..self }
    }

    /// Returns the number that tells the user from all others. A token without a user has its own.
    pub const fn id(&self) -> u64 {
        self.id
    }

    /// Whether another request is of the same user, with the same role.
    pub fn is(&self, other: &Self) -> bool {
        self.id == other.id && self.principal == other.principal
    }

    /// Whether the token of a login has expired. The queries that it began may end; streams without an end may not go on.
    pub fn has_expired(&self) -> bool {
        matches!(self.credential, Credential::Login { expires, .. } if expires <= SystemTime::now())
    }

    /// Returns an entry of the audit log as one of this sender.
    pub fn record(&self, entry: AuditEntry) -> AuditRecord {
        let mut record = AuditRecord::from(AuditEntry { user: self.name.to_string(), ..entry });
        record.address = self.address.map(|address| address.to_canonical().to_string()).unwrap_or_default();
        record.token = match &self.credential {
            Credential::Given => String::new(),
            Credential::Token { name, .. } => name.to_string(),
            Credential::Login { subject, .. } => format!("login {subject}"),
        };
        record
    }
}

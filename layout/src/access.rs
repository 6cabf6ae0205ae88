//! Access control: the [`Policy`] of a catalog, the use of its quotas, and the audit log.

mod audit;
mod baseline;
mod codec;
mod identity;
mod quota;
mod revocation;

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
};

pub use audit::{AuditEntry, AuditRecord, AuditWriter, SampleSet};
pub use baseline::ViewBaseline;
pub use identity::{Group, Identities, Login, Profile};
pub use quota::{Counter, QuotaUse, Quotas, Rate};
pub use revocation::Revocation;

use crate::catalog::Catalog;

/// The retention of the audit log in a new database: 90 days.
const AUDIT_RETENTION_MS: u64 = 90 * 24 * 60 * 60 * 1000;

/// The users of a database, their grants and their quotas.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Policy {
    /// The tenants.
    pub tenants: BTreeSet<String>,
    /// The names of the tokens that have only the rights of their grants, each with its tenant.
    pub users: BTreeMap<String, Option<String>>,
    /// The names of dropped users. They have no rights, so that a token which a node still accepts does not get all.
    pub dropped_users: BTreeSet<String>,
    /// The grants, in the order of their creation.
    pub grants: Vec<Grant>,
    /// The quotas of those who have any.
    pub quotas: BTreeMap<Grantee, Quotas>,
    /// The default lifetimes of clients' values in ms, by the prefix of their keys; 0 is for ever.
    pub key_ttls: BTreeMap<String, u64>,
    /// The time for which entries of the audit log are retained; with 0, none are written.
    pub audit_retention_ms: u64,
    /// The ids, groups and logins of the users.
    pub identities: Identities,
    /// Whether a token without a user has no rights, and every server must be started for production.
    pub is_production: bool,
}

/// The user, tenant or group to which a grant or a quota applies.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Grantee {
    /// All users.
    Public,
    /// The users of a tenant.
    Tenant(String),
    /// One user.
    User(String),
}

/// The object of a grant.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Securable {
    /// A dataset with all that it has, or will have.
    Dataset(String),
    /// A table or view, by dataset and name.
    Table(String, String),
    /// The keys of clients that begin with a prefix.
    Keys(String),
}

/// The right to read an object, and perhaps to change it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Grant {
    /// The grantee.
    pub to: Grantee,
    /// The object.
    pub on: Securable,
    /// Whether the grantee may change the object.
    pub may_write: bool,
    /// The first catalog version that the grant shows. Before it, the name may have been that of another object.
    pub since: u64,
}

impl Default for Policy {
    fn default() -> Self {
        let (tenants, users, dropped_users, grants, quotas, key_ttls) = Default::default();
        Self {
            tenants,
            users,
            dropped_users,
            grants,
            quotas,
            key_ttls,
            audit_retention_ms: AUDIT_RETENTION_MS,
            identities: Identities::default(),
            is_production: false,
        }
    }
}

impl Policy {
    /// Whether the token of this name has only the rights of its grants.
    pub fn restricts(&self, user: &str) -> bool {
        self.is_production || self.has_or_had(user)
    }

    /// Whether a name is that of a user, or of a dropped one.
    pub fn has_or_had(&self, user: &str) -> bool {
        // `CREATE USER Eve` creates `eve`, and must not leave the token `Eve` with all rights.
        [user, &user.to_lowercase()]
            .into_iter()
            .any(|name| self.users.contains_key(name) || self.dropped_users.contains(name))
    }

    /// Returns the grantees whose grants and quotas apply to the token of this name.
    pub fn grantees_of(&self, user: &str) -> Vec<Grantee> {
        let mut all = vec![Grantee::User(user.to_owned())];
        if let Some(tenant) = self.users.get(user) {
            all.extend(tenant.clone().map(Grantee::Tenant));
            all.extend(self.identities.groups_of(user).map(|(name, _)| Grantee::group(name)));
            all.push(Grantee::Public);
        }
        all
    }

    /// Whether a grantee's own grants let it change a table.
    pub fn may_write(&self, grantee: &Grantee, dataset: &str, table: &str) -> bool {
        self.grants
            .iter()
            .any(|grant| grant.may_write && grant.is_held_by(grantee) && grant.on.covers(dataset, table))
    }

    /// Whether only layout 16 and later ones can hold this policy.
    pub fn needs_identities(&self) -> bool {
        self.is_production
            || self.identities != Identities::default()
            || self.quotas.values().any(|quotas| quotas.cpu_time.is_some())
    }

    /// Returns the default lifetime of the value of a key, by the longest prefix that has one.
    pub fn ttl_ms(&self, key: &[u8]) -> Option<u64> {
        let longest = self.key_ttls.iter().rfind(|(prefix, _)| key.starts_with(prefix.as_bytes()));
        longest.map(|(_, ttl_ms)| *ttl_ms).filter(|ttl_ms| *ttl_ms > 0)
    }
}

impl Securable {
    /// Whether a table or view is, or belongs to, this object.
    pub fn covers(&self, dataset: &str, name: &str) -> bool {
        match self {
            Self::Dataset(own) => own == dataset,
            Self::Table(own, table) => own == dataset && table == name,
            Self::Keys(_) => false,
        }
    }

    /// Whether a catalog has this object. An attached dataset may have any, now or later.
    pub fn exists_in(&self, catalog: &Catalog) -> bool {
        match self {
            Self::Dataset(name) => catalog.datasets.contains(name),
            Self::Table(dataset, name) => {
                catalog.has_name(dataset, name) || catalog.attachment(dataset).is_some()
            }
            Self::Keys(_) => true,
        }
    }
}

impl Catalog {
    /// Returns the bytes of the tables that a grantee's own grants let it change.
    pub fn bytes_stored_by(&self, grantee: &Grantee) -> u64 {
        let grants = self.lifecycle.policy.grants.iter();
        let own: Vec<_> = grants.filter(|grant| grant.may_write && grant.is_held_by(grantee)).collect();
        let tables = self.tables.iter();
        let tables =
            tables.filter(|table| own.iter().any(|grant| grant.on.covers(&table.dataset, &table.name)));
        tables.flat_map(|table| &table.sources).map(|source| source.bytes).sum()
    }
}

impl fmt::Display for Grantee {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Public => f.write_str("public"),
            Self::Tenant(_) if let Some(group) = self.as_group() => write!(f, "group {group}"),
            Self::Tenant(name) => write!(f, "tenant {name}"),
            Self::User(name) => write!(f, "user {name}"),
        }
    }
}

//! The parts of statements about users, tenants, grants and quotas. Names without quotes are in lower case.

use super::{Name, Text};

/// The parts of a `GRANT` or `REVOKE`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Grant {
    /// The right.
    pub privilege: Privilege,
    /// Its object.
    pub on: Securable,
    /// The users and tenants who gain or lose it.
    pub grantees: Vec<Grantee>,
}

/// The end of a grant.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Expiry {
    /// `UNTIL '2027-06-30'`
    Until(Text),
    /// `FOR '30d'`
    For(Text),
}

/// A right.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Privilege {
    /// `SELECT`
    Select,
    /// `WRITE`
    Write,
    /// `ALL`
    All,
}

/// The object of a right.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Securable {
    /// `DATASET lab`
    Dataset(Text),
    /// `TABLE reads`, `VIEW consented`, or only the name.
    Table(Name),
    /// `KEYS 'lab/'`
    Keys(Text),
}

/// The grantee of a right.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Grantee {
    /// `USER alice`, or only the name.
    User(Text),
    /// `TENANT lab`
    Tenant(Text),
    /// `PUBLIC`
    Public,
}

/// The object of `ALTER … SET`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Subject {
    /// `USER alice`
    User(Text),
    /// `TENANT lab`
    Tenant(Text),
    /// `KEYS 'session/'`
    Keys(Text),
    /// `DATABASE`
    Database,
}

/// `name = value`
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Property {
    /// The name.
    pub name: Text,
    /// The value; `None` for NULL.
    pub value: Option<Text>,
}

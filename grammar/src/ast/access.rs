//! Statements about users, tenants, grants and quotas. Names without quotes are in lower case.

use super::{Name, Text};

/// A statement that changes who may do what.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AccessControl {
    /// `CREATE USER alice IN TENANT lab`
    CreateUser {
        /// The name of the user's token.
        name: Text,
        /// The tenant of the user.
        tenant: Option<Text>,
        /// `IF NOT EXISTS`
        if_not_exists: bool,
    },
    /// `CREATE TENANT lab`; with `IF NOT EXISTS`.
    CreateTenant(Text, bool),
    /// `DROP USER alice`; with `IF EXISTS`.
    DropUser(Text, bool),
    /// `DROP TENANT lab`; with `IF EXISTS`.
    DropTenant(Text, bool),
    /// `GRANT SELECT ON reads TO alice`
    Grant(Grant),
    /// `REVOKE SELECT ON reads FROM alice`
    Revoke(Grant),
    /// `ALTER TENANT lab SET bytes_stored = '1TB'`
    Alter(Subject, Vec<Property>),
}

/// The parts of a `GRANT` or `REVOKE`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Grant {
    /// The right.
    pub privilege: Privilege,
    /// Its object.
    pub on: Securable,
    /// Those who gain or lose it; at least one.
    pub grantees: Vec<Grantee>,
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

/// The holder of a right.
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

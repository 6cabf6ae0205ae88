//! Users and their roles.

use std::sync::Arc;

/// The rights of a user.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, derive_more::Display)]
#[display("{}", self.name())]
pub enum Role {
    /// May run queries.
    Reader,
    /// May also load, create and drop.
    Writer,
    /// May also stop the queries of others, and work on the cluster.
    Admin,
}

impl Role {
    /// Returns the name of the role in commands and responses.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Reader => "reader",
            Self::Writer => "writer",
            Self::Admin => "admin",
        }
    }

    /// Returns the name of the role with an article, for sentences.
    pub const fn with_article(self) -> &'static str {
        match self {
            Self::Reader => "a reader",
            Self::Writer => "a writer",
            Self::Admin => "an admin",
        }
    }
}

impl std::str::FromStr for Role {
    type Err = UnknownRole;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let all = [Self::Reader, Self::Writer, Self::Admin];
        all.into_iter().find(|role| role.name() == text).ok_or_else(|| UnknownRole(text.to_owned()))
    }
}

/// The error of a name that no role has.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("unknown role `{0}`; the roles are reader, writer and admin")]
pub struct UnknownRole(String);

/// The user who sends statements.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Principal {
    /// The name of the user in lists and logs.
    pub name: Arc<str>,
    /// The role of the user.
    pub role: Role,
}

impl Principal {
    /// Returns the user of a local data directory, or of a server without authentication.
    pub fn local() -> Self {
        Self { name: Arc::from("local"), role: Role::Admin }
    }

    /// Returns the refusal of what needs a higher role; `what` is its subject.
    pub(crate) fn require(&self, needed: Role, what: &str) -> Result<(), String> {
        let Self { name, role } = self;
        if *role >= needed {
            return Ok(());
        }
        Err(format!("{name} is {}; {what} needs {}", role.with_article(), needed.with_article()))
    }
}

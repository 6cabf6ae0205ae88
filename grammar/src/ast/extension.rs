//! Statements for which the released enums have no variant. The tree keeps the text of one as a reserved property of
//! `ALTER DATABASE`.

use super::{AccessControl, Grant, Maintain, MaintainKind, Property, Statement, Subject, Text};

/// A statement about groups, grants that expire, erasure, keys or attached datasets.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Extension {
    /// `ERASE SAMPLE 'a', 'b'`; with `DRY RUN`.
    Erase(Vec<Text>, bool),
    /// `CREATE GROUP oncology`; with `IF NOT EXISTS`.
    CreateGroup(Text, bool),
    /// `DROP GROUP oncology`; with `IF EXISTS`.
    DropGroup(Text, bool),
    /// `ALTER GROUP oncology ADD USER alice, bob`
    AddMembers(Text, Vec<Text>),
    /// `ALTER GROUP oncology DROP USER alice, bob`
    DropMembers(Text, Vec<Text>),
    /// `ALTER GROUP oncology SET claim = 'onc'`
    AlterGroup(Text, Vec<Property>),
    /// `GRANT SELECT ON calls TO alice, GROUP oncology FOR '30d'`: the grant, which may have no grantee, and the groups.
    Grant(Grant, Vec<Text>, Option<Expiry>),
    /// `REVOKE SELECT ON calls FROM GROUP oncology`
    Revoke(Grant, Vec<Text>),
    /// `SHOW GROUPS`
    ShowGroups,
    /// `SHOW ENCRYPTION KEYS`
    ShowKeys,
    /// `ATTACH 'location' AS name`; with `IF NOT EXISTS`.
    Attach(Text, Text, bool),
    /// `DETACH name`; with `IF EXISTS`.
    Detach(Text, bool),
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

impl Extension {
    /// The names of real properties are in lower case.
    pub(crate) const PROPERTY: &str = "EXTENSION";
}

impl AccessControl {
    /// Returns the tree that stands for the text of an [`Extension`].
    pub(crate) fn of_extension(text: Text) -> Self {
        let name = Text { value: Extension::PROPERTY.to_owned(), at: text.at };
        Self::Alter(Subject::Database, vec![Property { name, value: Some(text) }])
    }

    pub(crate) fn text_of_extension(&self) -> Option<&Text> {
        let Self::Alter(Subject::Database, properties) = self else { return None };
        let [Property { name, value }] = properties.as_slice() else { return None };
        value.as_ref().filter(|_| name.value == Extension::PROPERTY)
    }

    /// Returns the statement that this one stands for, if it is an [`Extension`].
    pub fn extension(&self) -> Option<Extension> {
        crate::build::extension(self.text_of_extension()?)
    }
}

impl Statement {
    /// Returns the statement that this one stands for, if it is an [`Extension`].
    pub fn extension(&self) -> Option<Extension> {
        let Self::Maintain(Maintain { kind: MaintainKind::Access(access), .. }) = self else { return None };
        access.extension()
    }
}

//! Statements for which the released enums have no variant. A transaction's control is a `SET` of a reserved name, and any
//! other has its text in a reserved property of `ALTER DATABASE`. Real settings and properties are in lower case.

use super::{AccessControl, Extension, Maintain, MaintainKind, Statement};
use crate::{
    ast::{OptionValue, OptionValueKind, Property, SetVariable, Setting, Subject, Text, TransactionControl},
    span::At,
    statement::{self, Access, StatementKind},
};

const SETTING: &str = "TRANSACTION";
pub(super) const PROPERTY: &str = "EXTENSION";

impl TransactionControl {
    /// Returns the statement with a span.
    pub fn statement(self, at: At) -> Statement {
        let value = OptionValue { kind: OptionValueKind::String(self.keyword().to_owned()), at };
        Statement::Set(SetVariable {
            setting: Setting { name: SETTING.to_owned(), at },
            values: vec![value],
            at,
        })
    }

    pub(super) fn of(set: &SetVariable) -> Option<Self> {
        let keyword = set.values.first().filter(|_| set.setting.name == SETTING)?.as_text()?;
        [Self::Begin, Self::Commit, Self::Rollback].into_iter().find(|own| own.keyword() == keyword)
    }
}

impl Statement {
    /// Returns the effect of the statement on a transaction, if it begins or ends one.
    pub fn transaction_control(&self) -> Option<TransactionControl> {
        if let Self::Set(set) = self { TransactionControl::of(set) } else { None }
    }
}

impl AccessControl {
    /// Returns the tree that has the text of a statement.
    pub(super) fn with_text(text: Text) -> Self {
        let name = Text { value: PROPERTY.to_owned(), at: text.at };
        Self::Alter(Subject::Database, vec![Property { name, value: Some(text) }])
    }

    pub(super) fn text_of_extension(&self) -> Option<&Text> {
        let Self::Alter(Subject::Database, properties) = self else { return None };
        let [Property { name, value }] = properties.as_slice() else { return None };
        value.as_ref().filter(|_| name.value == PROPERTY)
    }

    /// Returns the statement that this one stands for, if it is an [`Extension`].
    pub fn extension(&self) -> Option<Extension> {
        let Text { value, at } = self.text_of_extension()?;
        // The spans are those of the script.
        let script = " ".repeat(at.0.range().start) + value;
        let limits = crate::Limits { text_bytes_max: usize::MAX, ..Default::default() };
        Some(match statement::parse(&script, &limits).ok()?.kind {
            StatementKind::Erase { samples, is_dry_run } => Extension::Erase(samples, is_dry_run),
            StatementKind::ShowGroups => Extension::ShowGroups,
            StatementKind::ShowEncryptionKeys => Extension::ShowKeys,
            StatementKind::Attach { location, name, if_not_exists } => {
                Extension::Attach(location, name, if_not_exists)
            }
            StatementKind::Detach { name, if_exists } => Extension::Detach(name, if_exists),
            StatementKind::Access(access) => match access {
                Access::CreateGroup { name, if_not_exists } => Extension::CreateGroup(name, if_not_exists),
                Access::DropGroup { name, if_exists } => Extension::DropGroup(name, if_exists),
                Access::AddMembers { group, users } => Extension::AddMembers(group, users),
                Access::DropMembers { group, users } => Extension::DropMembers(group, users),
                Access::AlterGroup { group, properties } => Extension::AlterGroup(group, properties),
                Access::Grant { grant, groups, expiry } if !groups.is_empty() || expiry.is_some() => {
                    Extension::Grant(grant, groups, expiry)
                }
                Access::Revoke { grant, groups } if !groups.is_empty() => Extension::Revoke(grant, groups),
                _ => return None,
            },
            _ => return None,
        })
    }
}

impl Statement {
    /// Returns the statement that this one stands for, if it is an [`Extension`].
    pub fn extension(&self) -> Option<Extension> {
        let Self::Maintain(Maintain { kind: MaintainKind::Access(access), .. }) = self else { return None };
        access.extension()
    }
}

//! `BEGIN`, `COMMIT` and `ROLLBACK`. [`Statement`] can get no further variant, so each is a `SET` of a reserved name.

use super::{OptionValue, OptionValueKind, SetVariable, Setting, Statement};
use crate::span::At;

/// The names of real settings are in lower case.
const SETTING: &str = "TRANSACTION";

/// A statement that begins or ends a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum TransactionControl {
    /// `BEGIN`, `START TRANSACTION`
    Begin,
    /// `COMMIT`, `END`
    Commit,
    /// `ROLLBACK`
    Rollback,
}

impl TransactionControl {
    /// Returns the statement's keyword.
    pub const fn keyword(self) -> &'static str {
        match self {
            Self::Begin => "BEGIN",
            Self::Commit => "COMMIT",
            Self::Rollback => "ROLLBACK",
        }
    }

    /// Returns the statement with a span.
    pub fn statement(self, at: At) -> Statement {
        let value = OptionValue { kind: OptionValueKind::String(self.keyword().to_owned()), at };
        Statement::Set(SetVariable {
            setting: Setting { name: SETTING.to_owned(), at },
            values: vec![value],
            at,
        })
    }

    pub(crate) fn of(set: &SetVariable) -> Option<Self> {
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

//! The text of the statements that change a plain table.

use std::fmt::{self, Display, Formatter};

use super::list;
use crate::ast::{Change, ChangeKind};

impl Display for Change {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let verb = match self.kind {
            ChangeKind::Update(_) => "UPDATE",
            ChangeKind::Delete => "DELETE FROM",
            _ => "ALTER TABLE",
        };
        write!(f, "{verb} {}", self.table)?;
        self.alias.iter().try_for_each(|alias| write!(f, " AS {alias}"))?;
        match &self.kind {
            ChangeKind::Update(assignments) => {
                f.write_str(" SET ")?;
                list(
                    f,
                    &Vec::from_iter(assignments.iter().map(|(name, value)| format!("{name} = {value}"))),
                    ", ",
                )?;
            }
            ChangeKind::Delete => {}
            ChangeKind::AddColumn { if_not_exists, column, data_type, default } => {
                write!(
                    f,
                    " ADD COLUMN {}{column} {data_type}",
                    if *if_not_exists { "IF NOT EXISTS " } else { "" }
                )?;
                default.iter().try_for_each(|value| write!(f, " DEFAULT {value}"))?;
            }
            ChangeKind::DropColumn(column, if_exists) => {
                write!(f, " DROP COLUMN {}{column}", if *if_exists { "IF EXISTS " } else { "" })?;
            }
            ChangeKind::RenameColumn(old, new) => write!(f, " RENAME COLUMN {old} TO {new}")?,
            ChangeKind::SetType(column, data_type, using) => {
                write!(f, " ALTER COLUMN {column} TYPE {data_type}")?;
                using.iter().try_for_each(|value| write!(f, " USING {value}"))?;
            }
        }
        self.predicate.iter().try_for_each(|predicate| write!(f, " WHERE {predicate}"))
    }
}

//! The text of the statements about history, erasure and archives.

use std::fmt::{self, Display, Formatter};

use super::Quoted;
use crate::ast::{CreateIndex, Maintain, MaintainKind, Moment, TableOrSource};

impl Display for Moment {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Moment::Version(version) => write!(f, "VERSION {version}"),
            Moment::Timestamp(time) => write!(f, "TIMESTAMP {}", Quoted(time, '\'')),
            Moment::Snapshot(name) => write!(f, "SNAPSHOT {}", Quoted(name, '\'')),
        }
    }
}

impl Display for Maintain {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match &self.kind {
            MaintainKind::Vacuum => f.write_str("VACUUM"),
            MaintainKind::Access(access) => access.fmt(f),
            MaintainKind::Undrop(what) => write!(f, "UNDROP {what}"),
            MaintainKind::UndropView(name) => write!(f, "UNDROP VIEW {name}"),
            MaintainKind::CreateSnapshot(name, false) => write!(f, "CREATE SNAPSHOT {name}"),
            MaintainKind::CreateSnapshot(name, true) => write!(f, "CREATE SNAPSHOT IF NOT EXISTS {name}"),
            MaintainKind::DropSnapshot(name, false) => write!(f, "DROP SNAPSHOT {name}"),
            MaintainKind::DropSnapshot(name, true) => write!(f, "DROP SNAPSHOT IF EXISTS {name}"),
            MaintainKind::SetRetention(time) => write!(f, "ALTER DATABASE SET retention = {time}"),
            MaintainKind::Archive { what, target, after } => {
                write!(f, "ARCHIVE {what} TO {target}")?;
                after.iter().try_for_each(|age| write!(f, " AFTER {age}"))
            }
            MaintainKind::Unarchive(what) => write!(f, "UNARCHIVE {what}"),
            MaintainKind::DropSamples { samples, table, keeps_alleles } => {
                let samples = samples.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
                write!(
                    f,
                    "DROP SAMPLE {samples} FROM {table}{}",
                    if *keeps_alleles { " KEEP ALLELES" } else { "" }
                )
            }
            MaintainKind::RenameSamples(table, pairs) => {
                let pairs: Vec<_> = pairs.iter().map(|[old, new]| format!("{old} TO {new}")).collect();
                write!(f, "ALTER TABLE {table} RENAME SAMPLE {}", pairs.join(", "))
            }
            MaintainKind::Rename(old, new) => write!(f, "ALTER TABLE {old} RENAME TO {new}"),
            MaintainKind::CreateIndex(CreateIndex { if_not_exists, name, table, column, field }) => {
                f.write_str(if *if_not_exists { "CREATE INDEX IF NOT EXISTS" } else { "CREATE INDEX" })?;
                name.iter().try_for_each(|name| write!(f, " {name}"))?;
                write!(f, " ON {table} ({column}")?;
                field.iter().try_for_each(|field| write!(f, "[{field}]"))?;
                f.write_str(")")
            }
            MaintainKind::DropIndex(name, false) => write!(f, "DROP INDEX {name}"),
            MaintainKind::DropIndex(name, true) => write!(f, "DROP INDEX IF EXISTS {name}"),
        }
    }
}

impl Display for TableOrSource {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match &self.source {
            Some(source) => write!(f, "SOURCE {source} FROM {}", self.table),
            None => write!(f, "TABLE {}", self.table),
        }
    }
}

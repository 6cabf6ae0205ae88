//! The canonical text of the released tree.

use std::fmt::{self, Display, Formatter};

use super::{
    AccessControl, Change, ChangeKind, Create, CreateKind, Explain, Maintain, MaintainKind, Statement,
    TableDefinition,
};
use crate::{
    ast::{
        CreateIndex, Describe, DescribeTarget, Drop, DropKind, Grant, Grantee, Insert, Kill, Name, Privilege,
        Property, Reset, Securable, SetVariable, Subject, TableOrSource,
    },
    display::{Quoted, list, parenthesised, statement::options},
};

impl Display for Statement {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Statement::Query(query) => query.fmt(f),
            Statement::Create(create) => create.fmt(f),
            Statement::Drop(drop) => drop.fmt(f),
            Statement::Insert(insert) => insert.fmt(f),
            Statement::Copy(copy) => copy.fmt(f),
            Statement::Show(show) => show.fmt(f),
            Statement::Describe(describe) => describe.fmt(f),
            Statement::Explain(explain) => explain.fmt(f),
            Statement::Set(set) => set.fmt(f),
            Statement::Reset(reset) => reset.fmt(f),
            Statement::Kill(kill) => kill.fmt(f),
            Statement::Maintain(maintain) => maintain.fmt(f),
            Statement::Change(change) => change.fmt(f),
        }
    }
}

impl Display for Create {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let (or_replace, if_not_exists, temporary) = (
            if self.or_replace { "OR REPLACE " } else { "" },
            if self.if_not_exists { "IF NOT EXISTS " } else { "" },
            if self.temporary { "TEMPORARY " } else { "" },
        );
        let what = match &self.kind {
            CreateKind::Table(_) => "TABLE",
            CreateKind::View(..) => "VIEW",
            CreateKind::Dataset => "DATASET",
            CreateKind::Reference(..) => "REFERENCE",
            CreateKind::Macro(_) => "MACRO",
        };
        write!(f, "CREATE {or_replace}{temporary}{what} {if_not_exists}{}", self.name)?;
        match &self.kind {
            CreateKind::Table(TableDefinition::Query(query)) => write!(f, " AS {query}"),
            CreateKind::Table(TableDefinition::Columns(columns)) => {
                f.write_str(" ")?;
                parenthesised(f, columns)
            }
            CreateKind::Table(TableDefinition::Keyed(columns, keys)) => {
                let parts =
                    columns.iter().map(ToString::to_string).chain(keys.iter().map(ToString::to_string));
                f.write_str(" ")?;
                parenthesised(f, &Vec::from_iter(parts))
            }
            CreateKind::Macro(definition) => definition.fmt(f),
            CreateKind::Table(TableDefinition::Kind { kind, reference, options: entries }) => {
                write!(f, " TYPE {kind}")?;
                reference.iter().try_for_each(|name| write!(f, " REFERENCE {name}"))?;
                options(f, entries)
            }
            CreateKind::View(columns, query) => {
                if !columns.is_empty() {
                    f.write_str(" ")?;
                    parenthesised(f, columns)?;
                }
                write!(f, " AS {query}")
            }
            CreateKind::Dataset => Ok(()),
            CreateKind::Reference(file, entries) => {
                write!(f, " FROM {file}")?;
                options(f, entries)
            }
        }
    }
}

impl Display for Insert {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "INSERT INTO {} ", self.table)?;
        if !self.columns.is_empty() {
            parenthesised(f, &self.columns)?;
            f.write_str(" ")?;
        }
        self.query.fmt(f)
    }
}

impl Display for Drop {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let if_exists = if self.if_exists { "IF EXISTS " } else { "" };
        let object = |f: &mut Formatter<'_>, what: &str, name: &Name, cascade: &Option<bool>| {
            let cascade = match cascade {
                Some(true) => " CASCADE",
                Some(false) => " RESTRICT",
                None => "",
            };
            write!(f, "DROP {what} {if_exists}{name}{cascade}")
        };
        match &self.kind {
            DropKind::Table(name, cascade) => object(f, "TABLE", name, cascade),
            DropKind::View(name, cascade) => object(f, "VIEW", name, cascade),
            DropKind::Dataset(name, cascade) => object(f, "DATASET", name, cascade),
            DropKind::Reference(name, cascade) => object(f, "REFERENCE", name, cascade),
            DropKind::Macro(name) => object(f, "MACRO", name, &None),
            DropKind::Source { source, table } => write!(f, "DROP SOURCE {if_exists}{source} FROM {table}"),
        }
    }
}

impl Display for Describe {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match &self.target {
            DescribeTarget::Table(name) => write!(f, "DESCRIBE {name}"),
            DescribeTarget::Query(query) => write!(f, "DESCRIBE {query}"),
        }
    }
}

impl Display for Explain {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str("EXPLAIN ")?;
        f.write_str(if self.analyze { "ANALYZE " } else { "" })?;
        f.write_str(if self.verbose { "VERBOSE " } else { "" })?;
        self.format.iter().try_for_each(|format| write!(f, "FORMAT {format} "))?;
        if !self.options.is_empty() {
            parenthesised(f, &self.options)?;
            f.write_str(" ")?;
        }
        self.statement.fmt(f)
    }
}

impl Display for SetVariable {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        if let Some(control) = crate::ast::TransactionControl::of(self) {
            return f.write_str(control.keyword());
        }
        write!(f, "SET {} = ", self.setting)?;
        list(f, &self.values, ", ")
    }
}

impl Display for Reset {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match &self.setting {
            Some(setting) => write!(f, "RESET {setting}"),
            None => f.write_str("RESET ALL"),
        }
    }
}

impl Display for Kill {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "KILL QUERY {}", self.query_id)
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

impl Display for AccessControl {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let if_new = |is: &bool| if *is { "IF NOT EXISTS " } else { "" };
        let if_known = |is: &bool| if *is { "IF EXISTS " } else { "" };
        match self {
            _ if let Some(text) = self.text_of_extension() => f.write_str(&text.value),
            Self::CreateUser { name, tenant, if_not_exists } => {
                write!(f, "CREATE USER {}{name}", if_new(if_not_exists))?;
                tenant.iter().try_for_each(|tenant| write!(f, " IN TENANT {tenant}"))
            }
            Self::CreateTenant(name, is_lenient) => write!(f, "CREATE TENANT {}{name}", if_new(is_lenient)),
            Self::DropUser(name, is_lenient) => write!(f, "DROP USER {}{name}", if_known(is_lenient)),
            Self::DropTenant(name, is_lenient) => write!(f, "DROP TENANT {}{name}", if_known(is_lenient)),
            Self::Grant(grant) => write_grant(f, ["GRANT", "TO"], grant),
            Self::Revoke(grant) => write_grant(f, ["REVOKE", "FROM"], grant),
            Self::Alter(subject, properties) => {
                match subject {
                    Subject::User(name) => write!(f, "ALTER USER {name}"),
                    Subject::Tenant(name) => write!(f, "ALTER TENANT {name}"),
                    Subject::Keys(prefix) => write!(f, "ALTER KEYS {prefix}"),
                    Subject::Database => f.write_str("ALTER DATABASE"),
                }?;
                let properties = properties.iter().map(|Property { name, value }| {
                    let value = value.as_ref().map_or_else(|| "NULL".to_owned(), ToString::to_string);
                    format!("{} = {value}", Quoted(&name.value, '"'))
                });
                write!(f, " SET {}", Vec::from_iter(properties).join(", "))
            }
        }
    }
}

fn write_grant(f: &mut Formatter<'_>, [verb, preposition]: [&str; 2], grant: &Grant) -> fmt::Result {
    let privilege = match grant.privilege {
        Privilege::Select => "SELECT",
        Privilege::Write => "WRITE",
        Privilege::All => "ALL",
    };
    let on = match &grant.on {
        Securable::Dataset(name) => format!("DATASET {}", Quoted(&name.value, '"')),
        Securable::Table(name) => format!("TABLE {name}"),
        Securable::Keys(prefix) => format!("KEYS {prefix}"),
    };
    let grantees = grant.grantees.iter().map(|grantee| match grantee {
        Grantee::User(name) => format!("USER {name}"),
        Grantee::Tenant(name) => format!("TENANT {name}"),
        Grantee::Public => "PUBLIC".to_owned(),
    });
    write!(f, "{verb} {privilege} ON {on} {preposition} {}", Vec::from_iter(grantees).join(", "))
}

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

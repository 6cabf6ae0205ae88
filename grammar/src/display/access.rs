//! The text of the statements about users, tenants, grants and quotas.

use std::fmt::{self, Display, Formatter};

use super::Quoted;
use crate::ast::{AccessControl, Grant, Grantee, Privilege, Property, Securable, Subject};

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

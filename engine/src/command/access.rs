//! `GRANT` and `REVOKE`, and the statements that create, alter and drop users and tenants.

mod properties;
pub(super) mod show;

use std::sync::Arc;

use genomdb_grammar::ast::{self, AccessControl, Privilege, Subject, Text};
use genomdb_layout::{
    access::{Grant, Grantee, Policy, Securable},
    catalog::Catalog,
};
use genomdb_planner::{TableName, written};

use super::names::{qualified, unknown_table};
use crate::{
    Account, AccountError, Answer, Context, ErrorClass, Existence, QueryError, Role,
    accounts::{audit, check_name},
};

/// The most grants; each statement reads them with the root of the catalog.
const GRANTS_MAX: usize = 10_000;

pub(super) const fn done(statement: &AccessControl) -> &'static str {
    match statement {
        AccessControl::CreateUser { .. } => "CREATE USER",
        AccessControl::CreateTenant(..) => "CREATE TENANT",
        AccessControl::DropUser(..) => "DROP USER",
        AccessControl::DropTenant(..) => "DROP TENANT",
        AccessControl::Grant(_) => "GRANT",
        AccessControl::Revoke(_) => "REVOKE",
        AccessControl::Alter(Subject::User(_), _) => "ALTER USER",
        AccessControl::Alter(Subject::Tenant(_), _) => "ALTER TENANT",
        AccessControl::Alter(Subject::Keys(_), _) => "ALTER KEYS",
        AccessControl::Alter(Subject::Database, _) => "ALTER DATABASE",
    }
}

pub(super) async fn run(
    Context { node, .. }: &Context<'_>,
    statement: &AccessControl,
) -> Result<Answer, QueryError> {
    let tokens = node.accounts().list().await.map_err(unavailable)?;
    let change = node.catalogs().update(|catalog| {
        let policy = Policy::clone(&catalog.lifecycle.policy);
        let mut edit = Edit { catalog, policy, tokens: &tokens, warnings: Vec::new() };
        edit.apply(statement)?;
        edit.catalog.lifecycle.policy = Arc::new(edit.policy);
        Ok((edit.warnings, Arc::clone(&edit.catalog.lifecycle.policy)))
    });
    let (warnings, policy) = change.await?;
    match statement {
        AccessControl::DropUser(name, _) if policy.restricts(&name.value) => {
            node.accounts().revoke(&name.value).await.map_err(unavailable)?;
        }
        AccessControl::Alter(Subject::Database, _) => audit::expire(node.storage()).await?,
        _ => {}
    }
    Ok(Answer::done(done(statement)).with_warnings(warnings))
}

fn unavailable(error: AccountError) -> QueryError {
    QueryError::of_class(ErrorClass::Unavailable, error.to_string())
}

/// Lets the grants on a table or view follow it to a new name, whose history is that of another object.
pub(super) fn move_grants(catalog: &mut Catalog, old: &TableName, new: &str) {
    let named = |name: &str| Securable::Table(old.dataset.clone(), name.to_owned());
    for grant in &mut Arc::make_mut(&mut catalog.lifecycle.policy).grants {
        if grant.on == named(&old.name) {
            (grant.on, grant.since) = (named(new), catalog.version + 1);
        }
    }
}

/// One change of the policy.
struct Edit<'a> {
    catalog: &'a mut Catalog,
    policy: Policy,
    tokens: &'a [Account],
    warnings: Vec<String>,
}

impl Edit<'_> {
    fn apply(&mut self, statement: &AccessControl) -> Result<(), QueryError> {
        let Policy { users, tenants, .. } = &self.policy;
        match statement {
            AccessControl::CreateUser { name, if_not_exists: true, .. }
                if users.contains_key(&name.value) =>
            {
                Ok(())
            }
            AccessControl::CreateTenant(name, true) if tenants.contains(&name.value) => Ok(()),
            AccessControl::DropUser(name, true) if !users.contains_key(&name.value) => Ok(()),
            AccessControl::DropTenant(name, true) if !tenants.contains(&name.value) => Ok(()),
            AccessControl::CreateUser { name, tenant, .. } => self.create_user(name, tenant.as_ref()),
            AccessControl::CreateTenant(name, _) => self.create_tenant(name),
            AccessControl::DropUser(name, _) => self.drop_user(name),
            AccessControl::DropTenant(name, _) => self.drop_tenant(name),
            AccessControl::Grant(grant) => self.grant(grant),
            AccessControl::Revoke(grant) => self.revoke(grant),
            AccessControl::Alter(subject, properties) => {
                properties.iter().try_for_each(|one| self.set(subject, one))
            }
        }
    }

    fn create_user(&mut self, name: &Text, tenant: Option<&Text>) -> Result<(), QueryError> {
        check_new("user", name, self.policy.users.contains_key(&name.value))?;
        self.refuse_admin(name)?;
        tenant.map(|tenant| self.tenant(tenant)).transpose()?;
        self.policy.users.insert(name.value.clone(), tenant.map(|tenant| tenant.value.clone()));
        self.policy.dropped_users.remove(&name.value);
        let open = self
            .tokens
            .iter()
            .filter(|token| token.role < Role::Admin && !self.policy.restricts(&token.name));
        let open: Vec<_> = open.map(|token| token.name.as_str()).collect();
        if !open.is_empty() {
            self.warnings
                .push(format!("these tokens have no user, and can read all data: {}", open.join(", ")));
        }
        Ok(())
    }

    fn create_tenant(&mut self, name: &Text) -> Result<(), QueryError> {
        check_new("tenant", name, self.policy.tenants.contains(&name.value))?;
        let (name, shown) = (&name.value, written(&name.value));
        self.policy.tenants.insert(name.clone());
        if self.catalog.datasets.contains(name) {
            self.warnings.push(format!(
                "dataset {shown} exists already; GRANT WRITE ON DATASET {shown} TO TENANT {shown} gives it to the tenant"
            ));
            return Ok(());
        }
        self.catalog.add_dataset(name);
        self.add(Grantee::Tenant(name.clone()), &Securable::Dataset(name.clone()), true)
    }

    fn drop_user(&mut self, name: &Text) -> Result<(), QueryError> {
        self.forget(&self.user(name)?);
        self.policy.users.remove(&name.value);
        self.policy.dropped_users.insert(name.value.clone());
        Ok(())
    }

    fn drop_tenant(&mut self, name: &Text) -> Result<(), QueryError> {
        if let Some((user, _)) =
            self.policy.users.iter().find(|(_, tenant)| tenant.as_ref() == Some(&name.value))
        {
            let error = QueryError::at(name.at.0, format!("user `{user}` is in tenant `{}`", name.value));
            return Err(error.with_hint("DROP USER, or ALTER USER … SET tenant = NULL"));
        }
        self.forget(&self.tenant(name)?);
        self.policy.tenants.remove(&name.value);
        Ok(())
    }

    fn forget(&mut self, holder: &Grantee) {
        self.policy.grants.retain(|grant| grant.to != *holder);
        self.policy.quotas.remove(holder);
    }

    fn grant(&mut self, grant: &ast::Grant) -> Result<(), QueryError> {
        let on = self.securable(&grant.on)?;
        let view =
            if let Securable::Table(dataset, name) = &on { self.catalog.view(dataset, name) } else { None };
        if view.is_some() && grant.privilege == Privilege::Write {
            return Err(QueryError::invalid("a view can only be read").with_hint("GRANT SELECT"));
        }
        if let Some(view) = view.filter(|view| !view.is_trusted()) {
            self.warnings.push(format!(
                "a restricted user wrote `{}`, so its readers also need its tables; CREATE OR REPLACE VIEW by an admin shares its rows",
                view.name
            ));
        }
        let may_write = view.is_none() && grant.privilege != Privilege::Select;
        grant.grantees.iter().try_for_each(|grantee| self.add(self.grantee(grantee)?, &on, may_write))
    }

    fn add(&mut self, to: Grantee, on: &Securable, may_write: bool) -> Result<(), QueryError> {
        let grants = &mut self.policy.grants;
        match grants.iter_mut().find(|known| known.to == to && known.on == *on) {
            Some(known) => known.may_write |= may_write,
            None => grants.push(Grant { to, on: on.clone(), may_write, since: self.catalog.version + 1 }),
        }
        if grants.len() > GRANTS_MAX {
            let error = QueryError::invalid(format!("a database has at most {GRANTS_MAX} grants"));
            return Err(error.with_hint("grant datasets to tenants"));
        }
        Ok(())
    }

    fn revoke(&mut self, grant: &ast::Grant) -> Result<(), QueryError> {
        let (on, keeps_reading) = (self.securable(&grant.on)?, grant.privilege == Privilege::Write);
        for grantee in &grant.grantees {
            let holder = self.grantee(grantee)?;
            let is_meant = |known: &Grant| known.to == holder && known.on == on;
            match self.policy.grants.iter_mut().find(|known| is_meant(known)) {
                Some(known) if keeps_reading => known.may_write = false,
                Some(_) => self.policy.grants.retain(|known| !is_meant(known)),
                None => self.warnings.push(format!("{holder} had no grant on {}", show::object(&on))),
            }
            let others = match &holder {
                Grantee::User(name) => self.policy.grantees_of(name),
                other => vec![other.clone(), Grantee::Public],
            };
            let wider = self.policy.grants.iter().filter(|known| {
                others.contains(&known.to) && includes(&known.on, &on) && (known.may_write || !keeps_reading)
            });
            self.warnings.extend(wider.map(|Grant { to, on, .. }| {
                format!("{holder} still has this right, by the grant on {} to {to}", show::object(on))
            }));
        }
        Ok(())
    }

    fn securable(&self, on: &ast::Securable) -> Result<Securable, QueryError> {
        match on {
            ast::Securable::Keys(prefix) => Ok(Securable::Keys(prefix.value.clone())),
            ast::Securable::Dataset(name) if self.catalog.datasets.contains(&name.value) => {
                Ok(Securable::Dataset(name.value.clone()))
            }
            ast::Securable::Dataset(name) => {
                Err(unknown("dataset", name).with_hint("SHOW DATASETS lists them"))
            }
            ast::Securable::Table(name) => match qualified(name)? {
                (dataset, table) if self.catalog.has_name(&dataset, &table) => {
                    Ok(Securable::Table(dataset, table))
                }
                (dataset, table) => Err(unknown_table(self.catalog, &dataset, &table, name.at.0)),
            },
        }
    }

    fn grantee(&self, grantee: &ast::Grantee) -> Result<Grantee, QueryError> {
        match grantee {
            ast::Grantee::User(name) => self.user(name),
            ast::Grantee::Tenant(name) => self.tenant(name),
            ast::Grantee::Public => Ok(Grantee::Public),
        }
    }

    fn user(&self, name: &Text) -> Result<Grantee, QueryError> {
        if self.policy.users.contains_key(&name.value) {
            return Ok(Grantee::User(name.value.clone()));
        }
        let shown = written(&name.value);
        Err(unknown("user", name).with_hint(if self.policy.tenants.contains(&name.value) {
            format!("write TENANT {shown}")
        } else {
            format!("a token reads all data until CREATE USER {shown} restricts it")
        }))
    }

    fn tenant(&self, name: &Text) -> Result<Grantee, QueryError> {
        let known = self.policy.tenants.get(&name.value).cloned().map(Grantee::Tenant);
        known.ok_or_else(|| unknown("tenant", name).with_hint("SHOW TENANTS lists them"))
    }

    fn refuse_admin(&self, Text { value, at }: &Text) -> Result<(), QueryError> {
        match self.tokens.iter().any(|token| token.name == *value && token.role == Role::Admin) {
            true => Err(QueryError::at(
                at.0,
                format!("`{value}` is an admin, whom neither grants nor quotas limit"),
            )),
            false => Ok(()),
        }
    }
}

fn includes(wide: &Securable, narrow: &Securable) -> bool {
    match (wide, narrow) {
        (_, Securable::Table(dataset, name)) => wide.covers(dataset, name),
        (Securable::Keys(short), Securable::Keys(long)) => long.starts_with(short),
        _ => wide == narrow,
    }
}

fn check_new(kind: &str, Text { value, at }: &Text, exists: bool) -> Result<(), QueryError> {
    if exists {
        return Err(QueryError::of_name(at.0, Existence::Taken, format!("{kind} `{value}` exists already")));
    }
    if check_name(value).is_err() || ["public", "system", "information_schema"].contains(&value.as_str()) {
        let error = QueryError::at(at.0, format!("invalid or reserved {kind} name"));
        return Err(error.with_hint("use 1 to 64 letters, digits and `.`, `_`, `-`, `@`"));
    }
    Ok(())
}

fn unknown(kind: &str, Text { value, at }: &Text) -> QueryError {
    QueryError::of_name(at.0, Existence::Missing, format!("unknown {kind} `{value}`"))
}

//! The statements that change the policy; here those that create and drop users and tenants.

mod grants;
mod groups;
mod properties;
pub(crate) mod show;

use std::sync::Arc;

use genomdb_grammar::{
    ast::{Subject, Text},
    statement::Access,
};
use genomdb_layout::{
    access::{Grantee, Policy, QuotaUse, Securable},
    catalog::Catalog,
    key::request_key,
};
use genomdb_planner::{TableName, quote_identifier};
use genomdb_storage::{KeyRange, WriteBatch};

use crate::{
    Account, Context, Existence, QueryError, Role,
    accounts::{audit, check_name, login::add_user},
};

/// Changes the policy; returns warnings.
pub(crate) async fn run(context: &Context<'_>, statement: &Access) -> Result<Vec<String>, QueryError> {
    let (node, query) = (context.node, context.registration.query());
    let is_of_database = matches!(statement, Access::Alter { subject: Subject::Database, .. });
    let before = Arc::clone(&node.catalog().await?.lifecycle.policy);
    let mut writes = WriteBatch::new();
    match statement {
        // If the statement is cut short, no token is left for a later user of the name.
        Access::DropUser { name, .. } if before.has_or_had(&name.value) => {
            forget_user(context, &name.value).await?
        }
        _ if is_of_database => {
            query.noted.lock().request = context.statement.audited_text(context.session.is_of_client());
            writes = node.queries().audit().permanent(node.database(), query.audit_record()).await?;
        }
        Access::Grant { .. } | Access::Revoke { .. } => node.catalogs().settle_views().await?,
        _ => {}
    }
    let (tokens, now_ms) = (node.accounts().list_with_users().await?, node.database().now().0);
    let change = node.catalogs().update_with(writes, |catalog| {
        let mut policy = Policy::clone(&catalog.lifecycle.policy);
        policy.grants.retain(|grant| grant.grantee().1.is_none_or(|end_ms| now_ms < end_ms));
        let mut edit = Edit { catalog, policy, tokens: &tokens, now_ms, warnings: Vec::new() };
        edit.apply(statement)?;
        let has_changed = *edit.catalog.lifecycle.policy != edit.policy;
        edit.catalog.lifecycle.policy = Arc::new(edit.policy);
        Ok((edit.warnings, has_changed))
    });
    let (warnings, has_changed) = change.await?;
    if is_of_database {
        query.noted.lock().is_recorded = has_changed;
        audit::expire(node.database()).await?;
    }
    Ok(warnings)
}

/// Deletes what is stored under the name of a user: its tokens, its use of quotas, and its idempotency keys.
async fn forget_user(Context { node, .. }: &Context<'_>, name: &str) -> Result<(), QueryError> {
    node.accounts().revoke_all_of(name).await?;
    let mut batches = [WriteBatch::new(), WriteBatch::new()];
    batches[0].delete(QuotaUse::key(&Grantee::User(name.to_owned())));
    request_key(name, b"").inspect(|prefix| _ = batches[1].delete_range(KeyRange::prefix(prefix.clone())));
    for mut batch in batches {
        batch.for_deleting();
        node.database().write(batch).await?;
    }
    Ok(())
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
    /// Each with the user for whom it was made.
    tokens: &'a [(Account, Option<String>)],
    now_ms: u64,
    warnings: Vec<String>,
}

impl Edit<'_> {
    fn apply(&mut self, statement: &Access) -> Result<(), QueryError> {
        let Policy { users, tenants, identities, .. } = &self.policy;
        let is_user = |name: &Text| users.contains_key(&name.value);
        let is_tenant = |name: &Text| tenants.contains(&name.value);
        let is_group = |name: &Text| identities.groups.contains_key(&name.value);
        match statement {
            Access::CreateUser { name, if_not_exists: true, .. } if is_user(name) => Ok(()),
            Access::CreateTenant { name, if_not_exists: true } if is_tenant(name) => Ok(()),
            Access::CreateGroup { name, if_not_exists: true } if is_group(name) => Ok(()),
            Access::DropUser { name, if_exists: true } if !is_user(name) => Ok(()),
            Access::DropTenant { name, if_exists: true } if !is_tenant(name) => Ok(()),
            Access::DropGroup { name, if_exists: true } if !is_group(name) => Ok(()),
            Access::CreateUser { name, tenant, .. } => self.create_user(name, tenant.as_ref()),
            Access::CreateTenant { name, .. } => self.create_tenant(name),
            Access::CreateGroup { name, .. } => self.create_group(name),
            Access::DropUser { name, .. } => self.drop_user(name),
            Access::DropTenant { name, .. } => self.drop_tenant(name),
            Access::DropGroup { name, .. } => self.drop_group(name),
            Access::AddMembers { group, users } => self.change_members(group, users, true),
            Access::DropMembers { group, users } => self.change_members(group, users, false),
            Access::AlterGroup { group, properties } => {
                properties.iter().try_for_each(|one| self.set_of_group(group, one))
            }
            Access::Alter { subject, properties } => {
                properties.iter().try_for_each(|one| self.set(subject, one))
            }
            Access::Grant { grant, groups, expiry } => self.grant(grant, groups, expiry.as_ref()),
            Access::Revoke { grant, groups } => self.revoke(grant, groups),
        }
    }

    fn create_user(&mut self, name: &Text, tenant: Option<&Text>) -> Result<(), QueryError> {
        check_new("user", name, self.policy.users.contains_key(&name.value))?;
        self.refuse_admin(name)?;
        tenant.map(|tenant| self.tenant(tenant)).transpose()?;
        if let Some((_, Some(other))) = self
            .tokens
            .iter()
            .find(|(token, user)| token.name == name.value && user.as_ref() != Some(&name.value))
        {
            return Err(QueryError::at(
                name.at.0,
                format!("`{}` is the name of a token of user `{other}`", name.value),
            ));
        }
        add_user(&mut self.policy, &name.value, tenant.map(|tenant| tenant.value.clone()));
        let open = self.tokens.iter().filter(|(_, user)| user.is_none()).map(|(token, _)| token);
        let open = open.filter(|token| token.role < Role::Admin && !self.policy.restricts(&token.name));
        let open: Vec<_> = open.map(|token| token.name.as_str()).collect();
        if !open.is_empty() {
            self.warnings
                .push(format!("these tokens have no user, and can read all data: {}", open.join(", ")));
        }
        Ok(())
    }

    fn create_tenant(&mut self, name: &Text) -> Result<(), QueryError> {
        check_new("tenant", name, self.policy.tenants.contains(&name.value))?;
        let (name, shown) = (&name.value, quote_identifier(&name.value));
        self.policy.tenants.insert(name.clone());
        if self.catalog.datasets.contains(name) {
            self.warnings.push(format!(
                "dataset {shown} exists already; GRANT WRITE ON DATASET {shown} TO TENANT {shown} gives it to the tenant"
            ));
            return Ok(());
        }
        self.catalog.add_dataset(name);
        self.add((Grantee::Tenant(name.clone()), None), &Securable::Dataset(name.clone()), true)
    }

    fn drop_user(&mut self, name: &Text) -> Result<(), QueryError> {
        self.forget(&self.user(name)?);
        self.policy.users.remove(&name.value);
        self.policy.dropped_users.insert(name.value.clone());
        let login = self.policy.identities.profiles.remove(&name.value).and_then(|profile| profile.login);
        self.policy.identities.dropped_subjects.extend(login.map(|login| login.subject));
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
        self.policy.grants.retain(|grant| !grant.is_held_by(holder));
        self.policy.quotas.remove(holder);
    }

    fn user(&self, name: &Text) -> Result<Grantee, QueryError> {
        if self.policy.users.contains_key(&name.value) {
            return Ok(Grantee::User(name.value.clone()));
        }
        let shown = quote_identifier(&name.value);
        Err(unknown("user", name).with_hint(if self.policy.tenants.contains(&name.value) {
            format!("write TENANT {shown}")
        } else if self.policy.identities.groups.contains_key(&name.value) {
            format!("write GROUP {shown}")
        } else {
            format!("a token reads all data until CREATE USER {shown} restricts it")
        }))
    }

    fn tenant(&self, name: &Text) -> Result<Grantee, QueryError> {
        let known = self.policy.tenants.get(&name.value).cloned().map(Grantee::Tenant);
        known.ok_or_else(|| unknown("tenant", name).with_hint("SHOW TENANTS lists them"))
    }

    fn refuse_admin(&self, Text { value, at }: &Text) -> Result<(), QueryError> {
        match self.tokens.iter().any(|(token, _)| token.name == *value && token.role == Role::Admin) {
            true => Err(QueryError::at(
                at.0,
                format!("`{value}` is an admin, whom neither grants nor quotas limit"),
            )),
            false => Ok(()),
        }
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

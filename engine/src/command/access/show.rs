//! `SHOW USERS`, `TENANTS`, `GROUPS`, `GRANTS`, `QUOTAS` and `TTLS`. Only an admin sees what concerns others.

use std::{collections::BTreeSet, sync::Arc};

use arrow::array::{ArrayRef, BooleanArray, StringArray, TimestampMillisecondArray};
use genomdb_grammar::Quoted;
use genomdb_layout::{
    access::{Grantee, Policy, Rate, Securable},
    catalog::Catalog,
};
use genomdb_planner::{TableName, quote_identifier};

use crate::{
    Context, QueryError, Role, StatementResult,
    accounts::{login, rights::Rights},
    output::result::{numbers, strings},
    queries::quota,
    runtime::milliseconds::duration,
};

/// Returns the test whether the user may know about a grantee.
fn visibility(context: &Context<'_>, policy: &Policy) -> impl Fn(&Grantee) -> bool + use<> {
    let principal = context.session.principal();
    let (is_admin, own) = (principal.role == Role::Admin, policy.grantees_of(&principal.name));
    move |holder| is_admin || own.contains(holder)
}

fn optional<S: AsRef<str>>(values: impl Iterator<Item = Option<S>>) -> ArrayRef {
    Arc::new(StringArray::from_iter(values))
}

/// Returns an object as GRANT names it.
pub(super) fn object(on: &Securable) -> String {
    match on {
        Securable::Dataset(name) => format!("DATASET {}", quote_identifier(name)),
        Securable::Table(dataset, name) => TableName::new(Some(dataset), name).written(),
        Securable::Keys(prefix) => format!("KEYS {}", Quoted(prefix, '\'')),
    }
}

/// Lists the users and the tokens without one, each with its highest role; a user without token and login has none.
pub(crate) async fn users(context: &Context<'_>, catalog: &Catalog) -> Result<StatementResult, QueryError> {
    let (policy, tokens) = (&catalog.lifecycle.policy, context.node.accounts().list_with_users().await?);
    let is_visible = visibility(context, policy);
    let tokens = tokens.iter().map(|(token, user)| (user.as_ref().unwrap_or(&token.name), token.role));
    let names = policy.users.keys().chain(tokens.clone().map(|(user, _)| user));
    let names: BTreeSet<_> = names.filter(|name| is_visible(&Grantee::User((*name).clone()))).collect();
    let login = |name: &str| policy.identities.profiles.get(name)?.login.as_ref();
    let role = |name: &str| {
        let of_tokens = tokens.clone().filter(|(user, _)| *user == name).map(|(_, role)| role);
        of_tokens.chain(login(name).map(|_| login::role_of(policy, name))).max()
    };
    let restricted = names.iter().map(|name| Some(role(name) != Some(Role::Admin) && policy.restricts(name)));
    StatementResult::from_columns([
        ("user", strings(&names)),
        ("role", optional(names.iter().map(|name| role(name).map(Role::name)))),
        ("restricted", Arc::new(BooleanArray::from_iter(restricted))),
        ("tenant", optional(names.iter().map(|name| policy.users.get(*name)?.as_ref()))),
        ("login", optional(names.iter().map(|name| Some(&login(name)?.subject)))),
    ])
}

/// Lists each member of each group; a group without members has one row.
pub(crate) async fn groups(context: &Context<'_>) -> Result<StatementResult, QueryError> {
    let catalog = &*context.node.catalog().await?;
    let (policy, mut rows) = (&catalog.lifecycle.policy, Vec::new());
    let is_visible = visibility(context, policy);
    for (name, group) in policy.identities.groups.iter().filter(|(name, _)| is_visible(&Grantee::group(name)))
    {
        let members =
            policy.users.keys().filter(|user| policy.identities.groups_of(user).any(|(own, _)| own == name));
        let members =
            Vec::from_iter(members.filter(|user| is_visible(&Grantee::User((*user).clone()))).map(Some));
        rows.extend(
            members.is_empty().then_some(None).into_iter().chain(members).map(|user| (name, group, user)),
        );
    }
    StatementResult::from_columns([
        ("group", strings(rows.iter().map(|(name, ..)| name))),
        ("user", optional(rows.iter().map(|(.., user)| *user))),
        ("claim", optional(rows.iter().map(|(_, group, _)| group.claim.as_ref()))),
        ("role", optional(rows.iter().map(|(_, group, _)| group.role.as_ref()))),
    ])
}

pub(crate) fn tenants(context: &Context<'_>, catalog: &Catalog) -> Result<StatementResult, QueryError> {
    let policy = &catalog.lifecycle.policy;
    let (is_visible, holder) = (visibility(context, policy), |name: &String| Grantee::Tenant(name.clone()));
    let names: Vec<_> = policy.tenants.iter().filter(|name| is_visible(&holder(name))).collect();
    let members = |name: &&String| policy.users.values().flatten().filter(|own| own == name).count() as u64;
    StatementResult::from_columns([
        ("tenant", strings(&names)),
        ("users", numbers(names.iter().map(members))),
        ("bytes_stored", numbers(names.iter().map(|name| catalog.bytes_stored_by(&holder(name))))),
    ])
}

pub(crate) fn grants(context: &Context<'_>, catalog: &Catalog) -> Result<StatementResult, QueryError> {
    let is_visible = visibility(context, &catalog.lifecycle.policy);
    let now_ms = context.node.database().now().0;
    let is_shown = |(holder, end_ms): (Grantee, Option<u64>)| {
        is_visible(&holder) && end_ms.is_none_or(|end_ms| now_ms < end_ms)
    };
    let grants = || catalog.lifecycle.policy.grants.iter().filter(|grant| is_shown(grant.grantee()));
    let ends =
        grants().map(|grant| grant.grantee().1.map(|end_ms| i64::try_from(end_ms).unwrap_or(i64::MAX)));
    StatementResult::from_columns([
        ("holder", strings(grants().map(|grant| grant.grantee().0.to_string()))),
        ("privilege", strings(grants().map(|grant| if grant.may_write { "WRITE" } else { "SELECT" }))),
        ("object", strings(grants().map(|grant| object(&grant.on)))),
        ("expires", Arc::new(TimestampMillisecondArray::from_iter(ends).with_timezone("UTC"))),
    ])
}

pub(crate) async fn quotas(context: &Context<'_>, catalog: &Catalog) -> Result<StatementResult, QueryError> {
    let (is_visible, mut rows) = (visibility(context, &catalog.lifecycle.policy), Vec::new());
    for (holder, quotas) in &catalog.lifecycle.policy.quotas {
        if !is_visible(holder) {
            continue;
        }
        let (quota::Record { used, cpu_time }, now_ms) =
            quota::update(context.node.database(), holder, |used, now_ms| (used.clone(), now_ms)).await?;
        let period = |rate: Rate| Some(duration(rate.period_ms.get()));
        let own = [
            quotas.bytes_stored.map(|limit| ("bytes_stored", catalog.bytes_stored_by(holder), limit, None)),
            quotas.bytes_scanned.map(|rate| {
                ("bytes_scanned", used.bytes_scanned.used(rate, now_ms), rate.limit, period(rate))
            }),
            quotas
                .requests
                .map(|rate| ("requests", used.requests.used(rate, now_ms), rate.limit, period(rate))),
            quotas
                .concurrent_queries
                .map(|limit| ("concurrent_queries", used.running.len() as u64, limit, None)),
            quotas
                .cpu_time
                .map(|rate| ("cpu_time_ms", cpu_time.used(rate, now_ms), rate.limit, period(rate))),
        ];
        rows.extend(own.into_iter().flatten().map(|row| (holder, row)));
    }
    StatementResult::from_columns([
        ("holder", strings(rows.iter().map(|(holder, _)| holder.to_string()))),
        ("quota", strings(rows.iter().map(|(_, (name, ..))| name))),
        ("used", numbers(rows.iter().map(|(_, (_, used, ..))| *used))),
        ("limit", numbers(rows.iter().map(|(_, (.., limit, _))| *limit))),
        ("period", optional(rows.iter().map(|(_, (.., period))| period.as_ref()))),
    ])
}

pub(crate) fn ttls(context: &Context<'_>, catalog: &Catalog) -> Result<StatementResult, QueryError> {
    let policy = &catalog.lifecycle.policy;
    let rights = Rights::of(policy, context.session.principal());
    let concerns = |rights: &Rights<'_>, prefix: &str| {
        let overlaps = |own: &str| own.starts_with(prefix) || prefix.starts_with(own);
        rights.0.iter().any(|grant| matches!(&grant.on, Securable::Keys(own) if overlaps(own)))
    };
    let ttls = || {
        policy
            .key_ttls
            .iter()
            .filter(|(prefix, _)| rights.as_ref().is_none_or(|rights| concerns(rights, prefix)))
    };
    StatementResult::from_columns([
        ("prefix", strings(ttls().map(|(prefix, _)| prefix))),
        ("ttl", strings(ttls().map(|(_, ttl_ms)| duration(*ttl_ms)))),
    ])
}

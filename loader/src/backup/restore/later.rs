//! The erasures and revocations that came after a backup, as the newest one of its target has them.

use std::{collections::HashMap, sync::Arc};

use bytes::Bytes;
use genomdb_layout::{
    access::{Grant, Policy, Securable},
    catalog::Catalog,
    erasure::Erasure,
    key::tokens_prefix,
    pack::{Backup, BackupLineage, ClientItem},
};

use crate::{
    Database, Erasures, LoadError, Target,
    backup::{items, names},
    catalog::read_catalog,
    pages::values_with_prefix,
};

pub(super) struct LaterChanges {
    /// The newest backup of the same database that can be read.
    pub(super) name: String,
    /// Its catalog and its tokens, unless it is the restored one.
    newest: Option<(Catalog, HashMap<Bytes, Bytes>)>,
    /// Those that the restored backup may lack, all as unfinished.
    pub(super) erasures: Erasures,
}

impl LaterChanges {
    pub(super) fn find(
        (database, target): (&Database, &Arc<Target>),
        (listed, name, backup): (&[names::Listed], &str, &Backup),
        warnings: &mut Vec<String>,
    ) -> Result<Self, LoadError> {
        let saved = &backup.manifest.catalog;
        let mut later = Self { name: name.to_owned(), newest: None, erasures: Erasures::new(saved) };
        for other in listed.iter().rev().take_while(|other| other.name != name) {
            match Self::read(target, &other.name, backup) {
                Ok(None) => {}
                Ok(Some(found)) => {
                    later = found;
                    break;
                }
                Err(error) => warnings.push(format!(
                    "the erasures and revocations of backup `{}` are not applied: {error}",
                    other.name
                )),
            }
        }
        if read_catalog(database)?.lifecycle.database == saved.lifecycle.database {
            values_with_prefix(database, Erasure::prefix())
                .try_for_each(|found| later.erasures.add_stored(found?))?;
        }
        // The backup itself may have unfinished ones; it then has a table that they have yet to reach, or has carried them.
        if !later.erasures.is_empty()
            || saved.people().erasures > 0
            || backup.standing == BackupLineage::Shared
        {
            let own = read_items(target, backup)?.0;
            later.erasures = later.erasures.unfinished_in(&own).and(own.unfinished_in(&own));
        }
        Ok(later)
    }

    fn read(target: &Target, name: &str, restored: &Backup) -> Result<Option<Self>, LoadError> {
        let newest = names::read(target, name)?;
        let (manifest, saved) = (&newest.manifest, &restored.manifest);
        // A database gets its id with its first table.
        if ![0, manifest.catalog.lifecycle.database].contains(&saved.catalog.lifecycle.database)
            || manifest.time_ms < saved.time_ms
        {
            return Ok(None);
        }
        let (erasures, tokens) = read_items(target, &newest)?;
        Ok(Some(Self { name: name.to_owned(), newest: Some((newest.manifest.catalog, tokens)), erasures }))
    }

    /// Whether a token of the restored backup was not revoked.
    pub(super) fn has_token(&self, key: &Bytes, value: &Bytes) -> bool {
        self.newest.as_ref().is_none_or(|(_, tokens)| tokens.get(key) == Some(value))
    }

    /// Returns the policy of the newest backup, with those grants of the restored one that it still has. The others may
    /// have been revoked before their object was dropped.
    pub(super) fn policy(&self, saved: &Catalog) -> Policy {
        let old = &saved.lifecycle.policy;
        let Some((newest, _)) = &self.newest else { return Policy::clone(old) };
        let mut policy = Policy::clone(&newest.lifecycle.policy);
        let table_of = |catalog: &Catalog, on: &Securable| match on {
            Securable::Table(dataset, name) => catalog.table(dataset, name).map(|table| table.id),
            _ => None,
        };
        let remaining = |grant: &Grant| {
            // A grant follows a table to a new name.
            let (holder, table) = (grant.grantee().0, table_of(saved, &grant.on));
            let same = policy.grants.iter().filter(|own| {
                own.since == grant.since
                    && own.is_held_by(&holder)
                    && (own.on == grant.on || table.is_some() && table == table_of(newest, &own.on))
            });
            let now = same.max_by_key(|own| own.may_write == grant.may_write)?;
            Some(Grant { to: now.to.clone(), may_write: grant.may_write && now.may_write, ..grant.clone() })
        };
        policy.grants = old.grants.iter().filter_map(remaining).collect();
        policy.key_ttls = old.key_ttls.clone();
        policy
    }
}

/// Returns, as unfinished ones, the erasures of a target's newest backup that its database has not finished here; and the
/// files of its items. A backup of another database has neither.
pub(crate) fn erasures_of_target(
    database: &Database,
    target: &Arc<Target>,
) -> Result<(Erasures, Vec<u128>), LoadError> {
    let (catalog, target) = (read_catalog(database)?, &target.for_store(database));
    let newest = names::list(target)?.pop().map(|newest| names::read(target, &newest.name)).transpose()?;
    match newest.filter(|newest| newest.manifest.catalog.lifecycle.database == catalog.lifecycle.database) {
        Some(newest) => {
            let erasures = read_items(target, &newest)?.0.unfinished_in(&Erasures::read(database, &catalog)?);
            Ok((erasures, newest.manifest.item_files))
        }
        None => Ok((Erasures::new(&catalog), Vec::new())),
    }
}

/// Revokes the tokens that a target's newest backup has revoked, and stores its erasures; returns the unfinished ones. Blocks.
///
/// # Errors
///
/// If the storage fails, or the backup cannot be read.
pub fn learn_from_target(database: &Database, target: &Arc<Target>) -> Result<Erasures, LoadError> {
    let (erasures, files) = erasures_of_target(database, target)?;
    items::revocations::learn(database, &target.for_store(database), &files)?;
    erasures.store(database, None)?;
    Ok(erasures)
}

/// Returns the erasures and the tokens of a backup.
fn read_items(target: &Target, backup: &Backup) -> Result<(Erasures, HashMap<Bytes, Bytes>), LoadError> {
    let (mut erasures, mut tokens) = (Erasures::new(&backup.manifest.catalog), HashMap::new());
    for file in &backup.manifest.item_files {
        for item in items::read(target, *file)? {
            match item {
                ClientItem::Value(key, value, _) if key.starts_with(&tokens_prefix()) => {
                    _ = tokens.insert(key, value)
                }
                ClientItem::Value(key, value, _) if key.starts_with(&Erasure::prefix()) => {
                    erasures.add_stored((key, value))?
                }
                _ => {}
            }
        }
    }
    Ok((erasures, tokens))
}

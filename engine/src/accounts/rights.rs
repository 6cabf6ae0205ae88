//! The rights of a restricted user. Every route asks this one type (ACCESS-1).

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::SystemTime,
};

use genomdb_grammar::ast::{Moment, Query};
use genomdb_layout::{
    access::{Grant, Policy, Securable},
    catalog::{Catalog, Lifecycle, ViewEntry},
    key::client_key,
};
use genomdb_planner::{DEFAULT_DATASET, Relation, TableName, quote_identifier};
use genomdb_storage::KeyRange;

use crate::{Principal, Role, runtime::milliseconds, statement::bind::Need};

/// The grants of a user, of its tenant and groups, and of all users, unless they have expired.
pub(crate) struct Rights<'p>(pub(crate) Vec<&'p Grant>);

impl<'p> Rights<'p> {
    /// Returns the rights of a user; `None` if only its role limits it.
    pub(crate) fn of(policy: &'p Policy, principal: &Principal) -> Option<Self> {
        (principal.role < Role::Admin && policy.restricts(&principal.name)).then(|| {
            let (own, now_ms) =
                (policy.grantees_of(&principal.name), milliseconds::since_1970(SystemTime::now()));
            Self(policy.grants.iter().filter(|grant| grant.applies_to(&own, now_ms)).collect())
        })
    }

    /// Describes a right that the user does not have.
    pub(crate) fn lack(&self, need: &Need) -> Option<String> {
        match need {
            Need::Write(table) if !self.may_write(&table.dataset, &table.name) => Some(format!(
                "needs WRITE on {}.{}",
                quote_identifier(&table.dataset),
                quote_identifier(&table.name)
            )),
            Need::Define(table) if !self.may_define(&table.dataset) => {
                Some(format!("needs WRITE on DATASET {}", quote_identifier(&table.dataset)))
            }
            Need::Read(table) if !self.may_read(&table.dataset, &table.name) => {
                Some(format!("needs SELECT on {}", table.written()))
            }
            Need::Unrestricted(_) => {
                Some("is a restricted user, and no grant allows this statement".to_owned())
            }
            _ => None,
        }
    }

    /// Whether the user may read a table or view as a catalog version had it.
    pub(crate) fn may_read_at(&self, dataset: &str, name: &str, version: u64) -> bool {
        self.0.iter().any(|grant| grant.since <= version && grant.on.covers(dataset, name))
    }

    pub(crate) fn may_read(&self, dataset: &str, name: &str) -> bool {
        self.may_read_at(dataset, name, u64::MAX)
    }

    /// Whether the user has a grant on a dataset, or on one of its objects.
    pub(crate) fn knows(&self, dataset: &str) -> bool {
        self.0.iter().any(
            |grant| matches!(&grant.on, Securable::Dataset(own) | Securable::Table(own, _) if own == dataset),
        )
    }

    /// Whether the user may change the rows of a table.
    pub(crate) fn may_write(&self, dataset: &str, name: &str) -> bool {
        self.0.iter().any(|grant| grant.may_write && grant.on.covers(dataset, name))
    }

    /// Whether the user may create, rename and drop the objects of a dataset.
    pub(crate) fn may_define(&self, dataset: &str) -> bool {
        self.0
            .iter()
            .any(|grant| grant.may_write && matches!(&grant.on, Securable::Dataset(own) if own == dataset))
    }

    /// Whether one grant covers all of these stored keys.
    pub(crate) fn may_use_keys(&self, keys: &KeyRange, writes: bool) -> bool {
        self.0.iter().filter(|grant| grant.may_write || !writes).any(|grant| {
            let Securable::Keys(prefix) = &grant.on else { return false };
            let granted = KeyRange::prefix(client_key(prefix.as_bytes()));
            granted.start <= keys.start && keys.end.is_some() && keys.end <= granted.end
        })
    }

    /// Returns a catalog in which nothing else exists than what the user may read. `moments` has the number of each
    /// earlier version that it includes.
    pub(crate) fn visible(&self, whole: &Arc<Catalog>, moments: &BTreeMap<Moment, u64>) -> Catalog {
        let is_visible = |dataset: &str, name: &str| match TableName::new(Some(dataset), "").moment() {
            Some((plain, moment)) => {
                moments.get(&moment).is_some_and(|version| self.may_read_at(&plain.dataset, name, *version))
            }
            None => self.may_read(dataset, name),
        };
        let has_grant = |dataset: &&String| *dataset == DEFAULT_DATASET || self.knows(dataset);
        let mut lifecycle: Lifecycle = whole.lifecycle.clone();
        lifecycle.snapshots.retain(|snapshot| self.0.iter().any(|grant| grant.since <= snapshot.version));
        lifecycle.attachments.clear();
        let views = whole.views.iter().filter(|view| is_visible(&view.dataset, &view.name));
        Catalog {
            datasets: whole.datasets.iter().filter(has_grant).cloned().collect(),
            tables: whole
                .tables
                .iter()
                .filter(|table| is_visible(&table.dataset, &table.name))
                .cloned()
                .collect(),
            views: views.filter_map(without_definition).collect(),
            indexes: Arc::clone(&whole.indexes),
            lifecycle,
            unrestricted: Some(Arc::clone(whole)),
            ..**whole
        }
    }
}

/// Replaces the text of a shared view by a query of itself. Its earlier versions are left out: they would show the
/// samples whose consent was withdrawn.
fn without_definition(view: &ViewEntry) -> Option<ViewEntry> {
    if !view.is_shared() {
        return Some(view.clone());
    }
    let name = TableName::new(Some(&view.dataset), &view.name);
    name.moment()
        .is_none()
        .then(|| ViewEntry { text: Query::select_all(name.to_table(), None).to_string(), ..view.clone() })
}

/// Whether some relations lead to a view that is granted by its name, and so may exist to hide samples.
pub(crate) fn has_granted_view(catalog: &Catalog, read: impl FnOnce() -> BTreeSet<Relation>) -> bool {
    let grants = &catalog.lifecycle.policy.grants;
    let is_granted = |own: &Relation| {
        let Relation::View(view) = own else { return false };
        grants.iter().any(|grant| matches!(&grant.on, Securable::Table(dataset, name) if (dataset, name) == (&view.dataset, &view.name)))
    };
    !grants.is_empty() && Relation::closure(catalog, read()).iter().any(is_granted)
}

//! Checks each access to keys against the rights of its user, and records it in the audit log.

use std::sync::Arc;

use genomdb_layout::access::{AuditEntry, Securable};
use genomdb_storage::{Key, KeyRange, Operation, StorageError, Transaction};
use parking_lot::Mutex;

use super::{KeyValues, KvError, name};
use crate::{
    Accounts, Identity, Node, Principal, Role,
    accounts::{REVOKED, audit::Audit, policy, rights::Rights},
};

#[derive(Clone, Debug)]
pub(super) struct User {
    /// A session renews it with each request.
    sender: Arc<Mutex<Identity>>,
    accounts: Arc<Accounts>,
    audit: Audit,
}

/// The stored keys that a request reads or changes.
pub(super) enum Touched {
    Read(Key),
    ReadSpan(KeyRange),
    Changed(Key),
    ChangedSpan(KeyRange),
}

impl Touched {
    pub(super) fn by(transaction: &Transaction) -> Vec<Self> {
        let read = transaction.conditions.iter().map(|condition| Self::Read(condition.key().clone()));
        let changed = transaction.batch.operations().iter().map(|operation| match operation {
            Operation::DeleteRange(keys) => Self::ChangedSpan(keys.clone()),
            other => Self::Changed(other.key().clone()),
        });
        read.chain(changed).collect()
    }

    const fn is_changed(&self) -> bool {
        matches!(self, Self::Changed(_) | Self::ChangedSpan(_))
    }

    fn keys(&self) -> KeyRange {
        match self {
            Self::Read(key) | Self::Changed(key) => KeyRange::new(key.clone(), [key, &b"\0"[..]].concat()),
            Self::ReadSpan(keys) | Self::ChangedSpan(keys) => keys.clone(),
        }
    }

    fn description(&self) -> String {
        let text = |key: &Key| {
            String::from_utf8(name(key)).unwrap_or_else(|raw| raw.as_bytes().escape_ascii().to_string())
        };
        let keys = match self {
            Self::Read(key) | Self::Changed(key) => return format!("key '{}'", text(key)),
            Self::ReadSpan(keys) | Self::ChangedSpan(keys) => keys,
        };
        match keys.end.as_ref().filter(|_| *keys != KeyRange::prefix(keys.start.clone())) {
            Some(end) => format!("keys from '{}' to '{}'", text(&keys.start), text(end)),
            None => format!("keys with the prefix '{}'", text(&keys.start)),
        }
    }
}

impl Node {
    /// Returns the keys and values as a user may read and change them.
    pub fn key_values(&self, principal: &Principal) -> KeyValues {
        self.key_values_of(&principal.clone().into())
    }

    /// As [`Node::key_values`], for a sender whose access may be revoked.
    pub fn key_values_of(&self, sender: &Identity) -> KeyValues {
        self.key_values_in(Arc::new(Mutex::new(sender.clone())))
    }

    pub(crate) fn key_values_in(&self, sender: Arc<Mutex<Identity>>) -> KeyValues {
        let user = User { sender, accounts: Arc::clone(&self.accounts), audit: self.queries().audit() };
        KeyValues { database: self.database().clone(), user: Some(user) }
    }
}

impl KeyValues {
    pub(super) async fn guarded<T>(
        &self,
        request: &str,
        touched: Vec<Touched>,
        read: impl Future<Output = Result<T, StorageError>>,
    ) -> Result<T, KvError> {
        let result = match self.allow(&touched).await {
            Ok(()) => read.await.map_err(KvError::from),
            Err(refusal) => Err(refusal),
        };
        self.record(request, &touched, result.as_ref().map(|_| true));
        result
    }

    pub(super) async fn guarded_change<T>(
        &self,
        touched: Vec<Touched>,
        change: impl Future<Output = Result<T, KvError>>,
        is_committed: fn(&T) -> bool,
    ) -> Result<T, KvError> {
        let role = self.user.iter().try_for_each(|user| user.sender.lock().require(Role::Writer, "this"));
        let result = async {
            role.map_err(KvError::Denied)?;
            self.allow(&touched).await?;
            // A client that goes away does not take its change back.
            let mut unfinished = Unfinished(Some((self, &touched)));
            let result = change.await;
            unfinished.0.take();
            result
        };
        let result = result.await;
        self.record("write", &touched, result.as_ref().map(is_committed));
        result
    }

    pub(super) async fn allow(&self, touched: &[Touched]) -> Result<(), KvError> {
        let Some(User { sender, accounts, .. }) = &self.user else { return Ok(()) };
        let sender = sender.lock().clone();
        let principal = &sender;
        let holds = accounts
            .holds(principal)
            .await
            .map_err(|error| StorageError::Unavailable { reason: error.to_string().into() });
        if !holds? || principal.has_expired() {
            return Err(KvError::Denied(REVOKED.to_owned()));
        }
        if principal.role == Role::Admin {
            return Ok(());
        }
        let policy = policy::recent::<KvError>(&self.database).await?;
        let Some(rights) = Rights::of(&policy, principal) else { return Ok(()) };
        let Some(lacked) = touched.iter().find(|one| !rights.may_use_keys(&one.keys(), one.is_changed()))
        else {
            return Ok(());
        };
        let right = if lacked.is_changed() { "WRITE" } else { "SELECT" };
        Err(KvError::Denied(format!(
            "{} needs {right} on the {}; SHOW GRANTS lists its rights",
            principal.name,
            lacked.description()
        )))
    }

    /// Returns the prefixes of the keys with a prefix that the user may read, in order; none includes another.
    pub(super) async fn readable_prefixes(&self, prefix: Vec<u8>) -> Result<Vec<Vec<u8>>, KvError> {
        let policy = policy::recent::<KvError>(&self.database).await?;
        let Some(rights) = self.user.as_ref().and_then(|user| Rights::of(&policy, &user.sender.lock()))
        else {
            return Ok(vec![prefix]);
        };
        let common = rights.0.iter().filter_map(|grant| match &grant.on {
            Securable::Keys(granted) if prefix.starts_with(granted.as_bytes()) => Some(prefix.clone()),
            Securable::Keys(granted) if granted.as_bytes().starts_with(&prefix) => {
                Some(granted.as_bytes().to_vec())
            }
            _ => None,
        });
        let mut common: Vec<_> = common.collect();
        common.sort();
        common.dedup_by(|later, earlier| later.starts_with(earlier));
        Ok(common)
    }

    /// `result` tells whether the conditions of the request held.
    pub(super) fn record(&self, request: &str, touched: &[Touched], result: Result<bool, &KvError>) {
        let outcome = match result {
            Ok(true) => ("done", String::new()),
            Ok(false) => ("failed", "a condition does not hold".to_owned()),
            Err(KvError::Denied(reason)) => ("refused", reason.clone()),
            Err(error) => ("failed", error.to_string()),
        };
        self.add_entry(request, touched, outcome);
    }

    fn add_entry(&self, request: &str, touched: &[Touched], (outcome, error): (&str, String)) {
        let Some(User { sender, audit, .. }) = self.user.as_ref().filter(|user| user.audit.is_on()) else {
            return;
        };
        let names = |is_changed| {
            touched.iter().filter(|one| one.is_changed() == is_changed).map(Touched::description).collect()
        };
        let (request, outcome) = (format!("kv {request}"), outcome.to_owned());
        let entry = AuditEntry {
            request,
            outcome,
            error,
            read: names(false),
            changed: names(true),
            ..AuditEntry::default()
        };
        audit.add(sender.lock().record(entry));
    }
}

/// Records a change whose future is dropped.
struct Unfinished<'a>(Option<(&'a KeyValues, &'a [Touched])>);

impl Drop for Unfinished<'_> {
    fn drop(&mut self) {
        if let Some((kv, touched)) = self.0 {
            kv.add_entry("write", touched, ("abandoned", String::new()));
        }
    }
}

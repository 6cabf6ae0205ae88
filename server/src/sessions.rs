//! Sessions that outlive a request: a limited number, as long as they are used.

use std::{
    collections::BTreeMap,
    hash::{BuildHasher as _, RandomState},
    net::SocketAddr,
    sync::Arc,
    time::{Duration, Instant},
};

use genomdb_engine::{Identity, Role, Session, random};
use parking_lot::Mutex;

/// The most sessions of a node, and of a user who is no admin; a further one is refused until one is closed or expires.
const SESSIONS_MAX: usize = 4096;
const SESSIONS_OF_USER_MAX: usize = 256;
/// The longest time that an unused session is kept.
pub(crate) const IDLE_MAX: Duration = Duration::from_secs(60 * 60);
/// The same while it holds a snapshot, which keeps dropped data on the disk.
pub(crate) const TRANSACTION_IDLE_MAX: Duration = Duration::from_secs(10 * 60);
const EXPIRY_PERIOD: Duration = Duration::from_secs(1);

/// The key of a session: a digest, so that no token stays in memory because of it.
pub(crate) type Key = u128;

/// The sessions of a node.
#[derive(Debug, Default)]
pub(crate) struct Sessions {
    /// Hashers with random keys, so that nobody can make two names with the same digest.
    hashers: [RandomState; 2],
    kept: Mutex<BTreeMap<Key, SessionEntry>>,
}

#[derive(Debug)]
struct SessionEntry {
    session: Arc<Session>,
    used: Instant,
    idle_max: Duration,
    /// Up to two of the connections that have changed a session which they share.
    changed_by: Vec<Option<SocketAddr>>,
}

#[derive(Debug, thiserror::Error)]
#[error("too many sessions are open on this node")]
pub(crate) struct TooManySessions;

/// Returns a new name of a session: 32 hexadecimal digits.
pub(crate) fn random_name() -> String {
    format!("{:016x}{:016x}", random::number(), random::number())
}

impl Sessions {
    /// Returns the key of the session that a user names; `way` says how, such as by a cookie.
    pub(crate) fn key(&self, sender: &Identity, way: &str, name: &str) -> Key {
        let whole = (sender, way, name);
        let [high, low] = self.hashers.each_ref().map(|hasher| u128::from(hasher.hash_one(whole)));
        high << 64 | low
    }

    /// Returns a session, which does not expire while the result lives.
    pub(crate) fn find(&self, key: Key, sender: &Identity) -> Option<Arc<Session>> {
        self.kept.lock().get_mut(&key).map(SessionEntry::touch).inspect(|session| session.renew(sender))
    }

    /// Keeps a new session, unless there is one of that key; returns the one that is kept.
    pub(crate) fn keep(
        &self,
        key: Key,
        new: Session,
        idle_max: Duration,
    ) -> Result<Arc<Session>, TooManySessions> {
        let (mut all, user) = (self.kept.lock(), new.identity());
        let own = || all.values().filter(|kept| kept.session.identity().id() == user.id()).count();
        if !all.contains_key(&key)
            && (all.len() >= SESSIONS_MAX || user.role < Role::Admin && own() >= SESSIONS_OF_USER_MAX)
        {
            return Err(TooManySessions);
        }
        Ok(all
            .entry(key)
            .or_insert_with(|| SessionEntry {
                session: Arc::new(new),
                used: Instant::now(),
                idle_max,
                changed_by: Vec::new(),
            })
            .touch())
    }

    /// Notes that a connection changes a session which others may share.
    pub(crate) fn note_change(&self, key: Key, connection: Option<SocketAddr>) {
        if let Some(SessionEntry { changed_by, .. }) = self.kept.lock().get_mut(&key)
            && changed_by.len() < 2
            && !changed_by.contains(&connection)
        {
            changed_by.push(connection);
        }
    }

    pub(crate) fn was_changed_only_by(&self, key: Key, connection: Option<SocketAddr>) -> bool {
        self.kept.lock().get(&key).is_some_and(|kept| kept.changed_by == [connection])
    }

    /// Ends a session, and rolls back its transaction; returns whether there was one.
    pub(crate) async fn close(&self, key: Key) -> bool {
        let Some(kept) = self.kept.lock().remove(&key) else { return false };
        kept.session.close().await;
        true
    }

    pub(crate) async fn close_all(&self) {
        self.close_if(|_| true).await;
    }

    /// Ends unused sessions, for ever.
    pub(crate) async fn expire(self: Arc<Self>) {
        loop {
            tokio::time::sleep(EXPIRY_PERIOD).await;
            self.close_if(SessionEntry::has_expired).await;
        }
    }

    async fn close_if(&self, is_over: fn(&mut SessionEntry) -> bool) {
        let ended = Vec::from_iter(self.kept.lock().extract_if(.., |_, kept| is_over(kept)));
        for (_, kept) in ended {
            kept.session.close().await;
        }
    }
}

impl SessionEntry {
    fn touch(&mut self) -> Arc<Session> {
        self.used = Instant::now();
        Arc::clone(&self.session)
    }

    fn has_expired(&mut self) -> bool {
        if Arc::strong_count(&self.session) > 1 || self.session.is_in_use() {
            self.used = Instant::now();
        }
        let idle = self.used.elapsed();
        idle > self.idle_max || idle > TRANSACTION_IDLE_MAX && self.session.holds_snapshot()
    }
}

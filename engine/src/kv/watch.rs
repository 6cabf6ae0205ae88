//! Watching the keys of clients.

use std::time::Duration;

use genomdb_layout::key;
use genomdb_storage::{End, Key, KeyRange, Position, Value, WatchEvent};

use super::{KeyValues, KvError, Span, position};
use crate::accounts::CHECK_EVERY;

/// A change of a client's key, in the client's words.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Change {
    /// The key has a value; a long one is left out and can be read.
    Put {
        /// The key.
        key: Vec<u8>,
        /// The value, unless it is long.
        value: Option<Value>,
    },
    /// The key was deleted, or has expired.
    Deleted {
        /// The key.
        key: Vec<u8>,
    },
    /// All keys of a span were deleted.
    DeletedSpan {
        /// The first key of the span.
        from: Vec<u8>,
        /// The first key after the span; `None` for all that follow.
        to: Option<Vec<u8>>,
    },
    /// The deque has one more element.
    Pushed {
        /// The key.
        key: Vec<u8>,
        /// The end at which the element was added.
        end: End,
        /// The element, unless it is long.
        value: Option<Value>,
    },
    /// The deque had a pop.
    Popped {
        /// The key.
        key: Vec<u8>,
        /// The end from which the element was taken.
        end: End,
    },
}

impl KeyValues {
    /// Returns the positions at which a watch of a span begins: it reports all changes that begin after this
    /// call.
    ///
    /// # Errors
    ///
    /// If the store does not respond.
    pub async fn watch_from_now(&self, span: &Span) -> Result<Vec<Position>, KvError> {
        let range = self.range(span)?;
        if range.is_empty() {
            return Err(KvError::Position);
        }
        self.guarded(
            "watch",
            vec![super::Touched::ReadSpan(range.clone())],
            self.database.watch_from_now(range),
        )
        .await
    }

    /// Returns the bytes that a client keeps of positions that have just been returned.
    ///
    /// # Errors
    ///
    /// If the store is closed.
    pub async fn watch_token(&self, positions: &[Position]) -> Result<Vec<u8>, KvError> {
        Ok(position::to_stamped_bytes(positions, self.database.watch_stamp().await?))
    }

    /// Returns the positions of a [token](Self::watch_token).
    ///
    /// # Errors
    ///
    /// If it is malformed, of another cluster, or from before a restore.
    pub async fn resume_watch(&self, token: &[u8]) -> Result<Vec<Position>, KvError> {
        let (positions, stamp) = position::from_stamped_bytes(token)?;
        if let Some(stamp) = stamp {
            self.database.check_positions(&positions, stamp).await?;
        }
        Ok(positions)
    }

    /// Returns the changes since `positions`, and the positions to go on from; waits up to `wait` for a
    /// change.
    ///
    /// # Errors
    ///
    /// If the positions are too old, or the store does not respond.
    pub async fn watch(
        &self,
        positions: Vec<Position>,
        wait: Duration,
    ) -> Result<(Vec<Change>, Vec<Position>), KvError> {
        let spans: Vec<_> =
            positions.iter().map(|position| super::Touched::ReadSpan(position.keys.clone())).collect();
        let denied = async {
            loop {
                tokio::time::sleep(CHECK_EVERY).await;
                if let Err(refusal @ KvError::Denied(_)) = self.allow(&spans).await {
                    return refusal;
                }
            }
        };
        let page = tokio::select! {
            biased;
            page = self.database.watch(positions, wait) => page,
            refusal = denied => {
                self.record("watch", &spans, Err(&refusal));
                return Err(refusal);
            }
        };
        // The rights are checked after the wait, as they may have been revoked. An idle watch is not recorded.
        let is_idle =
            page.as_ref().is_ok_and(|page| page.events.is_empty()) && self.allow(&spans).await.is_ok();
        let page =
            if is_idle { page? } else { self.guarded("watch", spans, std::future::ready(page)).await? };
        Ok((page.events.into_iter().filter_map(in_clients_words).collect(), page.positions))
    }
}

/// Returns a change with the client's name of the key; `None` if the key is no client's.
fn in_clients_words(event: WatchEvent) -> Option<Change> {
    let name = |key: &Key| key::client_name(key).map(<[u8]>::to_vec);
    Some(match event {
        WatchEvent::Put { key, value } => Change::Put { key: name(&key)?, value },
        WatchEvent::Deleted { key } => Change::Deleted { key: name(&key)? },
        WatchEvent::Pushed { key, end, value } => Change::Pushed { key: name(&key)?, end, value },
        WatchEvent::Popped { key, end } => Change::Popped { key: name(&key)?, end },
        WatchEvent::DeletedRange { keys } => {
            let all = KeyRange::prefix(key::client_prefix());
            let start = keys.start.max(all.start);
            let to = keys.end.as_ref().and_then(name);
            // A span that ends before clients' keys begin does not concern them.
            if keys.end.is_some_and(|end| end <= start) {
                return None;
            }
            Change::DeletedSpan { from: name(&start)?, to }
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_not_the_clients_is_not_told() {
        let range = |start: &[u8], end: &[u8]| WatchEvent::DeletedRange {
            keys: KeyRange::new(start.to_vec(), end.to_vec()),
        };
        assert_eq!(in_clients_words(WatchEvent::Deleted { key: Key::from_static(&[6, 1]) }), None);
        assert_eq!(in_clients_words(range(&[6], &[7])), None);
        assert_eq!(in_clients_words(range(&[6], &[16])), None);
        let all = Change::DeletedSpan { from: Vec::new(), to: None };
        assert_eq!(in_clients_words(range(&[6], &[17])), Some(all));
        let some = Change::DeletedSpan { from: b"a".to_vec(), to: Some(b"b".to_vec()) };
        assert_eq!(in_clients_words(range(&[16, b'a'], &[16, b'b'])), Some(some));
    }
}

//! Reads the audit log in the order in which it was stored, and waits for more.

use std::{collections::BTreeSet, time::Duration};

use futures::{Stream, StreamExt as _, TryStreamExt as _, future::ready, stream};
use genomdb_layout::access::{AuditEntry, AuditRecord};
use genomdb_storage::{Key, KeyRange, ScanLimit, Storage, Value};

use super::Audit;
use crate::QueryError;

/// A batch is stored within this time after that of its key.
pub(super) const LATE_MS: u64 = 10_000;
const LOOK_EVERY: Duration = Duration::from_millis(500);
/// The stored values of one batch of rows; they are compressed.
const PAGE: ScanLimit = ScanLimit { entries: 256, bytes: 64 << 10 };

/// Returns the keys and values of a span, a page at a time.
pub(super) fn pages(
    storage: Storage,
    keys: KeyRange,
) -> impl Stream<Item = Result<Vec<(Key, Value)>, QueryError>> + Send {
    stream::try_unfold((storage, Some(keys)), |(storage, rest)| async move {
        let Some(keys) = rest else { return Ok(None) };
        let page = storage.scan(keys, PAGE).await?;
        Ok(Some((page.entries, (storage, page.next))))
    })
}

/// Returns the permanent batches, and those that were stored from a time on.
fn batches(
    storage: &Storage,
    since_ms: u64,
) -> impl Stream<Item = Result<(Key, Value), QueryError>> + Send + use<> {
    let spans = [(0, 1), (since_ms.max(1), u64::MAX)]
        .map(|(from, to)| KeyRange::new(AuditEntry::key(from, 0), AuditEntry::key(to, 0)));
    let all = stream::iter(spans.map(|span| pages(storage.clone(), span))).flatten();
    let all = all.map_ok(|page| stream::iter(page).map(Ok)).try_flatten();
    all.try_filter(move |(key, _)| ready(AuditRecord::time_of_key(key) >= since_ms))
}

impl Audit {
    /// Returns the stored batches from a time on; see `Node::read_audit`.
    pub(crate) fn follow(
        self,
        storage: Storage,
        since_ms: u64,
        follows: bool,
    ) -> impl Stream<Item = Result<(u64, Vec<AuditRecord>), QueryError>> + Send + use<> {
        // The keys from this time on are read again: nodes may store them out of order.
        let again_ms = move |storage: &Storage| storage.now().0.saturating_sub(2 * LATE_MS).max(since_ms);
        let first = (Box::pin(batches(&storage, since_ms)), again_ms(&storage), BTreeSet::<Key>::new());
        let all = stream::try_unfold(
            (storage, first),
            move |(storage, (mut found, from_ms, mut seen))| async move {
                while let Some((key, value)) = found.try_next().await? {
                    let time_ms = AuditRecord::time_of_key(&key);
                    if !seen.contains(&key) {
                        seen.extend((time_ms >= from_ms).then_some(key));
                        return Ok(Some((
                            (time_ms, AuditRecord::from_bytes(&value)?),
                            (storage, (found, from_ms, seen)),
                        )));
                    }
                }
                if !follows {
                    return Ok(None);
                }
                tokio::time::sleep(LOOK_EVERY).await;
                seen.retain(|key| AuditRecord::time_of_key(key) >= from_ms);
                let next = (Box::pin(batches(&storage, from_ms)), again_ms(&storage), seen);
                Ok(Some(((from_ms, Vec::new()), (storage, next))))
            },
        );
        // The stored entries can be read from a full disk, too.
        stream::once(async move { self.flush().await }).map(drop).filter_map(|()| ready(None)).chain(all)
    }
}

//! Reads, put together from the ranges that they overlap.

use futures_util::future::join_all;

use super::{Client, RetryPolicy, call::Attempt};
use crate::{
    error::StorageError,
    kv::{Key, KeyRange, ScanLimit, ScanPage, Timestamp, Value},
    range::Space,
    rpc::{Lock, Query, ReadMode, Reply, Request, Route},
    state::Listing,
};

/// The response of one range to a query; `None` if the ranges have changed.
pub(super) type RangeReply = Result<Option<Reply>, StorageError>;

fn locks(reply: &Reply) -> &[Lock] {
    match reply {
        Reply::Values { locks, .. }
        | Reply::Page { locks, .. }
        | Reply::Keys { locks, .. }
        | Reply::Deque { locks, .. }
        | Reply::Expiry { locks, .. } => locks,
        _ => &[],
    }
}

impl Client {
    /// Queries one range until it responds.
    pub(super) async fn query(
        &self,
        route: &Route,
        mode: ReadMode,
        query: Query,
        retry: &mut RetryPolicy,
    ) -> RangeReply {
        let mut route = route.clone();
        // The last response, if none of its locks was decided: it is right if these locks are still there.
        let mut before: Option<Reply> = None;
        loop {
            let request = Request::Read {
                range: route.descriptor.id,
                version: route.descriptor.version,
                mode,
                query: query.clone(),
            };
            let reason = match self.attempt(&route, request, retry.left()).await {
                Attempt::Replied(reply) => {
                    // Locks count in stale reads too: a transaction may have been decided for longer than
                    // they may lag.
                    if locks(&reply).is_empty() {
                        return Ok(Some(reply));
                    }
                    // At the primary, a transaction that is not decided looks like one that is forgotten; but
                    // it is forgotten only after all of its locks are gone.
                    if let Some(before) = before.take()
                        && locks(&before).iter().all(|lock| locks(&reply).contains(lock))
                    {
                        return Ok(Some(before));
                    }
                    if !self.settle_all(&route, locks(&reply), retry).await? {
                        before = Some(reply);
                    }
                    continue;
                }
                Attempt::Split(_) => return Ok(None),
                Attempt::Moved(reason) => {
                    retry.wait(reason).await?;
                    return Ok(None);
                }
                Attempt::Again(reason) | Attempt::Unknown(reason) => reason,
                Attempt::Failed(error) => return Err(error),
            };
            retry.wait(reason).await?;
            let found = self.locate(route.descriptor.space, &route.descriptor.keys.start, retry).await?;
            if found.descriptor != route.descriptor {
                return Ok(None);
            }
            route = found;
        }
    }

    /// Commits or rolls back the locks that a read met, as was decided; false if none of them is decided:
    /// then the old value, which the read found, was right.
    async fn settle_all(
        &self,
        route: &Route,
        locks: &[Lock],
        retry: &mut RetryPolicy,
    ) -> Result<bool, StorageError> {
        let space = route.descriptor.space;
        let mut settled = false;
        for lock in locks {
            if self.decision(space, lock, retry).await?.is_some() {
                settled |= self.settle(space, lock, retry).await?;
            }
        }
        Ok(settled)
    }

    /// Returns the values of `keys`, in their order; those of one range are of one moment.
    pub(crate) async fn batch_get(
        &self,
        space: Space,
        mode: ReadMode,
        keys: Vec<Key>,
    ) -> Result<Vec<Option<Value>>, StorageError> {
        let mut retry = self.retry();
        let mut values: Vec<Option<Value>> = vec![None; keys.len()];
        let mut open: Vec<usize> = (0..keys.len()).collect();
        while !open.is_empty() {
            let mut by_range: Vec<(Route, Vec<usize>)> = Vec::new();
            for number in open.drain(..) {
                let Some(key) = keys.get(number) else { continue };
                match by_range.iter_mut().find(|(route, _)| route.descriptor.keys.contains(key)) {
                    Some((_, numbers)) => numbers.push(number),
                    None => by_range.push((self.locate(space, key, &mut retry).await?, vec![number])),
                }
            }
            let pending = join_all(by_range.iter().map(|(route, numbers)| {
                let keys = numbers.iter().filter_map(|number| keys.get(*number).cloned()).collect();
                async move { self.query(route, mode, Query::Values(keys), &mut self.retry()).await }
            }))
            .await;
            for ((_, numbers), pending) in by_range.into_iter().zip(pending) {
                match pending? {
                    Some(Reply::Values { values: found, .. }) => {
                        for (number, value) in numbers.into_iter().zip(found) {
                            if let Some(slot) = values.get_mut(number) {
                                *slot = value;
                            }
                        }
                    }
                    Some(_) => return Err(StorageError::unexpected_reply()),
                    None => open.extend(numbers),
                }
            }
            if !open.is_empty() && retry.left().is_zero() {
                return Err(retry.expired());
            }
        }
        Ok(values)
    }

    /// Returns entries of a range in key order, up to a limit.
    pub(crate) async fn scan(
        &self,
        space: Space,
        mode: ReadMode,
        range: KeyRange,
        limit: ScanLimit,
    ) -> Result<ScanPage<(Key, Value)>, StorageError> {
        let size = |(key, value): &(Key, Value)| key.len() + value.len();
        self.scan_as(space, mode, range, limit, Query::Scan, size, |reply| match reply {
            Reply::Page { page, .. } => Some(page),
            _ => None,
        })
        .await
    }

    /// Lists the keys of a range that have an expiry or a deque.
    pub(crate) async fn list(
        &self,
        listing: Listing,
        mode: ReadMode,
        range: KeyRange,
        limit: ScanLimit,
    ) -> Result<ScanPage<(Key, Value)>, StorageError> {
        let query = |range, limit| Query::List(listing, range, limit);
        self.scan_as(
            Space::User,
            mode,
            range,
            limit,
            query,
            |(key, _): &(Key, Value)| key.len(),
            |reply| match reply {
                Reply::Page { page, .. } => Some(page),
                _ => None,
            },
        )
        .await
    }

    /// Returns keys of a range in order, up to a limit.
    pub(crate) async fn scan_keys(
        &self,
        space: Space,
        mode: ReadMode,
        range: KeyRange,
        limit: ScanLimit,
    ) -> Result<ScanPage<Key>, StorageError> {
        self.scan_as(space, mode, range, limit, Query::ScanKeys, Key::len, |reply| match reply {
            Reply::Keys { page, .. } => Some(page),
            _ => None,
        })
        .await
    }

    #[allow(clippy::too_many_arguments, reason = "what differs between two scans, each once")]
    async fn scan_as<E>(
        &self,
        space: Space,
        mode: ReadMode,
        range: KeyRange,
        limit: ScanLimit,
        query: impl Fn(KeyRange, ScanLimit) -> Query,
        size: impl Fn(&E) -> usize,
        page_of: impl Fn(Reply) -> Option<ScanPage<E>>,
    ) -> Result<ScanPage<E>, StorageError> {
        let mut retry = self.retry();
        let mut page = ScanPage { entries: Vec::new(), next: Some(range) };
        let mut left = limit;
        while let Some(keys) = page.next.clone().filter(|keys| !keys.is_empty()) {
            let route = self.locate(space, &keys.start, &mut retry).await?;
            let (here, rest) = keys.cut(route.descriptor.keys.end.as_ref());
            let pending = self.query(&route, mode, query(here, left), &mut retry).await?;
            let Some(reply) = pending else { continue };
            let found = page_of(reply).ok_or_else(StorageError::unexpected_reply)?;
            left.entries = left.entries.saturating_sub(found.entries.len());
            left.bytes = left.bytes.saturating_sub(found.entries.iter().map(&size).sum());
            page.entries.extend(found.entries);
            page.next = match found.next {
                Some(next) => Some(KeyRange { start: next.start, end: keys.end }),
                None => rest,
            };
            if left.entries == 0 || left.bytes == 0 {
                break;
            }
        }
        page.next = page.next.filter(|next| !next.is_empty());
        Ok(page)
    }

    /// Returns the length of a deque, and elements of it.
    pub(crate) async fn deque(
        &self,
        mode: ReadMode,
        key: Key,
        from: u64,
        limit: ScanLimit,
    ) -> Result<(u64, Vec<Value>), StorageError> {
        match self.query_key(mode, key.clone(), Query::Deque { key, from, limit }).await? {
            Reply::Deque { length, elements, .. } => Ok((length, elements)),
            _ => Err(StorageError::unexpected_reply()),
        }
    }

    /// Returns the time at which the value of a key expires, if it does.
    pub(crate) async fn expiry(&self, mode: ReadMode, key: Key) -> Result<Option<Timestamp>, StorageError> {
        match self.query_key(mode, key.clone(), Query::Expiry(key)).await? {
            Reply::Expiry { expiry, .. } => Ok(expiry),
            _ => Err(StorageError::unexpected_reply()),
        }
    }

    async fn query_key(&self, mode: ReadMode, key: Key, query: Query) -> Result<Reply, StorageError> {
        let mut retry = self.retry();
        loop {
            let route = self.locate(Space::User, &key, &mut retry).await?;
            if let Some(reply) = self.query(&route, mode, query.clone(), &mut retry).await? {
                return Ok(reply);
            }
        }
    }
}

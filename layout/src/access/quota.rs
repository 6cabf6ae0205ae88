//! Quotas, and the one record for each grantee in which all nodes count their use. Times are in ms since 1970.

use std::num::NonZero;

use super::Grantee;
use crate::{
    LayoutError,
    catalog::codec::{put_list, read_list},
    cursor::{Cursor, put_varint},
    envelope,
};

const KEY_KIND: u8 = 21;

/// The limits of a user or a tenant; `None` is no limit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Quotas {
    /// The most [bytes in its tables](crate::catalog::Catalog::bytes_stored_by).
    pub bytes_stored: Option<u64>,
    /// The most queries at a time.
    pub concurrent_queries: Option<u64>,
    /// The most bytes that its queries read.
    pub bytes_scanned: Option<Rate>,
    /// The most requests.
    pub requests: Option<Rate>,
    /// The most milliseconds for which its queries keep processors busy.
    pub cpu_time: Option<Rate>,
}

/// A limit for each period. Periods begin at the multiples of their length, so a day begins at midnight, UTC.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rate {
    /// The limit.
    pub limit: u64,
    /// The length of a period.
    pub period_ms: NonZero<u64>,
}

impl Rate {
    /// Returns the end of the current period.
    pub fn end_ms(self, now_ms: u64) -> u64 {
        (now_ms - now_ms % self.period_ms).saturating_add(self.period_ms.get())
    }
}

/// The use of a [`Rate`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counter {
    /// The time of the last use.
    changed_ms: u64,
    /// The use in the period of that time.
    used: u64,
}

impl Counter {
    /// Returns the use in the current period. A node whose clock is slow gets that of the period which has begun.
    pub fn used(self, rate: Rate, now_ms: u64) -> u64 {
        if now_ms < rate.end_ms(self.changed_ms) { self.used } else { 0 }
    }

    /// Adds to the use.
    pub fn add(&mut self, amount: u64, rate: Rate, now_ms: u64) {
        if amount > 0 {
            *self = Self {
                used: self.used(rate, now_ms).saturating_add(amount),
                changed_ms: self.changed_ms.max(now_ms),
            };
        }
    }
}

/// The use of the quotas of one grantee.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct QuotaUse {
    /// The bytes that queries have read.
    pub bytes_scanned: Counter,
    /// The requests that nodes have admitted or reserved.
    pub requests: Counter,
    /// A number for each running query, with the time from which it no longer counts unless its node renews it.
    pub running: Vec<(u64, u64)>,
}

impl QuotaUse {
    /// Returns the key of a grantee's record.
    pub fn key(grantee: &Grantee) -> Vec<u8> {
        let mut key = vec![KEY_KIND];
        grantee.put(&mut key);
        key
    }

    /// Returns the stored bytes.
    pub fn to_bytes(&self) -> Vec<u8> {
        self.to_bytes_with(Counter::default())
    }

    /// Returns the stored bytes of the record with the use of CPU time.
    pub fn to_bytes_with(&self, cpu_time: Counter) -> Vec<u8> {
        let mut out = Vec::new();
        let put_pair = |out: &mut Vec<u8>, &(first, second): &(u64, u64)| {
            put_varint(out, first);
            put_varint(out, second);
        };
        for counter in [self.bytes_scanned, self.requests] {
            put_pair(&mut out, &(counter.changed_ms, counter.used));
        }
        put_list(&mut out, &self.running, put_pair);
        if cpu_time == Counter::default() {
            return envelope::seal(&out);
        }
        put_pair(&mut out, &(cpu_time.changed_ms, cpu_time.used));
        envelope::seal_as(envelope::WITH_IDENTITIES, &out)
    }

    /// Reads a record back.
    ///
    /// # Errors
    ///
    /// If the bytes are damaged or of a later version.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, LayoutError> {
        Self::with_cpu_time(bytes).map(|(record, _)| record)
    }

    /// Reads a record back, and the use of CPU time.
    ///
    /// # Errors
    ///
    /// As [`QuotaUse::from_bytes`].
    pub fn with_cpu_time(bytes: &[u8]) -> Result<(Self, Counter), LayoutError> {
        let pair = |cursor: &mut Cursor<'_>| Ok((cursor.varint()?, cursor.varint()?));
        let counter = |(changed_ms, used)| Counter { changed_ms, used };
        envelope::read("use of quotas", bytes, |cursor| {
            let (bytes_scanned, requests) = (counter(pair(cursor)?), counter(pair(cursor)?));
            let record = Self { bytes_scanned, requests, running: read_list(cursor, pair)? };
            Ok((record, if cursor.is_empty() { Counter::default() } else { counter(pair(cursor)?) }))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_counter_starts_again_with_each_period() {
        let (rate, mut counter) =
            (Rate { limit: 9, period_ms: NonZero::new(100).unwrap() }, Counter::default());
        counter.add(3, rate, 150);
        assert_eq!([199, 200].map(|now_ms| counter.used(rate, now_ms)), [3, 0]);
        counter.add(1, rate, 200);
        counter.add(1, rate, 199);
        assert_eq!(counter.used(rate, 299), 2);
    }
}

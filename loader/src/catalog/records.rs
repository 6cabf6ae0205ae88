//! Structures that are stored in pieces under a number.

use std::{iter, ops::RangeInclusive};

use genomdb_layout::{block::cut, key::Record};
use genomdb_storage::{KeyRange, ScanLimit, Storage, WriteBatch};

use crate::LoadError;

/// Writes a new record; returns the number of its pieces.
pub(crate) fn put(batch: &mut WriteBatch, kind: Record, number: u64, bytes: Vec<u8>) -> usize {
    (0..).zip(cut(bytes.into())).map(|(piece, value)| _ = batch.put(kind.key(number, piece), value)).count()
}

/// Writes a record in place of the `old` one, or deletes that.
pub(crate) fn replace(
    batch: &mut WriteBatch,
    kind: Record,
    (number, old): (u64, Vec<u8>),
    new: Option<Vec<u8>>,
) {
    let written = new.map_or(0, |new| put(batch, kind, number, new));
    (0..).zip(cut(old.into())).skip(written).for_each(|(piece, _)| _ = batch.delete(kind.key(number, piece)));
}

/// Returns the keys of the records with these numbers.
pub(crate) fn keys(kind: Record, numbers: RangeInclusive<u64>) -> KeyRange {
    KeyRange {
        start: kind.prefix(*numbers.start()).into(),
        end: KeyRange::prefix(kind.prefix(*numbers.end())).end,
    }
}

/// Reads records in the order of their numbers; few at first, as many callers need only the first.
pub(crate) fn scan(
    storage: &Storage,
    kind: Record,
    numbers: RangeInclusive<u64>,
) -> impl Iterator<Item = Result<(u64, Vec<u8>), LoadError>> {
    let mut next = Some(keys(kind, numbers)).filter(|keys| !keys.is_empty());
    let mut limit = ScanLimit { entries: 1, ..ScanLimit::default() };
    let pages = iter::from_fn(move || {
        limit.entries = limit.entries.saturating_mul(4).min(ScanLimit::default().entries);
        let pieces = storage.scan_blocking(&next.take()?, limit).map_err(LoadError::from).and_then(|page| {
            next = page.next;
            page.entries
                .into_iter()
                .map(|(key, value)| Ok((kind.number(&key)?, value)))
                .collect::<Result<Vec<_>, _>>()
        });
        Some(pieces.map_or_else(|error| vec![Err(error)], |pieces| pieces.into_iter().map(Ok).collect()))
    });
    let mut pieces = pages.flatten().peekable();
    iter::from_fn(move || {
        Some(pieces.next()?.and_then(|(number, first)| {
            let mut bytes = first.to_vec();
            while let Some(piece) =
                pieces.next_if(|piece| !matches!(piece, Ok((other, _)) if *other != number))
            {
                bytes.extend_from_slice(&piece?.1);
            }
            Ok((number, bytes))
        }))
    })
}

//! The audit log: batches of entries, under keys in the order of their times.

use super::codec::put_texts;
use crate::{
    LayoutError,
    catalog::codec::{put_list, read_list, read_text},
    cursor::{put_bytes, put_varint},
    envelope,
};

const KEY_KIND: u8 = 22;

/// One statement or request. Texts that do not apply are empty.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AuditEntry {
    /// The time of its end, in ms since 1970.
    pub time_ms: u64,
    /// The name of the token.
    pub user: String,
    /// The statement, or the method and path of the request.
    pub request: String,
    /// `done`, `refused`, `failed`, `cancelled` or `abandoned`.
    pub outcome: String,
    /// The reason of a refusal or failure.
    pub error: String,
    /// The tables, views and keys that it was to read.
    pub read: Vec<String>,
    /// Those that it was to change.
    pub changed: Vec<String>,
    /// The rows that it returned or wrote.
    pub rows: u64,
}

impl AuditEntry {
    /// Returns the key of a batch; a random `number` tells those of one millisecond apart.
    pub fn key(time_ms: u64, number: u64) -> Vec<u8> {
        [&[KEY_KIND][..], &time_ms.to_be_bytes(), &number.to_be_bytes()].concat()
    }

    /// Returns the bytes with which the keys of all batches begin.
    pub fn prefix() -> Vec<u8> {
        vec![KEY_KIND]
    }

    /// Returns the stored bytes of a batch.
    pub fn to_bytes(entries: &[Self]) -> Vec<u8> {
        let mut out = Vec::new();
        put_list(&mut out, entries, |out, entry| {
            put_varint(out, entry.time_ms);
            for text in [&entry.user, &entry.request, &entry.outcome, &entry.error] {
                put_bytes(out, text.as_bytes());
            }
            put_texts(out, &entry.read);
            put_texts(out, &entry.changed);
            put_varint(out, entry.rows);
        });
        envelope::seal(&out)
    }

    /// Reads a batch back.
    ///
    /// # Errors
    ///
    /// If the bytes are damaged or of a later version.
    pub fn from_bytes(bytes: &[u8]) -> Result<Vec<Self>, LayoutError> {
        envelope::read("audit log", bytes, |cursor| {
            read_list(cursor, |cursor| {
                Ok(Self {
                    time_ms: cursor.varint()?,
                    user: read_text(cursor)?,
                    request: read_text(cursor)?,
                    outcome: read_text(cursor)?,
                    error: read_text(cursor)?,
                    read: read_list(cursor, read_text)?,
                    changed: read_list(cursor, read_text)?,
                    rows: cursor.varint()?,
                })
            })
        })
    }
}

//! The audit log: batches of entries, under keys in the order of their times.

use xxhash_rust::xxh3::Xxh3;

use super::codec::put_strings;
use crate::{
    LayoutError,
    catalog::codec::{put_list, read_list, read_text},
    cursor::{Cursor, put_bytes, put_varint},
    envelope,
};

const KEY_KIND: u8 = 22;
const WRITER: u8 = 32;
const SAMPLE_SET: u8 = 33;

/// One statement or request. Strings that do not apply are empty.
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
    /// Returns the key of a batch; a random `number` distinguishes those of one millisecond.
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
        put_list(&mut out, entries, |out, entry| entry.put(out));
        envelope::seal(&out)
    }

    /// Reads a batch back.
    ///
    /// # Errors
    ///
    /// If the bytes are damaged or of a later version.
    pub fn from_bytes(bytes: &[u8]) -> Result<Vec<Self>, LayoutError> {
        Ok(AuditRecord::from_bytes(bytes)?.into_iter().map(|record| record.entry).collect())
    }

    fn put(&self, out: &mut Vec<u8>) {
        put_varint(out, self.time_ms);
        for text in [&self.user, &self.request, &self.outcome, &self.error] {
            put_bytes(out, text.as_bytes());
        }
        put_strings(out, &self.read);
        put_strings(out, &self.changed);
        put_varint(out, self.rows);
    }

    fn read(cursor: &mut Cursor<'_>) -> Result<Self, LayoutError> {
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
    }
}

/// An entry with the details that layout 16 has added.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct AuditRecord {
    /// The entry.
    pub entry: AuditEntry,
    /// The name of the token, or the subject of the login.
    pub token: String,
    /// The address of the client.
    pub address: String,
    /// The values of the statement's parameters.
    pub parameters: Vec<String>,
    /// The [`SampleSet::id`] of the samples that it read; 0 if it read none.
    pub sample_set: u64,
}

impl From<AuditEntry> for AuditRecord {
    fn from(entry: AuditEntry) -> Self {
        Self { entry, ..Self::default() }
    }
}

impl AuditRecord {
    /// Returns the key of a batch that no retention deletes: it has the time 0.
    pub fn permanent_key(time_ms: u64, number: u16) -> Vec<u8> {
        AuditEntry::key(0, time_ms.min(u64::MAX >> 16) << 16 | u64::from(number))
    }

    /// Returns the time at which the batch of a key was stored.
    pub fn time_of_key(key: &[u8]) -> u64 {
        let number =
            |at: usize| key.get(at..).and_then(<[u8]>::first_chunk).map_or(0, |own| u64::from_be_bytes(*own));
        if number(1) == 0 { number(9) >> 16 } else { number(1) }
    }

    /// Returns the stored bytes of a batch.
    pub fn to_bytes(records: &[Self]) -> Vec<u8> {
        let mut out = Vec::new();
        put_list(&mut out, records, |out, record| {
            record.entry.put(out);
            put_bytes(out, record.token.as_bytes());
            put_bytes(out, record.address.as_bytes());
            put_strings(out, &record.parameters);
            put_varint(out, record.sample_set);
        });
        envelope::seal_as(envelope::WITH_IDENTITIES, &out)
    }

    /// Reads a batch of any layout back.
    ///
    /// # Errors
    ///
    /// If the bytes are damaged or of a later version.
    pub fn from_bytes(bytes: &[u8]) -> Result<Vec<Self>, LayoutError> {
        let record = |cursor: &mut Cursor<'_>| {
            let entry = AuditEntry::read(cursor)?;
            if envelope::version(bytes) < envelope::WITH_IDENTITIES {
                return Ok(entry.into());
            }
            let (token, address) = (read_text(cursor)?, read_text(cursor)?);
            Ok(Self {
                entry,
                token,
                address,
                parameters: read_list(cursor, read_text)?,
                sample_set: cursor.varint()?,
            })
        };
        envelope::read("audit log", bytes, |cursor| read_list(cursor, record))
    }
}

/// The mark of a process that has entries in memory. One that nobody renews or deletes shows a gap in the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct AuditWriter {
    /// The time up to which its entries are stored.
    pub written_ms: u64,
}

impl AuditWriter {
    /// Returns the mark of a process that has stored its entries up to a time.
    pub const fn new(written_ms: u64) -> Self {
        Self { written_ms }
    }

    /// Returns the key that exists once a server has written the log; the keys of all marks begin with it.
    pub fn prefix() -> Vec<u8> {
        vec![WRITER]
    }

    /// Returns the key of the mark of a node, or of another process by a random number.
    pub fn key(writer: u64) -> Vec<u8> {
        [&[WRITER][..], &writer.to_be_bytes()].concat()
    }

    /// Returns the stored bytes.
    pub fn to_bytes(self) -> Vec<u8> {
        envelope::seal_as(envelope::WITH_IDENTITIES, &self.written_ms.to_le_bytes())
    }

    /// Reads a mark back.
    ///
    /// # Errors
    ///
    /// If the bytes are damaged or of a later version.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, LayoutError> {
        envelope::read("writer of the audit log", bytes, |cursor| cursor.array().map(u64::from_le_bytes))
            .map(Self::new)
    }
}

/// Samples that requests of one day have read, or a part of them. It is stored once, and expires with that day.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct SampleSet {
    /// A hash of the day and all names.
    pub id: u64,
    /// The names.
    pub names: Vec<String>,
}

impl SampleSet {
    const DAY_MS: u64 = 24 * 60 * 60 * 1000;
    /// The most names of a stored value.
    const PART_NAMES: usize = 8192;

    /// Returns an id as users see it.
    pub fn text_of(id: u64) -> String {
        format!("{id:016x}")
    }

    /// Returns the set of these names at a time.
    pub fn new(time_ms: u64, names: Vec<String>) -> Self {
        let mut hash = Xxh3::with_seed(time_ms / Self::DAY_MS);
        for name in &names {
            hash.update(name.as_bytes());
            hash.update(b"\t");
        }
        Self { id: hash.digest().max(1), names }
    }

    /// Returns the bytes with which the keys of all sets begin.
    pub fn prefix() -> Vec<u8> {
        vec![SAMPLE_SET]
    }

    /// Returns the bytes with which the keys of the day of a time begin.
    pub fn day_prefix(time_ms: u64) -> Vec<u8> {
        [&[SAMPLE_SET][..], &(time_ms / Self::DAY_MS).to_be_bytes()].concat()
    }

    /// Returns the key and the stored bytes of each part.
    pub fn parts(&self, time_ms: u64) -> impl Iterator<Item = (Vec<u8>, Vec<u8>)> {
        self.names.chunks(Self::PART_NAMES).zip(0_u32..).map(move |(names, part)| {
            let mut out = Vec::new();
            put_varint(&mut out, self.id);
            put_strings(&mut out, names);
            let key = [&Self::day_prefix(time_ms)[..], &self.id.to_be_bytes(), &part.to_be_bytes()].concat();
            (key, envelope::seal_as(envelope::WITH_IDENTITIES, &out))
        })
    }

    /// Reads a part back.
    ///
    /// # Errors
    ///
    /// If the bytes are damaged or of a later version.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, LayoutError> {
        envelope::read("samples of the audit log", bytes, |cursor| {
            Ok(Self { id: cursor.varint()?, names: read_list(cursor, read_text)? })
        })
    }
}

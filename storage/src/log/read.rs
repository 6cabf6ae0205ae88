//! Reading entries: from memory if they are there, else from the segments, and checked.

use std::sync::Arc;

use bytes::Bytes;
use genomdb_encryption::Keyring;
use xxhash_rust::xxh3::xxh3_64;

use super::{
    Entry,
    handle::Shared,
    memory::Location,
    record::{HEADER_BYTES, Header, Kind, record_bytes},
    segment::segment_path,
};
use crate::{disk::DiskFile, error::StorageError, log_id::LogId, range::RangeId};

/// Most bytes read at once, for entries that are close to each other.
const SPAN_BYTES_MAX: u64 = 1 << 20;
/// Most bytes of other groups between two entries that are still read together.
const SPAN_GAP_BYTES_MAX: u64 = 32 << 10;

/// An entry that is stored only on the disk.
struct DiskEntry {
    /// Number of the entry in the result.
    number: usize,
    segment: u64,
    offset: u64,
    file: Arc<dyn DiskFile>,
    salt: u64,
    length: u32,
}

impl DiskEntry {
    fn end(&self) -> u64 {
        self.offset + record_bytes(self.length)
    }
}

/// The live entries of a group within the indexes; see [`GroupLog::entries`](super::GroupLog::entries).
pub(super) fn entries(
    shared: &Shared,
    group: (RangeId, u64),
    from: u64,
    to: u64,
    bytes_max: u64,
) -> Result<Vec<Entry>, StorageError> {
    loop {
        let (mut entries, on_disk) = collect(shared, group, from, to, bytes_max)?;
        let Err(error) = read(shared, group.0, &mut entries, &on_disk) else { return Ok(entries) };
        // Entries that were dropped during the read may have been written over: then their locations differ.
        let (_, still) = collect(shared, group, from, to, bytes_max)?;
        let locations =
            |on_disk: &[DiskEntry]| -> Vec<_> { on_disk.iter().map(|l| (l.segment, l.offset)).collect() };
        if locations(&on_disk) == locations(&still) {
            if error.is_damage() {
                shared.memory.lock().damage.get_or_insert_with(|| error.clone());
            }
            return Err(error);
        }
    }
}

/// Returns the entries, those on the disk without their payloads, and the locations of these payloads.
fn collect(
    shared: &Shared,
    (range, birth): (RangeId, u64),
    from: u64,
    to: u64,
    bytes_max: u64,
) -> Result<(Vec<Entry>, Vec<DiskEntry>), StorageError> {
    let memory = shared.memory.lock();
    let group = memory.group_to_read(range, birth)?;
    let (mut entries, mut on_disk) = (Vec::new(), Vec::new());
    let mut bytes = 0;
    for (index, slot) in group.range(from, to) {
        bytes += record_bytes(slot.length);
        if bytes > bytes_max && !entries.is_empty() {
            break;
        }
        if let (None, Location::Written { segment, offset }) = (&slot.payload, slot.location) {
            let Some(file) = memory.segments.get(&segment) else {
                let path = segment_path(&shared.options.directory, segment);
                return Err(StorageError::corrupt(path, offset, "a segment with live entries is gone"));
            };
            let (number, length) = (entries.len(), slot.length + shared.options.trailer_bytes());
            let (file, salt) = (Arc::clone(&file.file), file.salt);
            on_disk.push(DiskEntry { number, segment, offset, file, salt, length });
        }
        let payload = slot.payload.clone().unwrap_or_default();
        entries.push(Entry { id: LogId { term: slot.term, index }, tag: slot.tag, payload });
    }
    Ok((entries, on_disk))
}

/// Reads the payloads that are missing.
fn read(
    shared: &Shared,
    range: RangeId,
    entries: &mut [Entry],
    mut on_disk: &[DiskEntry],
) -> Result<(), StorageError> {
    while let Some(first) = on_disk.first() {
        let mut count = 1;
        for (on_disk, next) in on_disk.iter().zip(on_disk.iter().skip(1)) {
            let near = next.segment == first.segment && next.offset - on_disk.end() <= SPAN_GAP_BYTES_MAX;
            if !near || next.end() - first.offset > SPAN_BYTES_MAX {
                break;
            }
            count += 1;
        }
        let (span, rest) = on_disk.split_at(count);
        let end = span.last().map_or(first.end(), DiskEntry::end);
        // The lengths are those of records that were written, or checked when the log was opened.
        let mut bytes = vec![0; (end - first.offset) as usize];
        first.file.read_exact_at(&mut bytes, first.offset).map_err(|error| {
            StorageError::io("read", segment_path(&shared.options.directory, first.segment), error)
        })?;
        let bytes = Bytes::from(bytes);
        for on_disk in span {
            let at = (on_disk.offset - first.offset) as usize;
            let record = bytes.slice(at..at + HEADER_BYTES + on_disk.length as usize);
            let payload = entries.get_mut(on_disk.number).and_then(|entry| {
                entry.payload = check(on_disk, range, entry, &record, shared.options.disk.keys())?;
                Some(())
            });
            if payload.is_none() {
                let path = segment_path(&shared.options.directory, on_disk.segment);
                let reason = "an entry of the log does not match its checksum";
                return Err(StorageError::corrupt(path, on_disk.offset, reason));
            }
        }
        on_disk = rest;
    }
    Ok(())
}

/// Returns the payload of a record, if the record is whole and belongs to this entry.
fn check(
    on_disk: &DiskEntry,
    range: RangeId,
    entry: &Entry,
    record: &Bytes,
    keys: Option<&Keyring>,
) -> Option<Bytes> {
    let header = Header::decode(record.first_chunk()?, on_disk.salt, on_disk.offset)?;
    let found = (header.kind, header.group, header.term, header.index, header.tag, header.length);
    let LogId { term, index } = entry.id;
    let expected = (Kind::Entry, range.0, term, index, entry.tag, on_disk.length);
    let payload = record.slice(HEADER_BYTES..);
    if found != expected || xxh3_64(&payload) != header.payload_checksum {
        return None;
    }
    let Some(keys) = keys else { return Some(payload) };
    keys.decrypt(header.context().as_flattened(), payload.to_vec()).map(Bytes::from)
}

//! The records of a batch of requests, written with one call.

use std::{
    io::{self, IoSlice},
    ops::Range,
};

use genomdb_encryption::Keyring;
use xxhash_rust::xxh3::xxh3_64;

use super::{
    memory::Request,
    record::{HEADER_BYTES, Header, Kind},
    writer::Segment,
};
use crate::{log_id::LogId, range::RangeId};

/// Size up to which payloads are copied after their headers: a piece of its own costs the system more.
const COPIED_BYTES_MAX: usize = 1024;

/// Writes the records of a batch at the end of a segment; returns the offset at which they end, and the
/// offset of each entry in `offsets`.
pub(super) fn write_records<'a>(
    segment: &Segment,
    keys: Option<&Keyring>,
    batch: impl Iterator<Item = &'a Request>,
    staged: &mut Vec<u8>,
    offsets: &mut Vec<u64>,
) -> io::Result<u64> {
    staged.clear();
    offsets.clear();
    let mut encoder = Encoder { segment, keys, staged, pieces: Vec::new(), run: 0, end: segment.end };
    for request in batch {
        let (kind, range, tag, id) = match request {
            Request::Append { range, entries, .. } => {
                for entry in entries {
                    offsets.push(encoder.end);
                    encoder.record((Kind::Entry, *range, entry.tag, entry.id), &entry.payload)?;
                }
                continue;
            }
            Request::Vote { range, vote, .. } => {
                let id = LogId { term: vote.term, index: vote.node.0 };
                (Kind::Vote, range, u8::from(vote.committed), id)
            }
            Request::Committed { range, id } => (Kind::Committed, range, 0, *id),
            Request::Truncate { range, after } => {
                let id = LogId { term: 0, index: after.unwrap_or(0) };
                (Kind::Truncated, range, u8::from(after.is_some()), id)
            }
            Request::Purge { range, id } => (Kind::Purged, range, 0, *id),
            Request::Born { range, floor } => {
                (Kind::Born, range, u8::from(floor.is_some()), floor.unwrap_or_default())
            }
            Request::Remove { range, .. } => (Kind::Removed, range, 0, LogId::default()),
        };
        encoder.record((kind, *range, tag, id), &[])?;
    }
    encoder.write()
}

/// A part of the bytes that one call writes.
enum Piece<'a> {
    /// A range of the staged bytes.
    Staged(Range<usize>),
    /// A payload that is not copied.
    Payload(&'a [u8]),
}

struct Encoder<'a, 's> {
    segment: &'s Segment,
    keys: Option<&'s Keyring>,
    staged: &'s mut Vec<u8>,
    pieces: Vec<Piece<'a>>,
    /// Start of the staged bytes that are in no piece yet.
    run: usize,
    /// Offset of the next record.
    end: u64,
}

impl<'a> Encoder<'a, '_> {
    fn record(
        &mut self,
        (kind, range, tag, id): (Kind, RangeId, u8, LogId),
        payload: &'a [u8],
    ) -> io::Result<()> {
        let (LogId { term, index }, group, durable) = (id, range.0, self.segment.durable);
        let mut header = Header { length: 0, kind, tag, group, term, index, durable, payload_checksum: 0 };
        let start = self.staged.len() + HEADER_BYTES;
        self.staged.resize(start, 0);
        let stored = if let Some(keys) = self.keys.filter(|_| kind == Kind::Entry) {
            keys.encrypt_into(header.context().as_flattened(), payload, self.staged)?;
            self.staged.split_at(start).1
        } else if payload.len() <= COPIED_BYTES_MAX {
            self.staged.extend(payload);
            payload
        } else {
            self.pieces.push(Piece::Staged(self.run..start));
            self.pieces.push(Piece::Payload(payload));
            self.run = start;
            payload
        };
        header.length = u32::try_from(stored.len()).map_err(io::Error::other)?;
        header.payload_checksum = xxh3_64(stored);
        if let Some(bytes) = self.staged.get_mut(start - HEADER_BYTES..start) {
            bytes.copy_from_slice(&header.encode(self.segment.salt, self.end));
        }
        let padding = header.record_bytes() - HEADER_BYTES as u64 - u64::from(header.length);
        self.staged.resize(self.staged.len() + padding as usize, 0);
        self.end += header.record_bytes();
        Ok(())
    }

    fn write(mut self) -> io::Result<u64> {
        self.pieces.push(Piece::Staged(self.run..self.staged.len()));
        let bytes = |piece: &Piece<'a>| match piece {
            Piece::Staged(range) => self.staged.get(range.clone()).unwrap_or_default(),
            Piece::Payload(payload) => payload,
        };
        let slices: Vec<IoSlice<'_>> = self.pieces.iter().map(|piece| IoSlice::new(bytes(piece))).collect();
        self.segment.file.write_vectored_at(&slices, self.segment.end)?;
        Ok(self.end)
    }
}

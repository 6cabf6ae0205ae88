//! Writing records to segments and making them durable; the worker owns the writer.

use std::{collections::BTreeMap, io, sync::Arc, time::Duration};

use xxhash_rust::xxh3::xxh3_64;

use super::{
    LogOptions,
    encoder::write_records,
    hard_state::{self, HardState},
    memory::Request,
    open::Tail,
    record::{ALIGNMENT, FOLLOWED, Header, Kind},
    segment::{SEGMENT_HEADER_BYTES, SegmentHeader, segment_path, segment_salt, spare_path},
};
use crate::{
    disk::DiskFile,
    error::{StorageError, is_disk_full},
    range::RangeId,
};

/// The reason for which a batch was not written.
#[derive(Debug)]
pub(super) enum WriteError {
    /// The disk lacks this many bytes. Nothing of the batch counts; it can be written again.
    Full(u64),
    /// The log can no longer be trusted.
    Failed(StorageError),
}

/// The segment to which records are appended.
#[derive(Debug)]
pub(super) struct Segment {
    pub(super) number: u64,
    pub(super) file: Arc<dyn DiskFile>,
    pub(super) salt: u64,
    /// Offset of the next record.
    pub(super) end: u64,
    /// Offset before which everything is durable.
    pub(super) durable: u64,
    /// Offset of the first record after the states.
    begin: u64,
    /// Size at which the segment is full.
    bytes_max: u64,
    /// Whether a batch that did not fit left records after the end: a later record would lead into them.
    spoiled: bool,
}

/// A writer's free space and fsyncs.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Writing {
    /// Bytes that can be written before more is allocated: the disk may refuse then.
    pub(super) room_bytes: u64,
    /// Number of fsyncs of records, and the time that they took in all.
    pub(super) syncs: (u64, Duration),
}

/// Writes the log.
#[derive(Debug)]
pub(super) struct Writer {
    options: LogOptions,
    pub(super) current: Option<Segment>,
    tail: Tail,
    /// State of every group after the records written so far.
    states: BTreeMap<RangeId, HardState>,
    staged: Vec<u8>,
    offsets: Vec<u64>,
    syncs: (u64, Duration),
}

impl Writer {
    pub(super) fn new(options: LogOptions, tail: Tail, states: BTreeMap<RangeId, HardState>) -> Self {
        let syncs = (0, Duration::ZERO);
        Self { options, current: None, tail, states, staged: Vec::new(), offsets: Vec::new(), syncs }
    }

    /// Writes a batch, which [`Writer::sync`] makes durable; [`Writer::offsets`] has the offset of each entry
    /// in the current segment. A batch that `gives_space` may use the last space of the disk.
    pub(super) fn write<'a>(
        &mut self,
        batch: impl Iterator<Item = &'a Request> + Clone,
        gives_space: bool,
    ) -> Result<(), WriteError> {
        let trailer_bytes = u64::from(self.options.trailer_bytes());
        let bytes: u64 = batch
            .clone()
            .map(|request| request.bytes() + request.entries().len() as u64 * trailer_bytes)
            .sum();
        if bytes == 0 {
            return Ok(());
        }
        if !self.has_room(bytes) {
            let mut segment_bytes = self.options.segment_bytes;
            let needed = bytes.max(segment_bytes);
            if gives_space {
                segment_bytes = bytes;
            } else if self.tail.spares.is_empty() {
                let free = self.options.disk.free_bytes(&self.options.directory);
                let free = free.map_err(|error| WriteError::Failed(self.failure(error)))?;
                segment_bytes = self.options.segment_bytes(bytes, free).map_err(WriteError::Full)?;
            }
            self.begin_segment(segment_bytes).map_err(|error| self.refusal(error, needed))?;
        }
        let Some(segment) = &mut self.current else { return Ok(()) };
        let end = write_records(
            segment,
            self.options.disk.keys(),
            batch.clone(),
            &mut self.staged,
            &mut self.offsets,
        );
        match end {
            Ok(end) => segment.end = end,
            Err(error) if is_disk_full(&error) => {
                // The batch begins the next segment.
                segment.spoiled = true;
                return Err(WriteError::Full(bytes.max(self.options.segment_bytes)));
            }
            Err(error) => return Err(WriteError::Failed(self.failure(error))),
        }
        batch.for_each(|request| apply(request, &mut self.states));
        Ok(())
    }

    /// Offsets of the entries that were written last.
    pub(super) fn offsets(&self) -> &[u64] {
        &self.offsets
    }

    /// Returns whether a batch goes to the current segment; an empty segment takes a batch of any size.
    pub(super) fn has_room(&self, bytes: u64) -> bool {
        let fits = |segment: &Segment| {
            !segment.spoiled && (segment.end == segment.begin || segment.end + bytes <= segment.bytes_max)
        };
        self.current.as_ref().is_some_and(fits)
    }

    pub(super) fn writing(&self) -> Writing {
        let left = |segment: &Segment| segment.bytes_max.saturating_sub(segment.end);
        let room_bytes = match self.tail.spares.is_empty() {
            true => self.current.as_ref().filter(|segment| !segment.spoiled).map_or(0, left),
            false => self.options.segment_bytes,
        };
        Writing { room_bytes, syncs: self.syncs }
    }

    /// Index of the last entry of a group that was written.
    pub(super) fn last_written(&self, range: RangeId) -> Option<u64> {
        self.states.get(&range)?.last
    }

    /// Makes the written records durable. After an error the log must not be used again: the kernel may have
    /// dropped the pages, and another fsync would falsely succeed.
    pub(super) fn sync(&mut self) -> Result<(), StorageError> {
        let Some(segment) = self.current.as_mut().filter(|segment| segment.durable < segment.end) else {
            return Ok(());
        };
        let begun = self.options.clock.now();
        let synced = if self.options.no_fsync { Ok(()) } else { segment.file.sync_data() };
        self.syncs.0 += 1;
        self.syncs.1 += self.options.clock.now().saturating_sub(begun);
        synced.map_err(|error| {
            StorageError::io("sync", segment_path(&self.options.directory, segment.number), error)
        })?;
        segment.durable = segment.end;
        Ok(())
    }

    /// Writes a mark after the last record that all records are durable, so that damage is distinguished from a tail
    /// that a crash cut off. The next record is written over the mark, which need not be durable itself.
    pub(super) fn mark_durable(&mut self) {
        let Some(segment) = &self.current else { return };
        let header = Header { durable: segment.durable, ..empty(Kind::Mark) };
        let bytes = header.encode(segment.salt, segment.end);
        if let Err(error) = segment.file.write_all_at(&bytes, segment.end) {
            tracing::debug!(%error, segment = segment.number, "the log took no durable mark");
        }
    }

    /// Creates a segment, or makes one of a spare file, with the state of every group; the segment is durable
    /// when this returns. After an error the segment before it stays the current one.
    pub(super) fn begin_segment(&mut self, segment_bytes: u64) -> io::Result<()> {
        // The new header declares all earlier records durable.
        self.sync().map_err(io::Error::other)?;
        let LogOptions { directory, disk, salt, .. } = &self.options;
        let number = self.tail.next_segment;
        let path = segment_path(directory, number);
        let spare = self.tail.spares.pop();
        let salt = segment_salt(*salt, number);
        let previous_end = self.current.as_ref().map_or(self.tail.previous_end, |segment| segment.end);
        let begun = (|| {
            if let Some(spare) = spare {
                disk.rename(&spare_path(directory, spare), &path)?;
                // Else a crash could bring back the old name, for a file with the new content.
                sync(|| disk.sync_dir(directory))?;
            }
            let file = disk.open(&path, true)?;
            if segment_bytes > 0 {
                file.allocate(segment_bytes)?;
            }
            let mut bytes = SegmentHeader { number, salt, previous_end }.encode().to_vec();
            let states = hard_state::encode(&self.states);
            let header = Header {
                length: u32::try_from(states.len()).unwrap_or(u32::MAX),
                payload_checksum: xxh3_64(&states),
                ..empty(Kind::States)
            };
            bytes.extend(header.encode(salt, SEGMENT_HEADER_BYTES as u64));
            bytes.extend(&states);
            bytes.resize(bytes.len().next_multiple_of(ALIGNMENT as usize), 0);
            file.write_all_at(&bytes, 0)?;
            sync(|| file.sync_data())?;
            sync(|| disk.sync_dir(directory))?;
            let end = bytes.len() as u64;
            let bytes_max = segment_bytes;
            Ok(Segment { number, file, salt, end, durable: end, begin: end, bytes_max, spoiled: false })
        })();
        match begun {
            Ok(segment) => {
                self.tail.previous_end = previous_end;
                self.tail.next_segment += 1;
                if let Some(before) = self.current.replace(segment) {
                    note_followed(&before);
                }
                Ok(())
            }
            Err(error) => {
                // The segment before it may go on: then a crash must not bring back a header with the old
                // end of that segment.
                match disk.remove(&path) {
                    Err(error) if error.kind() != io::ErrorKind::NotFound => Err(io::Error::other(error)),
                    _ => sync(|| disk.sync_dir(directory)).and(Err(error)),
                }
            }
        }
    }

    /// Begins a segment that takes no space in advance.
    pub(super) fn begin_unallocated(&mut self) -> Result<(), WriteError> {
        self.begin_segment(0).map_err(|error| self.refusal(error, 0))?;
        self.mark_durable();
        Ok(())
    }

    /// Begins a segment that is never full.
    pub(super) fn begin_unbounded(&mut self) -> Result<(), WriteError> {
        self.begin_unallocated()?;
        if let Some(segment) = &mut self.current {
            segment.bytes_max = u64::MAX;
        }
        Ok(())
    }

    /// Removes a segment in which nothing lives, or keeps its file for use again.
    pub(super) fn remove_segment(&mut self, number: u64, may_keep: bool) -> Result<(), StorageError> {
        let LogOptions { directory, disk, spare_segments_max, .. } = &self.options;
        let path = segment_path(directory, number);
        // A short segment would have to grow, and the disk may be full.
        let is_whole = || Ok(disk.open(&path, false)?.len()? >= self.options.segment_bytes);
        let is_spare = may_keep
            && self.tail.spares.len() < *spare_segments_max
            && is_whole().map_err(|error| StorageError::io("read log segment", &path, error))?;
        let removed = if is_spare {
            let renamed = disk.rename(&path, &spare_path(directory, number));
            renamed.map(|()| self.tail.spares.push(number))
        } else {
            disk.remove(&path)
        };
        removed.map_err(|error| StorageError::io("remove log segment", path, error))
    }

    /// Removes the files retained for reuse, except for `spares_max` of them.
    pub(super) fn remove_spares(&mut self, spares_max: usize) {
        let LogOptions { directory, disk, .. } = &self.options;
        while self.tail.spares.len() > spares_max
            && let Some(spare) = self.tail.spares.pop()
        {
            if let Err(error) = disk.remove(&spare_path(directory, spare)) {
                tracing::warn!(%error, spare, "a spare log segment could not be removed");
            }
        }
    }

    fn refusal(&self, error: io::Error, needed: u64) -> WriteError {
        if is_disk_full(&error) { WriteError::Full(needed) } else { WriteError::Failed(self.failure(error)) }
    }

    fn failure(&self, error: io::Error) -> StorageError {
        let path = match &self.current {
            Some(segment) => segment_path(&self.options.directory, segment.number),
            None => self.options.directory.clone(),
        };
        StorageError::io("append to", path, error)
    }
}

/// Notes at the end of a segment that the next one is durable, so that the next one is missed if it is gone.
fn note_followed(segment: &Segment) {
    let header = Header { tag: FOLLOWED, durable: segment.end, ..empty(Kind::Mark) };
    let bytes = header.encode(segment.salt, segment.end);
    let noted = segment.file.write_all_at(&bytes, segment.end).and_then(|()| segment.file.sync_data());
    if let Err(error) = noted {
        tracing::debug!(%error, segment = segment.number, "the log took no mark of the next segment");
    }
}

/// Runs an fsync. Its error never counts as a full disk, whatever its kind: trying again proves nothing.
fn sync(sync: impl FnOnce() -> io::Result<()>) -> io::Result<()> {
    sync().map_err(io::Error::other)
}

fn empty(kind: Kind) -> Header {
    let payload_checksum = xxh3_64(&[]);
    Header { length: 0, kind, tag: 0, group: 0, term: 0, index: 0, durable: 0, payload_checksum }
}

/// Applies a written request to the state of its group.
fn apply(request: &Request, states: &mut BTreeMap<RangeId, HardState>) {
    match request {
        Request::Born { range, floor } => _ = states.insert(*range, HardState::born(*floor)),
        Request::Remove { range, .. } => _ = states.remove(range),
        Request::Append { range, .. }
        | Request::Vote { range, .. }
        | Request::Committed { range, .. }
        | Request::Truncate { range, .. }
        | Request::Purge { range, .. } => {
            let state = states.entry(*range).or_default();
            match request {
                Request::Append { entries, .. } => {
                    state.last = entries.last().map(|entry| entry.id.index).or(state.last);
                }
                Request::Vote { vote, .. } => state.vote = Some(*vote),
                Request::Committed { id, .. } => state.committed = Some(*id),
                Request::Truncate { after, .. } => state.truncate_after(*after),
                Request::Purge { id, .. } => state.purge(*id),
                _ => {}
            }
        }
    }
}

//! One file of a [`SimulatedDisk`](super::SimulatedDisk): its durable content, and later changes.

use std::{collections::BTreeSet, ops::Range};

use rand::{RngExt as _, rngs::StdRng};

/// Size of a block. A file takes space only for blocks that were written: files have holes.
pub(super) const BLOCK_BYTES: usize = 4096;

/// Size of a sector. A disk writes whole sectors, and promises nothing about more than one.
const SECTOR_BYTES: usize = 512;

/// Content of a file, as every process sees it, and as a power cut would leave it.
#[derive(Clone, Debug, Default)]
pub(super) struct Content {
    /// Content with all writes.
    pub(super) seen: Vec<u8>,
    /// Content as of the last fsync.
    durable: Vec<u8>,
    /// Changes since the last fsync, in order.
    pending: Vec<Change>,
    /// Blocks that take space.
    blocks: BTreeSet<usize>,
}

#[derive(Clone, Debug)]
enum Change {
    Write(usize, Vec<u8>),
    SetLength(usize),
}

impl Change {
    fn apply(&self, bytes: &mut Vec<u8>) {
        match self {
            Self::Write(offset, data) => {
                let end = offset + data.len();
                set_length(bytes, bytes.len().max(end));
                if let Some(target) = bytes.get_mut(*offset..end) {
                    target.copy_from_slice(data);
                }
            }
            Self::SetLength(length) => set_length(bytes, *length),
        }
    }
}

/// As `Vec::resize`, which takes half the time of a test when it is not optimised.
fn set_length(bytes: &mut Vec<u8>, length: usize) {
    bytes.truncate(length);
    bytes.extend_from_slice(&vec![0; length - bytes.len()]);
}

impl Content {
    /// Returns the bytes of space that the file takes.
    pub(super) fn allocated(&self) -> u64 {
        (self.blocks.len() * BLOCK_BYTES) as u64
    }

    /// Returns the additional bytes of space that the file would take with these bytes.
    pub(super) fn growth(&self, bytes: Range<usize>) -> u64 {
        let blocks = blocks(bytes);
        let present = self.blocks.range(blocks.clone()).count();
        ((blocks.len() - present) * BLOCK_BYTES) as u64
    }

    /// Takes space for these bytes.
    pub(super) fn allocate(&mut self, bytes: Range<usize>) {
        self.blocks.extend(blocks(bytes));
    }

    pub(super) fn write(&mut self, offset: usize, data: &[u8]) {
        self.allocate(offset..offset + data.len());
        self.change(Change::Write(offset, data.to_vec()));
    }

    /// Replaces bytes with zeros, and frees the blocks among them.
    pub(super) fn erase(&mut self, bytes: Range<usize>) {
        let bytes = bytes.start..bytes.end.min(self.seen.len());
        if !bytes.is_empty() {
            let freed = bytes.start.div_ceil(BLOCK_BYTES)..bytes.end / BLOCK_BYTES;
            self.blocks.retain(|block| !freed.contains(block));
            self.change(Change::Write(bytes.start, vec![0; bytes.len()]));
        }
    }

    pub(super) fn set_len(&mut self, length: usize) {
        self.blocks.split_off(&length.div_ceil(BLOCK_BYTES));
        self.change(Change::SetLength(length));
    }

    fn change(&mut self, change: Change) {
        change.apply(&mut self.seen);
        self.pending.push(change);
    }

    pub(super) fn sync(&mut self) {
        for change in self.pending.drain(..) {
            change.apply(&mut self.durable);
        }
    }

    /// Forgets the pending changes without making them durable.
    pub(super) fn lose_pending(&mut self) {
        self.pending.clear();
    }

    /// Returns the content after a power cut, with any of the writes since the last fsync, each in any part.
    pub(super) fn after_power_cut(&self, random: &mut StdRng) -> Self {
        let mut durable = self.durable.clone();
        for change in &self.pending {
            match change {
                Change::SetLength(_) if random.random_bool(0.5) => change.apply(&mut durable),
                Change::SetLength(_) => {}
                // Mostly the write is kept or lost as a whole, else any of its sectors are kept.
                Change::Write(offset, data) => match random.random_range(0..4) {
                    0 => {}
                    1 => sectors(*offset, data)
                        .filter(|_| random.random_bool(0.5))
                        .for_each(|sector| sector.apply(&mut durable)),
                    _ => change.apply(&mut durable),
                },
            }
        }
        let blocks = blocks(0..durable.len()).collect();
        Self { seen: durable.clone(), durable, pending: Vec::new(), blocks }
    }

    /// Damages a byte, durable or not; returns false if there is no such byte.
    pub(super) fn flip(&mut self, offset: usize, mask: u8) -> bool {
        let bytes = [&mut self.seen, &mut self.durable].into_iter().filter_map(|bytes| bytes.get_mut(offset));
        bytes.map(|byte| *byte ^= mask).count() > 0
    }
}

fn blocks(bytes: Range<usize>) -> Range<usize> {
    bytes.start / BLOCK_BYTES..bytes.end.div_ceil(BLOCK_BYTES)
}

/// Cuts a write at the borders of sectors.
fn sectors(offset: usize, data: &[u8]) -> impl Iterator<Item = Change> {
    let head = (SECTOR_BYTES - offset % SECTOR_BYTES).min(data.len());
    let (head, rest) = data.split_at(head);
    let rest = rest.chunks(SECTOR_BYTES);
    std::iter::once(head).chain(rest).scan(offset, |offset, part| {
        let change = Change::Write(*offset, part.to_vec());
        *offset += part.len();
        Some(change)
    })
}

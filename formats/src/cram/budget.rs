//! The memory that a container may take: a few bytes of CRAM can stand for gigabytes of records.

use super::corrupt::Corrupt;

/// Bytes that blocks may take, and records too, whatever the file holds: bases that match the reference and
/// scores that are all the same cost a file next to nothing.
const FREE_BYTES: usize = 1 << 30;

/// The bytes that blocks may take for each byte of a container, above what is free. Scores of long reads,
/// which fill the largest containers, become four to ten times as short.
const BLOCK_BYTES_PER_BYTE: usize = 16;

/// Bytes of records for each byte of their blocks, above what is free: a base and its score in memory, for a
/// score in the file.
const RECORD_BYTES_PER_BYTE: usize = 4;

/// Bytes that may still be taken.
#[derive(Clone, Copy, Debug)]
pub(super) struct Budget {
    rest: usize,
    total: usize,
}

impl Budget {
    pub(super) fn new(bytes: usize) -> Self {
        Self { rest: bytes, total: bytes }
    }

    /// Creates the budget for the blocks of a container of `bytes`.
    pub(super) fn for_blocks(bytes: usize) -> Self {
        Self::new(bytes.saturating_mul(BLOCK_BYTES_PER_BYTE).max(FREE_BYTES))
    }

    /// Creates the budget for the records of a container, before any of its blocks is known.
    pub(super) fn for_records() -> Self {
        Self::new(FREE_BYTES)
    }

    /// Allows more records, for blocks of `bytes` that were read.
    pub(super) fn grow(&mut self, bytes: usize) {
        let more = bytes.saturating_mul(RECORD_BYTES_PER_BYTE);
        (self.rest, self.total) = (self.rest.saturating_add(more), self.total.saturating_add(more));
    }

    /// Takes `bytes`, before they are allocated.
    pub(super) fn spend(&mut self, bytes: usize) -> Result<(), Corrupt> {
        let total = self.total;
        let rest = self.rest.checked_sub(bytes);
        self.rest = rest.ok_or_else(|| {
            format!("it would take more than {total} bytes of memory, for which it is too short")
        })?;
        Ok(())
    }
}

//! redb's header, the only page without a checksum of our own: verified before redb believes it.
//!
//! redb takes a damaged commit slot for the trace of a crash and goes back to the other one, whose
//! pages may have been used again since. But the header is in one sector, which is written whole or
//! not at all, so no crash damages a slot.
//!
//! ```text
//! 0    magic                          9 bytes
//! 9    flags                          u8    1 slot 1 is the primary, 2 not closed, 4 two phases
//! 12   bytes of a page, pages of a region's header, of a region    3 × u32
//! 64   slot 0, 192 slot 1             128 bytes each: … 104 number of the commit u64, 112 xxh3 of 0..112
//! 2048 our seal: xxh3 of 0..320       u128; 0 in a file that only older versions wrote
//! ```

use xxhash_rust::xxh3::xxh3_128;

/// Length of the header.
pub(super) const HEADER_BYTES: usize = 320;

/// Offset of the header's seal: in a sector of its own, which redb leaves alone.
pub(super) const SEAL_OFFSET: u64 = 2048;
pub(super) const SEAL_BYTES: usize = 16;

const SLOT_BYTES: usize = 128;
const MAGIC: &[u8; 9] = b"redb\x1a\x0a\xa9\x0d\x0a";
const FLAGS_KNOWN: u8 = 7;
/// Bytes of a page, pages of a region's header, pages of a region: the same in every file.
const GEOMETRY: [u32; 3] = [4096, 0, 1 << 20];

/// The current commit of a header: all pages that it reaches stay as they are until another one is current.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Commit([u8; SLOT_BYTES]);

impl Commit {
    /// Reads the current commit from the bytes of a header.
    pub(super) fn parse(bytes: &[u8; HEADER_BYTES]) -> Self {
        let (fixed, slots) = bytes.split_at(64);
        let is_second = fixed.get(MAGIC.len()).is_some_and(|flags| flags & 1 == 1);
        let (slots, _) = slots.as_chunks();
        Self(slots.get(usize::from(is_second)).copied().unwrap_or([0; SLOT_BYTES]))
    }
}

/// A header that was verified.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Header {
    /// Whether the current commit may be the wrong one: then only reading the whole file shows it. A seal that
    /// matches rules it out. In a file without a seal, the other commit is newer after a crash in the midst
    /// of that commit, and also if the flags are damaged.
    pub(super) is_doubtful: bool,
}

impl Header {
    /// Returns the seal of a header.
    pub(super) fn seal(bytes: &[u8]) -> [u8; SEAL_BYTES] {
        xxh3_128(bytes).to_le_bytes()
    }

    /// Verifies the header; `seal` is the seal in the file.
    ///
    /// # Errors
    ///
    /// The part of the header that is damaged.
    pub(super) fn decode(bytes: &[u8; HEADER_BYTES], seal: [u8; SEAL_BYTES]) -> Result<Self, &'static str> {
        let (fixed, slots) = bytes.split_at(64);
        if !fixed.starts_with(MAGIC) {
            return Err("redb's header does not begin as it should");
        }
        let flags = fixed.get(MAGIC.len()).copied().unwrap_or(u8::MAX);
        if flags > FLAGS_KNOWN {
            return Err("the flags of redb's header are damaged");
        }
        let numbers = fixed.get(12..24).unwrap_or_default().as_chunks::<4>().0.iter();
        if !numbers.map(|number| u32::from_le_bytes(*number)).eq(GEOMETRY) {
            return Err("the geometry in redb's header is damaged");
        }
        let (first, second) = slots.split_at(SLOT_BYTES);
        let (first, second) = (commit(first)?, commit(second)?);
        let secondary_is_newer = if flags & 1 == 0 { second > first } else { first > second };
        let is_sealed = seal != [0; SEAL_BYTES];
        let is_doubtful = if is_sealed { seal != Self::seal(bytes) } else { secondary_is_newer };
        Ok(Self { is_doubtful })
    }
}

/// Returns the number of a slot's commit.
fn commit(slot: &[u8]) -> Result<u64, &'static str> {
    let damaged = "a commit slot of redb's header does not match its checksum";
    let (fields, stored) = slot.split_last_chunk::<16>().ok_or(damaged)?;
    if xxh3_128(fields) != u128::from_le_bytes(*stored) {
        return Err(damaged);
    }
    fields.last_chunk::<8>().map(|number| u64::from_le_bytes(*number)).ok_or(damaged)
}

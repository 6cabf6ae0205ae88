//! Encrypted files of a target. They are cut into chunks, so that a part can be read alone.
//!
//! ```text
//! b"GDBENC\0\x01", the key's id u64 (big-endian)
//! chunks of 64 KiB, the last one shorter, each with its trailer; the context is its number and the file's name
//! ```

use std::{io, ops::Range};

use genomdb_storage::{KeyId, Keyring, TRAILER_BYTES};

const MAGIC: &[u8; 8] = b"GDBENC\0\x01";
pub(crate) const HEADER_BYTES: u64 = 16;
const CHUNK_BYTES: u64 = 64 << 10;
const STORED_CHUNK_BYTES: u64 = CHUNK_BYTES + TRAILER_BYTES as u64;

/// Returns the key of a file that begins with these bytes; `None` if it is not encrypted.
pub(crate) fn key_of(first: &[u8]) -> Option<KeyId> {
    Some(KeyId(u64::from_be_bytes(*first.strip_prefix(MAGIC)?.first_chunk()?)))
}

/// Returns the size of a file with `bytes` of content.
pub(super) const fn stored_bytes(bytes: u64) -> u64 {
    bytes.saturating_add(HEADER_BYTES + bytes.div_ceil(CHUNK_BYTES) * TRAILER_BYTES as u64)
}

/// Returns the chunks that hold a range of the content, as a range of the file; it may reach beyond its end.
pub(super) fn stored_range(range: &Range<u64>) -> Range<u64> {
    let end = range.end.div_ceil(CHUNK_BYTES).saturating_mul(CHUNK_BYTES);
    stored_bytes(range.start - range.start % CHUNK_BYTES)..stored_bytes(end)
}

pub(super) fn encrypt(keys: &Keyring, name: &str, content: &[u8]) -> io::Result<Vec<u8>> {
    let mut stored = Vec::with_capacity(stored_bytes(content.len() as u64) as usize);
    stored.extend(MAGIC);
    stored.extend(keys.current().0.to_be_bytes());
    for (chunk, number) in content.chunks(CHUNK_BYTES as usize).zip(0..) {
        keys.encrypt_into(&context(name, number), chunk, &mut stored)?;
    }
    Ok(stored)
}

/// Returns a range of the content from the bytes of its [`stored_range`], or the offset of a damaged chunk.
pub(super) fn decrypt(keys: &Keyring, name: &str, range: &Range<u64>, stored: &[u8]) -> Result<Vec<u8>, u64> {
    let mut content = Vec::with_capacity(stored.len());
    for (chunk, number) in stored.chunks(STORED_CHUNK_BYTES as usize).zip(range.start / CHUNK_BYTES..) {
        let (offset, start) = (stored_bytes(number * CHUNK_BYTES), content.len());
        let (message, trailer) = chunk.split_last_chunk().ok_or(offset)?;
        content.extend_from_slice(message);
        keys.decrypt_in_place(&context(name, number), content.split_at_mut(start).1, trailer)
            .ok_or(offset)?;
    }
    content.drain(..content.len().min((range.start % CHUNK_BYTES) as usize));
    content.truncate(usize::try_from(range.end.saturating_sub(range.start)).unwrap_or(usize::MAX));
    Ok(content)
}

fn context(name: &str, number: u64) -> Vec<u8> {
    [&number.to_le_bytes(), name.as_bytes()].concat()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_range_is_read_from_its_chunks() {
        let keys = Keyring::parse(&"11".repeat(32)).unwrap();
        let bounds = [0, 1, CHUNK_BYTES - 1, CHUNK_BYTES, CHUNK_BYTES + 1, 2 * CHUNK_BYTES + 9];
        let content: Vec<u8> = (0..bounds[5]).map(|index| (index % 251) as u8).collect();
        let stored = encrypt(&keys, "a", &content).unwrap();
        assert_eq!((stored.len() as u64, key_of(&stored)), (stored_bytes(bounds[5]), Some(keys.current())));
        let ranges = bounds.into_iter().flat_map(|start| bounds.map(|end| start..end));
        for range in ranges.filter(|range| !range.is_empty()) {
            let Range { start, end } = stored_range(&range);
            let chunks = &stored[start as usize..stored.len().min(end as usize)];
            let found = decrypt(&keys, "a", &range, chunks).unwrap();
            assert!(found == content[range.start as usize..range.end as usize], "{range:?}");
            assert_eq!(decrypt(&keys, "b", &range, chunks), Err(start));
        }
    }
}

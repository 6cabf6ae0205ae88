//! The frame of every stored structure but a page: `checksum u32 · version u16 · payload`.

use crate::{
    FORMAT_VERSION, LayoutError,
    cursor::Cursor,
    page::{blob, checksum},
};

/// The most bytes of a payload.
const PAYLOAD_BYTES_MAX: usize = 1 << 30;
/// zstd's level: these structures are small and read often, so they are packed better than a page.
const ZSTD_LEVEL: i32 = 3;

/// The version of the previous release, which refuses any later one.
pub(crate) const RELEASED: u16 = 8;

/// The last version that changed a structure which all nodes read. Later ones only add structures, so that nodes of
/// the releases since then can share a cluster.
pub(crate) const SHARED: u16 = 13;

/// The first version with the ids of users, the details of audit entries, and erasures.
pub(crate) const WITH_IDENTITIES: u16 = 16;

/// The first version with publications, and with attached datasets.
pub(crate) const WITH_PUBLICATIONS: u16 = 17;

/// The first version with the ids of samples, and with the owners of publications.
pub(crate) const WITH_SAMPLE_IDS: u16 = 18;

/// The first version whose blocks are cut into pieces between their pages.
pub(crate) const WITH_PIECES_BY_PAGES: u16 = 19;

/// The first version whose plain tables have typed pages.
pub(crate) const WITH_TYPED_PAGES: u16 = 20;

/// The first version that has the time until which the groups of a login are known.
pub(crate) const WITH_GROUP_EXPIRY: u16 = 22;

/// Frames a payload.
pub(crate) fn seal(payload: &[u8]) -> Vec<u8> {
    seal_as(SHARED, payload)
}

/// Frames a payload that the previous release reads as well, so that nodes of both can share it.
pub(crate) fn seal_released(payload: &[u8]) -> Vec<u8> {
    seal_as(RELEASED, payload)
}

/// Frames a payload that `version` is the first to read.
pub(crate) fn seal_as(version: u16, payload: &[u8]) -> Vec<u8> {
    let mut out = vec![0; 4];
    out.extend_from_slice(&version.to_le_bytes());
    blob::encode(payload, ZSTD_LEVEL, &mut out);
    if let Some((sum, rest)) = out.split_first_chunk_mut::<4>() {
        *sum = checksum(rest).to_le_bytes();
    }
    out
}

/// Returns the format version of bytes that [`open`] accepts.
pub(crate) fn version(bytes: &[u8]) -> u16 {
    bytes.get(4..).and_then(<[u8]>::first_chunk).map_or(0, |version| u16::from_le_bytes(*version))
}

/// Checks the frame and returns the payload.
pub(crate) fn open(what: &'static str, bytes: &[u8]) -> Result<Vec<u8>, LayoutError> {
    let mut cursor = Cursor::new(what, bytes);
    let sum = cursor.u32()?;
    let mut rest = cursor;
    if checksum(rest.rest()) != sum {
        return Err(cursor.corrupt("its checksum differs"));
    }
    let found = cursor.u16()?;
    if found == 0 || found > FORMAT_VERSION {
        return Err(LayoutError::UnknownVersion { what, found });
    }
    let payload = blob::decode(&mut cursor, PAYLOAD_BYTES_MAX)?;
    cursor.finish()?;
    Ok(payload)
}

/// Checks the frame, and reads the whole payload with a function.
pub(crate) fn read<T>(
    what: &'static str,
    bytes: &[u8],
    read: impl FnOnce(&mut Cursor<'_>) -> Result<T, LayoutError>,
) -> Result<T, LayoutError> {
    let payload = open(what, bytes)?;
    let mut cursor = Cursor::new(what, &payload);
    let value = read(&mut cursor)?;
    cursor.finish().map(|()| value)
}

/// Puts a right checksum over bytes that a test has damaged: the readers must be safe without its help.
#[cfg(test)]
pub(crate) fn mend(bytes: &mut [u8]) {
    if let Some((sum, rest)) = bytes.split_first_chunk_mut::<4>() {
        *sum = checksum(rest).to_le_bytes();
    }
}

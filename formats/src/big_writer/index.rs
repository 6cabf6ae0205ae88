//! Corrects the index of a bigBed.
//!
//! bigtools 0.5.8 gives each block and node the end of its last feature instead of the largest end. A region query
//! would miss a long feature that begins before shorter ones.

use std::{fs::File, io, os::unix::fs::FileExt as _};

/// The offset in the header of the offset of the index.
const INDEX_OFFSET: u64 = 24;
/// The offset of the last contig and end in the header of the index, and the size of that header.
const INDEX_END: u64 = 24;
const INDEX_HEADER_BYTES: u64 = 48;
/// The offsets of the last contig, the end and the child in an item of a node.
const ITEM_CONTIG: u64 = 8;
const ITEM_END: u64 = 12;
const ITEM_CHILD: u64 = 16;

/// Sets the ends in the index; `ends` has the largest of each block, in order.
pub(super) fn set_ends(file: &File, mut ends: impl Iterator<Item = u32>) -> io::Result<()> {
    let index = u64::from_le_bytes(read(file, INDEX_OFFSET)?);
    let (_, end) = set_node(file, index + INDEX_HEADER_BYTES, &mut ends)?;
    file.write_all_at(&end.to_le_bytes(), index + INDEX_END + 4)
}

/// Corrects the items of a node; returns its last contig and the largest end on that.
fn set_node(file: &File, node: u64, ends: &mut impl Iterator<Item = u32>) -> io::Result<(u32, u32)> {
    let [is_leaf, _, count @ ..] = read::<4>(file, node)?;
    let item_bytes = if is_leaf == 1 { 32 } else { 24 };
    let mut largest = (0, 0);
    for item in (0..u16::from_le_bytes(count)).map(|number| node + 4 + u64::from(number) * item_bytes) {
        let end = match is_leaf {
            1 => {
                ends.next().ok_or_else(|| io::Error::other("the index has more blocks than were written"))?
            }
            _ => set_node(file, u64::from_le_bytes(read(file, item + ITEM_CHILD)?), ends)?.1,
        };
        file.write_all_at(&end.to_le_bytes(), item + ITEM_END)?;
        largest = largest.max((u32::from_le_bytes(read(file, item + ITEM_CONTIG)?), end));
    }
    Ok(largest)
}

fn read<const BYTES: usize>(file: &File, offset: u64) -> io::Result<[u8; BYTES]> {
    let mut bytes = [0; BYTES];
    file.read_exact_at(&mut bytes, offset)?;
    Ok(bytes)
}

//! The two indexes of a file: a B+ tree of its contigs, and an R-tree of its blocks.

use super::blocks::{BLOCK_RECORDS, Span};
use crate::features::big::{BLOCK_TREE_MAGIC, CONTIG_TREE_MAGIC};

/// The most items of a node.
const NODE_ITEMS: usize = 256;
const NODE_HEADER_BYTES: usize = 4;

/// Returns the tree of contigs, each a name, a number and a length, for an offset in the file.
pub(super) fn contig_tree(mut contigs: Vec<(&[u8], (u32, u32))>, offset: u64) -> Vec<u8> {
    contigs.sort_unstable();
    let key_bytes = contigs.iter().map(|(name, _)| name.len()).max().unwrap_or(1);
    let sizes = [CONTIG_TREE_MAGIC as u32, contigs.len().clamp(1, NODE_ITEMS) as u32, key_bytes as u32, 8];
    let mut out =
        [sizes.map(u32::to_le_bytes).concat(), [contigs.len() as u64, 0].map(u64::to_le_bytes).concat()]
            .concat();
    let leaves = contigs
        .into_iter()
        .map(|(name, (number, length))| (name, [number, length].map(u32::to_le_bytes).concat()));
    let padded = |name: &&[u8]| [name, &vec![0; key_bytes - name.len()][..]].concat();
    put_nodes(leaves.collect(), (|first, _| first, padded), offset, &mut out);
    out
}

/// Returns the tree of blocks, each a span and a size, that appear in the file from `first` up to the tree's `offset`.
pub(super) fn block_tree(blocks: &[(Span, u64)], mut first: u64, offset: u64) -> Vec<u8> {
    let leaves = blocks.iter().map(|&(Span { contig, start, end }, size)| {
        first += size;
        ([(contig, start), (contig, end)], [first - size, size].map(u64::to_le_bytes).concat())
    });
    let leaves: Vec<_> = leaves.collect();
    // An earlier block may end after a later one.
    let joined = |[start, end]: [(u32, u32); 2], [_, other]: [(u32, u32); 2]| [start, end.max(other)];
    let bytes =
        |[start, end]: &[(u32, u32); 2]| [start.0, start.1, end.0, end.1].map(u32::to_le_bytes).concat();
    let all = leaves.iter().map(|(key, _)| *key).reduce(joined).unwrap_or_default();
    let header: [&[u8]; 5] = [
        &[BLOCK_TREE_MAGIC as u32, NODE_ITEMS as u32].map(u32::to_le_bytes).concat(),
        &(blocks.len() as u64).to_le_bytes(),
        &bytes(&all),
        &offset.to_le_bytes(),
        &u64::from(BLOCK_RECORDS).to_le_bytes(),
    ];
    let mut out = header.concat();
    put_nodes(leaves, (joined, bytes), offset, &mut out);
    out
}

/// Appends the nodes of a tree, level by level from the root, to its header, which appears at `offset` in the file. The
/// key of an inner item is that of its children, `joined`.
fn put_nodes<Key: Copy>(
    leaves: Vec<(Key, Vec<u8>)>,
    (joined, bytes): (impl Fn(Key, Key) -> Key, impl Fn(&Key) -> Vec<u8>),
    offset: u64,
    out: &mut Vec<u8>,
) {
    let Some((key_bytes, value_bytes)) = leaves.first().map(|(key, value)| (bytes(key).len(), value.len()))
    else {
        return out.extend([1, 0, 0, 0]);
    };
    let (keys, mut values): (Vec<Key>, Vec<Vec<u8>>) = leaves.into_iter().unzip();
    let above = |keys: &Vec<Key>| {
        let nodes = keys.chunks(NODE_ITEMS).filter_map(|node| node.iter().copied().reduce(&joined));
        (keys.len() > NODE_ITEMS).then(|| nodes.collect())
    };
    let levels: Vec<Vec<Key>> = std::iter::successors(Some(keys), above).collect();
    for (height, keys) in levels.iter().enumerate().rev() {
        let values = match height {
            0 => std::mem::take(&mut values),
            _ => {
                let own = keys.len().div_ceil(NODE_ITEMS) * NODE_HEADER_BYTES + keys.len() * (key_bytes + 8);
                let child =
                    NODE_HEADER_BYTES + NODE_ITEMS * (key_bytes + if height == 1 { value_bytes } else { 8 });
                let children =
                    (0..keys.len()).map(|number| offset + (out.len() + own + number * child) as u64);
                children.map(|child| child.to_le_bytes().to_vec()).collect()
            }
        };
        for (keys, values) in keys.chunks(NODE_ITEMS).zip(values.chunks(NODE_ITEMS)) {
            out.extend([u8::from(height == 0), 0].into_iter().chain((keys.len() as u16).to_le_bytes()));
            keys.iter().zip(values).for_each(|(key, value)| out.extend(bytes(key).iter().chain(value)));
        }
    }
}

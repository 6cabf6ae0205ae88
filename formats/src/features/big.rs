//! bigWig and bigBed, read as the lines of bedGraph and BED (Kent et al. 2010, supplementary tables).
//!
//! No size that a file states is allocated before its bytes are known to exist.

use std::{
    collections::HashMap,
    io::{self, Cursor, Read, Write as _},
    sync::Arc,
};

use flate2::read::ZlibDecoder;
use genomdb_encryption::TempFile;
use genomdb_genome::{feature::FeatureFormat, notes::Note};

use super::{begins_sequences, is_comment};
use crate::FormatError;

pub(crate) const WIG_MAGIC: &[u8] = &0x888f_fc26_u32.to_le_bytes();
pub(crate) const BED_MAGIC: &[u8] = &0x8789_f2eb_u32.to_le_bytes();
pub(crate) const CONTIG_TREE_MAGIC: u64 = 0x78ca_8c91;
pub(crate) const BLOCK_TREE_MAGIC: u64 = 0x2468_ace0;

/// The most bytes of a block, before and after inflation. Usual ones have less than 100 KiB.
const BLOCK_BYTES_MAX: u64 = 64 << 20;

/// Returns the format of the lines of a file that begins with `first`, if it is a bigWig or a bigBed.
pub(crate) fn format_of(first: &[u8]) -> Option<FeatureFormat> {
    if first.starts_with(WIG_MAGIC) {
        return Some(FeatureFormat::BedGraph);
    }
    let of_columns = || {
        let (columns, _, definition) = columns(first)?;
        let has = |word: &[u8]| memchr::memmem::find(definition, word).is_some();
        match columns {
            10 if has(b"signalValue") => Some(FeatureFormat::NarrowPeak),
            9 if has(b"signalValue") => Some(FeatureFormat::BroadPeak),
            11 | 18 if has(b"Methyl") => Some(FeatureFormat::BedMethyl),
            _ => None,
        }
    };
    first.starts_with(BED_MAGIC).then(|| of_columns().unwrap_or(FeatureFormat::Bed))
}

/// Returns the number of a bigBed's columns, the number of those that BED defines, and the autoSql of all.
fn columns(first: &[u8]) -> Option<(u64, u64, &[u8])> {
    let mut header = Numbers(first.get(32..).filter(|_| first.starts_with(BED_MAGIC))?);
    let (columns, standard, offset) = (header.next(2).ok()?, header.next(2).ok()?, header.next(8).ok()?);
    Some((columns, standard, first.get(usize::try_from(offset).ok()?..)?.split(|byte| *byte == 0).next()?))
}

/// Returns the note with the names of a bigBed's own columns, if it has any.
pub(super) fn columns_note(first: &[u8]) -> Option<String> {
    let (count, standard, definition) = columns(first)?;
    // Comments are in quotes, and each column is `type name;`.
    let definition = Vec::from_iter(String::from_utf8_lossy(definition).split('"').step_by(2)).join(" ");
    let columns = definition.split_once('(')?.1.rsplit_once(';')?.0.split(';');
    let names = columns.zip(1..=count).skip(6).map(|(column, number)| {
        column
            .split_whitespace()
            .last()
            .filter(|name| number > standard && *name != format!("field{number}"))
            .unwrap_or_default()
    });
    let names: Vec<_> = names.collect();
    names.iter().any(|name| !name.is_empty()).then(|| Note::Columns.line(&names))
}

/// The records of a file as text.
pub(super) struct BigLines {
    name: Arc<str>,
    file: Parts,
    is_wig: bool,
    is_compressed: bool,
    /// The name and the length of each contig, by its id.
    contigs: HashMap<u64, (String, u64)>,
    /// The offsets and sizes of the blocks that are not read yet.
    blocks: std::vec::IntoIter<(u64, u64)>,
    lines: Cursor<Vec<u8>>,
}

impl BigLines {
    /// Reads the header and the indexes of a file.
    pub(super) fn open(name: &Arc<str>, file: TempFile) -> Result<Self, FormatError> {
        Self::read_indexes(name, file).map_err(|error| failed(name, error))
    }

    fn read_indexes(name: &Arc<str>, file: TempFile) -> io::Result<Self> {
        let length = file.size()?;
        let mut file = Parts { file, length, left: length };
        let header = file.read(0, 64)?;
        let field = |offset: usize, bytes| Numbers(header.get(offset..).unwrap_or_default()).next(bytes);
        let (contig_tree, block_tree) = (field(8, 8)?, field(24, 8)?);
        let tree = file.read(contig_tree, 32)?;
        let mut tree = Numbers(&tree);
        let (magic, _, key_bytes, value_bytes) = (tree.next(4)?, tree.next(4)?, tree.next(4)?, tree.next(4)?);
        let other_magic = Numbers(&file.read(block_tree, 48)?).next(4)?;
        if (magic, value_bytes, other_magic) != (CONTIG_TREE_MAGIC, 8, BLOCK_TREE_MAGIC) {
            return Err(damaged("the header does not lead to the indexes"));
        }
        let (mut contigs, mut blocks) = (HashMap::new(), Vec::new());
        file.leaves(contig_tree + 32, (key_bytes, 8), |key, mut value| {
            let name = key.split(|byte| *byte == 0).next().unwrap_or_default();
            // The lines of such a contig would not be read as features.
            if is_comment(name) || begins_sequences(name) || name.iter().any(u8::is_ascii_control) {
                return Err(damaged("the name of a contig is not valid"));
            }
            contigs.insert(value.next(4)?, (String::from_utf8_lossy(name).into_owned(), value.next(4)?));
            Ok(())
        })?;
        file.leaves(block_tree + 48, (16, 16), |_, mut value| {
            blocks.push((value.next(8)?, value.next(8)?));
            Ok(())
        })?;
        Ok(Self {
            name: Arc::clone(name),
            file,
            is_wig: header.starts_with(WIG_MAGIC),
            is_compressed: field(52, 4)? > 0,
            contigs,
            blocks: blocks.into_iter(),
            lines: Cursor::default(),
        })
    }

    /// Returns the names and lengths of the contigs, in the order of their records.
    pub(super) fn contigs(&self) -> Vec<(String, u64)> {
        let mut contigs: Vec<_> = self.contigs.iter().collect();
        contigs.sort_unstable();
        contigs.into_iter().map(|(_, contig)| contig.clone()).collect()
    }

    fn lines_of(&mut self, (offset, size): (u64, u64)) -> io::Result<Vec<u8>> {
        let too_large = || damaged("a block has more than 64 MiB");
        if size > BLOCK_BYTES_MAX {
            return Err(too_large());
        }
        let mut block = self.file.read(offset, size)?;
        if self.is_compressed {
            let mut inflated = Vec::new();
            let read =
                ZlibDecoder::new(block.as_slice()).take(BLOCK_BYTES_MAX + 1).read_to_end(&mut inflated);
            if read.map_err(|error| damaged(&format!("block at byte {offset}: {error}")))? as u64
                > BLOCK_BYTES_MAX
            {
                return Err(too_large());
            }
            block = inflated;
        }
        let (mut block, mut out) = (Numbers(&block), Vec::new());
        while !block.0.is_empty() {
            let contig = self.contigs.get(&block.next(4)?);
            let (contig, _) =
                contig.ok_or_else(|| damaged("a record is on a contig that the index lacks"))?;
            match self.is_wig {
                true => put_section(contig, &mut block, &mut out)?,
                false => put_feature(contig, &mut block, &mut out)?,
            }
            if out.len() as u64 > BLOCK_BYTES_MAX {
                return Err(too_large());
            }
        }
        Ok(out)
    }
}

impl Read for BigLines {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.lines.position() == self.lines.get_ref().len() as u64
            && let Some(block) = self.blocks.next()
        {
            let lines = self.lines_of(block).map_err(|error| io::Error::other(failed(&self.name, error)))?;
            self.lines = Cursor::new(lines);
        }
        self.lines.read(buffer)
    }
}

/// Appends the values of a section of a bigWig, which is read from its start position on.
fn put_section(contig: &str, block: &mut Numbers<'_>, out: &mut Vec<u8>) -> io::Result<()> {
    let (first, _, step, span) = (block.next(4)?, block.next(4)?, block.next(4)?, block.next(4)?);
    let (kind, _, count) = (block.next(1)?, block.next(1)?, block.next(2)?);
    for number in 0..count {
        let start = match kind {
            1 | 2 => block.next(4)?,
            3 => first + number * step,
            _ => return Err(damaged("a section is of an unknown type")),
        };
        let end = if kind == 1 { block.next(4)? } else { start + span };
        writeln!(out, "{contig}\t{start}\t{end}\t{}", f32::from_bits(block.next(4)? as u32))?;
        if out.len() as u64 > BLOCK_BYTES_MAX {
            break;
        }
    }
    Ok(())
}

/// Appends a feature of a bigBed, which is read from its start position on.
fn put_feature(contig: &str, block: &mut Numbers<'_>, out: &mut Vec<u8>) -> io::Result<()> {
    write!(out, "{contig}\t{}\t{}", block.next(4)?, block.next(4)?)?;
    let end = memchr::memchr2(0, b'\n', block.0).and_then(|end| block.0.split_at_checked(end));
    let Some((columns, [0, rest @ ..])) = end else { return Err(damaged("a feature does not end")) };
    out.extend((!columns.is_empty()).then_some(b'\t'));
    out.extend_from_slice(columns);
    out.push(b'\n');
    block.0 = rest;
    Ok(())
}

/// A file of which each part is read at most once, so that a cycle in an index ends.
struct Parts {
    file: TempFile,
    length: u64,
    /// The number of bytes that may still be read.
    left: u64,
}

impl Parts {
    fn read(&mut self, offset: u64, size: u64) -> io::Result<Vec<u8>> {
        if offset.checked_add(size).is_none_or(|end| end > self.length) {
            return Err(damaged("it is truncated"));
        }
        self.left = self.left.checked_sub(size).ok_or_else(|| damaged("its parts overlap"))?;
        let mut bytes = vec![0; usize::try_from(size).map_err(io::Error::other)?];
        self.file.read_exact_at(&mut bytes, offset)?;
        Ok(bytes)
    }

    /// Visits the keys and values in the leaves of a tree, in order. Inner nodes have an offset for each key.
    fn leaves(
        &mut self,
        root: u64,
        (key_bytes, value_bytes): (u64, u64),
        mut visit: impl FnMut(&[u8], Numbers<'_>) -> io::Result<()>,
    ) -> io::Result<()> {
        let mut nodes = vec![root];
        while let Some(offset) = nodes.pop() {
            let head = self.read(offset, 4)?;
            let mut head = Numbers(&head);
            let (is_leaf, _, count) = (head.next(1)? != 0, head.next(1)?, head.next(2)?);
            let item_bytes = key_bytes + if is_leaf { value_bytes } else { 8 };
            let items = self.read(offset + 4, count * item_bytes)?;
            let items = items.chunks_exact(item_bytes as usize).map(|item| item.split_at(key_bytes as usize));
            match is_leaf {
                true => items.into_iter().try_for_each(|(key, value)| visit(key, Numbers(value)))?,
                false => {
                    for (_, child) in items.rev() {
                        nodes.push(Numbers(child).next(8)?);
                    }
                }
            }
        }
        Ok(())
    }
}

/// Little-endian numbers.
struct Numbers<'a>(&'a [u8]);

impl Numbers<'_> {
    fn next(&mut self, bytes: usize) -> io::Result<u64> {
        let (number, rest) = self.0.split_at_checked(bytes).ok_or_else(|| damaged("a block is truncated"))?;
        self.0 = rest;
        Ok(number.iter().rev().fold(0, |number, byte| number << 8 | u64::from(*byte)))
    }
}

fn damaged(reason: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, reason)
}

fn failed(file: &Arc<str>, source: io::Error) -> FormatError {
    let file = Arc::clone(file);
    match source.kind() {
        io::ErrorKind::InvalidData => FormatError::Container {
            file,
            place: "bigWig or bigBed",
            offset: None,
            reason: source.to_string(),
        },
        _ => FormatError::Io { file, source },
    }
}

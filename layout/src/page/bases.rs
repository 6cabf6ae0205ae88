//! SEQ: a consensus of the block, the differences of each read from it, and the bases that it does not
//! predict.
//!
//! Reads of a block align to the same interval of a contig, the *window*. Its consensus, the base that most reads
//! have at each position, is stored once; of a base that CIGAR puts on the window (`M`, `=`, `X`) only a
//! difference is stored, of any other (`I`, `S`, unmapped) two bits. Codes other than A, C, G and T are runs
//! on top. No reference is needed, and 30-fold coverage leaves about a tenth of two bits a base.

mod encode;

pub(crate) use encode::BaseRows;

use genomdb_genome::alignment::{Cigar, CigarKind};
use genomdb_kernels::unpack_two_bits;

use super::{COLUMN_BYTES_MAX, blob, integers, strings::StringRows};
use crate::{LayoutError, cursor::Cursor};

/// The characters of SEQ by their 4-bit codes.
pub(crate) const BASE_CHARS: &[u8; 16] = b"=ACMGRSVTWYHKDBN";
/// The bases of two bits.
const ACGT: &[u8; 4] = b"ACGT";
/// The two bits of a code that is none of A, C, G and T.
const OTHER: u8 = 4;

/// The interval of the contig for which a block has a consensus.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Window {
    start: i64,
    length: u64,
}

/// The lengths of a CIGAR: on the reference, in SEQ, and in the bases that align to no reference base.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Lengths {
    reference: u64,
    query: u64,
    inserted: u64,
}

impl Lengths {
    fn from_cigar(cigar: Cigar<'_>) -> Self {
        let mut lengths = Self { reference: cigar.reference_length(), ..Self::default() };
        walk(cigar, |offset, length| {
            lengths.query += length as u64;
            lengths.inserted += if offset.is_none() { length as u64 } else { 0 };
        });
        lengths
    }
}

impl Window {
    /// Returns the offset at which a read starts in the window; `None` where the window does not predict the
    /// read.
    ///
    /// Writer and reader must agree: the rule is part of the stored form.
    fn offset(self, start: i64, base_count: u64, lengths: Lengths) -> Option<usize> {
        let offset = u64::try_from(start.checked_sub(self.start)?).ok().filter(|_| start >= 0)?;
        let end = offset.checked_add(lengths.reference)?;
        let fits = end <= self.length && lengths.query == base_count && lengths.reference > 0;
        fits.then_some(offset as usize)
    }
}

/// Walks over the bases of SEQ: those on the reference with their offset from the start, the others without.
#[inline]
fn walk(cigar: Cigar<'_>, mut visit: impl FnMut(Option<u64>, usize)) {
    let mut offset = 0_u64;
    for operation in cigar.operations() {
        let length = operation.length as usize;
        match operation.kind {
            CigarKind::Match | CigarKind::SequenceMatch | CigarKind::SequenceMismatch => {
                visit(Some(offset), length);
                offset += length as u64;
            }
            CigarKind::Insertion | CigarKind::SoftClip => visit(None, length),
            CigarKind::Deletion | CigarKind::Skip => offset += length as u64,
            CigarKind::HardClip | CigarKind::Pad => {}
        }
    }
}

/// The columns on which the bases of a block depend, read from other pages.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Alignments<'a> {
    pub(crate) starts: &'a [i64],
    /// The offset of each row's first base, and after them the end of the last row.
    pub(crate) base_offsets: &'a [u64],
    pub(crate) cigars: &'a StringRows,
}

/// The bases of a block read back.
#[derive(Debug)]
pub(crate) struct Bases<'a> {
    alignments: Alignments<'a>,
    /// The consensus, in two bits a base.
    consensus: Vec<u8>,
    /// The bases that are not predicted, in two bits each.
    literals: Vec<u8>,
    rows: Vec<Row>,
    gaps: Vec<u32>,
    changes: Vec<u8>,
    runs: Vec<Run>,
}

/// The offsets of a row's parts.
#[derive(Clone, Copy, Debug)]
struct Row {
    /// Its offset in the window; `None` where every base is literal.
    offset: Option<usize>,
    literal: u64,
    first_difference: usize,
    differences: usize,
    has_runs: bool,
}

/// A run of one code that is none of A, C, G and T.
#[derive(Clone, Copy, Debug)]
struct Run {
    start: u64,
    end: u64,
    code: u8,
}

impl<'a> Bases<'a> {
    /// Reads the bases of every row.
    pub(crate) fn decode(cursor: &mut Cursor<'_>, alignments: Alignments<'a>) -> Result<Self, LayoutError> {
        let base_count = alignments.base_offsets.last().copied().unwrap_or(0);
        if base_count > COLUMN_BYTES_MAX as u64 {
            return Err(cursor.corrupt("its bases are too many"));
        }
        let runs = read_runs(cursor, base_count)?;
        let window = Window { start: cursor.signed()?, length: cursor.number(COLUMN_BYTES_MAX as u64 / 4)? };
        let consensus = blob::decode(cursor, window.length.div_ceil(4) as usize)?;
        if consensus.len() as u64 != window.length.div_ceil(4) {
            return Err(cursor.corrupt("its consensus differs from its window"));
        }
        let counts: Vec<u32> = integers::decode(cursor, alignments.starts.len())?;
        let total = counts.iter().map(|&count| u64::from(count)).sum::<u64>();
        if total > base_count {
            return Err(cursor.corrupt("its differences are too many"));
        }
        let gaps: Vec<u32> = integers::decode(cursor, total as usize)?;
        let changes: Vec<u8> = integers::decode(cursor, total as usize)?;
        let (rows, literal_count) = locate_rows(cursor, window, alignments, &counts, &runs)?;
        check_differences(cursor, alignments, &rows, &gaps)?;
        let literals = blob::decode(cursor, literal_count.div_ceil(4) as usize)?;
        if literals.len() as u64 != literal_count.div_ceil(4) {
            return Err(cursor.corrupt("its bases differ from their count"));
        }
        Ok(Self { alignments, consensus, literals, rows, gaps, changes, runs })
    }

    /// Appends the bases of a row.
    pub(crate) fn append_bases(&self, row: usize, out: &mut Vec<u8>) {
        let bound = |row: usize| self.alignments.base_offsets.get(row).copied().unwrap_or(0);
        let (start, end) = (bound(row), bound(row + 1));
        let Some(parts) = self.rows.get(row).filter(|_| start < end) else {
            return;
        };
        let from = out.len();
        let mut literal = parts.literal as usize;
        match parts.offset {
            None => unpack_two_bits(&self.literals, literal..literal + (end - start) as usize, out),
            Some(window_offset) => {
                walk(Cigar::from_bytes(self.alignments.cigars.get(row)), |offset, length| match offset {
                    Some(offset) => {
                        let first = window_offset + offset as usize;
                        // The range is inside the window: `Window::offset` checked it.
                        unpack_two_bits(&self.consensus, first..first + length, out);
                    }
                    None => {
                        unpack_two_bits(&self.literals, literal..literal + length, out);
                        literal += length;
                    }
                })
            }
        }
        let (_, bases) = out.split_at_mut(from);
        if parts.differences > 0 {
            self.change(parts, bases);
        }
        if parts.has_runs {
            self.put_runs(start, end, bases);
        }
    }

    /// Appends the 4-bit codes of a row, two a byte.
    pub(crate) fn codes(&self, row: usize, append_bases: &mut Vec<u8>, out: &mut Vec<u8>) {
        append_bases.clear();
        self.append_bases(row, append_bases);
        genomdb_kernels::pack_bases(append_bases, out);
    }

    fn change(&self, row: &Row, bases: &mut [u8]) {
        let mut position = 0;
        let range = row.first_difference..row.first_difference + row.differences;
        let differences = self.gaps.get(range.clone()).into_iter().flatten();
        for (gap, change) in differences.zip(self.changes.get(range).into_iter().flatten()) {
            position += *gap as usize;
            if let Some(base) = bases.get_mut(position) {
                let code = ACGT.iter().position(|known| known == base).unwrap_or(0);
                *base = ACGT.get((code + 1 + usize::from(*change)) % 4).copied().unwrap_or(b'N');
            }
        }
    }

    fn put_runs(&self, start: u64, end: u64, bases: &mut [u8]) {
        let first = self.runs.partition_point(|run| run.end <= start);
        for run in self.runs.iter().skip(first).take_while(|run| run.start < end) {
            let range = (run.start.max(start) - start) as usize..(run.end.min(end) - start) as usize;
            let known = BASE_CHARS.get(usize::from(run.code)).copied().unwrap_or(b'N');
            bases.get_mut(range).into_iter().for_each(|bases| bases.fill(known));
        }
    }
}

fn read_runs(cursor: &mut Cursor<'_>, base_count: u64) -> Result<Vec<Run>, LayoutError> {
    let count = cursor.number(base_count)? as usize;
    let starts: Vec<u64> = integers::decode(cursor, count)?;
    let lengths: Vec<u64> = integers::decode(cursor, count)?;
    let codes: Vec<u8> = integers::decode(cursor, count)?;
    let mut runs = Vec::with_capacity(count);
    let mut last = 0;
    for ((start, length), code) in starts.into_iter().zip(lengths).zip(codes) {
        let end = start.checked_add(length).filter(|&end| last <= start && start < end && end <= base_count);
        let Some(end) = end.filter(|_| code < 16) else {
            return Err(cursor.corrupt("a run of bases is impossible"));
        };
        last = end;
        runs.push(Run { start, end, code });
    }
    Ok(runs)
}

/// Returns the offsets of each row's parts, and the number of literal bases in all rows.
fn locate_rows(
    cursor: &Cursor<'_>,
    window: Window,
    alignments: Alignments<'_>,
    counts: &[u32],
    mut runs: &[Run],
) -> Result<(Vec<Row>, u64), LayoutError> {
    let lengths = |number| Lengths::from_cigar(Cigar::from_bytes(alignments.cigars.string(number)));
    let known: Vec<Lengths> = (0..alignments.cigars.distinct()).map(lengths).collect();
    let mut rows = Vec::with_capacity(counts.len());
    let (mut literal, mut difference) = (0_u64, 0_usize);
    let spans = alignments.base_offsets.array_windows::<2>();
    for (index, ((&start, &[from, to]), &count)) in
        alignments.starts.iter().zip(spans).zip(counts).enumerate()
    {
        let lengths = known.get(alignments.cigars.number(index)).copied().unwrap_or_default();
        let offset = window.offset(start, to - from, lengths);
        if count > 0 && offset.is_none() {
            return Err(cursor.corrupt("a row without a prediction differs from it"));
        }
        while let [first, rest @ ..] = runs
            && first.end <= from
        {
            runs = rest;
        }
        let has_runs = runs.first().is_some_and(|run| run.start < to);
        rows.push(Row {
            offset,
            literal,
            first_difference: difference,
            differences: count as usize,
            has_runs,
        });
        literal += if offset.is_some() { lengths.inserted } else { to - from };
        difference += count as usize;
    }
    Ok((rows, literal))
}

fn check_differences(
    cursor: &Cursor<'_>,
    alignments: Alignments<'_>,
    rows: &[Row],
    gaps: &[u32],
) -> Result<(), LayoutError> {
    for (row, &[from, to]) in
        rows.iter().zip(alignments.base_offsets.array_windows::<2>()).filter(|(row, _)| row.differences > 0)
    {
        let range = row.first_difference..row.first_difference + row.differences;
        let last: u64 = gaps.get(range).into_iter().flatten().map(|&gap| u64::from(gap)).sum();
        if last >= to - from {
            return Err(cursor.corrupt("a difference is past the end of its row"));
        }
    }
    Ok(())
}

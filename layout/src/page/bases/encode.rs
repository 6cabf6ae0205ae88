//! Collects the bases of a block, finds their consensus, and writes the differences from it.

use genomdb_genome::alignment::Cigar;
use multiversion::multiversion;

use super::{Lengths, OTHER, Window, walk};
use crate::{
    cursor::{put_signed, put_varint},
    page::{
        blob,
        integers::{self, Order},
        strings::Strings,
    },
};

/// The most positions of a window for each base on it: more, as after a long intron, are not worth it.
const WINDOW_PER_BASE: u64 = 4;
/// The positions that a window may always hold.
const WINDOW_FROM: u64 = 1 << 16;
/// The most positions of any window: thin coverage gains nothing from a consensus.
const WINDOW_MAX: u64 = 1 << 22;

/// Returns 0 to 3 for the 4-bit codes of A, C, G and T, and [`OTHER`] for the rest, without a branch or a table.
const fn two_bits(code: u8) -> u8 {
    let is_one_base = (code != 0) & (code & code.wrapping_sub(1) == 0);
    if is_one_base { (code >> 1) - (code >> 3) } else { OTHER }
}

/// The bytes that the loops over a read take at once. A read is short, so its last bytes must not be taken one by one.
const LANES: usize = 16;

#[multiversion(targets("x86_64+avx2"))]
fn unpack_codes(bases: &[u8], pairs: &mut [[u8; 2]]) {
    let pair = |byte: u8| [two_bits(byte >> 4), two_bits(byte & 15)];
    for (pairs, bytes) in pairs.as_chunks_mut::<LANES>().0.iter_mut().zip(bases.as_chunks::<LANES>().0) {
        *pairs = bytes.map(pair);
    }
    match pairs.last_chunk_mut::<LANES>().zip(bases.last_chunk::<LANES>()) {
        Some((pairs, bytes)) => *pairs = bytes.map(pair),
        None => pairs.iter_mut().zip(bases).for_each(|(own, byte)| *own = pair(*byte)),
    }
}

/// The bases of a block being built, one byte a base: 0 to 3, or 4 for a code on top.
#[derive(Debug, Default)]
pub(crate) struct BaseRows {
    codes: Vec<u8>,
    run_starts: Vec<i64>,
    run_lengths: Vec<i64>,
    run_codes: Vec<i64>,
    /// The lead of each base of the consensus over all others.
    leads: Vec<u8>,
    consensus: Vec<u8>,
    literals: Vec<u8>,
    counts: Vec<i64>,
    gaps: Vec<i64>,
    changes: Vec<i64>,
}

impl BaseRows {
    pub(crate) fn clear(&mut self) {
        self.codes.clear();
        self.run_starts.clear();
        self.run_lengths.clear();
        self.run_codes.clear();
    }

    /// Appends a row of `count` bases, two 4-bit codes a byte.
    pub(crate) fn push(&mut self, bases: &[u8], count: u32) {
        let (from, count) = (self.codes.len(), count as usize);
        self.codes.resize(from + 2 * bases.len(), OTHER);
        unpack_codes(bases, self.codes.split_at_mut(from).1.as_chunks_mut().0);
        self.codes.resize(from + count, OTHER);
        let (_, row) = self.codes.split_at(from);
        if row.iter().fold(0, |all, code| all | code) & OTHER != 0 {
            self.push_runs(bases, from, count);
        }
    }

    fn push_runs(&mut self, bases: &[u8], from: usize, count: usize) {
        for (base, position) in (0..count).zip(from..) {
            if self.codes.get(position) != Some(&OTHER) {
                continue;
            }
            let pair = bases.get(base / 2).copied().unwrap_or(0);
            let code = i64::from(if base % 2 == 0 { pair >> 4 } else { pair & 15 });
            let last = self.run_starts.last().zip(self.run_lengths.last_mut()).zip(self.run_codes.last());
            match last {
                Some(((start, length), &known)) if *start + *length == position as i64 && known == code => {
                    *length += 1
                }
                _ => {
                    self.run_starts.push(position as i64);
                    self.run_lengths.push(1);
                    self.run_codes.push(code);
                }
            }
        }
    }

    /// Appends the bases to a page. One that `is_fast` to write has no consensus.
    pub(crate) fn encode(
        &mut self,
        (starts, base_counts): (&[i64], &[i64]),
        cigars: &Strings,
        is_fast: bool,
        out: &mut Vec<u8>,
    ) {
        put_varint(out, self.run_starts.len() as u64);
        integers::encode(&self.run_starts, Order::Delta, out);
        integers::encode(&self.run_lengths, Order::None, out);
        integers::encode(&self.run_codes, Order::None, out);
        let rows: Vec<RowLengths> = row_lengths(starts, base_counts, cigars);
        let window = if is_fast { Window::default() } else { window(&rows) };
        self.vote(window, &rows, cigars);
        put_signed(out, window.start);
        put_varint(out, window.length);
        put_packed(&self.consensus, out);
        self.compare(window, &rows, cigars);
        integers::encode(&self.counts, Order::None, out);
        integers::encode(&self.gaps, Order::None, out);
        integers::encode(&self.changes, Order::None, out);
        put_packed(&self.literals, out);
    }

    /// Finds the base that most reads have at each position of the window, by Boyer and Moore's majority vote.
    fn vote(&mut self, window: Window, rows: &[RowLengths], cigars: &Strings) {
        for bytes in [&mut self.consensus, &mut self.leads] {
            bytes.clear();
            bytes.resize(window.length as usize + LANES, 0);
        }
        self.codes.extend([OTHER; LANES]);
        let mut base = 0;
        for (row, cigar) in rows.iter().zip(cigars.iter()) {
            let from = base;
            base += row.base_count as usize;
            let Some(window_offset) = window.offset(row.start, row.base_count, row.lengths) else {
                continue;
            };
            let mut query = from;
            walk(Cigar::from_bytes(cigar), |offset, length| {
                if let Some(offset) = offset {
                    let first = window_offset + offset as usize;
                    let bases = self.consensus.get_mut(first..).unwrap_or_default();
                    let leads = self.leads.get_mut(first..).unwrap_or_default();
                    vote(length, self.codes.get(query..).unwrap_or_default(), bases, leads);
                }
                query += length;
            });
        }
        self.codes.truncate(self.codes.len() - LANES);
        self.consensus.truncate(window.length as usize);
        self.consensus.iter_mut().for_each(|base| *base &= 3);
    }

    /// Collects the differences from the consensus, and the bases that it does not predict.
    fn compare(&mut self, window: Window, rows: &[RowLengths], cigars: &Strings) {
        let Self { codes, consensus, literals, counts, gaps, changes, .. } = self;
        literals.clear();
        counts.clear();
        gaps.clear();
        changes.clear();
        let mut base = 0;
        for (row, cigar) in rows.iter().zip(cigars.iter()) {
            let bases = codes.get(base..base + row.base_count as usize).unwrap_or_default();
            base += row.base_count as usize;
            let before = gaps.len();
            match window.offset(row.start, row.base_count, row.lengths) {
                None => literals.extend_from_slice(bases),
                Some(window_offset) => {
                    let (mut query, mut last) = (0, 0);
                    walk(Cigar::from_bytes(cigar), |offset, length| {
                        let found = bases.get(query..query + length).unwrap_or_default();
                        match offset {
                            None => literals.extend_from_slice(found),
                            Some(offset) => {
                                let first = window_offset + offset as usize;
                                let expected = consensus.get(first..first + length).unwrap_or_default();
                                differences(found, expected, |offset, change| {
                                    gaps.push((query + offset - last) as i64);
                                    changes.push(change.into());
                                    last = query + offset;
                                });
                            }
                        }
                        query += length;
                    });
                }
            }
            counts.push((gaps.len() - before) as i64);
        }
    }
}

/// Counts the first `length` bases of some codes. All three slices extend [`LANES`] bytes beyond these.
#[multiversion(targets("x86_64+avx2"))]
fn vote(length: usize, codes: &[u8], bases: &mut [u8], leads: &mut [u8]) {
    let chunks = bases.as_chunks_mut::<LANES>().0.iter_mut().zip(leads.as_chunks_mut::<LANES>().0);
    for (done, ((bases, leads), codes)) in
        (0..length).step_by(LANES).zip(chunks.zip(codes.as_chunks::<LANES>().0))
    {
        let (count, mut new_bases, mut new_leads) = ((length - done).min(LANES) as u8, *bases, *leads);
        for (((base, lead), code), lane) in
            new_bases.iter_mut().zip(&mut new_leads).zip(codes).zip(0..LANES as u8)
        {
            let step = u8::from(lane < count);
            *base = if (*lead == 0) & (step == 1) { *code } else { *base };
            *lead = if *base == *code { lead.saturating_add(step) } else { lead.wrapping_sub(step) };
        }
        (*bases, *leads) = (new_bases, new_leads);
    }
}

/// Reports the offset and the change of each base that is not the expected one. Few are, so eight are compared at once.
fn differences(found: &[u8], expected: &[u8], mut report: impl FnMut(usize, u8)) {
    let mut by_base = |from: usize, found: &[u8], expected: &[u8]| {
        for (offset, (found, expected)) in (from..).zip(found.iter().zip(expected)) {
            if found != expected && *found != OTHER {
                report(offset, found.wrapping_sub(*expected).wrapping_sub(1) & 3);
            }
        }
    };
    let ((words, rest), (expected, expected_rest)) = (found.as_chunks::<8>(), expected.as_chunks::<8>());
    for (index, (word, expected)) in
        words.iter().zip(expected).enumerate().filter(|(_, (word, expected))| word != expected)
    {
        by_base(8 * index, word, expected);
    }
    by_base(8 * words.len(), rest, expected_rest);
}

/// A row's position and lengths.
#[derive(Clone, Copy, Debug)]
struct RowLengths {
    start: i64,
    base_count: u64,
    lengths: Lengths,
}

fn row_lengths(starts: &[i64], base_counts: &[i64], cigars: &Strings) -> Vec<RowLengths> {
    let rows = starts.iter().zip(base_counts).zip(cigars.iter());
    let row = |((&start, &count), cigar): ((&i64, &i64), &[u8])| RowLengths {
        start,
        base_count: count.cast_unsigned(),
        lengths: Lengths::from_cigar(Cigar::from_bytes(cigar)),
    };
    rows.map(row).collect()
}

/// Chooses the window: from the first read on, as far as reads extend, within the limits of a window.
fn window(rows: &[RowLengths]) -> Window {
    let aligned = |row: &&RowLengths| {
        row.start >= 0 && row.lengths.reference > 0 && row.lengths.query == row.base_count
    };
    let Some(first) = rows.iter().find(aligned) else {
        return Window::default();
    };
    let bases: u64 = rows.iter().filter(aligned).map(|row| row.lengths.query - row.lengths.inserted).sum();
    let extent =
        |row: &RowLengths| (row.start - first.start).cast_unsigned().saturating_add(row.lengths.reference);
    let length = rows.iter().filter(aligned).map(extent).max().unwrap_or(0);
    Window { start: first.start, length: length.min(bases * WINDOW_PER_BASE + WINDOW_FROM).min(WINDOW_MAX) }
}

/// Appends codes to a page, two bits of each; [`OTHER`] becomes 0.
fn put_packed(codes: &[u8], out: &mut Vec<u8>) {
    let byte = |four: &[u8; 4]| {
        let four = u32::from_le_bytes(*four) & 0x0303_0303;
        (four | four >> 6 | four >> 12 | four >> 18) as u8
    };
    let ((fours, rest), mut packed) = (codes.as_chunks(), Vec::with_capacity(codes.len().div_ceil(4)));
    packed.extend(fours.iter().map(byte));
    packed.extend(
        rest.first().map(|_| byte(&std::array::from_fn(|index| rest.get(index).copied().unwrap_or(0)))),
    );
    blob::encode(&packed, 1, out);
}

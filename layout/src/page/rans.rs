//! A range coder for few symbols (rANS, static frequencies, contexts of the symbols before).
//!
//! A chunk is cut into [`LANES`] runs, each with a state of its own, coded in lockstep over one stream
//! of 16-bit words: the states do not wait for one another. Symbols are dense: 0 to below the alphabet.
//! Asymmetric numeral systems: Duda, arXiv:1311.2540; several states over one stream: Giesen, arXiv:1402.3392.

mod few;
pub(crate) mod groups;
pub(crate) mod wide;

use std::hint::select_unpredictable;

use self::few::FewSymbols;
use crate::{
    LayoutError,
    cursor::{Cursor, put_varint},
};

/// The number of states that are coded in lockstep.
pub(crate) const LANES: usize = 8;
/// A state is in `STATE_MIN..STATE_MIN << 16`.
const STATE_MIN: u32 = 1 << 15;
/// The frequencies of a context sum up to 2 to this power.
const PRECISION: u32 = 12;
const TOTAL: u32 = 1 << PRECISION;

/// The prediction of symbols: their number, and the number of earlier symbols that make a context.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Shape {
    symbols: usize,
    /// Bits of a symbol.
    bits: u32,
    /// The context: the low bits of the symbols so far.
    mask: usize,
}

impl Shape {
    /// The shape for an alphabet of 1 to 128 symbols: as many symbols of context as 256 contexts allow.
    pub(crate) fn new(symbols: usize) -> Option<Self> {
        if symbols == 0 || symbols > 128 {
            return None;
        }
        let bits = symbols.next_power_of_two().trailing_zeros().max(2);
        let order = match bits {
            2 => 4,
            3 => 2,
            _ => 1,
        };
        Some(Self { symbols, bits, mask: (1 << (bits * order)) - 1 })
    }

    fn contexts(self) -> usize {
        self.mask + 1
    }

    fn next(self, context: usize, symbol: usize) -> usize {
        (context << self.bits | symbol) & self.mask
    }
}

/// The frequency of each symbol in each context, in parts of 4,096.
#[derive(Clone, Debug)]
pub(crate) struct Frequencies {
    shape: Shape,
    /// `contexts * 2^bits` frequencies.
    parts: Vec<u16>,
}

impl Frequencies {
    /// Counts symbols; each context gets every symbol, seen or not, so that a sample may stand for all.
    pub(crate) fn count<'a>(shape: Shape, samples: impl Iterator<Item = &'a [u8]>) -> Self {
        let mut counts = vec![0_u32; shape.contexts() << shape.bits];
        for sample in samples {
            let mut context = 0;
            for &symbol in sample {
                let symbol = usize::from(symbol);
                if let Some(count) = counts.get_mut(context << shape.bits | symbol) {
                    *count += 1;
                }
                context = shape.next(context, symbol);
            }
        }
        let mut parts = vec![0; counts.len()];
        for (counts, parts) in counts.chunks(1 << shape.bits).zip(parts.chunks_mut(1 << shape.bits)) {
            scale(counts, shape.symbols, parts);
        }
        Self { shape, parts }
    }

    /// Writes the frequencies of every context, whether it occurs or not.
    pub(crate) fn put(&self, out: &mut Vec<u8>) {
        for parts in self.parts.chunks(1 << self.shape.bits) {
            parts.iter().take(self.shape.symbols).for_each(|&part| put_varint(out, part.into()));
        }
    }

    pub(crate) fn read(cursor: &mut Cursor<'_>, shape: Shape) -> Result<Self, LayoutError> {
        let mut parts = vec![0_u16; shape.contexts() << shape.bits];
        for parts in parts.chunks_mut(1 << shape.bits) {
            let mut sum = 0;
            for part in parts.iter_mut().take(shape.symbols) {
                *part = cursor.number(TOTAL as u16)?;
                sum += u32::from(*part);
            }
            if sum != TOTAL {
                return Err(cursor.corrupt("its frequencies do not sum up"));
            }
        }
        Ok(Self { shape, parts })
    }
}

/// Scales counts to parts of 4,096, each symbol at least 1.
fn scale(counts: &[u32], symbols: usize, parts: &mut [u16]) {
    let sum: u64 = counts.iter().map(|&count| u64::from(count)).sum();
    let spare = u64::from(TOTAL) - symbols as u64;
    let mut left = u64::from(TOTAL);
    for (part, &count) in parts.iter_mut().zip(counts).take(symbols) {
        let share = (u64::from(count) * spare).checked_div(sum);
        let scaled = share.unwrap_or(spare / symbols as u64);
        *part = scaled as u16 + 1;
        left -= scaled + 1;
    }
    // The parts that rounding left over go to the most frequent symbol.
    if let Some(most) = parts.iter_mut().take(symbols).max() {
        *most += left as u16;
    }
}

/// The numbers for encoding a symbol in a context.
#[derive(Clone, Copy, Debug, Default)]
struct Step {
    /// From this state on, a word is written first.
    limit: u32,
    /// The reciprocal of the frequency, so that the division is a multiplication.
    reciprocal: u32,
    shift: u32,
    bias: u32,
    complement: u32,
}

/// Encodes chunks with one set of frequencies.
#[derive(Debug)]
pub(crate) struct Encoder {
    shape: Shape,
    steps: Vec<Step>,
    words: Vec<u16>,
    /// The index of each symbol's step, of a chunk.
    indexes: Vec<u16>,
}

impl Encoder {
    pub(crate) fn new(frequencies: &Frequencies) -> Self {
        let shape = frequencies.shape;
        let mut steps = Vec::with_capacity(frequencies.parts.len());
        for parts in frequencies.parts.chunks(1 << shape.bits) {
            let mut start = 0;
            for &part in parts {
                steps.push(step(u32::from(part), start, PRECISION));
                start += u32::from(part);
            }
        }
        Self { shape, steps, words: Vec::new(), indexes: Vec::new() }
    }

    /// Appends a chunk.
    pub(crate) fn encode(&mut self, symbols: &[u8], out: &mut Vec<u8>) {
        self.indexes.clear();
        for lane in symbols.chunks(symbols.len().div_ceil(LANES).max(1)) {
            let mut context = 0;
            self.indexes.extend(lane.iter().map(|&symbol| {
                let index = context << self.shape.bits | usize::from(symbol);
                context = self.shape.next(context, usize::from(symbol));
                index as u16
            }));
        }
        put_chunk::<LANES>(&self.steps, &self.indexes, &mut self.words, out);
    }
}

/// Appends the states and then the words of a chunk, given the index of each symbol's step; `words` is a buffer.
#[expect(
    clippy::indexing_slicing,
    reason = "a lane is below N, steps cover every place, and a symbol gives at most one word"
)]
fn put_chunk<const N: usize>(steps: &[Step], indexes: &[u16], words: &mut Vec<u16>, out: &mut Vec<u8>) {
    let (length, mut states, mut count) = (indexes.len().div_ceil(N), [STATE_MIN; N], 0);
    words.resize(indexes.len(), 0);
    let words = words.as_mut_slice();
    for index in (0..length).rev() {
        for lane in (0..N).rev() {
            // Only the last lanes may be short.
            let Some(&step_index) = indexes.get(lane * length + index) else {
                continue;
            };
            let (step, state) = (steps[usize::from(step_index)], states[lane]);
            let is_full = state >= step.limit;
            words[count] = state as u16;
            count += usize::from(is_full);
            let state = select_unpredictable(is_full, state >> 16, state);
            let quotient = ((u64::from(state) * u64::from(step.reciprocal)) >> 32) as u32 >> step.shift;
            states[lane] = state + step.bias + quotient * step.complement;
        }
    }
    states.iter().for_each(|state| out.extend_from_slice(&state.to_le_bytes()));
    put_varint(out, count as u64);
    out.extend(words[..count].iter().rev().flat_map(|word| word.to_le_bytes()));
}

/// Reads the states and the words of a chunk. `run` decodes them, and returns the number of words that it has used.
fn read_chunk(
    cursor: &mut Cursor<'_>,
    run: impl FnOnce(&[u16], [u32; LANES]) -> Option<usize>,
) -> Result<(), LayoutError> {
    let mut states = [0; LANES];
    for state in &mut states {
        *state = cursor.u32()?;
    }
    let count = cursor.count(2)?;
    let words: Vec<u16> =
        cursor.take(count * 2)?.as_chunks().0.iter().map(|&pair| u16::from_le_bytes(pair)).collect();
    if run(&words, states) == Some(words.len()) {
        Ok(())
    } else {
        Err(cursor.corrupt("its entropy code is damaged"))
    }
}

/// Prepares `state / part * total + state % part + start` without a division.
fn step(part: u32, start: u32, precision: u32) -> Step {
    let total = 1 << precision;
    let limit = (STATE_MIN >> precision << 16) * part;
    if part < 2 {
        // state * total + start, as: state - 1 is the high half of state * (2^32 - 1).
        return Step {
            limit,
            reciprocal: u32::MAX,
            shift: 0,
            bias: start + total - 1,
            complement: total - 1,
        };
    }
    // Exact for states below 2^31: Alverson, "Integer division using reciprocals", 1991.
    let shift = u32::BITS - (part - 1).leading_zeros();
    let reciprocal = ((1_u64 << (shift + 31)).div_ceil(u64::from(part))) as u32;
    Step { limit, reciprocal, shift: shift - 1, bias: start, complement: total - part }
}

/// Decodes chunks with one set of frequencies.
#[derive(Debug)]
pub(crate) struct Decoder {
    shape: Shape,
    /// For each context and symbol: the start and the number of its parts.
    spans: Vec<[u16; 2]>,
    /// For each context and part: the symbol.
    table: Vec<u8>,
    /// The decoder for few symbols, which needs neither spans nor table.
    few: Option<FewSymbols>,
}

impl Decoder {
    pub(crate) fn new(frequencies: &Frequencies) -> Self {
        let shape = frequencies.shape;
        if let few @ Some(_) = FewSymbols::new(frequencies) {
            return Self { shape, spans: Vec::new(), table: Vec::new(), few };
        }
        let mut spans = Vec::with_capacity(frequencies.parts.len());
        let mut table = Vec::with_capacity(shape.contexts() << PRECISION);
        for parts in frequencies.parts.chunks(1 << shape.bits) {
            let mut start = 0;
            for (symbol, &part) in (0_u8..).zip(parts) {
                spans.push([start, part]);
                start += part;
                table.extend(std::iter::repeat_n(symbol, usize::from(part)));
            }
        }
        Self { shape, spans, table, few: None }
    }

    /// Fills `symbols` from a chunk.
    pub(crate) fn decode(&self, cursor: &mut Cursor<'_>, symbols: &mut [u8]) -> Result<(), LayoutError> {
        read_chunk(cursor, |words, states| match &self.few {
            Some(few) => few.run(words, states, symbols),
            None => self.run(words, states, symbols),
        })
    }

    #[expect(clippy::indexing_slicing, reason = "the table covers every context and part")]
    fn look_up(&self, context: usize, part: u32) -> usize {
        usize::from(self.table[context << PRECISION | part as usize])
    }

    /// Decodes every lane in lockstep; returns how many words were used, `None` where a state is impossible.
    fn run(&self, words: &[u16], states: [u32; LANES], symbols: &mut [u8]) -> Option<usize> {
        let mut run = Run { states, contexts: [0; LANES], next: 0 };
        in_lockstep(symbols, |lane| self.step(&mut run, lane, words));
        // An encoder starts every lane at the smallest state: where decoding ends elsewhere, bytes are wrong.
        (run.states == [STATE_MIN; LANES]).then_some(run.next)
    }

    /// Decodes the next symbol of a lane.
    #[inline(always)]
    #[expect(
        clippy::indexing_slicing,
        reason = "a lane is below LANES, and spans cover every context and symbol"
    )]
    fn step(&self, run: &mut Run, lane: usize, words: &[u16]) -> u8 {
        let (state, context) = (run.states[lane], run.contexts[lane]);
        let part = state & (TOTAL - 1);
        let symbol = self.look_up(context, part);
        let [start, width] = self.spans[context << self.shape.bits | symbol];
        let state =
            u32::from(width).wrapping_mul(state >> PRECISION).wrapping_add(part).wrapping_sub(start.into());
        let refill = state < STATE_MIN;
        let word = words.get(run.next).copied().unwrap_or(0);
        run.states[lane] = select_unpredictable(refill, state << 16 | u32::from(word), state);
        run.next += usize::from(refill);
        run.contexts[lane] = self.shape.next(context, symbol);
        symbol as u8
    }
}

/// Symbols that each lane decodes before they are copied to their positions.
const STRIP: usize = 64;

/// Fills every lane's run of a chunk in lockstep; `step` decodes the next symbol of a lane.
#[inline(always)]
#[expect(
    clippy::indexing_slicing,
    reason = "a strip is not longer than STRIP, and no lane shorter than `shared`"
)]
fn in_lockstep<T: Copy + Default>(symbols: &mut [T], mut step: impl FnMut(usize) -> T) {
    let length = symbols.len().div_ceil(LANES);
    let mut lanes = symbols.chunks_mut(length.max(1));
    let mut lanes: [&mut [T]; LANES] = std::array::from_fn(|_| lanes.next().unwrap_or_default());
    // The last lanes may be short, even empty.
    let shared = lanes.iter().map(|lane| lane.len()).min().unwrap_or(0);
    let mut strip = [[T::default(); STRIP]; LANES];
    for start in (0..shared).step_by(STRIP) {
        let count = STRIP.min(shared - start);
        for index in 0..count {
            for (lane, strip) in strip.iter_mut().enumerate() {
                strip[index % STRIP] = step(lane);
            }
        }
        for (lane, strip) in lanes.iter_mut().zip(&strip) {
            lane[start..start + count].copy_from_slice(&strip[..count]);
        }
    }
    for index in shared..length {
        for (lane, symbols) in lanes.iter_mut().enumerate() {
            if let Some(symbol) = symbols.get_mut(index) {
                *symbol = step(lane);
            }
        }
    }
}

/// The state of decoding a chunk.
struct Run {
    states: [u32; LANES],
    contexts: [usize; LANES],
    /// The next word.
    next: usize,
}

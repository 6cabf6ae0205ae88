//! Decoding for at most four symbols, as NovaSeq's scores are: a context fits a byte and its frequencies fit a
//! register, so that nothing is looked up by the part of a state and no index needs to be checked.

use super::{Frequencies, LANES, PRECISION, STATE_MIN, TOTAL, in_lockstep};

/// The most symbols of the alphabet.
pub(super) const SYMBOLS_MAX: usize = 4;

/// The frequencies of a context: the start and the number of each symbol's parts.
#[derive(Clone, Copy, Debug, Default)]
#[repr(align(16))]
struct Context {
    starts: [u16; SYMBOLS_MAX],
    widths: [u16; SYMBOLS_MAX],
}

/// A context for each four symbols that may precede one.
#[derive(Debug)]
pub(super) struct FewSymbols(Box<[Context; 256]>);

/// The state of decoding a chunk.
struct Lanes {
    states: [u32; LANES],
    /// The last four symbols, two bits each.
    contexts: [u8; LANES],
    /// The next word.
    next: usize,
}

impl FewSymbols {
    /// Takes the frequencies over; `None` if there are more symbols.
    pub(super) fn new(frequencies: &Frequencies) -> Option<Self> {
        if frequencies.shape.symbols > SYMBOLS_MAX {
            return None;
        }
        let mut contexts = Box::new([Context::default(); 256]);
        for (context, parts) in contexts.iter_mut().zip(frequencies.parts.chunks(SYMBOLS_MAX)) {
            let mut start = 0;
            for ((own_start, width), &part) in context.starts.iter_mut().zip(&mut context.widths).zip(parts) {
                (*own_start, *width) = (start, part);
                start += part;
            }
        }
        Some(Self(contexts))
    }

    /// Decodes every lane in lockstep; returns how many words were used, `None` where a state is impossible.
    pub(super) fn run(&self, words: &[u16], states: [u32; LANES], symbols: &mut [u8]) -> Option<usize> {
        let mut run = Lanes { states, contexts: [0; LANES], next: 0 };
        in_lockstep(symbols, |lane| self.step(&mut run, lane, words));
        (run.states == [STATE_MIN; LANES]).then_some(run.next)
    }

    /// Decodes the next symbol of a lane.
    #[inline(always)]
    #[expect(clippy::indexing_slicing, reason = "a lane is below LANES, and there are 256 contexts")]
    fn step(&self, run: &mut Lanes, lane: usize, words: &[u16]) -> u8 {
        let (state, symbols) = (run.states[lane], run.contexts[lane]);
        let context = &self.0[usize::from(symbols)];
        let part = state & (TOTAL - 1);
        let is_at_least = |symbol: usize| usize::from(part >= u32::from(context.starts[symbol]));
        // A symbol beyond the alphabet starts at 4,096, which no part reaches.
        let symbol = is_at_least(1) + is_at_least(2) + is_at_least(3);
        let (start, width) = (context.starts[symbol % SYMBOLS_MAX], context.widths[symbol % SYMBOLS_MAX]);
        let mut state =
            u32::from(width).wrapping_mul(state >> PRECISION).wrapping_add(part).wrapping_sub(start.into());
        // Few symbols take a word: a branch that is predicted well costs less than code without one.
        if state < STATE_MIN {
            state = state << 16 | u32::from(words.get(run.next).copied().unwrap_or(0));
            run.next += 1;
        }
        run.states[lane] = state;
        run.contexts[lane] = symbols << 2 | symbol as u8;
        symbol as u8
    }
}

//! The encoder of rANS 4x8 (CRAM codecs § 2).

use super::rans::{Counts, Steps, count, count_pairs, enter_pairs, normalise, put_symbols, steps, symbols};

const TOTAL_BITS: u32 = 12;
/// Old readers keep a frequency in 12 bits, which 4096 would not fit.
const TOTAL: u32 = (1 << TOTAL_BITS) - 1;
const LOWER_BOUND: u32 = 1 << 23;
/// The limit of a state for a frequency of 1: one byte leaves it at a time.
const RENORMAL: u32 = LOWER_BOUND >> TOTAL_BITS << 8;
const HEAD_BYTES: usize = 9;

/// Encodes bytes by their frequencies.
pub(in crate::cram) fn order_0(bytes: &[u8]) -> Vec<u8> {
    let mut out = vec![0; HEAD_BYTES];
    if !bytes.is_empty() {
        let frequencies = normalise(&count(bytes), TOTAL);
        put_frequencies(&frequencies, &mut out);
        let steps = steps(&frequencies, TOTAL_BITS, RENORMAL);
        let mut states = States::new(bytes.len());
        let (groups, rest) = bytes.as_chunks::<4>();
        for (lane, &byte) in rest.iter().enumerate().rev() {
            states.put(lane, &steps, byte);
        }
        for group in groups.iter().rev() {
            for (lane, &byte) in group.iter().enumerate().rev() {
                states.put(lane, &steps, byte);
            }
        }
        states.finish(&mut out);
    }
    with_head(0, bytes.len(), out)
}

/// Encodes bytes by their frequencies after the byte before.
pub(in crate::cram) fn order_1(bytes: &[u8]) -> Vec<u8> {
    let mut out = vec![0; HEAD_BYTES];
    if !bytes.is_empty() {
        let counts = count_pairs(bytes, 4);
        let occurs = |context: &Counts| u32::from(context.iter().any(|&count| count > 0));
        let contexts: Counts = std::array::from_fn(|context| counts.get(context).map_or(0, occurs));
        let mut all_steps: Vec<Option<Box<Steps>>> = vec![None; 256];
        put_symbols(&symbols(&contexts), &mut out, |context, out| {
            let counts = counts.get(usize::from(context));
            let frequencies = counts.map_or([0; 256], |counts| normalise(counts, TOTAL));
            put_frequencies(&frequencies, out);
            if let Some(entry) = all_steps.get_mut(usize::from(context)) {
                *entry = Some(Box::new(steps(&frequencies, TOTAL_BITS, RENORMAL)));
            }
        });
        let mut states = States::new(bytes.len());
        enter_pairs(bytes, 4, &all_steps, |lane, steps, byte| states.put(lane, steps, byte));
        states.finish(&mut out);
    }
    with_head(1, bytes.len(), out)
}

fn with_head(order: u8, length: usize, mut out: Vec<u8>) -> Vec<u8> {
    let size = out.len() - HEAD_BYTES;
    // A block has at most 2^31 bytes.
    let numbers = [size as u32, length as u32].into_iter().flat_map(u32::to_le_bytes);
    out.iter_mut().zip([order].into_iter().chain(numbers)).for_each(|(out, byte)| *out = byte);
    out
}

fn put_frequencies(frequencies: &Counts, out: &mut Vec<u8>) {
    put_symbols(&symbols(frequencies), out, |symbol, out| {
        let frequency = frequencies.get(usize::from(symbol)).copied().unwrap_or_default();
        let [low, high, ..] = frequency.to_le_bytes();
        if frequency < 128 { out.push(low) } else { out.extend([0x80 | high, low]) }
    });
}

/// Four states, and the bytes that left them, last ones first.
struct States {
    states: [u32; 4],
    bytes: Vec<u8>,
}

impl States {
    fn new(length: usize) -> Self {
        Self { states: [LOWER_BOUND; 4], bytes: Vec::with_capacity(length / 2 + 16) }
    }

    #[inline]
    #[expect(clippy::indexing_slicing, reason = "four lanes, and a step for each byte")]
    fn put(&mut self, lane: usize, steps: &Steps, byte: u8) {
        let (step, mut state) = (&steps[usize::from(byte)], self.states[lane & 3]);
        debug_assert!(step.limit > 0, "a byte that was not counted");
        while state >= step.limit {
            self.bytes.push(state as u8);
            state >>= 8;
        }
        self.states[lane & 3] = step.enter(state);
    }

    fn finish(mut self, out: &mut Vec<u8>) {
        out.extend(self.states.into_iter().flat_map(u32::to_le_bytes));
        self.bytes.reverse();
        out.append(&mut self.bytes);
    }
}

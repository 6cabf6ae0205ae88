//! The encoder of rANS Nx16 with its transforms (CRAM codecs § 3).

use super::{
    packing::{CAT, ORDER, PACK, RUNS, STRIPE},
    rans::{Counts, Steps, count, count_pairs, enter_pairs, normalise, put_symbols, steps, symbols},
    rans_nx16::{LANES_MAX, LOWER_BOUND, ORDER_0_BITS, X32},
};

/// The bits of the frequencies after another byte.
const ORDER_1_BITS: u32 = 12;

/// The ways to encode a stream.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(in crate::cram) struct Transforms {
    /// Whether a byte's frequency is that after the byte before.
    pub(in crate::cram) is_order_1: bool,
    /// Whether several bytes become one, if there are at most 16 different ones.
    pub(in crate::cram) packs: bool,
    /// Whether runs are stored by their lengths.
    pub(in crate::cram) has_runs: bool,
    /// The number of streams that the bytes are dealt out to; 0 and 1 leave them together.
    pub(in crate::cram) stripes: u8,
}

/// Encodes a stream with its size.
pub(in crate::cram) fn encode(bytes: &[u8], transforms: Transforms) -> Vec<u8> {
    if transforms.stripes < 2 {
        return plain(bytes, transforms);
    }
    let mut out = vec![STRIPE];
    put_uint7(bytes.len(), &mut out);
    out.push(transforms.stripes);
    let count = usize::from(transforms.stripes);
    let stripes = (0..count).map(|first| {
        let stripe: Vec<u8> = bytes.iter().skip(first).step_by(count).copied().collect();
        let orders = [false, true].map(|is_order_1| {
            plain(&stripe, Transforms { is_order_1, packs: true, has_runs: false, stripes: 0 })
        });
        orders.into_iter().min_by_key(Vec::len).unwrap_or_default()
    });
    let stripes: Vec<Vec<u8>> = stripes.collect();
    stripes.iter().for_each(|stripe| put_uint7(stripe.len(), &mut out));
    stripes.iter().for_each(|stripe| out.extend_from_slice(stripe));
    out
}

fn plain(bytes: &[u8], transforms: Transforms) -> Vec<u8> {
    // Readers decode 32 states at once, whose 128 bytes only long streams are worth.
    const BYTES_FOR_32_LANES: usize = 1 << 16;
    let lanes = if bytes.len() < BYTES_FOR_32_LANES { 4 } else { LANES_MAX };
    let mut flags = if lanes == LANES_MAX { X32 } else { 0 };
    let (mut head, mut packed, mut literals) = (Vec::new(), None, None);
    if transforms.packs
        && let Some(shorter) = pack(bytes, &mut head)
    {
        flags |= PACK;
        packed = Some(shorter);
    }
    let bytes_in = packed.as_deref().unwrap_or(bytes);
    if transforms.has_runs
        && let Some(fewer) = take_runs(bytes_in, lanes, &mut head)
    {
        flags |= RUNS;
        literals = Some(fewer);
    }
    let body = literals.as_deref().unwrap_or(bytes_in);
    let mut encoded = match transforms.is_order_1 && !body.is_empty() {
        true => order_1(body, lanes),
        false => order_0(body, lanes),
    };
    if transforms.is_order_1 && !body.is_empty() {
        flags |= ORDER;
    }
    if encoded.len() >= body.len() {
        flags = flags & !ORDER | CAT;
        encoded.clear();
        encoded.extend_from_slice(body);
    }
    let mut out = vec![flags];
    put_uint7(bytes.len(), &mut out);
    out.append(&mut head);
    out.append(&mut encoded);
    out
}

/// Appends a big-endian number of 7 bits a byte.
pub(super) fn put_uint7(value: usize, out: &mut Vec<u8>) {
    let groups = (usize::BITS - value.leading_zeros()).div_ceil(7).max(1);
    for group in (0..groups).rev() {
        let more = if group > 0 { 0x80 } else { 0 };
        out.push(more | (value >> (7 * group)) as u8 & 0x7f);
    }
}

/// Packs 2 to 16 different bytes; appends what a reader needs to undo it.
fn pack(bytes: &[u8], head: &mut Vec<u8>) -> Option<Vec<u8>> {
    let symbols = symbols(&count(bytes));
    let bits = match symbols.len() {
        2 => 1,
        3..=4 => 2,
        5..=16 => 4,
        _ => return None,
    };
    let mut codes = [0_u8; 256];
    for (code, &symbol) in (0..).zip(&symbols) {
        if let Some(slot) = codes.get_mut(usize::from(symbol)) {
            *slot = code;
        }
    }
    let code = |byte: u8| codes.get(usize::from(byte)).copied().unwrap_or_default();
    let join = |group: &[u8]| group.iter().rev().fold(0, |packed, &byte| packed << bits | code(byte));
    let packed: Vec<u8> = bytes.chunks(8 / bits).map(join).collect();
    head.push(symbols.len() as u8);
    head.extend(symbols);
    put_uint7(packed.len(), head);
    Some(packed)
}

/// Leaves one byte of each run of those bytes that mostly come in runs; appends the lengths.
fn take_runs(bytes: &[u8], lanes: usize, head: &mut Vec<u8>) -> Option<Vec<u8>> {
    let mut gains = [0_i64; 256];
    let mut last = None;
    for &byte in bytes {
        if let Some(gain) = gains.get_mut(usize::from(byte)) {
            *gain += if last == Some(byte) { 1 } else { -1 };
        }
        last = Some(byte);
    }
    let repeats: Vec<u8> =
        (0..=u8::MAX).zip(gains).filter(|(_, gain)| *gain > 0).map(|(byte, _)| byte).collect();
    if repeats.is_empty() {
        return None;
    }
    let mut lengths = vec![repeats.len() as u8];
    lengths.extend_from_slice(&repeats);
    let mut literals = Vec::with_capacity(bytes.len() / 2);
    for run in bytes.chunk_by(|a, b| a == b) {
        let Some(&byte) = run.first() else { continue };
        if gains.get(usize::from(byte)).is_some_and(|gain| *gain > 0) {
            literals.push(byte);
            put_uint7(run.len() - 1, &mut lengths);
        } else {
            literals.extend_from_slice(run);
        }
    }
    let packed = order_0(&lengths, lanes);
    let is_raw = packed.len() >= lengths.len();
    put_uint7(lengths.len() * 2 + usize::from(is_raw), head);
    put_uint7(literals.len(), head);
    if is_raw {
        head.append(&mut lengths);
    } else {
        put_uint7(packed.len(), head);
        head.extend(packed);
    }
    Some(literals)
}

fn order_0(bytes: &[u8], lanes: usize) -> Vec<u8> {
    let mut out = Vec::new();
    if bytes.is_empty() {
        return out;
    }
    let frequencies = normalise(&count(bytes), 1 << ORDER_0_BITS);
    let symbols = symbols(&frequencies);
    put_symbols(&symbols, &mut out, |_, _| {});
    for symbol in symbols {
        put_uint7(frequencies.get(usize::from(symbol)).copied().unwrap_or_default() as usize, &mut out);
    }
    let steps = steps(&frequencies, ORDER_0_BITS, renormal(ORDER_0_BITS));
    let mut states = States::new(bytes.len());
    for group in bytes.chunks(lanes).rev() {
        for (lane, &byte) in group.iter().enumerate().rev() {
            states.put(lane, &steps, byte);
        }
    }
    states.finish(lanes, &mut out);
    out
}

/// Returns the limit of a state for a frequency of 1: two bytes leave it at a time.
const fn renormal(bits: u32) -> u32 {
    LOWER_BOUND >> bits << 16
}

fn order_1(bytes: &[u8], lanes: usize) -> Vec<u8> {
    let counts = count_pairs(bytes, lanes);
    let mut occurring = count(bytes);
    // Each lane begins after a 0.
    occurring[0] = 1;
    let alphabet = symbols(&occurring);
    let mut tables = Vec::new();
    put_symbols(&alphabet, &mut tables, |_, _| {});
    let mut all_steps: Vec<Option<Box<Steps>>> = vec![None; 256];
    for &context in &alphabet {
        let counts = counts.get(usize::from(context));
        let frequencies = counts.map_or([0; 256], |counts| normalise(counts, 1 << ORDER_1_BITS));
        put_frequencies(&frequencies, &alphabet, &mut tables);
        if let Some(slot) = all_steps.get_mut(usize::from(context)) {
            *slot = Some(Box::new(steps(&frequencies, ORDER_1_BITS, renormal(ORDER_1_BITS))));
        }
    }
    let packed = order_0(&tables, 4);
    let is_packed = packed.len() + 6 < tables.len();
    let mut out = vec![(ORDER_1_BITS as u8) << 4 | u8::from(is_packed)];
    if is_packed {
        put_uint7(tables.len(), &mut out);
        put_uint7(packed.len(), &mut out);
        out.extend(packed);
    } else {
        out.append(&mut tables);
    }
    let mut states = States::new(bytes.len());
    enter_pairs(bytes, lanes, &all_steps, |lane, steps, byte| states.put(lane, steps, byte));
    states.finish(lanes, &mut out);
    out
}

/// Appends the frequencies of an alphabet, in which zeros appear as the length of their run.
fn put_frequencies(frequencies: &Counts, alphabet: &[u8], out: &mut Vec<u8>) {
    let frequency = |symbol: &u8| frequencies.get(usize::from(*symbol)).copied().unwrap_or_default();
    for run in alphabet.chunk_by(|a, b| frequency(a) == 0 && frequency(b) == 0) {
        let first = run.first().map_or(0, frequency);
        put_uint7(first as usize, out);
        if first == 0 {
            out.push((run.len() - 1) as u8);
        }
    }
}

/// The states, and the words that left them, last ones first.
struct States {
    states: [u32; LANES_MAX],
    words: Vec<u16>,
}

impl States {
    fn new(length: usize) -> Self {
        Self { states: [LOWER_BOUND; LANES_MAX], words: Vec::with_capacity(length / 4 + 16) }
    }

    #[inline]
    #[expect(clippy::indexing_slicing, reason = "32 lanes, and a step for each byte")]
    fn put(&mut self, lane: usize, steps: &Steps, byte: u8) {
        let (step, mut state) = (&steps[usize::from(byte)], self.states[lane % LANES_MAX]);
        if state >= step.limit {
            self.words.push(state as u16);
            state >>= 16;
        }
        self.states[lane % LANES_MAX] = step.enter(state);
    }

    fn finish(self, lanes: usize, out: &mut Vec<u8>) {
        out.extend(self.states.into_iter().take(lanes).flat_map(u32::to_le_bytes));
        out.extend(self.words.into_iter().rev().flat_map(u16::to_le_bytes));
    }
}

//! The parts that the encoders of both rANS codecs share: frequencies that add up to a power of two, lists of symbols,
//! and the step by which a symbol enters a state (CRAM codecs § 2, § 3).

/// Counts of the 256 bytes.
pub(super) type Counts = [u32; 256];

/// Counts the bytes.
pub(super) fn count(bytes: &[u8]) -> Counts {
    // Four counts, so that equal neighbours do not wait for each other.
    let mut counts = [[0_u32; 256]; 4];
    let (chunks, remainder) = bytes.as_chunks::<4>();
    let add = |counts: &mut Counts, byte: u8| {
        if let Some(count) = counts.get_mut(usize::from(byte)) {
            *count += 1;
        }
    };
    for chunk in chunks {
        counts.iter_mut().zip(chunk).for_each(|(counts, &byte)| add(counts, byte));
    }
    let [mut sum, others @ ..] = counts;
    remainder.iter().for_each(|&byte| add(&mut sum, byte));
    for counts in others {
        sum.iter_mut().zip(counts).for_each(|(sum, count)| *sum += count);
    }
    sum
}

/// Counts the bytes after each other one. Each lane begins after a 0, and the last one has the bytes that are left over.
pub(super) fn count_pairs(bytes: &[u8], lanes: usize) -> Vec<Counts> {
    let mut counts = vec![[0_u32; 256]; 256];
    let part = bytes.len() / lanes;
    for lane in 0..lanes {
        let end = if lane + 1 == lanes { bytes.len() } else { (lane + 1) * part };
        let mut context = 0_u8;
        for &byte in bytes.get(lane * part..end).unwrap_or_default() {
            let counts = counts.get_mut(usize::from(context));
            if let Some(count) = counts.and_then(|counts| counts.get_mut(usize::from(byte))) {
                *count += 1;
            }
            context = byte;
        }
    }
    counts
}

/// Has each byte enter its lane, from the last one to the first, by the steps after the byte before it. The lanes are
/// those of [`count_pairs`].
#[inline]
pub(super) fn enter_pairs(
    bytes: &[u8],
    lanes: usize,
    all_steps: &[Option<Box<Steps>>],
    mut enter: impl FnMut(usize, &Steps, u8),
) {
    let part = bytes.len() / lanes;
    let mut put = |lane: usize, position: usize, begins: bool| {
        let context = if begins { 0 } else { bytes.get(position.wrapping_sub(1)).copied().unwrap_or(0) };
        let steps = all_steps.get(usize::from(context)).and_then(Option::as_deref);
        if let (Some(steps), Some(&byte)) = (steps, bytes.get(position)) {
            enter(lane, steps, byte);
        }
    };
    for position in (part * lanes..bytes.len()).rev() {
        put(lanes - 1, position, position == 0);
    }
    for index in (0..part).rev() {
        for lane in (0..lanes).rev() {
            put(lane, lane * part + index, index == 0);
        }
    }
}

/// Scales counts so that they add up to `total`, and each symbol that occurs keeps at least 1.
///
/// `total` is at least the number of symbols. Without any symbol all frequencies are 0.
pub(super) fn normalise(counts: &Counts, total: u32) -> Counts {
    let sum: u64 = counts.iter().map(|&count| u64::from(count)).sum();
    let mut frequencies = [0; 256];
    if sum == 0 {
        return frequencies;
    }
    let mut rest = i64::from(total);
    for (frequency, &count) in frequencies.iter_mut().zip(counts).filter(|(_, count)| **count > 0) {
        let scaled = (u64::from(count) * u64::from(total) + sum / 2) / sum;
        *frequency = u32::try_from(scaled).unwrap_or(total).max(1);
        rest -= i64::from(*frequency);
    }
    // The most frequent symbols bear the difference, for which it weighs least.
    while rest != 0 {
        let Some(largest) = frequencies.iter_mut().max_by_key(|frequency| **frequency) else { break };
        let change = if rest > 0 { rest } else { rest.max(-i64::from(*largest / 2).max(1)) };
        *largest = u32::try_from(i64::from(*largest) + change).unwrap_or(1);
        rest -= change;
    }
    frequencies
}

/// Appends ascending symbols, in which neighbours appear as the length of their run; `each` appends what follows one.
pub(super) fn put_symbols(symbols: &[u8], out: &mut Vec<u8>, mut each: impl FnMut(u8, &mut Vec<u8>)) {
    let (mut run, mut last) = (0_u8, None);
    for (index, &symbol) in symbols.iter().enumerate() {
        if run > 0 {
            run -= 1;
        } else {
            out.push(symbol);
            if last.is_some_and(|last: u8| last.checked_add(1) == Some(symbol)) {
                let after = symbols.get(index + 1..).unwrap_or_default();
                let follow = after.iter().zip(symbol.saturating_add(1)..=u8::MAX);
                run = follow.take_while(|(found, expected)| **found == *expected).count() as u8;
                out.push(run);
            }
        }
        last = Some(symbol);
        each(symbol, out);
    }
    out.push(0);
}

/// Returns the symbols that occur.
pub(super) fn symbols(counts: &Counts) -> Vec<u8> {
    (0..=u8::MAX).zip(counts).filter(|(_, count)| **count > 0).map(|(symbol, _)| symbol).collect()
}

/// The step by which a symbol enters a state: a division by its frequency, done as a multiplication.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Step {
    /// The state from which on it must be made smaller first.
    pub(super) limit: u32,
    reciprocal: u32,
    bias: u32,
    complement: u16,
    shift: u16,
}

impl Step {
    /// Creates the step of a symbol of which the frequencies before it add up to `start`, of 2^`bits`; `renormal` is
    /// the limit for a frequency of 1.
    fn new(start: u32, frequency: u32, bits: u32, renormal: u32) -> Self {
        let total = 1_u32 << bits;
        let limit = renormal.saturating_mul(frequency);
        // Frequencies have at most 12 bits, so that what is left of the total fits.
        let complement = (total - frequency) as u16;
        if frequency < 2 {
            // x / 1 = x, where the product yields x - 1: the bias adds what is missing.
            return Self { limit, reciprocal: u32::MAX, shift: 0, bias: start + total - 1, complement };
        }
        // Exact for all states below 2^31.
        let shift = 32 - (frequency - 1).leading_zeros();
        let reciprocal = (1_u64 << (shift + 31)).div_ceil(u64::from(frequency));
        let reciprocal = u32::try_from(reciprocal).unwrap_or(u32::MAX);
        Self { limit, reciprocal, shift: shift as u16 - 1, bias: start, complement }
    }

    /// Puts the symbol into a state that is below the limit.
    #[inline]
    pub(super) fn enter(&self, state: u32) -> u32 {
        let quotient = ((u64::from(state) * u64::from(self.reciprocal)) >> 32) as u32 >> self.shift;
        state.wrapping_add(self.bias).wrapping_add(quotient.wrapping_mul(u32::from(self.complement)))
    }
}

/// The steps of all symbols of one context.
pub(super) type Steps = [Step; 256];

/// Returns the steps for frequencies that add up to at most 2^`bits`.
pub(super) fn steps(frequencies: &Counts, bits: u32, renormal: u32) -> Steps {
    let mut steps = [Step::default(); 256];
    let mut start = 0;
    for (step, &frequency) in steps.iter_mut().zip(frequencies).filter(|(_, frequency)| **frequency > 0) {
        *step = Step::new(start, frequency, bits, renormal);
        start += frequency;
    }
    steps
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn frequencies_add_up() {
        for counts in [
            vec![1],
            vec![1; 256],
            vec![1_000_000, 1, 1],
            (0..256).map(|count| count * count).collect(),
            [vec![1; 255], vec![u32::MAX]].concat(),
            vec![0, 0, 7, 7, 7],
        ] {
            let mut all = [0; 256];
            all[..counts.len()].copy_from_slice(&counts);
            for total in [1024, 4095, 4096] {
                let frequencies = normalise(&all, total);
                assert_eq!(frequencies.iter().sum::<u32>(), total, "{counts:?}");
                let kept =
                    frequencies.iter().zip(&all).all(|(frequency, count)| (*frequency > 0) == (*count > 0));
                assert!(kept, "{counts:?}");
            }
        }
        assert_eq!(normalise(&[0; 256], 4096), [0; 256]);
    }

    #[test]
    fn a_step_divides_exactly() {
        for bits in [10, 12] {
            for frequency in (1..1 << bits).chain([1 << bits]) {
                let start = (1 << bits) - frequency;
                let step = Step::new(start, frequency, bits, 1 << 19);
                for state in [1 << 15, (1 << 15) + 1, 1 << 23, 1_234_567_891, (1 << 31) - 1] {
                    let expected =
                        u64::from(state / frequency) * (1 << bits) + u64::from(state % frequency + start);
                    // A state above the limit leaves the 32 bits.
                    if let Ok(expected) = u32::try_from(expected) {
                        assert_eq!(step.enter(state), expected, "{state} / {frequency}");
                    }
                }
            }
        }
    }
}

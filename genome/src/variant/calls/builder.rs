//! Packs the genotypes of a variant.

use super::{Calls, CallsForm, GenotypeDictionary, put};

/// Codes are listed while at most one sample in this many has another than 0: beyond, planes take fewer bytes.
const LISTED_ONE_IN: usize = 32;
/// So many codes are listed however few the samples are.
const LISTED_MIN: usize = 2;

/// Returns whether the codes are listed, if so many `others` of the `samples` have another code than 0.
pub(super) fn is_listed(others: usize, samples: usize) -> bool {
    others <= (samples / LISTED_ONE_IN).max(LISTED_MIN)
}

/// Packs the genotypes of one variant after the other.
#[derive(Clone, Debug, Default)]
pub struct CallsBuilder {
    /// The numbers of the genotypes of all variants so far.
    pub dictionary: GenotypeDictionary,
    /// The genotype of the samples that are not set; by default the empty one.
    usual: Option<u32>,
    /// The other samples, ascending, with their genotypes.
    others: Vec<(u32, u32)>,
    /// The first sample that can still be set.
    next: usize,
    /// The variant's genotypes with their counts.
    pub(super) found: Vec<(u32, u32)>,
    /// For each number of the dictionary: its count, and later its code.
    by_number: Vec<u32>,
    palette: Vec<u8>,
}

impl CallsBuilder {
    /// Sets the genotype, by its number, of the samples that will not be set. It comes before all that are.
    #[inline]
    pub const fn begin(&mut self, usual: u32) {
        self.usual = Some(usual);
    }

    /// Sets the genotype of a sample. Samples come in their order; one that is set already stays as it is.
    #[inline]
    pub fn set(&mut self, sample: usize, text: &[u8]) {
        let number = self.dictionary.number(text);
        self.set_number(sample, number);
    }

    /// As [`CallsBuilder::set`], with the number of the genotype.
    #[inline]
    pub fn set_number(&mut self, sample: usize, number: u32) {
        if sample >= self.next {
            self.next = sample + 1;
            if Some(number) != self.usual {
                self.others.push((sample as u32, number));
            }
        }
    }

    /// Sets all samples from their columns of a VCF, with tabs between them; GT is the first field of each.
    pub fn set_all(&mut self, mut columns: &[u8]) {
        let usual: &[u8] = match columns.get(1) {
            Some(b'|') => b"0|0\t",
            Some(b'/') => b"0/0\t",
            _ => b"0\t",
        };
        self.usual = Some(self.dictionary.number(usual.trim_ascii_end()));
        let run: [u8; 16] = std::array::from_fn(|index| usual.get(index % usual.len()).copied().unwrap_or(0));
        let (run, shift, mut sample) = (u128::from_le_bytes(run), usual.len().trailing_zeros(), 0);
        loop {
            let before = columns.len();
            while let Some((bytes, rest)) = columns.split_first_chunk::<16>() {
                let differences = u128::from_le_bytes(*bytes) ^ run;
                if differences != 0 {
                    let same = (differences.trailing_zeros() / 8) >> shift << shift;
                    columns = columns.get(same as usize..).unwrap_or_default();
                    break;
                }
                columns = rest;
            }
            sample += (before - columns.len()) >> shift;
            let (text, rest) = match columns {
                [b'0'..=b'9', b'|' | b'/', b'0'..=b'9', b'\t', rest @ ..] => (columns.get(..3), Some(rest)),
                _ => {
                    let (call, rest) =
                        columns.split_at(genomdb_kernels::find(columns, b'\t').unwrap_or(columns.len()));
                    (call.split(|byte| *byte == b':').next(), rest.get(1..))
                }
            };
            self.set(sample, text.unwrap_or_default());
            let Some(rest) = rest else { return };
            (columns, sample) = (rest, sample + 1);
        }
    }

    /// Appends the packed genotypes of so many samples, and is ready for the next variant.
    pub fn finish(&mut self, samples: usize, out: &mut Vec<u8>) {
        let usual = self.usual.take().unwrap_or_else(|| {
            let empty = self.dictionary.number(b"");
            self.others.retain(|(_, number)| *number != empty);
            empty
        });
        self.others.truncate(self.others.partition_point(|(sample, _)| (*sample as usize) < samples));
        self.count(samples, usual);
        let common = self.found.first().map_or(usual, |(number, _)| *number);
        if common != usual {
            let mut old = std::mem::take(&mut self.others).into_iter().peekable();
            let all = (0..samples as u32)
                .map(|sample| old.next_if(|old| old.0 == sample).unwrap_or((sample, usual)));
            self.others = all.filter(|(_, number)| *number != common).collect();
        }
        let is_listed = is_listed(self.others.len(), samples);
        if !is_listed {
            self.spread_over_planes();
        }
        for (code, (number, _)) in (0..).zip(&self.found) {
            self.by_number.get_mut(*number as usize).into_iter().for_each(|known| *known = code);
        }
        self.put_counts(samples, if is_listed { CallsForm::List } else { CallsForm::Planes }, out);
        let code = |number: u32| self.by_number.get(number as usize).map_or(0, |code| *code as usize);
        if is_listed {
            self.others.iter().for_each(|&(sample, number)| {
                [sample as usize, code(number)].into_iter().for_each(|number| put(out, number))
            });
        }
        for shift in (0..self.found.len().trailing_zeros()).filter(|_| !is_listed) {
            let start = out.len();
            out.resize(start + samples.div_ceil(64) * 8, 0);
            for &(sample, number) in &self.others {
                let bit = ((code(number) >> shift & 1) as u8) << (sample % 8);
                out.get_mut(start + sample as usize / 8).into_iter().for_each(|byte| *byte |= bit);
            }
        }
        self.found.iter().for_each(|(number, _)| {
            self.by_number.get_mut(*number as usize).into_iter().for_each(|known| *known = 0)
        });
        self.others.clear();
        self.next = 0;
    }

    /// Appends all that comes before the codes.
    pub(super) fn put_counts(&mut self, samples: usize, form: CallsForm, out: &mut Vec<u8>) {
        self.palette.clear();
        for &(number, count) in &self.found {
            let text = if count > 0 { self.dictionary.text(number) } else { &[] };
            put(&mut self.palette, text.len());
            self.palette.extend_from_slice(text);
        }
        Calls::put_head(samples, form, (&self.palette, self.found.len()), out);
        self.found.iter().for_each(|(_, count)| put(out, *count as usize));
    }

    /// Appends the same calls in the form that [`CallsBuilder::finish`] gives them: their palette has no unused genotype,
    /// and none twice.
    #[doc(hidden)]
    pub fn repack(&mut self, calls: Calls<'_>, out: &mut Vec<u8>) {
        let numbers = Vec::from_iter(calls.genotypes().map(|(text, _)| self.dictionary.number(text)));
        let mut others = Vec::new();
        calls.each(|sample, code| others.extend(numbers.get(code).map(|number| (sample, *number))));
        others.sort_unstable();
        numbers.first().into_iter().for_each(|usual| self.begin(*usual));
        others.into_iter().for_each(|(sample, number)| self.set_number(sample, number));
        self.finish(calls.samples(), out);
    }

    /// Lists the variant's genotypes with their counts.
    fn count(&mut self, samples: usize, usual: u32) {
        self.found.clear();
        self.by_number.resize(self.dictionary.genotypes().len(), 0);
        for &(_, number) in &self.others {
            if let Some(count) = self.by_number.get_mut(number as usize) {
                self.found.extend((*count == 0).then_some((number, 0)));
                *count += 1;
            }
        }
        for (number, count) in &mut self.found {
            *count = self.by_number.get_mut(*number as usize).map_or(0, std::mem::take);
        }
        let rest = (samples - self.others.len()) as u32;
        self.found.extend((rest > 0 || samples == 0).then_some((usual, rest)));
        self.sort_found();
    }

    /// Puts the most frequent genotype first, and the others in the order of their strings.
    pub(super) fn sort_found(&mut self) {
        if self.found.len() > 1 {
            self.found.sort_unstable_by_key(|(number, _)| self.dictionary.text(*number));
            let most = self.found.iter().enumerate().rev().max_by_key(|(_, (_, count))| *count);
            let most = most.map_or(0, |(index, _)| index);
            self.found.get_mut(..=most).into_iter().for_each(|first| first.rotate_right(1));
        }
    }

    /// Chooses codes whose two lowest bits follow the first two alleles, so that linked variants have similar planes.
    pub(super) fn spread_over_planes(&mut self) {
        let mut taken = [0_usize; 4];
        let codes = self.found.iter().map(|(number, _)| {
            let mut alleles = self.dictionary.text(*number).split(|byte| matches!(byte, b'|' | b'/'));
            let mut is_other =
                || usize::from(alleles.next().is_some_and(|allele| !matches!(allele, b"0" | b"." | b"")));
            let bits = is_other() | is_other() << 1;
            bits | taken.get_mut(bits).map_or(0, |rank| std::mem::replace(rank, *rank + 1)) << 2
        });
        let codes: Vec<usize> = codes.collect();
        let common = codes.first().copied().unwrap_or(0);
        let length = codes.iter().map(|code| (code ^ common) + 1).max().unwrap_or(1).next_power_of_two();
        let mut spread = vec![(u32::MAX, 0); length];
        for (code, found) in codes.iter().zip(&self.found) {
            spread.get_mut(code ^ common).into_iter().for_each(|slot| *slot = *found);
        }
        self.found = spread;
    }
}

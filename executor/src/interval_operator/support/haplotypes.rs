//! Compares the bases of a read with each allele and its flanks, wherever the aligner has put gaps or clipped the read.
//!
//! No reference is needed: the flanks are the consensus of the reads at the variant.

use std::ops::Range;

use genomdb_planner::functions::Step;

use super::alleles::{BASES_PER_ERROR, Read, Seen, TRUSTED, Variant, is_sequence};

/// The bases on each side of an allele that are compared.
const FLANK: usize = 24;
/// The bases of a flank, next to the allele, in which a read may have no error.
const NEAR: usize = 4;
/// A base shows the flank if so many aligned bases follow it outwards. Fewer may be misaligned bases of an allele.
const SUPPORT: i64 = 8;
/// A comparison of fewer bases is ignored.
const COMPARED_MIN: usize = 12;
/// The bases of each flank that must be compared across an intron, unless both of its sides have [`COMPARED_MIN`] bases
/// without an error.
const SPLICED_MIN: usize = 8;
/// One in so many compared bases may differ.
const FLANK_BASES_PER_ERROR: usize = 16;
/// Longer alleles are judged by their alignment alone.
const ALLELE_MAX: usize = 200;

const BASES: [u8; 4] = *b"ACGT";
const UNKNOWN: u8 = b'N';

/// The way in which the ALT alleles of a variant differ from REF, from the simplest on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Change {
    /// The alignment of a read shows the allele.
    Plain,
    /// Bases are inserted or deleted.
    Indel,
    /// Several bases are replaced. An aligner may move the gap into a flank.
    Complex,
}

impl Change {
    pub(super) fn new(alleles: &[Vec<u8>]) -> Self {
        let mut alleles = alleles.iter().filter(|allele| is_sequence(allele));
        let Some(reference) = alleles.next().filter(|own| own.len() <= ALLELE_MAX) else {
            return Self::Plain;
        };
        let changes = alleles.filter(|own| own.len() <= ALLELE_MAX).map(|own| {
            let prefix = own.iter().zip(reference).take_while(|(one, other)| one == other).count();
            let suffix =
                own.iter().rev().zip(reference.iter().rev()).take_while(|(one, other)| one == other).count();
            match own.len().min(reference.len()).saturating_sub(prefix + suffix) {
                0 | 1 if own.len() == reference.len() => Self::Plain,
                0 => Self::Indel,
                _ => Self::Complex,
            }
        });
        changes.max().unwrap_or(Self::Plain)
    }
}

/// How often the reads have each base at the positions before and after a variant.
pub(super) struct Flanks([[[u32; 4]; FLANK]; 2]);

/// The bases of a read around a variant.
pub(super) struct Window {
    bases: Vec<u8>,
    /// The index of an allele, and an offset at which it may begin.
    offsets: Vec<(usize, isize)>,
    has_gap: bool,
    /// The bases of the exon that has all of the variant, if any.
    exon: Range<usize>,
    /// The first base after an intron, if there is exactly one; otherwise 0.
    junction: usize,
}

/// Returns the operations of a read that reach into the flanks of a variant.
fn steps_near<'a>(variant: &Variant, read: &'a Read<'_>) -> &'a [Step] {
    let steps = read.from(variant.start - FLANK as i64);
    steps.split_at(steps.partition_point(|step| step.start < variant.end() + FLANK as i64)).0
}

/// Returns a base of a read, unless its quality is low.
fn base(read: &Read<'_>, offset: usize) -> u8 {
    let own = read.seq.get(offset).map(u8::to_ascii_uppercase).filter(|own| BASES.contains(own));
    own.filter(|_| read.qual.get(offset).is_none_or(|quality| *quality >= TRUSTED)).unwrap_or(UNKNOWN)
}

impl Flanks {
    pub(super) const fn new() -> Self {
        Self([[[0; 4]; FLANK]; 2])
    }

    /// Counts the aligned bases that a read has in the flanks.
    pub(super) fn add(&mut self, variant: &Variant, read: &Read<'_>) {
        let whole = read.steps.first().zip(read.steps.last()).map(|(first, last)| (first.start, last.end));
        for step in steps_near(variant, read).iter().filter(|step| step.is_aligned()) {
            let (from, to) =
                whole.filter(|_| variant.change != Change::Complex).unwrap_or((step.start, step.end));
            let sides = [
                (variant.start - FLANK as i64, step.start.max(from + SUPPORT)..step.end),
                (variant.end(), step.start..step.end.min(to - SUPPORT)),
            ];
            for (votes, (first, supported)) in self.0.iter_mut().zip(sides) {
                for (position, votes) in
                    (first..).zip(votes).filter(|(position, _)| supported.contains(position))
                {
                    let own = base(read, step.offset + (position - step.start) as usize);
                    votes.iter_mut().zip(BASES).for_each(|(count, base)| *count += u32::from(base == own));
                }
            }
        }
    }

    /// Returns each allele between the bases on which two thirds of the reads agree.
    pub(super) fn haplotypes(&self, variant: &Variant) -> Vec<Vec<u8>> {
        let usual = |votes: [u32; 4]| {
            let all: u64 = votes.into_iter().map(u64::from).sum();
            BASES
                .into_iter()
                .zip(votes)
                .find(|(_, count)| 3 * u64::from(*count) > 2 * all)
                .map_or(UNKNOWN, |own| own.0)
        };
        let [before, after] = self.0.map(|side| side.map(usual));
        variant.alleles.iter().map(|allele| [&before[..], allele, &after].concat()).collect()
    }
}

impl Window {
    /// Returns `None` if the read has no aligned base near the variant.
    pub(super) fn new(variant: &Variant, read: &Read<'_>) -> Option<Self> {
        let (steps, start, end) = (steps_near(variant, read), variant.start, variant.end());
        let mut exon = 0..read.seq.len();
        for intron in steps.iter().filter(|step| step.letter == b'N') {
            match (intron.end <= start, end <= intron.start) {
                (true, _) => exon.start = intron.offset,
                (_, true) => exon.end = exon.end.min(intron.offset),
                _ => exon.end = 0,
            }
        }
        let mut offsets = Vec::new();
        for step in steps.iter().filter(|step| step.is_aligned()) {
            // Without a gap, the step would have a position at this offset.
            let offset_of = |position: i64| step.offset as isize + (position - step.start) as isize;
            for (index, allele) in variant.alleles.iter().enumerate().filter(|(_, own)| is_sequence(own)) {
                offsets.extend((step.start < end).then(|| (index, offset_of(start))));
                offsets.extend((start < step.end).then(|| (index, offset_of(end) - allele.len() as isize)));
            }
        }
        offsets.sort_unstable();
        offsets.dedup();
        let ends = offsets
            .iter()
            .map(|(index, offset)| offset + variant.alleles.get(*index).map_or(0, Vec::len) as isize);
        let first = (offsets.iter().map(|own| own.1).min()? - FLANK as isize).max(0);
        let last = (ends.max()? + FLANK as isize).min(read.seq.len() as isize);
        offsets.iter_mut().for_each(|(_, offset)| *offset -= first);
        let bases = (first..last).map(|offset| base(read, offset as usize)).collect();
        let has_gap = steps.iter().any(|step| matches!(step.letter, b'I' | b'D'));
        let within = |offset: usize| (offset as isize).min(last).saturating_sub(first).max(0) as usize;
        let mut introns = steps.iter().filter(|step| step.letter == b'N');
        let junction =
            introns.next().filter(|_| introns.next().is_none()).map_or(0, |own| within(own.offset));
        Some(Self { bases, offsets, has_gap, exon: within(exon.start)..within(exon.end), junction })
    }

    pub(super) const fn bytes(&self) -> usize {
        self.bases.capacity() + 16 * self.offsets.capacity()
    }

    /// Returns the allele whose haplotype the read has, or else the one that its alignment shows.
    pub(super) fn seen(&self, haplotypes: &[Vec<u8>], aligned: Seen) -> Seen {
        // A gap next to the variant could otherwise be taken for its own.
        if self.has_gap && matches!(aligned, Seen::Allele(_)) {
            return aligned;
        }
        // An aligner may invent an intron instead of a gap. But a few bases of another exon could be equal by chance.
        let all = 0..self.bases.len();
        let across_introns =
            || (self.exon != all).then(|| self.allele(haplotypes, &all, Some(self.junction))).flatten();
        self.allele(haplotypes, &self.exon, None).or_else(across_introns).map_or(aligned, Seen::Allele)
    }

    /// Returns the allele that some of the bases clearly have. They have a `junction` if they are spliced.
    fn allele(&self, haplotypes: &[Vec<u8>], range: &Range<usize>, junction: Option<usize>) -> Option<usize> {
        let bases = self.bases.get(range.clone())?;
        let fits = Vec::from_iter(self.offsets.iter().filter_map(|(index, offset)| {
            Some((*index, Fit::new(bases, haplotypes.get(*index)?, offset - range.start as isize, junction)?))
        }));
        let (allele, best) = fits.iter().min_by_key(|(_, fit)| (fit.errors, !fit.is_whole))?;
        // Each error makes it likelier that the read has a third allele.
        let is_clear = fits.iter().all(|(other, fit)| other == allele || fit.errors >= 3 * best.errors + 2);
        (best.is_whole && is_clear).then_some(*allele)
    }
}

/// The agreement of a read with a haplotype.
struct Fit {
    errors: usize,
    /// Whether the read has all of the allele and a base on each side, with no more errors than sequencing explains.
    is_whole: bool,
}

impl Fit {
    /// Compares bases with a haplotype whose allele begins at an offset; `None` if few are known in both.
    fn new(bases: &[u8], haplotype: &[u8], offset: isize, junction: Option<usize>) -> Option<Self> {
        let pairs = |indexes: Range<usize>| {
            let own = move |index: usize| bases.get(index.checked_add_signed(offset - FLANK as isize)?);
            indexes
                .filter_map(move |index| own(index).zip(haplotype.get(index)))
                .filter(|(own, wanted)| ![own, wanted].contains(&&&UNKNOWN))
        };
        let errors = |indexes| pairs(indexes).filter(|(own, wanted)| own != wanted).count();
        let (end, compared, all) =
            (haplotype.len() - FLANK, pairs(0..haplotype.len()).count(), errors(0..haplotype.len()));
        let have = |parts: [Range<usize>; 2], count| {
            parts.into_iter().all(|part| pairs(part).take(count).count() == count)
        };
        let flanks = || [0..FLANK, end..end + FLANK];
        let crosses = |junction: usize| {
            let middle = (junction + FLANK).saturating_add_signed(-offset).min(haplotype.len());
            have(flanks(), SPLICED_MIN)
                || all == 0 && have([0..middle, middle..haplotype.len()], COMPARED_MIN)
        };
        let is_whole = offset > 0
            && offset.unsigned_abs() + end - FLANK < bases.len()
            && all <= compared / FLANK_BASES_PER_ERROR
            && errors(FLANK..end) <= (end - FLANK) / BASES_PER_ERROR
            && errors(FLANK - NEAR..FLANK) + errors(end..end + NEAR) == 0
            && have(flanks(), 1)
            && junction.is_none_or(crosses);
        (compared >= COMPARED_MIN).then_some(Self { errors: all, is_whole })
    }
}

#[cfg(test)]
mod tests {
    use genomdb_planner::functions::steps;

    use super::*;

    const BEFORE: &str = "GATCCGTAAGCTTGCAGGTCATCGGACTTAGC";
    const AFTER: &str = "GTCAATGCCTAGGATCGTTACGGCATTCAGGA";

    /// Each read is a start, a CIGAR and bases. The variant begins after `BEFORE`, and REF is followed by `AFTER`.
    fn check(alleles: &str, reads: &[(i64, &str, String)], expected: &[Seen]) {
        let variant = Variant::new(32, alleles.split(',').map(Vec::from).collect());
        let (mut flanks, mut windows) = (Flanks::new(), Vec::new());
        for (start, cigar, seq) in reads {
            let steps = Vec::from_iter(steps(cigar, *start).map(Result::unwrap));
            let read = Read { steps: &steps, seq: seq.as_bytes(), qual: b"" };
            flanks.add(&variant, &read);
            windows.push((
                Window::new(&variant, &read).unwrap(),
                variant.seen_in(&read).map_or(Seen::Unclear, |own| own.0),
            ));
        }
        let haplotypes = flanks.haplotypes(&variant);
        assert_eq!(
            Vec::from_iter(windows.iter().map(|(own, aligned)| own.seen(&haplotypes, *aligned))),
            expected
        );
    }

    #[test]
    fn the_gap_of_a_complex_allele_may_be_anywhere() {
        let read = |allele: &str| format!("{BEFORE}{allele}{AFTER}");
        for cigar in ["31M1D34M", "32M1D33M", "33M1D32M", "35M1D30M"] {
            check("AT,C", &[(0, cigar, read("C"))], &[Seen::Allele(1)]);
        }
        check("AT,C", &[(0, "32M1D33M", read("T")), (0, "66M", read("AT"))], &[Seen::Other, Seen::Allele(0)]);
    }

    #[test]
    fn clipped_bases_show_an_allele_once_other_reads_show_its_flank() {
        let clipped = |bases: &str| (0, "33M8S", format!("{BEFORE}A{bases}"));
        let whole = (0, "71M", format!("{BEFORE}ATTCGCC{AFTER}"));
        check("ATTCGCC,A", &[clipped("GTCAATGC")], &[Seen::Unclear]);
        let right = (39, "9S32M", format!("GACTTAGCA{AFTER}"));
        let expected = [Seen::Allele(1), Seen::Unclear, Seen::Allele(1), Seen::Allele(0)];
        check("ATTCGCC,A", &[clipped("GTCAATGC"), clipped("AGATCGGA"), right, whole], &expected);
    }

    #[test]
    fn an_intron_hides_an_allele_unless_both_flanks_follow_it() {
        let spliced = |bases: &str| (0, "34M900N12M", format!("{BEFORE}AT{bases}"));
        let (invented, real) = (spliced("GGGTCAATGCCT"), spliced("GGGTCTTTACAC"));
        let whole = (0, "71M", format!("{BEFORE}ATTCGCC{AFTER}"));
        let expected = [Seen::Allele(1), Seen::Unclear, Seen::Allele(0)];
        check("ATTCGCC,ATGG", &[invented.clone(), real, whole], &expected);
        check("ATTCGCC,ATGG", &[invented], &[Seen::Unclear]);
    }

    #[test]
    fn an_invented_intron_is_crossed_if_many_bases_agree_on_both_of_its_sides() {
        let spliced = |cigar, bases: &str| (0, cigar, format!("{BEFORE}A{bases}"));
        let whole = (0, "65M", format!("{BEFORE}A{AFTER}"));
        let invented = spliced("33M900N7M6S", "CTGGCATAGAGTC");
        let (short, other) = (spliced("35M900N9M", "CTGGCATAGAG"), spliced("33M900N13M", "CTGGCTTAGAGTC"));
        let expected = [Seen::Allele(1), Seen::Unclear, Seen::Unclear, Seen::Allele(0)];
        check("A,ACTGGCATAGA", &[invented, short, other, whole], &expected);
    }

    #[test]
    fn a_deletion_in_a_flank_is_not_the_allele() {
        let (near, far) = AFTER.split_at(2);
        check(
            "AT,A",
            &[(0, "36M1D29M", format!("{BEFORE}AT{near}{}", far.split_at(1).1))],
            &[Seen::Allele(0)],
        );
    }
}

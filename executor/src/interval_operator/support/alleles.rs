//! The allele of a variant that the alignment of one read shows. No reference is needed: the read itself shows where a repeat ends.

use genomdb_planner::functions::Step;

use super::haplotypes::Change;

/// The aligned bases that a read must have on both sides of an indel to show that it lacks it. Nearer to its end, an
/// aligner would have taken mismatches for a gap.
const MARGIN: usize = 5;
/// One in so many bases of an indel's allele may be misread.
pub(super) const BASES_PER_ERROR: usize = 20;
/// The least character of QUAL with which a base after an allele ends its repeat: quality 10.
pub(super) const TRUSTED: u8 = b'+';

/// The allele that a read has at a variant.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Seen {
    /// The allele of an index; REF is 0.
    Allele(usize),
    Other,
    /// The read does not reach far enough to tell.
    Unclear,
}

/// The alleles of a variant, in upper case.
pub(super) struct Variant {
    pub(super) start: i64,
    pub(super) alleles: Vec<Vec<u8>>,
    pub(super) change: Change,
}

/// A read with its bases.
pub(super) struct Read<'a> {
    pub(super) steps: &'a [Step],
    pub(super) seq: &'a [u8],
    pub(super) qual: &'a [u8],
}

/// Whether an allele is a sequence, and not a symbol or a breakend.
pub(super) fn is_sequence(allele: &[u8]) -> bool {
    !allele.is_empty() && allele.iter().all(u8::is_ascii_alphabetic)
}

impl Read<'_> {
    /// Returns the operations from the one that covers a position.
    pub(super) fn from(&self, position: i64) -> &[Step] {
        self.steps.get(self.steps.partition_point(|step| step.end <= position)..).unwrap_or_default()
    }

    /// Returns the offset and the position of the first aligned base that precedes neither of them.
    fn aligned_from(&self, offset: usize, position: i64) -> Option<(usize, i64)> {
        self.from(position).iter().filter(|step| step.is_aligned()).find_map(|step| {
            let skipped = offset.saturating_sub(step.offset).max((position - step.start).max(0) as usize);
            (skipped < step.taken).then(|| (step.offset + skipped, step.start + skipped as i64))
        })
    }

    /// Whether it has aligned bases well before and after two offsets, and no gap that was moved across an intron.
    fn has_margins(&self, first: usize, last: usize) -> bool {
        let near =
            self.steps.iter().filter(|step| first <= step.offset + MARGIN && step.offset <= last + MARGIN);
        let has = |letters: &[u8]| near.clone().any(|step| letters.contains(&step.letter));
        let mut aligned = self.steps.iter().filter(|step| step.is_aligned());
        !(has(b"N") && has(b"ID"))
            && aligned.clone().next().is_some_and(|step| step.offset + MARGIN <= first + 1)
            && aligned.next_back().is_some_and(|step| last + MARGIN <= step.offset + step.taken)
    }
}

impl Variant {
    pub(super) fn new(start: i64, alleles: Vec<Vec<u8>>) -> Self {
        Self { start, change: Change::new(&alleles), alleles }
    }

    /// Whether no indel could move to the left, as one could whose shorter allele is the end of the longer.
    pub(super) fn is_left_aligned(&self) -> bool {
        let mut alleles = self.alleles.iter().filter(|allele| is_sequence(allele));
        let Some(reference) = alleles.next().filter(|_| self.start > 0) else { return true };
        alleles.all(|own| own == reference || !own.ends_with(reference) && !reference.ends_with(own))
    }

    fn reference(&self) -> &[u8] {
        self.alleles.first().map_or(&[], Vec::as_slice)
    }

    pub(super) fn end(&self) -> i64 {
        self.start + self.reference().len() as i64
    }

    /// Returns what a read has, with the offset of its base at the start of the variant unless that is deleted; `None`
    /// if the read has an intron there.
    pub(super) fn seen_in(&self, read: &Read<'_>) -> Option<(Seen, Option<usize>)> {
        let Some(step) = read.from(self.start).first().filter(|step| step.start <= self.start) else {
            return Some((Seen::Unclear, None));
        };
        if !step.is_aligned() {
            let overlapping = self.alleles.iter().position(|allele| allele == b"*");
            return (step.letter != b'N').then_some((overlapping.map_or(Seen::Other, Seen::Allele), None));
        }
        let offset = step.offset + (self.start - step.start) as usize;
        Some((self.allele_at(read, offset).unwrap_or(Seen::Unclear), Some(offset)))
    }

    fn allele_at(&self, read: &Read<'_>, offset: usize) -> Option<Seen> {
        let (reference, bases) = (self.reference(), read.seq.get(offset..)?);
        let sequences = || self.alleles.iter().enumerate().filter(|(_, allele)| is_sequence(allele));
        let indels = sequences().filter(|(_, allele)| allele.len() != reference.len());
        // The bases that the read gains or loses up to the first one after all repeats, or up to the last of the variant.
        let repeats = indels.map(|(_, allele)| Repeat::new(reference, allele).end_in(bases)).max();
        let (last, position) =
            read.aligned_from(offset + repeats.unwrap_or(0), self.end() - i64::from(repeats.is_none()))?;
        let gained = (last - offset) as i64 - (position - self.start);
        let steps = || read.from(self.start).iter().take_while(|step| step.start <= position);
        if steps().any(|step| step.letter == b'N')
            || repeats.is_some() && gained == 0 && !read.has_margins(offset, last)
        {
            return None;
        }
        // Only a reference could tell whether the deleted bases after REF belong to the repeat.
        if steps().any(|step| step.letter == b'D' && step.end > self.end()) && gained != 0 {
            return Some(Seen::Other);
        }
        let inserted =
            || steps().filter(|step| step.letter == b'I').map(|step| step.offset + step.taken - offset);
        let fitting =
            sequences().filter(|(_, allele)| allele.len() as i64 - reference.len() as i64 == gained);
        let mut best = (Seen::Other, usize::MAX);
        for (index, allele) in fitting {
            let own = bases.iter().enumerate().map(|(index, base)| match base {
                b'=' => reference.get(index).copied().unwrap_or_default(),
                _ => base.to_ascii_uppercase(),
            });
            // Up to the last inserted base, the allele goes on with its repeat.
            let length = inserted().last().filter(|_| gained > 0).unwrap_or(0);
            let wanted =
                allele.iter().chain(Repeat::new(reference, allele).bases().take(length).skip(allele.len()));
            let counts = |index: usize| {
                index < allele.len() || read.qual.get(offset + index).is_none_or(|own| *own >= TRUSTED)
            };
            let errors = own
                .zip(wanted)
                .enumerate()
                .filter(|(index, (own, wanted))| own != *wanted && counts(*index))
                .count();
            // A long allele may have been read with errors, unless only they tell it from another one.
            let allowed = if repeats.is_some() { allele.len() / BASES_PER_ERROR } else { 0 };
            best = match errors.cmp(&best.1) {
                std::cmp::Ordering::Less if errors <= allowed => (Seen::Allele(index), errors),
                std::cmp::Ordering::Equal => (Seen::Other, errors),
                _ => best,
            };
        }
        Some(best.0)
    }
}

/// The inserted or deleted sequence of an allele. An aligner may put the gap anywhere among its repetitions.
struct Repeat<'a> {
    before: &'a [u8],
    unit: &'a [u8],
}

impl<'a> Repeat<'a> {
    fn new(reference: &'a [u8], allele: &'a [u8]) -> Self {
        let (short, long) =
            if allele.len() < reference.len() { (allele, reference) } else { (reference, allele) };
        let suffix =
            short.iter().skip(1).rev().zip(long.iter().rev()).take_while(|(one, other)| one == other).count();
        let own = long.get(..long.len() - suffix).and_then(|own| own.split_at_checked(short.len() - suffix));
        let (before, unit) = own.unwrap_or_default();
        Self { before, unit }
    }

    /// Returns the bases from the start of the variant, if the repeat never ended.
    fn bases(&self) -> impl Iterator<Item = &'a u8> + use<'a> {
        self.before.iter().chain(self.unit.iter().cycle())
    }

    /// Returns the offset at which it ends in some `bases`, which begin with the variant.
    fn end_in(&self, bases: &[u8]) -> usize {
        let pairs = bases.iter().zip(self.bases()).skip(self.before.len());
        self.before.len() + pairs.take_while(|(own, wanted)| own.eq_ignore_ascii_case(wanted)).count()
    }
}

#[cfg(test)]
mod tests {
    use genomdb_planner::functions::steps;

    use super::*;

    /// The variant is at the T of `GGCCGTACACAGGCCTT`. Bases in lower case have a low quality.
    fn seen(alleles: &str, cigar: &str, seq: &str) -> Option<Seen> {
        let variant = Variant::new(5, alleles.split(',').map(Vec::from).collect());
        let steps = Vec::from_iter(steps(cigar, 0).map(Result::unwrap));
        let qual =
            Vec::from_iter(seq.bytes().map(|base| if base.is_ascii_lowercase() { b'#' } else { b'I' }));
        variant.seen_in(&Read { steps: &steps, seq: seq.as_bytes(), qual: &qual }).map(|(seen, _)| seen)
    }

    #[test]
    fn an_insertion_counts_anywhere_in_its_repeat_and_a_deletion_within_ref() {
        use Seen::{Allele, Other, Unclear};
        for (cigar, seq, expected) in [
            ("17M", "GGCCGTACACAGGCCTT", Some(Allele(0))),
            ("6M2D9M", "GGCCGTACAGGCCTT", Some(Allele(1))),
            ("11M2D4M", "GGCCGTACACACCTT", Some(Other)),
            ("6M2I11M", "GGCCGTACACACAGGCCTT", Some(Allele(2))),
            ("11M2I6M", "GGCCGTACACACAGGCCTT", Some(Allele(2))),
            ("6M4D7M", "GGCCGTAGGCCTT", Some(Other)),
            ("6M2I11M", "GGCCGTGGACACAGGCCTT", Some(Other)),
            ("11M2I6M", "GGCCGTACACATTGGCCTT", Some(Other)),
            ("11M2I6M", "GGCCGTACACAttGGCCTT", Some(Allele(2))),
            // These end within the repeat, or just after it.
            ("10M", "GGCCGTACAC", Some(Unclear)),
            ("11M4S", "GGCCGTACACACAGG", Some(Unclear)),
            ("13M", "GGCCGTACACAGG", Some(Unclear)),
            ("4M3D10M", "GGCCCACAGGCCTT", Some(Other)),
            ("12M9N2D5M", "GGCCGTACACAGGCCTT", Some(Unclear)),
            ("12M9N5M", "GGCCGTACACAGGCCTT", Some(Allele(0))),
            ("4M9N4M", "GGCCCCTT", None),
        ] {
            assert_eq!(seen("TAC,T,TACAC", cigar, seq), expected, "{cigar} {seq}");
        }
    }

    #[test]
    fn only_a_long_insertion_may_be_misread() {
        assert_eq!(seen("T,TGGCTA", "6M5I11M", "GGCCGTGGCTAACACAGGCCTT"), Some(Seen::Allele(1)));
        assert_eq!(seen("T,TGGCTA", "6M5I11M", "GGCCGTGGCTCACACAGGCCTT"), Some(Seen::Other));
        let read = "GGCCGTGGCTAGGCTCGGCTAGGCTTACACAGGCCTT";
        assert_eq!(seen("T,TGGCTAGGCTAGGCTAGGCTT", "6M20I11M", read), Some(Seen::Allele(1)));
    }

    #[test]
    fn substitutions_need_only_their_own_bases() {
        assert_eq!(seen("T,G,*", "6M", "GGCCGG"), Some(Seen::Allele(1)));
        assert_eq!(seen("T,G,*", "6M2I1M", "GGCCG=CCA"), Some(Seen::Allele(0)));
        assert_eq!(seen("T,G,*", "5M2D1M", "GGCCGC"), Some(Seen::Allele(2)));
        assert_eq!(seen("TA,GG", "7M", "GGCCGGA"), Some(Seen::Other));
        assert_eq!(seen("TA,GG", "6M", "GGCCGG"), Some(Seen::Unclear));
    }
}

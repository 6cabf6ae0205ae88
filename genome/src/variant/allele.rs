//! The identity of an ALT: when two records have the same allele, however each is written.

use super::{AlleleKind, Change, Renumbering, is_placeholder};
use crate::bases::{agree, are_equal, canonical};

/// The fields of INFO that tell symbolic alleles of one name apart.
pub const DESCRIBING_FIELDS: [&str; 7] = ["SVLEN", "CN", "RUS", "RUC", "RB", "CHR2", "POS2"];

/// The flag of INFO that marks a REF as provisional: it may be the ALT, as in a PLINK file.
#[doc(hidden)]
pub const PROVISIONAL: &str = "PR";

/// Whether a symbolic allele replaces the bases up to its end.
pub fn spans_bases(allele: &[u8]) -> bool {
    [b"<DEL", b"<DUP", b"<INV", b"<CNV"].iter().any(|kind| allele.starts_with(*kind))
}

/// Whether an allele joins two positions, so that an END is the other position and no extent.
pub fn is_breakend(allele: &[u8]) -> bool {
    allele.iter().any(|byte| matches!(byte, b'[' | b']'))
        || [b"<BND", b"<TRA", b"<CTX"].iter().any(|kind| allele.starts_with(*kind))
}

/// The interval and the REF of a record.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Site<'a> {
    /// The 0-based start.
    pub start: i64,
    /// The end.
    pub end: i64,
    /// REF.
    pub reference: &'a str,
}

/// One ALT of a record.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Allele<'a> {
    /// The text in ALT.
    pub text: &'a str,
    /// The kind.
    pub kind: AlleleKind,
    /// The end that a record of this allele alone has.
    pub end: i64,
    start: i64,
    change: Change<'a>,
    details: &'a str,
}

impl<'a> Site<'a> {
    /// Takes the start, the end and REF of a record.
    pub const fn new(start: i64, end: i64, reference: &'a str) -> Self {
        Self { start, end, reference }
    }

    /// Reads the ALTs of the record. A symbolic one may be *described*: followed by its values of the
    /// [`DESCRIBING_FIELDS`], each as a tab and `ID=value`. Any other may be followed by a tab and [`PROVISIONAL`].
    pub fn alleles(
        self,
        strings: impl Iterator<Item = &'a str> + Clone,
    ) -> impl Iterator<Item = Allele<'a>> + Clone {
        let own_end = self.start.saturating_add(self.reference.len() as i64);
        let by_length = move |text: &str| {
            let length = text
                .split('\t')
                .find_map(|detail| detail.strip_prefix("SVLEN="))
                .filter(|_| spans_bases(text.as_bytes()));
            Some(self.start.saturating_add(length?.parse().ok()?).saturating_add(1))
        };
        let has_end = self.end > own_end;
        let has_lengths = has_end && strings.clone().filter_map(by_length).max() == Some(self.end);
        let has_symbol = has_end && strings.clone().any(|text| spans_bases(text.as_bytes()));
        strings.map(move |described| {
            let (text, details) = described.split_once('\t').unwrap_or((described, ""));
            let kind = AlleleKind::of(self.reference, text);
            let end = match has_lengths.then(|| by_length(described)).flatten() {
                Some(end) => end,
                None if has_end && is_breakend(text.as_bytes()) || has_symbol && kind.has_bases() => own_end,
                None => self.end,
            };
            let change = Change::of(self.start, self.reference.as_bytes(), text.as_bytes());
            Allele { text, kind, end, start: self.start, change, details }
        })
    }
}

impl Allele<'_> {
    /// Whether the allele changes the sequence at its record: it is neither REF, `*` nor `<NON_REF>`.
    pub const fn is_change(&self) -> bool {
        !matches!(self.kind, AlleleKind::Reference | AlleleKind::Overlapping)
    }

    /// Whether two alleles of one contig are the same. A detail counts only if both have it.
    pub fn is_same(&self, other: &Allele<'_>) -> bool {
        let (own, others) = (self.change, other.change);
        if self.kind != other.kind {
            return false;
        }
        if self.kind.has_bases() {
            return (own.start, own.deleted.len()) == (others.start, others.deleted.len())
                && are_equal(own.inserted, others.inserted)
                && agree(own.deleted, others.deleted);
        }
        let differ = |detail: &str| {
            let id = detail.split('=').next();
            other.details.split('\t').any(|known| known != detail && known.split('=').next() == id)
        };
        self.start == other.start
            && (self.text.eq_ignore_ascii_case(other.text)
                || is_placeholder(self.text) && is_placeholder(other.text))
            && (self.kind != AlleleKind::Symbolic
                || self.end == other.end && !self.details.split('\t').any(differ))
    }

    /// Whether the REF of the allele's record is provisional.
    #[doc(hidden)]
    pub fn is_provisional(&self) -> bool {
        self.details == PROVISIONAL
    }

    /// Whether the two alleles undo each other, as `C>T` and `T>C` do.
    #[doc(hidden)]
    pub fn is_inverse(&self, other: &Allele<'_>) -> bool {
        let (own, others) = (self.change, other.change);
        self.kind.has_bases()
            && other.kind.has_bases()
            && own.start == others.start
            && are_equal(own.deleted, others.inserted)
            && are_equal(own.inserted, others.deleted)
    }

    /// Whether two alleles are one variant with REF and ALT exchanged. `A>AT` and `AT>A` may both be right, so they
    /// are taken for one only if neither REF is certain.
    #[doc(hidden)]
    pub fn is_exchanged(&self, other: &Allele<'_>) -> bool {
        let (own, others) = (self.is_provisional(), other.is_provisional());
        let contradict = self.change.deleted.len() == self.change.inserted.len();
        (own && others || contradict && (own || others)) && self.is_inverse(other)
    }

    /// Whether the allele is A/T or C/G, so that the other strand looks like an exchange of REF and ALT.
    #[doc(hidden)]
    pub fn is_strand_ambiguous(&self) -> bool {
        let (&[old], &[new]) = (self.change.deleted, self.change.inserted) else { return false };
        matches!(&[canonical(old), canonical(new)], b"AT" | b"TA" | b"CG" | b"GC")
    }

    /// Whether the allele deletes or replaces the base at a 0-based position.
    pub fn alters(&self, position: i64) -> bool {
        let Change { start, deleted, inserted } = self.change;
        let base = |bases: &[u8]| {
            bases.get(usize::try_from(position.checked_sub(start)?).ok()?).copied().map(canonical)
        };
        match self.kind {
            AlleleKind::Snv | AlleleKind::Mnv => base(deleted) != base(inserted),
            AlleleKind::Deletion | AlleleKind::Complex => base(deleted).is_some(),
            AlleleKind::Overlapping => position == self.start,
            AlleleKind::Symbolic => {
                self.text.starts_with("<DEL") && self.start < position && position < self.end
            }
            _ => false,
        }
    }

    /// Returns the allele for a record of the same start whose REF is longer, or has a base for an N.
    pub fn for_reference(&self, reference: &str) -> String {
        let rewritten = || {
            let (before, rest) =
                reference.split_at_checked(usize::try_from(self.change.start - self.start).ok()?)?;
            Some(
                [before, str::from_utf8(self.change.inserted).ok()?, rest.get(self.change.deleted.len()..)?]
                    .concat(),
            )
        };
        let has_bases = self.text.bytes().all(|base| base.is_ascii_alphabetic());
        has_bases.then(rewritten).flatten().unwrap_or_else(|| self.text.to_owned())
    }
}

impl Renumbering {
    /// Maps the ALTs of one record to the same ones of another.
    pub fn between(old: &[Allele<'_>], new: &[Allele<'_>]) -> Self {
        let numbers = old.iter().map(|old| Some(1 + new.iter().position(|new| new.is_same(old))?));
        let mut numbers: Vec<_> = [Some(0)].into_iter().chain(numbers).collect();
        let mut exchanged = old.iter().zip(1..).filter_map(|(old, number)| {
            Some((number, 1 + new.iter().position(|new| new.is_exchanged(old))?))
        });
        if let Some((own, other)) = exchanged.next().filter(|_| numbers.iter().flatten().count() == 1) {
            numbers = (0..=old.len()).map(|number| (number == 0).then_some(other)).collect();
            numbers.get_mut(own).into_iter().for_each(|number| *number = Some(0));
        }
        Self::new(numbers, new.len() + 1)
    }
}

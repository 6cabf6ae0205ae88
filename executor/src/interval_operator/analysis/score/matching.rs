//! Finds the effect allele of a weight among the alleles of a record.

use genomdb_genome::{
    bases::{are_equal, is_ambiguous},
    variant::{Allele, AlleleKind, RecordKind, Site, is_placeholder},
};
use genomdb_planner::functions::reverse_complement;

use super::weights::{Outcome, Weight};

/// The alleles of a record whose copies count.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Effect {
    One(i64),
    Several(Vec<i64>),
}

/// The way in which a record has the alleles of a weight, the best first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Way {
    EffectIsAlt,
    EffectIsRef,
    BothAreAlt,
    /// The weight is that of an SNV, which is part of an MNV.
    WithinMnv,
    /// No sample has the weight's ALT, by a record at its position.
    Absent,
    /// The same by a record that has begun before.
    Covered,
}

/// How well a record fits a weight.
#[derive(Clone, Copy, Debug)]
pub(super) struct Fit {
    way: Way,
    has_id: bool,
    is_complemented: bool,
    pub(super) is_ambiguous: bool,
}

impl Fit {
    pub(super) fn is_better_than(self, other: Self) -> bool {
        let rank = |fit: Self| (fit.way >= Way::Absent, !fit.has_id, fit.is_complemented, fit.way);
        rank(self) < rank(other)
    }

    /// Whether the weight may mean either record.
    pub(super) fn rivals(self, other: Self) -> bool {
        self.way.max(other.way) < Way::Absent && self.has_id == other.has_id
    }

    pub(super) const fn outcome(self) -> Outcome {
        match (self.is_ambiguous, self.is_complemented) {
            (true, _) => Outcome::Ambiguous,
            (_, true) => Outcome::OtherStrand,
            _ => Outcome::Used,
        }
    }
}

pub(super) struct Record<'a> {
    pub(super) site: Site<'a>,
    pub(super) alleles: &'a [Allele<'a>],
    pub(super) id: Option<&'a str>,
    /// Whether any sample has a call.
    pub(super) is_called: bool,
    /// Whether a sample lacks all alleles that no record lists.
    pub(super) is_complete: bool,
}

/// The way, the effect, and whether another way fits as well.
type AlleleMatch = (Way, Effect, bool);

/// Whether two sequences are equal as far as both go.
fn begin_alike(first: &str, second: &str) -> bool {
    first.bytes().zip(second.bytes()).all(|(a, b)| are_equal(&[a], &[b]))
}

fn is_sequence(allele: &str) -> bool {
    allele.bytes().all(|base| b"ACGTUacgtu".contains(&base))
}

impl Record<'_> {
    /// Fits a weight with a `start`, or tells why the record has no dosage for it.
    pub(super) fn fit(&self, weight: &Weight<'_>, start: i64) -> Result<(Fit, Effect), Outcome> {
        let has_id =
            self.id.zip(weight.id).is_some_and(|(ids, id)| ids == id || ids.split(';').any(|own| own == id));
        let on_strand = |effect: &str, other: Option<&str>| {
            let listed = self.listed(start, effect, other);
            let with_mnvs = self
                .with_mnvs(start, (effect, other), listed.as_ref())
                .filter(|_| !(has_id && listed.is_some()));
            with_mnvs.or(listed).map_or_else(|| self.absent(start, (effect, other), weight.bases), Ok)
        };
        let (complements, mut found) = (std::cell::OnceCell::new(), on_strand(weight.effect, weight.other));
        if found.as_ref().is_err_and(|outcome| *outcome != Outcome::UnknownReference)
            && let Some(other) = weight.other.filter(|other| other.len() == weight.effect.len())
            && let [Ok(effect), Ok(other)] =
                complements.get_or_init(|| [weight.effect, other].map(reverse_complement))
        {
            found = on_strand(effect, Some(other));
        }
        let ((way, effect, is_ambiguous), is_complemented) = (found?, complements.get().is_some());
        Ok((Fit { way, has_id, is_complemented, is_ambiguous }, effect))
    }

    /// Returns the bases of REF from a position on.
    fn bases(&self, start: i64) -> &str {
        usize::try_from(start - self.site.start)
            .ok()
            .and_then(|offset| self.site.reference.get(offset..))
            .unwrap_or_default()
    }

    /// Returns the number of the ALT that replaces some bases by others.
    fn number(&self, start: i64, reference: &str, alternative: &str) -> Option<i64> {
        let mut numbered = self.alleles.iter().zip(1..).filter(|_| begin_alike(self.bases(start), reference));
        let found = match (start, reference.len()) == (self.site.start, self.site.reference.len()) {
            true => numbered.find(|(own, _)| are_equal(own.text.as_bytes(), alternative.as_bytes())),
            false => {
                let wanted =
                    Site::new(start, self.site.end, reference).alleles([alternative].into_iter()).next()?;
                numbered.find(|(own, _)| own.is_same(&wanted))
            }
        };
        found.map(|(_, number)| number)
    }

    fn listed(&self, start: i64, effect: &str, other: Option<&str>) -> Option<AlleleMatch> {
        let bases = self.bases(start);
        // A record has further bases at the end of each allele for the sake of a longer one.
        let alone = |allele: &str| {
            let padded = || self.number(start, bases.get(..allele.len())?, allele);
            self.number(start, bases, allele).or_else(padded).filter(|_| !bases.is_empty())
        };
        let (as_alt, is_ref) = match other {
            Some(other) => (self.number(start, other, effect), self.number(start, effect, other).is_some()),
            None => (alone(effect), self.is_listing(start) && are_equal(bases.as_bytes(), effect.as_bytes())),
        };
        match as_alt {
            Some(number) => Some((Way::EffectIsAlt, Effect::One(number), is_ref)),
            None if is_ref => Some((Way::EffectIsRef, Effect::One(0), false)),
            None => {
                alone(other?).and(alone(effect)).map(|number| (Way::BothAreAlt, Effect::One(number), false))
            }
        }
    }

    /// Fits the weight of an SNV by the base that each allele has at its position, if an MNV changes that.
    fn with_mnvs(
        &self,
        start: i64,
        (effect, other): (&str, Option<&str>),
        listed: Option<&AlleleMatch>,
    ) -> Option<AlleleMatch> {
        self.alleles.iter().find(|own| own.kind == AlleleKind::Mnv && own.alters(start))?;
        let offset = usize::try_from(start - self.site.start).ok()?;
        let with = |base: &str| {
            let texts =
                [self.site.reference].into_iter().chain(self.alleles.iter().map(|own| own.text)).zip(0..);
            let has_base = |text: &str| {
                text.get(offset..=offset).is_some_and(|own| are_equal(own.as_bytes(), base.as_bytes()))
            };
            Vec::from_iter(
                texts
                    .filter(|(text, _)| {
                        text.len() == self.site.reference.len() && is_sequence(text) && has_base(text)
                    })
                    .map(|(_, number)| number),
            )
        };
        let has_both = [effect].into_iter().chain(other).all(|base| !with(base).is_empty());
        has_both
            .then(|| (listed.map_or(Way::WithinMnv, |(way, ..)| *way), Effect::Several(with(effect)), false))
    }

    /// Whether the record has an ALT at a position.
    fn is_listing(&self, start: i64) -> bool {
        start == self.site.start && self.alleles.iter().any(Allele::is_change)
    }

    /// Fits a weight whose ALT the record does not list, if that means that no sample has it.
    fn absent(
        &self,
        start: i64,
        (effect, other): (&str, Option<&str>),
        reference: Option<&str>,
    ) -> Result<AlleleMatch, Outcome> {
        let mut texts = self.alleles.iter().map(|allele| allele.text);
        let is_variant =
            RecordKind::of(texts.clone(), self.site.end - self.site.start > self.site.reference.len() as i64)
                == RecordKind::Variant;
        let is_complete =
            !is_variant || texts.any(is_placeholder) || self.is_complete && start == self.site.start;
        if !(is_complete && self.is_called) {
            return Err(if self.is_listing(start) { Outcome::OtherAlleles } else { Outcome::NoRecord });
        }
        let bases = reference.unwrap_or_else(|| self.bases(start));
        let is_reference = |allele: &str| match begin_alike(bases, allele) {
            _ if !is_sequence(allele) => Err(Outcome::OtherAlleles),
            is_alike
                if reference.is_none()
                    && (bases.bytes().any(is_ambiguous) || is_alike && bases.len() < allele.len()) =>
            {
                Err(Outcome::UnknownReference)
            }
            is_alike => Ok(is_alike && allele.len() <= bases.len()),
        };
        let way = if start == self.site.start { Way::Absent } else { Way::Covered };
        match (is_reference(effect)?, other.map(is_reference).transpose()?) {
            (is_ambiguous, Some(true)) | (is_ambiguous @ false, None) => {
                Ok((way, Effect::Several(Vec::new()), is_ambiguous))
            }
            (true, _) => {
                let keeps = |allele: &Allele<'_>| {
                    allele.is_change()
                        && !(start..).take(effect.len()).any(|position| allele.alters(position))
                };
                let others = self
                    .alleles
                    .iter()
                    .zip(1..)
                    .filter(|(allele, _)| keeps(allele))
                    .map(|(_, number)| number);
                Ok((way, Effect::Several([0].into_iter().chain(others).collect()), false))
            }
            (false, Some(false)) => Err(Outcome::OtherAlleles),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_effect_allele_is_found_among_padded_ones() {
        let site = Site::new(5, 8, "CAA");
        let alleles: Vec<_> = site.alleles(["C", "CA", "TAA"].into_iter()).collect();
        let record = Record { site, alleles: &alleles, id: None, is_called: true, is_complete: false };
        let effect = |effect, other| record.listed(5, effect, other).map(|(_, effect, _)| effect);
        let one = |number| Some(Effect::One(number));
        assert_eq!(
            [effect("C", Some("CAA")), effect("C", Some("CA")), effect("t", Some("c"))],
            [1, 2, 3].map(one)
        );
        assert_eq!([effect("CA", Some("C")), effect("CAA", None), effect("CA", None)], [0, 0, 2].map(one));
        assert_eq!([effect("G", Some("C")), effect("T", None)], [None, one(3)]);
    }
}

//! The values of one field in a new record, from those of the records that it is made of (ALLELE-1).

use std::ops::Range;

use super::{FieldRule, Number, Renumbering, put_joined};

/// One value of a field in the new record.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum MergedValue {
    /// No record has one.
    Missing,
    /// The value with an index, in the array that the caller has given a number.
    Old(usize, usize),
    /// The number of an allele.
    Allele(usize),
}

/// For each new allele or genotype, the indexes of its old values.
type Slots = Vec<Range<usize>>;

/// The most slots that are remembered: those of the records that are joined at one position.
const LATEST_MAX: usize = 8;

/// Merges one field of one record after the other. Of several values for an allele, the first counts.
///
/// # Examples
///
/// ```
/// use genomdb_genome::variant::{FieldMerger, FieldRule, Renumbering};
///
/// let (second, mut merger) = (Renumbering::split(2, 2), FieldMerger::default());
/// merger.add_string((FieldRule::Piped(None), &second), "9,8|1,2|3,4", &[]);
/// assert_eq!(merger.finish_string().unwrap(), "9,8|3,4");
/// ```
#[derive(Debug, Default)]
pub struct FieldMerger<'a> {
    /// The slots of the latest mappings, rules and counts: the calls of a record share them.
    latest: Vec<(&'a Renumbering, (FieldRule, usize), Option<Slots>)>,
    values: Vec<(usize, Range<usize>)>,
    /// The number of missing values that an empty slot stands for.
    width: usize,
    local_alleles: Vec<usize>,
    /// The local alleles of all calls that become one, by their new numbers.
    joined_alleles: Vec<usize>,
    /// The number of new genotypes, if a record has told the ploidy. A value for REF alone does not.
    genotypes: Option<usize>,
    strings: Vec<String>,
    is_piped: bool,
    has_misfit: bool,
}

/// Returns the slots of `count` values; `None` if that count does not fit the rule.
fn slots(
    (rule, renumbering): (FieldRule, &Renumbering),
    count: usize,
    [key, others]: [&[usize]; 2],
) -> Option<Slots> {
    let alternatives = renumbering.numbers().len().saturating_sub(1);
    let ranges = |origins: Option<Vec<Option<usize>>>, range: &dyn Fn(usize) -> Range<usize>| {
        Some(origins?.into_iter().map(|old| old.map_or(0..0, range)).collect())
    };
    let (single, of_alternatives) =
        (|old| old..old + 1, || renumbering.origins(Number::Alternatives, alternatives));
    match rule {
        FieldRule::ByNumber(number) | FieldRule::Piped(Some(number)) => {
            ranges(renumbering.origins(number, count), &single)
        }
        FieldRule::Local(number) => ranges(renumbering.local(key, others).1.origins(number, count), &single),
        FieldRule::PerRepeat(width) if !key.is_empty() => {
            let before = |old| {
                key.iter().take(old).fold(0, |sum, more| more.saturating_add(sum)).saturating_mul(width)
            };
            let fits = key.len() == alternatives && before(alternatives) == count;
            ranges(of_alternatives().filter(|_| fits), &|old| before(old)..before(old + 1))
        }
        FieldRule::PerAllele(width) | FieldRule::PerRepeat(width) if count == width * alternatives => {
            ranges(of_alternatives(), &|old| old * width..(old + 1) * width)
        }
        FieldRule::PerAllele(width) | FieldRule::PerRepeat(width) => {
            ranges(of_alternatives().filter(|_| count == width), &|_| 0..width)
        }
        FieldRule::Unmappable => None,
        FieldRule::Oriented if renumbering.moves_reference() => None,
        FieldRule::PerHaplotype => {
            let is_biallelic = matches!(renumbering.numbers(), [Some(0), Some(1)] | [Some(1), Some(0)]);
            of_alternatives()
                .filter(|new| is_biallelic && new.len() == 1)
                .map(|_| std::iter::once(0..count).collect())
        }
        _ => Some(std::iter::once(0..count).collect()),
    }
}

impl<'a> FieldMerger<'a> {
    /// Takes the LAA of one of several calls that become one. Those of all calls come before any value.
    #[doc(hidden)]
    pub fn add_local_alleles(&mut self, renumbering: &Renumbering, key: &[usize]) {
        self.joined_alleles.extend(renumbering.local(key, &[]).0);
    }

    /// Adds the values of a record, which have some `indexes` in an `array`. `key` has the values of
    /// [`FieldRule::key_field`], with 0 for a missing one.
    pub fn add(
        &mut self,
        (rule, renumbering): (FieldRule, &'a Renumbering),
        (array, indexes): (usize, Range<usize>),
        key: &[usize],
        is_present: impl Fn(usize) -> bool,
    ) {
        if rule == FieldRule::LocalAlleles {
            self.local_alleles = renumbering.local(key, &self.joined_alleles).0;
            return;
        }
        let (first, count) = (indexes.start, indexes.len());
        let known = self.latest.iter().rposition(|(known, shape, _)| {
            std::ptr::eq(*known, renumbering) && *shape == (rule, count) && rule.key_field().is_none()
        });
        let index = known.unwrap_or_else(|| {
            if self.latest.len() == LATEST_MAX {
                self.latest.clear();
            }
            self.latest.push((
                renumbering,
                (rule, count),
                slots((rule, renumbering), count, [key, &self.joined_alleles]),
            ));
            self.latest.len() - 1
        });
        let slots = self.latest.get(index).and_then(|(.., slots)| slots.as_ref());
        self.width = match rule {
            FieldRule::PerRepeat(_) if !key.is_empty() => 0,
            FieldRule::PerAllele(width) | FieldRule::PerRepeat(width) => width,
            _ => 1,
        };
        let Some(slots) = slots else {
            // A lone `.` stands for any number of missing values.
            if renumbering.is_identity() || count == 1 && !is_present(first) {
                let own = indexes.map(|index| (array, index..index + usize::from(is_present(index))));
                self.values.extend(own.take(if self.values.is_empty() { count } else { 0 }));
            } else {
                self.has_misfit |= count > 0;
            }
            return;
        };
        if count > 1
            && matches!(rule, FieldRule::ByNumber(Number::Genotypes) | FieldRule::Local(Number::Genotypes))
        {
            self.genotypes = self.genotypes.max(Some(slots.len()));
        }
        self.values.resize(self.values.len().max(slots.len()), (0, 0..0));
        for (value, slot) in self.values.iter_mut().zip(slots).filter(|((_, known), _)| known.is_empty()) {
            let own = first + slot.start..first + slot.end;
            if self.width == 0 || own.len() > self.width || own.clone().any(&is_present) {
                *value = (array, own);
            }
        }
    }

    /// Passes on the values of the new record, and is ready for the next.
    pub fn finish(&mut self, mut take: impl FnMut(MergedValue)) {
        self.joined_alleles.clear();
        self.values.truncate(self.genotypes.take().unwrap_or(usize::MAX));
        self.local_alleles.drain(..).map(MergedValue::Allele).for_each(&mut take);
        for (array, indexes) in self.values.drain(..) {
            (0..self.width).filter(|_| indexes.is_empty()).for_each(|_| take(MergedValue::Missing));
            indexes.for_each(|index| take(MergedValue::Old(array, index)));
        }
    }

    /// Appends the new values of a single record, whose `old` ones are strings, as a VCF writes them.
    pub fn put_list(
        &mut self,
        mapping: (FieldRule, &'a Renumbering),
        old: &[&[u8]],
        key: &[usize],
        out: &mut Vec<u8>,
    ) {
        self.add(mapping, (0, 0..old.len()), key, |_| true);
        self.put_finished(old, out);
    }

    /// Appends the values of the new record as a VCF writes them, and is ready for the next. The indexes that were
    /// added are those of the `old` strings.
    #[doc(hidden)]
    pub fn put_finished(&mut self, old: &[&[u8]], out: &mut Vec<u8>) {
        let start = out.len();
        self.finish(|value| {
            match value {
                MergedValue::Old(_, index)
                    if let Some(text) = old.get(index).filter(|text| !text.is_empty()) =>
                {
                    genomdb_kernels::append(text, out);
                }
                MergedValue::Allele(number) => out.extend(number.to_string().bytes()),
                _ => out.push(b'.'),
            }
            out.push(b',');
        });
        if out.len() == start {
            out.push(b'.');
        } else {
            out.pop();
        }
    }

    /// Adds the value of a record, with its commas, under a rule that [rewrites strings](FieldRule::rewrites_strings).
    pub fn add_string(&mut self, (rule, renumbering): (FieldRule, &Renumbering), text: &str, key: &[usize]) {
        let parts = match rule {
            _ if text == "." => return,
            FieldRule::Entries(annotation) => annotation.mapped(text, renumbering),
            FieldRule::LocalGenotype => {
                let mut genotype = Vec::new();
                renumbering.local(key, &self.joined_alleles).1.put_genotype(text.as_bytes(), &mut genotype);
                if let Some(first) = self.strings.pop() {
                    put_joined(first.as_bytes(), &std::mem::take(&mut genotype), &mut genotype);
                }
                vec![String::from_utf8_lossy(&genotype).into_owned()]
            }
            FieldRule::Piped(number) => self.piped(text, number, renumbering),
            _ => vec![text.to_owned()],
        };
        self.strings.resize(self.strings.len().max(parts.len()), String::new());
        self.width = usize::from(!matches!(rule, FieldRule::Entries(_)));
        for (known, part) in self.strings.iter_mut().zip(parts).filter(|(known, _)| known.is_empty()) {
            *known = part;
        }
    }

    fn piped(&mut self, text: &str, number: Option<Number>, renumbering: &Renumbering) -> Vec<String> {
        let declared = number.filter(|_| !text.contains('|')).map(|number| (',', number));
        let mut readings = declared.into_iter().chain([('|', Number::Alleles), ('|', Number::Alternatives)]);
        let parts = readings.find_map(|(separator, number)| {
            let parts: Vec<&str> = text.split(separator).collect();
            let origins = renumbering.origins(number, parts.len())?.into_iter();
            self.is_piped |= separator == '|';
            Some(
                origins
                    .map(|old| old.and_then(|old| parts.get(old).copied()).unwrap_or_default().to_owned())
                    .collect(),
            )
        });
        let parts = parts.or_else(|| renumbering.is_identity().then(|| vec![text.to_owned()]));
        self.has_misfit |= parts.is_none();
        parts.unwrap_or_default()
    }

    /// Returns the string of the new record, and is ready for the next.
    pub fn finish_string(&mut self) -> Option<String> {
        let (separator, missing) = if std::mem::take(&mut self.is_piped) { ("|", "") } else { (",", ".") };
        let parts = self.strings.iter().filter(|part| self.width > 0 || !part.is_empty());
        let parts: Vec<&str> = parts.map(|part| if part.is_empty() { missing } else { part }).collect();
        let joined = parts.join(separator);
        self.strings.clear();
        self.joined_alleles.clear();
        (!joined.is_empty()).then_some(joined)
    }

    /// Whether the values of any record so far could not be assigned to its alleles, and were left out.
    pub const fn has_misfit(&self) -> bool {
        self.has_misfit
    }
}

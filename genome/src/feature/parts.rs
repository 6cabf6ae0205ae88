//! The parts of a record that depend on its interval, and follow when that changes (INTERVAL-1).

use std::fmt::Write as _;

use crate::alignment::{Cigar, CigarKind};

/// A 0-based start and an end.
type Bounds = (i64, i64);

/// The keys of which attributes have one if any of them depends on the interval.
pub const DEPENDENT_ATTRIBUTES: [&str; 6] =
    ["thickEnd", "blockStarts", "peak", "start2", "query_start", "Target"];

/// Returns the first value of an attribute.
pub fn attribute<'a>(attributes: &'a [(String, String)], key: &str) -> Option<&'a str> {
    attributes.iter().find(|(own, _)| own == key).map(|(_, value)| value.as_str())
}

/// Replaces the value of an attribute that exists.
pub fn set_attribute(attributes: &mut [(String, String)], key: &str, value: impl ToString) {
    attributes.iter_mut().filter(|(own, _)| own == key).for_each(|(_, old)| *old = value.to_string());
}

fn number(attributes: &[(String, String)], key: &str) -> Option<i64> {
    attribute(attributes, key)?.trim().parse().ok()
}

/// Returns the blocks of a BED12 record with a `start`, unless those columns have another meaning.
pub fn blocks(attributes: &[(String, String)], start: i64) -> Option<Vec<Bounds>> {
    let list = |key| -> Option<Vec<u32>> {
        attribute(attributes, key)?.split_terminator(',').map(|own| own.trim().parse().ok()).collect()
    };
    let (starts, sizes, count) =
        (list("blockStarts")?, list("blockSizes")?, number(attributes, "blockCount")?);
    let are_blocks = [starts.len(), sizes.len()] == [count as usize; 2] && starts.first() == Some(&0);
    let starts = starts.into_iter().map(|offset| start.saturating_add(offset.into()));
    are_blocks
        .then(|| starts.zip(sizes).map(|(start, size)| (start, start.saturating_add(size.into()))).collect())
}

/// The old and the new interval of a record.
#[derive(Clone, Copy)]
pub struct IntervalChange<'a> {
    old: Bounds,
    new: Bounds,
    moved: Option<Movement<'a>>,
}

#[derive(Clone, Copy)]
enum Movement<'a> {
    Shift(i64),
    Map(&'a dyn Fn(Bounds) -> Option<Bounds>),
}

impl<'a> IntervalChange<'a> {
    /// The record is cut or widened: its parts keep their positions, as far as they are within the new interval.
    pub const fn resized(old: Bounds, new: Bounds) -> Self {
        Self { old, new, moved: None }
    }

    /// The record moves: `part` returns the new interval of a part, unless that is lost.
    pub const fn moved(old: Bounds, new: Bounds, part: &'a dyn Fn(Bounds) -> Option<Bounds>) -> Self {
        Self { old, new, moved: Some(Movement::Map(part)) }
    }

    /// A query gives the record another interval. If that has the same length, the record moves.
    pub fn replaced(old: Bounds, new: Bounds) -> Self {
        let shift =
            new.0.checked_sub(old.0).filter(|shift| *shift != 0 && new.1.checked_sub(old.1) == Some(*shift));
        Self { old, new, moved: shift.map(Movement::Shift) }
    }

    fn part(&self, old: Bounds) -> Option<Bounds> {
        let (start, end) = match self.moved.filter(|_| old.0 < old.1) {
            Some(Movement::Shift(shift)) => old.0.checked_add(shift).zip(old.1.checked_add(shift))?,
            Some(Movement::Map(moved)) => moved(old)?,
            None => old,
        };
        Some((start.max(self.new.0), end.min(self.new.1))).filter(|(start, end)| start < end)
    }

    /// Whether the record stays as it is.
    pub fn is_none(&self) -> bool {
        self.moved.is_none() && self.old == self.new
    }

    /// Changes the thick part and the blocks of a BED, and the summit of a peak. Values that do not fit the old
    /// interval have another meaning, and stay.
    ///
    /// # Errors
    ///
    /// With the name of a part that cannot follow.
    pub fn follow(&self, attributes: &mut [(String, String)]) -> Result<(), &'static str> {
        let (old, new) = (self.old, self.new);
        if self.is_none() {
            return Ok(());
        }
        let is_alignment = |key: &&str| {
            attribute(attributes, key).is_some_and(|value| *key != "Target" || value.contains(' '))
        };
        let is_shift = self.moved.is_some()
            && old.1 - old.0 == new.1 - new.0
            && self.part((old.0, old.0 + 1)).is_some_and(|first| first.0 == new.0);
        if !is_shift && ["query_start", "Target"].iter().any(is_alignment) {
            return Err("alignment to another sequence");
        }
        let thick = number(attributes, "thickStart").zip(number(attributes, "thickEnd"));
        if let Some(thick) = thick.filter(|(start, end)| [old.0, *start, *end, old.1].is_sorted()) {
            let (start, end) = self.part(thick).unwrap_or((new.0, new.0));
            set_attribute(attributes, "thickStart", start);
            set_attribute(attributes, "thickEnd", end);
        }
        let summit = attribute(attributes, "signalValue")
            .and(number(attributes, "peak"))
            .filter(|offset| *offset >= 0);
        if let Some(summit) = summit.map(|offset| old.0.saturating_add(offset)) {
            set_attribute(
                attributes,
                "peak",
                self.part((summit, summit.saturating_add(1))).map_or(-1, |own| own.0 - new.0),
            );
        }
        if let Some(blocks) =
            blocks(attributes, old.0).filter(|own| own.last().is_some_and(|last| last.1 == old.1))
        {
            let blocks = self.new_blocks(blocks)?;
            let comma = if attribute(attributes, "blockSizes").is_some_and(|list| list.ends_with(',')) {
                ","
            } else {
                ""
            };
            let list = |of: &dyn Fn(&Bounds) -> i64| {
                Vec::from_iter(blocks.iter().map(|own| of(own).to_string())).join(",") + comma
            };
            set_attribute(attributes, "blockCount", blocks.len());
            set_attribute(attributes, "blockSizes", list(&|(start, end)| end - start));
            set_attribute(attributes, "blockStarts", list(&|(start, _)| start - new.0));
        }
        Ok(())
    }

    /// BED needs a block at each end. Added bases lengthen it, and an end within an intron gets one without bases.
    fn new_blocks(&self, mut old: Vec<Bounds>) -> Result<Vec<Bounds>, &'static str> {
        let (start, end) = self.new;
        if self.moved.is_none() {
            old.first_mut().into_iter().for_each(|first| first.0 = start.min(first.0));
            old.last_mut().into_iter().for_each(|last| last.1 = end.max(last.1));
        }
        let mut blocks: Vec<_> = old.iter().filter_map(|block| self.part(*block)).collect();
        if self.moved.is_some() && blocks.len() < old.iter().filter(|(start, end)| start < end).count() {
            return Err("block deleted");
        }
        blocks.sort_unstable();
        if blocks.first().is_none_or(|first| first.0 > start) {
            blocks.insert(0, (start, start));
        }
        blocks.extend(blocks.last().is_some_and(|last| last.1 < end).then_some((end, end)));
        Ok(blocks)
    }

    /// Returns the phase of a coding sequence; one that moves keeps it.
    pub fn phase(&self, old: i64, is_reverse: bool) -> i64 {
        let added = if is_reverse {
            self.new.1.saturating_sub(self.old.1)
        } else {
            self.old.0.saturating_sub(self.new.0)
        };
        if self.moved.is_some() { old } else { (old % 3 + added % 3).rem_euclid(3) }
    }

    /// Soft-clips the bases of a read outside the new interval, as `samtools ampliconclip` does. Returns the interval
    /// from the first aligned base that is left to the last, and the CIGAR; `None` if there is no such base.
    /// A row whose interval is not that of its CIGAR, such as a fragment, keeps that CIGAR.
    pub fn clip(&self, cigar: Cigar<'_>) -> Option<(Bounds, String)> {
        if self.old.0.saturating_add_unsigned(cigar.reference_length().max(1)) != self.old.1 {
            return Some((self.new, cigar.to_string()));
        }
        let operations = || {
            cigar.operations().scan(self.old.0, |position, own| {
                let start = *position;
                *position =
                    start.saturating_add(if own.kind.consumes_reference() { own.length.into() } else { 0 });
                Some((own.kind, i64::from(own.length), (start, *position)))
            })
        };
        let aligned = operations()
            .filter(|(kind, ..)| kind.consumes_query())
            .filter_map(|(.., bounds)| self.part(bounds));
        let (first, last) = aligned.reduce(|first, last| (first.0, last.1))?;
        let mut kept = Vec::<(CigarKind, i64)>::new();
        let mut push = |kind, length: i64| match kept.last_mut() {
            Some((own, total)) if *own == kind => *total += length,
            _ => kept.extend((length > 0).then_some((kind, length))),
        };
        for (kind, length, (start, end)) in operations() {
            let (before, after) = ((first - start).clamp(0, length), (end - last).clamp(0, length));
            match (kind.consumes_query(), kind.consumes_reference()) {
                (true, true) => {
                    push(CigarKind::SoftClip, before);
                    push(kind, length - before - after);
                    push(CigarKind::SoftClip, after);
                }
                _ if kind == CigarKind::HardClip || first < start && end < last => push(kind, length),
                (true, false) => push(CigarKind::SoftClip, length),
                (false, _) => {}
            }
        }
        let mut text = String::new();
        kept.iter().try_for_each(|(kind, length)| write!(text, "{length}{}", kind.letter())).ok()?;
        Some(((first, last), text))
    }
}

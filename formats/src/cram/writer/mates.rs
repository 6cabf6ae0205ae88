//! The pairs within a slice whose mates' fields a reader finds by itself (CRAM v3 § 10.4).

use std::collections::{HashMap, hash_map::Entry};

use genomdb_genome::alignment::{Record, Records};

use super::super::{
    mates::{FIRST, MATE_REVERSE, MATE_UNMAPPED, PAIRED},
    records::{REVERSE, UNMAPPED},
};

/// Where a reader finds the fields of a record's mate.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Mate {
    /// The record itself has the fields.
    #[default]
    Detached,
    /// In a later record of the slice, after so many others.
    Downstream(usize),
    /// In an earlier record, which points here.
    Upstream,
}

/// Finds the pairs of which each record says of the other what a reader would.
pub(super) fn find(records: &Records) -> Vec<Mate> {
    const SECONDARY_OR_SUPPLEMENTARY: u16 = 0x900;
    let mut mates = vec![Mate::Detached; records.len()];
    let mut waiting: HashMap<&[u8], usize> = HashMap::new();
    for (index, record) in records.iter().enumerate() {
        if record.flag & PAIRED == 0
            || record.flag & SECONDARY_OR_SUPPLEMENTARY != 0
            || record.name.is_empty()
        {
            continue;
        }
        match waiting.entry(record.name) {
            Entry::Vacant(free) => drop(free.insert(index)),
            Entry::Occupied(mut first) if !agree(&records.get(*first.get()), &record) => {
                first.insert(index);
            }
            Entry::Occupied(first) => {
                let first = first.remove();
                if let Some(mate) = mates.get_mut(first) {
                    *mate = Mate::Downstream(index - first - 1);
                }
                if let Some(mate) = mates.get_mut(index) {
                    *mate = Mate::Upstream;
                }
            }
        }
    }
    mates
}

/// Tells whether a reader gives both records the fields that they have.
fn agree(first: &Record<'_>, second: &Record<'_>) -> bool {
    let is_odd =
        |record: &Record<'_>| record.flag & UNMAPPED == 0 && (record.cigar.is_empty() || record.start < 0);
    if is_odd(first) || is_odd(second) || !names(first, second) || !names(second, first) {
        return false;
    }
    let length = match (first.flag | second.flag) & UNMAPPED == 0 && first.contig == second.contig {
        true => first.end().max(second.end()) - first.start.min(second.start),
        false => 0,
    };
    // Of two that start at one position, the first segment counts as the left one.
    let is_left = |record: &Record<'_>, other: &Record<'_>| match record.start.cmp(&other.start) {
        std::cmp::Ordering::Equal => record.flag & FIRST != 0,
        order => order.is_lt(),
    };
    let agrees = |record: &Record<'_>, other: &Record<'_>| {
        record.template_length == if is_left(record, other) { length } else { -length }
    };
    agrees(first, second) && agrees(second, first)
}

/// Tells whether a record says where its mate is, and how.
fn names(record: &Record<'_>, mate: &Record<'_>) -> bool {
    record.mate_contig == mate.contig
        && record.mate_start == mate.start
        && (record.flag & MATE_UNMAPPED != 0) == (mate.flag & UNMAPPED != 0)
        && (record.flag & MATE_REVERSE != 0) == (mate.flag & REVERSE != 0)
}

#[cfg(test)]
mod tests {
    use genomdb_genome::{ContigId, alignment::Cigar};

    use super::*;

    /// A read of 10 bases: its name, FLAG, start, and the start and TLEN of its mate.
    type Read = (&'static str, u16, i64, i64, i64);

    fn check(reads: &[Read], expected: &[Mate]) {
        let mut records = Records::default();
        for &(name, flag, start, mate_start, template_length) in reads {
            records.push(&Record {
                flag,
                contig: Some(ContigId(0)),
                start,
                mapping_quality: 0,
                mate_contig: Some(ContigId(0)),
                mate_start,
                template_length,
                name: name.as_bytes(),
                cigar: Cigar::from_bytes(&[0xa0, 0, 0, 0]),
                base_count: 0,
                bases: &[],
                quality_scores: &[],
                tags: &[],
            });
        }
        assert_eq!(find(&records), expected, "{reads:?}");
    }

    #[test]
    fn only_pairs_that_agree_are_linked() {
        use Mate::{Detached, Downstream, Upstream};
        let (first, second) = (("a", 99, 5, 20, 25), ("a", 147, 20, 5, -25));
        check(&[first, second], &[Downstream(0), Upstream]);
        check(&[first, ("b", 99, 5, 20, 25), second], &[Downstream(1), Detached, Upstream]);
        check(&[first, ("a", 147, 20, 5, -24)], &[Detached, Detached]);
        check(&[first, ("a", 147, 20, 6, -25)], &[Detached, Detached]);
        check(&[first, ("a", 131, 20, 5, -25)], &[Detached, Detached]);
        // The mate of one that does not agree may follow.
        check(&[("a", 99, 4, 20, 25), first, second], &[Detached, Downstream(0), Upstream]);
        check(&[first, ("a", 2195, 20, 5, -25), second], &[Downstream(1), Detached, Upstream]);
        // Both start at one position: the first segment counts as the left one.
        check(&[("a", 99, 5, 5, 10), ("a", 147, 5, 5, -10)], &[Downstream(0), Upstream]);
        check(&[("a", 99, 5, 5, -10), ("a", 147, 5, 5, 10)], &[Detached, Detached]);
        // A read that is not mapped has no TLEN.
        check(&[("a", 73, 5, 5, 0), ("a", 133, 5, 5, 0)], &[Downstream(0), Upstream]);
    }
}

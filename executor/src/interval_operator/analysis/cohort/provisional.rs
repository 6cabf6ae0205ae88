//! Gives the records whose REF is provisional, as in PLINK files, the REF of the other records at their position.

use std::sync::Arc;

use genomdb_genome::{bases::agree, variant::RecordKind};
use genomdb_planner::alleles::Ambiguous;

use super::parts::{Record, Source};

/// Exchanges REF and ALT where that is needed, among all records that start at a position. A certain REF decides, and
/// otherwise the first file that knows two alleles.
pub(super) fn align(records: &mut [Record], sources: &[Source], ambiguous: &mut Ambiguous) {
    if records.len() < 2 || !records.iter().any(|record| record.head.is_provisional) {
        return;
    }
    records.sort_by_key(|Record { head, part, row, .. }| {
        let order = sources.get(head.source).map(Source::order);
        (head.is_provisional, head.kind != RecordKind::Variant, order, head.source, part.number, *row)
    });
    let (mut found, mut distinct) = (Ambiguous::default(), Vec::<Record>::new());
    for record in records.iter_mut() {
        let others = Vec::from_iter(distinct.iter().filter(|other| other.head.source != record.head.source));
        if record.head.is_provisional
            && !others.is_empty()
            && record.alternatives().len() <= 1
            && let Some(reference) = new_reference(record, &others, &mut found)
        {
            (record.head.kind, record.head.end) =
                (RecordKind::Variant, record.head.start + reference.len() as i64);
            record.exchanged = Some(Arc::new([reference, record.reference().to_owned()]));
        }
        // Two equal records of different files stand for all: one of them is of another file than any later record.
        let mut equal = distinct.iter().filter(|other| has_same_alleles(other, record));
        if equal.next().is_none_or(|first| first.head.source != record.head.source) && equal.next().is_none()
        {
            distinct.push(record.clone());
        }
    }
    if records.iter().any(|record| record.head.is_selected) {
        ambiguous.strands += found.strands.min(1);
        ambiguous.indels += found.indels.min(1);
    }
}

fn has_same_alleles(one: &Record, other: &Record) -> bool {
    (one.head.kind, one.head.is_provisional, one.reference())
        == (other.head.kind, other.head.is_provisional, other.reference())
        && one.alternatives().eq(other.alternatives())
}

/// Returns the REF that a provisional record needs to agree with the `others`, unless it has that one.
fn new_reference(record: &Record, others: &[&Record], found: &mut Ambiguous) -> Option<String> {
    let own = record.alleles().next();
    found.strands += u64::from(own.is_some_and(|own| own.is_strand_ambiguous()));
    let contradicts = |other: &&&Record| !agree(other.reference().as_bytes(), record.reference().as_bytes());
    if let Some(other) = others.iter().find(contradicts) {
        return other_reference(record, other);
    }
    let known = || others.iter().flat_map(|other| other.alleles());
    let own = own.filter(|own| !known().any(|other| other.is_same(own)))?;
    found.indels += u64::from(known().any(|other| other.is_inverse(&own)));
    known().any(|other| other.is_exchanged(&own)).then(|| own.text.to_owned())
}

/// Returns the new REF of a record that contradicts an `other`; `None` if an exchange does not explain that.
fn other_reference(record: &Record, other: &Record) -> Option<String> {
    // Three alleles in two such files suggest that one is of the opposite strand.
    let has_own = other.head.kind != RecordKind::Variant
        || other.alleles().any(|allele| allele.text.eq_ignore_ascii_case(record.reference()));
    match record.alleles().next() {
        Some(own) if has_own || !other.head.is_provisional => (own.kind.has_bases()
            && agree(own.text.as_bytes(), other.reference().as_bytes()))
        .then(|| own.text.to_owned()),
        // A batch in which all samples have one allele knows no other.
        None if has_own => Some(other.reference().to_owned()),
        _ => None,
    }
}

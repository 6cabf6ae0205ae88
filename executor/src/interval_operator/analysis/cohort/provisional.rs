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
    let (mut strands, mut indels) = (false, false);
    for index in 1..records.len() {
        let (earlier, [record, ..]) = records.split_at_mut(index) else { break };
        let others = Vec::from_iter(earlier.iter().filter(|other| other.head.source != record.head.source));
        if !record.head.is_provisional || others.is_empty() || record.alternatives().len() > 1 {
            continue;
        }
        let known = || others.iter().flat_map(|other| other.alleles());
        let own = record.alleles().next();
        let is_new = own.is_some_and(|own| !known().any(|other| other.is_same(&own)));
        strands |= own.is_some_and(|own| own.is_strand_ambiguous());
        let reference = match others
            .iter()
            .find(|other| !agree(other.reference().as_bytes(), record.reference().as_bytes()))
        {
            Some(other) => other_reference(record, other),
            None => own.filter(|_| is_new).and_then(|own| {
                indels |= known().any(|other| other.is_inverse(&own));
                known().any(|other| other.is_exchanged(&own)).then(|| own.text.to_owned())
            }),
        };
        if let Some(reference) = reference {
            (record.head.kind, record.head.end) =
                (RecordKind::Variant, record.head.start + reference.len() as i64);
            record.exchanged = Some(Arc::new([reference, record.reference().to_owned()]));
        }
    }
    if records.iter().any(|record| record.head.is_selected) {
        ambiguous.strands += u64::from(strands);
        ambiguous.indels += u64::from(indels);
    }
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

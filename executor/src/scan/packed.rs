//! Packed genotypes as a scan returns them: as they are stored, among some samples, or after a condition on the calls.

use std::{collections::HashMap, sync::Arc};

use arrow::array::{ArrayRef, BinaryArray, StringArray};
use genomdb_genome::variant::{Calls, CallsBuilder, Roster, SampleSubset, has_bit, set_bit};
use genomdb_layout::block::Field;
use genomdb_planner::{
    CountSamples,
    genotypes::{Effect, PackCalls, PackedArray},
};
use parking_lot::Mutex;

use super::{
    decode::ColumnError,
    samples::{BlockCalls, Counting},
};

/// The rosters of the sources, by the index of the expression and that of the source.
pub(crate) type Rosters = Mutex<HashMap<[usize; 2], Arc<KeptSamples>>>;

/// The samples of a source that are packed.
#[derive(Debug)]
pub(crate) struct KeptSamples {
    /// Their names at their positions in the source.
    roster: Roster,
    /// The same without the positions of the other samples, if codes are packed.
    subset: Option<(SampleSubset, Roster)>,
    /// The roster of the packed genotypes.
    bytes: BinaryArray,
}

/// Returns the stored field that is packed.
pub(super) fn field(pack: &PackCalls) -> Field {
    let is_whole = pack.samples().is_none() && pack.condition().is_none();
    if is_whole && !pack.has_codes() { Field::Alleles } else { Field::Calls }
}

/// Returns the condition that only selects samples by their names, if that is what it does.
fn on_names<'p>(pack: &'p PackCalls, outer: &[ArrayRef]) -> Option<&'p CountSamples> {
    let (condition, effect) = pack.condition()?;
    (effect == Effect::Keep && condition.reads_names() && condition.fields().is_empty() && outer.is_empty())
        .then_some(condition)
}

/// Returns the samples of a source that are kept.
pub(super) fn roster(
    pack: &PackCalls,
    outer: &[ArrayRef],
    names: &[String],
) -> Result<KeptSamples, ColumnError> {
    let passed = on_names(pack, outer)
        .map(|condition| condition.passed(vec![Arc::new(StringArray::from_iter_values(names))], names.len()));
    let passed = passed.transpose()?;
    let kept = names.iter().enumerate().map(|(index, name)| {
        passed.as_ref().is_none_or(|passed| passed.value(index)).then_some(name.as_str())
    });
    let roster = pack.roster(kept);
    let subset = (pack.has_codes() && !roster.is_whole()).then(|| {
        let positions =
            Vec::from_iter((0..names.len()).filter(|position| has_bit(roster.present(), *position)));
        let kept = positions.iter().map(|position| names.get(*position).map(String::as_str));
        Some((SampleSubset::new(&positions)?, kept.collect::<Roster>()))
    });
    let subset = subset.flatten();
    let bytes = BinaryArray::from_iter_values([subset.as_ref().map_or(&roster, |(_, own)| own).bytes()]);
    Ok(KeptSamples { roster, subset, bytes })
}

/// Packs the wanted rows of a block; `outer` are the values of the records that the condition reads.
pub(super) fn packed(
    (pack, counting): (&PackCalls, &Counting<'_>),
    outer: &[ArrayRef],
    block: BlockCalls<'_>,
    KeptSamples { roster, subset, bytes: rosters }: &KeptSamples,
) -> Result<ArrayRef, ColumnError> {
    let BlockCalls { reader, names, rows, .. } = block;
    let effect = pack.condition().filter(|_| on_names(pack, outer).is_none()).map(|(_, effect)| effect);
    if let Some((subset, kept)) = subset.as_ref().filter(|_| effect.is_none())
        && let Some(stored) = reader.calls_of_subset(names.len(), subset)?
    {
        let mut indexes = rows.iter();
        let calls = PackedArray::rows(rows.len(), |_, out| {
            Calls::of(indexes.next().map_or(&[], |index| stored.value(index))).put_among(kept, true, out);
            true
        });
        return Ok(PackedArray::of_one_roster(rosters.clone(), calls).into_array(true)?);
    }
    let stored = match field(pack) {
        Field::Alleles => reader.genotype_counts(names.len())?,
        _ => reader.calls(names.len())?.clone(),
    };
    if effect.is_none() && roster.is_whole() && rows.is_all() {
        return Ok(PackedArray::of_one_roster(rosters.clone(), stored).into_array(pack.has_codes())?);
    }
    let words = names.len().div_ceil(64);
    let mut passing = vec![0; if effect.is_some() { rows.len() * words } else { 0 }];
    if effect.is_some() {
        counting.each_part(outer, block, |samples, passed| {
            for index in passed.set_indices() {
                let sample = samples.get(index % samples.len());
                sample
                    .into_iter()
                    .for_each(|sample| set_bit(&mut passing, index / samples.len() * words * 64 + sample));
            }
        })?;
    }
    let (mut builder, mut edited, mut indexes) = (CallsBuilder::default(), Vec::new(), rows.iter());
    let mut selected = Vec::new();
    let calls = PackedArray::rows(rows.len(), |row, out| {
        let mut bytes = indexes.next().map_or(&[][..], |index| stored.value(index));
        let passing = passing.get(row * words..(row + 1) * words).unwrap_or_default();
        if let Some(effect) =
            effect.filter(|effect| *effect == Effect::Keep || passing.iter().any(|word| *word != 0))
        {
            edited.clear();
            edit(Calls::of(bytes), (effect, passing), &mut builder, &mut edited);
            bytes = &edited;
        }
        match (roster.is_whole(), pack.has_codes()) {
            _ if let Some((subset, kept)) = subset => {
                selected.clear();
                subset.put(Calls::of(bytes), &mut selected);
                Calls::of(&selected).put_among(kept, true, out);
            }
            (true, true) => out.extend_from_slice(bytes),
            (true, false) => Calls::of(bytes).put_counts(out),
            (false, has_codes) => Calls::of(bytes).put_among(roster, has_codes, out),
        }
        true
    });
    Ok(PackedArray::of_one_roster(rosters.clone(), calls).into_array(pack.has_codes())?)
}

/// Appends the calls of a variant after the effect of a condition, which the `passing` samples pass.
fn edit(
    calls: Calls<'_>,
    (effect, passing): (Effect, &[u64]),
    builder: &mut CallsBuilder,
    out: &mut Vec<u8>,
) {
    let of_codes = calls.genotypes().map(|(text, _)| {
        let number = builder.dictionary.number(text);
        [false, true].map(|passes| effect.apply(passes, number, builder))
    });
    let (of_codes, mut codes): (Vec<_>, _) = (of_codes.collect(), vec![0; calls.samples()]);
    calls.each(|sample, code| codes.get_mut(sample).into_iter().for_each(|own| *own = code));
    of_codes
        .first()
        .into_iter()
        .for_each(|[fails, passes]| builder.begin(if effect == Effect::Keep { *passes } else { *fails }));
    for (sample, [fails, passes]) in
        codes.into_iter().enumerate().filter_map(|(sample, code)| Some((sample, of_codes.get(code)?)))
    {
        builder.set_number(sample, if has_bit(passing, sample) { *passes } else { *fails });
    }
    builder.finish(calls.samples(), out);
}

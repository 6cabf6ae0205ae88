//! The columns of joined records (ALLELE-1). Any column that is no part of a VCF has the value of the first record.

use std::{collections::HashMap, sync::Arc};

use arrow::{
    array::{
        Array as _, ArrayRef, AsArray as _, Float64Array, Int64Array, ListBuilder, MapArray, StringArray,
        StringBuilder, StructArray, UInt32Array,
    },
    buffer::OffsetBuffer,
    compute::{cast, interleave, is_not_null, kernels::zip::zip, take},
    datatypes::{DataType, Float64Type},
};
use datafusion::common::{Result, exec_err};
use genomdb_genome::{
    schema::ROW_LINE,
    variant::{Calls, CallsBuilder, GenotypeDictionary, Renumbering, Roster, put_joined},
};
use genomdb_planner::{
    Warning, WarningCode, Warnings,
    alleles::{FieldRules, Fields, Origin, joined_line},
    genotypes::{PackedArray, gt_array},
};

use super::groups::{Group, Row};
use crate::interval_operator::analysis::{renumbered, united};

const DIFFERENT_SAMPLES: &str =
    "`join_multiallelic` found records of one position with different samples; merge them with cohort(…)";

/// The rows of one batch of the result.
pub(super) struct Joined<'a> {
    rows: &'a [Row],
    groups: &'a [Group],
    /// The rows of the members, group by group.
    members: UInt32Array,
    rules: &'a [FieldRules; 2],
    warnings: &'a Warnings,
    /// Whether the genotypes are maps. These then report the faults of the calls, and lines may have the old alleles.
    has_maps: bool,
}

/// Joins genotypes by their numbers in a dictionary, each pair once.
#[derive(Default)]
struct Pairs {
    known: HashMap<(u32, u32), (u32, bool)>,
    has_overflow: bool,
}

impl Pairs {
    /// Joins the genotypes of `more` to those of the same samples in `all`.
    fn join(&mut self, all: &mut Vec<u32>, more: Vec<u32>, dictionary: &mut GenotypeDictionary) {
        if all.is_empty() {
            *all = more;
            return;
        }
        let mut last = None;
        for (own, other) in all.iter_mut().zip(more) {
            let pair = (*own, other);
            let (number, fits) = last.filter(|(known, _)| *known == pair).map_or_else(
                || {
                    *self.known.entry(pair).or_insert_with(|| {
                        let mut text = Vec::new();
                        let fits = put_joined(dictionary.text(pair.0), dictionary.text(pair.1), &mut text);
                        (dictionary.number(&text), fits)
                    })
                },
                |(_, joined)| joined,
            );
            (*own, last) = (number, Some((pair, (number, fits))));
            self.has_overflow |= !fits;
        }
    }

    fn report(&self, warnings: &Warnings) -> Result<()> {
        let message = "`join_multiallelic` left out ALT alleles of genotypes that had more than their ploidy, as 1/1 with 0/1";
        let warning = Warning::new(WarningCode::SkippedInput, message)
            .with_hint("mixed => false keeps SNVs and indels apart");
        if self.has_overflow { warnings.report(warning) } else { Ok(()) }
    }
}

impl<'a> Joined<'a> {
    pub(super) fn new(
        rows: &'a [Row],
        groups: &'a [Group],
        (rules, warnings): (&'a [FieldRules; 2], &'a Warnings),
        has_maps: bool,
    ) -> Self {
        let members = groups.iter().flat_map(|group| &group.members).map(|(row, _)| *row as u32).collect();
        Self { rows, groups, members, rules, warnings, has_maps }
    }

    /// Returns a column of the result, given that of the input.
    pub(super) fn column(&self, name: &str, old: &ArrayRef) -> Result<ArrayRef> {
        let is_unchanged = |(index, row): (usize, &Row)| matches!(row, Row::Alone(own) if *own == index);
        if self.rows.iter().enumerate().all(is_unchanged) {
            return Ok(Arc::clone(old));
        }
        let (groups, members) = (self.groups.iter(), || take(old, &self.members, None));
        let new: ArrayRef = match (name, old.data_type()) {
            _ if self.groups.is_empty() => return self.firsts(old),
            ("end", _) => Arc::new(self.ends()),
            ("ref", _) => Arc::new(groups.map(|group| group.alleles.first()).collect::<StringArray>()),
            ("alt", _) => {
                let mut lists = ListBuilder::new(StringBuilder::new());
                for alleles in groups.map(|group| group.alleles.get(1..).filter(|own| !own.is_empty())) {
                    lists.append_option(alleles.map(|own| own.iter().map(Some)));
                }
                Arc::new(lists.finish())
            }
            ("qual", _) => {
                let values = cast(&members()?, &DataType::Float64)?;
                let mut values = values.as_primitive::<Float64Type>().iter();
                let largest =
                    groups.map(|group| values.by_ref().take(group.members.len()).flatten().reduce(f64::max));
                Arc::new(largest.collect::<Float64Array>())
            }
            ("id" | "filter", _) => {
                let values = cast(&members()?, &DataType::Utf8)?;
                let mut values = values.as_string::<i32>().iter();
                let all = groups.map(|group| {
                    united(values.by_ref().take(group.members.len()).flatten(), name == "filter")
                });
                Arc::new(all.collect::<StringArray>())
            }
            (ROW_LINE, DataType::Utf8) => self.lines(old.as_string())?,
            ("info", DataType::Struct(_)) => self.info(members()?)?,
            ("genotypes", DataType::Map(..)) => self.genotypes(members()?.as_map())?,
            (_, DataType::Struct(_)) if let Ok(packed) = PackedArray::of(old) => return self.packed(&packed),
            _ => return self.firsts(old),
        };
        let indexes = self.rows.iter().map(|row| match *row {
            Row::Alone(row) => (0, row),
            Row::Joined(group) => (1, group),
        });
        Ok(interleave(&[old, &cast(&new, old.data_type())?], &Vec::from_iter(indexes))?)
    }

    /// Returns the row of the input that each row begins with.
    fn first_rows(&self) -> UInt32Array {
        let first = |row: &Row| match *row {
            Row::Alone(row) => Some(row as u32),
            Row::Joined(group) => Some(self.groups.get(group)?.members.first()?.0 as u32),
        };
        self.rows.iter().map(first).collect()
    }

    fn firsts(&self, old: &ArrayRef) -> Result<ArrayRef> {
        Ok(take(old, &self.first_rows(), None)?)
    }

    fn ends(&self) -> Int64Array {
        self.groups.iter().map(|group| group.end).collect()
    }

    /// Iterates over the groups, with the index of each member among those of all.
    fn indexed(&self) -> impl Iterator<Item = Vec<(usize, &'a Renumbering)>> {
        let mut indexes = 0..;
        self.groups.iter().map(move |group| {
            group.members.iter().zip(&mut indexes).map(|((_, own), index)| (index, own)).collect()
        })
    }

    fn lines(&self, old: &StringArray) -> Result<ArrayRef> {
        let lines = self.groups.iter().map(|group| {
            let lines = group.members.iter().filter(|(row, _)| old.is_valid(*row));
            let lines = Vec::from_iter(lines.map(|(row, own)| (old.value(*row), own)));
            (!lines.is_empty())
                .then(|| joined_line(&lines, &self.rules[1], (!self.has_maps).then_some(self.warnings)))
                .transpose()
        });
        Ok(Arc::new(lines.collect::<Result<StringArray>>()?))
    }

    fn info(&self, members: ArrayRef) -> Result<ArrayRef> {
        let origin = |(index, renumbering)| Origin::new((0, index), Some(renumbering), None);
        let origins =
            Vec::from_iter(self.indexed().map(|group| Vec::from_iter(group.into_iter().map(origin))));
        let (fields, structs) = (members.as_struct().fields().clone(), [members]);
        let merging =
            Fields::new(&structs, origins.iter().map(Vec::as_slice).collect(), &self.rules[0], self.warnings);
        let columns = fields.iter().enumerate().map(|(index, field)| {
            let first = merging.first(index, field)?;
            let has_extent = |group: &Group| {
                group.alleles.iter().any(|own| genomdb_genome::variant::spans_bases(own.as_bytes()))
            };
            if field.name() != "END" || !field.data_type().is_integer() {
                return Ok(first);
            }
            let is_set = is_not_null(&first)?;
            let is_new = self
                .groups
                .iter()
                .zip(is_set.values())
                .map(|(group, is_set)| Some(is_set && has_extent(group)));
            Ok(zip(&is_new.collect(), &cast(&self.ends(), field.data_type())?, &first)?)
        });
        let columns = columns.collect::<Result<_>>()?;
        Ok(Arc::new(StructArray::try_new_with_length(fields, columns, None, self.groups.len())?))
    }

    fn genotypes(&self, members: &MapArray) -> Result<ArrayRef> {
        let (DataType::Map(entry, _), Some(calls)) = (members.data_type(), members.values().as_struct_opt())
        else {
            return exec_err!("`genotypes` is no map of calls");
        };
        let entries = |index: usize| {
            let start = members.value_offsets().get(index).map_or(0, |start| *start as usize);
            start..start + members.value_length(index) as usize
        };
        let names = |index| members.keys().slice(entries(index).start, entries(index).len());
        let (mut origins, mut bounds, mut firsts, mut lengths) =
            (Vec::new(), vec![0], Vec::new(), Vec::new());
        for group in self.indexed() {
            let first = group.first().map_or(0, |(index, _)| *index);
            if group.iter().skip(1).any(|(index, _)| *names(*index) != *names(first)) {
                return exec_err!("{DIFFERENT_SAMPLES}");
            }
            for offset in 0..entries(first).len() {
                origins.extend(
                    group.iter().map(|(index, own)| {
                        Origin::new((0, entries(*index).start + offset), Some(own), None)
                    }),
                );
                bounds.push(origins.len());
            }
            firsts.extend(entries(first).map(|entry| entry as u32));
            lengths.push(entries(first).len());
        }
        let rows = bounds.array_windows().filter_map(|[start, end]| origins.get(*start..*end));
        let structs = [Arc::clone(members.values())];
        let merging = Fields::new(&structs, rows.collect(), &self.rules[1], self.warnings);
        let columns =
            calls.fields().iter().zip(calls.columns()).enumerate().map(|(index, (field, column))| {
                match (field.name().as_str(), column.as_string_opt()) {
                    ("GT", Some(texts)) => self.joined_texts(texts, &entries),
                    _ => merging.first(index, field),
                }
            });
        let calls = StructArray::try_new_with_length(
            calls.fields().clone(),
            columns.collect::<Result<_>>()?,
            None,
            firsts.len(),
        )?;
        let pairs = vec![take(members.keys(), &UInt32Array::from(firsts), None)?, Arc::new(calls)];
        let pairs = StructArray::try_new(members.entries().fields().clone(), pairs, None)?;
        Ok(Arc::new(MapArray::try_new(
            Arc::clone(entry),
            OffsetBuffer::from_lengths(lengths),
            pairs,
            None,
            false,
        )?))
    }

    /// Returns GT for the calls of all groups; `entries` are the indexes of a member's calls.
    fn joined_texts(
        &self,
        texts: &StringArray,
        entries: &dyn Fn(usize) -> std::ops::Range<usize>,
    ) -> Result<ArrayRef> {
        let (mut dictionary, mut pairs, mut all, mut text) =
            (GenotypeDictionary::default(), Pairs::default(), Vec::new(), Vec::new());
        for group in self.indexed() {
            let mut joined = Vec::new();
            for (index, renumbering) in group {
                let numbers = entries(index).map(|entry| {
                    text.clear();
                    renumbering.put_genotype(
                        if texts.is_valid(entry) { texts.value(entry).as_bytes() } else { b"" },
                        &mut text,
                    );
                    dictionary.number(&text)
                });
                pairs.join(&mut joined, numbers.collect(), &mut dictionary);
            }
            all.append(&mut joined);
        }
        pairs.report(self.warnings)?;
        Ok(take(&gt_array(dictionary.genotypes()), &UInt32Array::from(all), None)?)
    }

    fn packed(&self, old: &PackedArray) -> Result<ArrayRef> {
        let (mut builder, mut pairs, mut whole) = (CallsBuilder::default(), Pairs::default(), Vec::new());
        let (mut rosters, mut has_others) = (HashMap::new(), false);
        let calls = PackedArray::rows(self.rows.len(), |index, out| {
            let group = match self.rows.get(index) {
                Some(Row::Joined(group)) if let Some(group) = self.groups.get(*group) => group,
                Some(Row::Alone(row)) if old.calls.is_valid(*row) => {
                    out.extend_from_slice(old.calls.value(*row));
                    return true;
                }
                _ => return false,
            };
            let (mut joined, mut roster) = (Vec::new(), None);
            for ((key, calls), renumbering) in
                group.members.iter().filter_map(|(row, own)| Some((old.get(*row)?, own)))
            {
                let first = *roster.get_or_insert(key);
                has_others |= first != key && old.rosters.value(first) != old.rosters.value(key);
                pairs.join(
                    &mut joined,
                    renumbered(calls, renumbering, &mut builder),
                    &mut builder.dictionary,
                );
            }
            let Some(key) = roster else { return false };
            builder.begin(joined.first().copied().unwrap_or_default());
            joined.iter().enumerate().for_each(|(sample, number)| builder.set_number(sample, *number));
            whole.clear();
            builder.finish(joined.len(), &mut whole);
            match rosters.entry(key).or_insert_with(|| Roster::of(old.rosters.value(key))) {
                roster if roster.is_whole() => out.extend_from_slice(&whole),
                roster => Calls::of(&whole).put_among(roster, true, out),
            }
            true
        });
        if has_others {
            return exec_err!("{DIFFERENT_SAMPLES}");
        }
        pairs.report(self.warnings)?;
        let keys = take(&old.keys, &self.first_rows(), None)?.as_primitive().clone();
        PackedArray { keys, rosters: old.rosters.clone(), calls }.into_array(true)
    }
}

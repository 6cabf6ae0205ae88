//! The sites of a cohort as record batches.

use std::{collections::HashMap, sync::Arc};

use arrow::{
    array::{
        Array as _, ArrayRef, AsArray as _, BinaryArray, BooleanArray, DictionaryArray, Float64Array,
        Int32Array, Int64Array, ListBuilder, MapArray, RecordBatch, StringArray, StringBuilder, StructArray,
        UInt32Array,
    },
    buffer::OffsetBuffer,
    compute::{cast, kernels::zip::zip, take},
    datatypes::{DataType, FieldRef, Float64Type, SchemaRef},
};
use datafusion::common::{Result, internal_err};
use genomdb_genome::variant::{
    Calls, CallsBuilder, GenotypeDictionary, RecordKind, Renumbering, Roster, Section, alleles,
};
use genomdb_planner::{
    Warnings,
    alleles::{FieldRules, Fields, Origin},
    functions::calls_of,
    genotypes::{PackedArray, gt_array},
    table_functions::CohortOptions,
};

use super::{
    grouping::Row,
    info::info,
    parts::{Part, Record, Source},
};
use crate::interval_operator::analysis::united;

/// The most sites of a batch, and the most calls of one that has a value for each.
const SITES_MAX: usize = 4096;
const CALLS_MAX: usize = 1 << 16;
/// The fewest sites of a job, whose start costs as much as a few sites.
const JOB_SITES_MIN: usize = 8;
/// The most bytes of packed genotypes in a batch.
const PACKED_BYTES_MAX: usize = 8 << 20;
/// The columns after the merged ones.
const COMPUTED: usize = 7;

/// The alleles of a site.
#[derive(Clone)]
pub(super) struct Alleles {
    pub(super) reference: String,
    pub(super) alternatives: Vec<String>,
    /// The number of the allele that stands for unseen ones, if it is kept.
    pub(super) placeholder: Option<usize>,
}

impl Alleles {
    /// Returns the mapping of a record whose ALTs have some `indexes` among those of its position.
    pub(super) fn renumbering(
        &self,
        row: &Row,
        (record, indexes): (&Record, &[Option<usize>]),
    ) -> Renumbering {
        let number = |index: usize| Some(row.alleles.binary_search(&index).map_or(0, |own| own + 1));
        let numbers = indexes.iter().map(|index| index.map_or(self.placeholder, number));
        Renumbering::new(
            record.as_called([Some(0)].into_iter().chain(numbers).collect()),
            self.alternatives.len() + 1,
        )
    }

    /// Adds the alleles of a record, and these, to its mapping.
    pub(super) fn named(&self, renumbering: Renumbering, record: &Record) -> Renumbering {
        let old = [record.reference()].into_iter().chain(record.alleles().map(|allele| allele.text));
        renumbering.with_alleles(
            record.as_called(old.map(str::to_owned).collect()),
            [&self.reference].into_iter().chain(&self.alternatives).cloned().collect(),
        )
    }
}

/// A record of a site, or a block over it.
#[derive(Clone)]
pub(super) struct Member {
    pub(super) record: Record,
    pub(super) renumbering: Arc<Renumbering>,
    /// The index of the only call of the record that counts.
    pub(super) only: Option<usize>,
}

impl Member {
    fn origin(&self, row: (usize, usize)) -> Origin<'_> {
        Origin::new(row, Some(&self.renumbering), None)
    }
}

#[derive(Clone)]
pub(super) struct Site {
    pub(super) start: i64,
    pub(super) end: i64,
    pub(super) alleles: Alleles,
    /// The records, and after them the blocks.
    members: Vec<Member>,
    records: usize,
    packed: Vec<u8>,
}

impl Site {
    pub(super) fn records(&self) -> &[Member] {
        self.members.get(..self.records).unwrap_or_default()
    }

    /// Returns the members that give the site its ID, QUAL and FILTER: its records, or else its blocks.
    fn authors(&self) -> &[Member] {
        if self.records == 0 { &self.members } else { self.records() }
    }

    /// Returns how often each allele is called.
    pub(super) fn allele_counts(&self) -> Vec<i64> {
        let mut counts = vec![0; self.alleles.alternatives.len() + 1];
        for (text, count) in Calls::of(&self.packed).genotypes() {
            alleles(text).for_each(|allele| {
                counts.get_mut(allele as usize).into_iter().for_each(|total| *total += i64::from(count))
            });
        }
        counts
    }
}

/// The sites that are not returned yet.
#[derive(Clone)]
pub(super) struct Rows {
    schema: SchemaRef,
    names: StringArray,
    roster: BinaryArray,
    /// Of INFO and of FORMAT, if they are merged.
    rules: Arc<[Option<FieldRules>; 2]>,
    has_genotypes: bool,
    warnings: Warnings,
    sites: Vec<Site>,
    bytes: usize,
}

impl Rows {
    /// Blocks, for the headers of the sources.
    pub(super) fn new(options: &CohortOptions, schema: SchemaRef, warnings: Warnings) -> Result<Self> {
        let roster: Roster = options.samples.iter().map(|name| Some(name.as_str())).collect();
        let (names, roster) = (
            StringArray::from_iter_values(&*options.samples),
            BinaryArray::from_iter_values([roster.bytes()]),
        );
        let [has_info, has_genotypes] = ["info", "genotypes"].map(|name| schema.index_of(name).is_ok());
        let [info, format] = &options.definitions;
        let rules = Arc::new([
            has_info.then(|| info.rules(Section::Info)).transpose()?,
            has_genotypes.then(|| format.rules(Section::Format)).transpose()?,
        ]);
        Ok(Self { schema, names, roster, rules, has_genotypes, warnings, sites: Vec::new(), bytes: 0 })
    }

    /// Whether a column needs the blocks over a site that has so many `records`.
    pub(super) fn needs_blocks(&self, records: usize) -> bool {
        self.has_genotypes || records == 0 && self.schema.index_of("filter").is_ok()
    }

    /// Whether INFO has an annotation, which names alleles.
    pub(super) fn names_alleles(&self) -> bool {
        let info = (*self.rules)[0].as_ref().zip(self.schema.field_with_name("info").ok());
        info.is_some_and(|(rules, info)| rules.names_alleles(info.data_type()))
    }

    /// Returns the number of sites that are worth a job.
    pub(super) fn job_sites(&self) -> usize {
        let calls = if self.has_genotypes { CALLS_MAX } else { PACKED_BYTES_MAX / 2 };
        calls.div_ceil(self.names.len().max(1)).clamp(JOB_SITES_MIN, SITES_MAX)
    }

    pub(super) fn is_full(&self) -> bool {
        let sites = self.sites.len();
        sites >= SITES_MAX
            || self.bytes >= PACKED_BYTES_MAX
            || self.has_genotypes && sites * self.names.len() >= CALLS_MAX
    }

    /// Adds a site, whose calls a builder has; the first `records` of its members are no blocks.
    pub(super) fn push(
        &mut self,
        (start, end): (i64, i64),
        alleles: Alleles,
        (mut members, records): (Vec<Member>, usize),
        calls: &mut CallsBuilder,
    ) {
        let mut packed = Vec::new();
        calls.finish(self.names.len(), &mut packed);
        if self.schema.fields().len() == COMPUTED {
            members = Vec::new();
        }
        self.bytes += packed.len() + 100 * members.len();
        self.sites.push(Site { start, end, alleles, members, records, packed });
    }

    pub(super) fn take(&mut self, contig: &str, sources: &[Source]) -> Result<Option<RecordBatch>> {
        let sites = &std::mem::take(&mut self.sites);
        self.bytes = 0;
        if sites.is_empty() {
            return Ok(None);
        }
        let merged = self.schema.fields().iter().take(self.schema.fields().len() - COMPUTED).enumerate();
        let mut columns = merged
            .map(|(index, field)| self.merged(field, index, (sites, sources)))
            .collect::<Result<Vec<_>>>()?;
        let integers = |of: fn(&Site) -> i64| -> ArrayRef {
            Arc::new(Int64Array::from_iter_values(sites.iter().map(of)))
        };
        let mut alternatives = ListBuilder::new(StringBuilder::new());
        for own in sites.iter().map(|site| &site.alleles.alternatives) {
            alternatives.append_option((!own.is_empty()).then(|| own.iter().map(Some)));
        }
        let packed = PackedArray::of_one_roster(
            self.roster.clone(),
            sites.iter().map(|site| Some(&site.packed)).collect(),
        );
        columns.extend([
            Arc::new(DictionaryArray::try_new(
                Int32Array::from_value(0, sites.len()),
                Arc::new(StringArray::from(vec![contig])),
            )?) as ArrayRef,
            integers(|site| site.start),
            integers(|site| site.end),
            integers(|site| site.start + 1),
            Arc::new(StringArray::from_iter_values(sites.iter().map(|site| &site.alleles.reference))),
            Arc::new(alternatives.finish()),
            packed.into_array(true)?,
        ]);
        Ok(Some(RecordBatch::try_new(Arc::clone(&self.schema), columns)?))
    }

    /// Returns one of the merged columns.
    fn merged(
        &self,
        field: &FieldRef,
        index: usize,
        (sites, sources): (&[Site], &[Source]),
    ) -> Result<ArrayRef> {
        let (mut slots, mut columns) = (HashMap::new(), Vec::new());
        for Part { number, columns: own, .. } in
            sites.iter().flat_map(|site| &site.members).map(|member| &*member.record.part)
        {
            if let Some(Some(column)) = own.get(index) {
                slots.entry(*number).or_insert_with(|| {
                    columns.push(Arc::clone(column));
                    columns.len() - 1
                });
            }
        }
        let origin = |member: &'_ Member| Some((*slots.get(&member.record.part.number)?, member.record.row));
        let converted =
            |data_type| columns.iter().map(|column| cast(column, &data_type)).collect::<Result<Vec<_>, _>>();
        let values = |site: &'_ Site, columns: &[ArrayRef]| {
            let found = site.authors().iter().filter_map(|member| {
                origin(member).and_then(|(slot, row)| Some((Arc::clone(columns.get(slot)?), row)))
            });
            found.filter(|(column, row)| column.is_valid(*row)).collect::<Vec<_>>()
        };
        let merged: ArrayRef = match (field.name().as_str(), field.data_type()) {
            ("genotypes", _) => return self.genotypes(field, &columns, (sites, sources), &origin),
            ("info", DataType::Struct(fields)) if let [Some(rules), _] = &*self.rules => {
                let origins = sites.iter().map(|site| {
                    site.records().iter().filter_map(|member| Some(member.origin(origin(member)?))).collect()
                });
                let origins: Vec<Vec<Origin<'_>>> = origins.collect();
                let merging =
                    Fields::new(&columns, origins.iter().map(Vec::as_slice).collect(), rules, &self.warnings);
                let arrays =
                    fields.iter().enumerate().map(|(index, field)| info(&merging, index, field, sites));
                Arc::new(StructArray::try_new_with_length(
                    fields.clone(),
                    arrays.collect::<Result<_>>()?,
                    None,
                    sites.len(),
                )?)
            }
            ("qual", _) => {
                let columns = converted(DataType::Float64)?;
                let largest = |site| {
                    values(site, &columns)
                        .iter()
                        .map(|(column, row)| column.as_primitive::<Float64Type>().value(*row))
                        .reduce(f64::max)
                };
                Arc::new(sites.iter().map(largest).collect::<Float64Array>())
            }
            (name, _) => {
                let columns = converted(DataType::Utf8)?;
                let union = |site| {
                    united(
                        values(site, &columns)
                            .iter()
                            .map(|(column, row)| column.as_string::<i32>().value(*row)),
                        name == "filter",
                    )
                };
                Arc::new(sites.iter().map(union).collect::<StringArray>())
            }
        };
        Ok(cast(&merged, field.data_type())?)
    }

    fn genotypes(
        &self,
        field: &FieldRef,
        maps: &[ArrayRef],
        (sites, sources): (&[Site], &[Source]),
        origin: &dyn Fn(&Member) -> Option<(usize, usize)>,
    ) -> Result<ArrayRef> {
        let (DataType::Map(entry, _), [_, Some(rules)], Some(DataType::Struct(fields))) =
            (field.data_type(), &*self.rules, calls_of(field.data_type()).map(|call| call.data_type()))
        else {
            return internal_err!("genotypes are not a map of calls");
        };
        let (width, mut dictionary) = (self.names.len(), GenotypeDictionary::default());
        let (mut origins, mut numbers) =
            (vec![None; sites.len() * width], Vec::with_capacity(sites.len() * width));
        let mut blocks = vec![false; origins.len()];
        for ((site, origins), blocks) in
            sites.iter().zip(origins.chunks_mut(width.max(1))).zip(blocks.chunks_mut(width.max(1)))
        {
            for (member, (slot, row)) in
                site.members.iter().filter_map(|member| Some((member, origin(member)?)))
            {
                let first = maps
                    .get(slot)
                    .and_then(|map| map.as_map().value_offsets().get(row))
                    .map_or(0, |first| *first as usize);
                let samples = sources
                    .get(member.record.head.source)
                    .into_iter()
                    .flat_map(|source| source.samples.iter().flatten());
                let calls = samples
                    .zip(first..)
                    .skip(member.only.unwrap_or(0))
                    .take(member.only.map_or(usize::MAX, |_| 1));
                for (sample, entry) in calls {
                    let is_block =
                        member.record.head.kind == RecordKind::Block || member.record.head.has_lengths;
                    blocks.get_mut(*sample as usize).into_iter().for_each(|own| *own = is_block);
                    origins
                        .get_mut(*sample as usize)
                        .into_iter()
                        .for_each(|origin| *origin = Some(member.origin((slot, entry))));
                }
            }
            let calls = Calls::of(&site.packed);
            let of_codes: Vec<u32> = calls.genotypes().map(|(text, _)| dictionary.number(text)).collect();
            numbers.extend(
                (0..width).map(|sample| of_codes.get(calls.code(sample)).copied().unwrap_or_default()),
            );
        }
        let texts = take(&gt_array(dictionary.genotypes()), &UInt32Array::from(numbers), None)?;
        let structs: Vec<ArrayRef> = maps.iter().map(|map| Arc::clone(map.as_map().values())).collect();
        let merging =
            Fields::new(&structs, origins.iter().map(Option::as_slice).collect(), rules, &self.warnings);
        let arrays = fields.iter().enumerate().map(|(index, field)| match field.name().as_str() {
            "GT" => Ok(Arc::clone(&texts)),
            "LEN" if field.data_type().is_integer() => lengths(&merging.first(index, field)?, sites, &blocks),
            _ => merging.first(index, field),
        });
        let calls = Arc::new(StructArray::try_new(fields.clone(), arrays.collect::<Result<_>>()?, None)?);
        self.maps(entry, calls, sites.len())
    }

    /// Returns the map of so many `sites`, with the `calls` of all samples; `entry` is the field of its entries.
    fn maps(&self, entry: &FieldRef, calls: ArrayRef, sites: usize) -> Result<ArrayRef> {
        let (DataType::Struct(fields), width) = (entry.data_type(), self.names.len()) else {
            return internal_err!("a map has no entries");
        };
        let names =
            take(&self.names, &(0..sites).flat_map(|_| 0..width as u32).collect::<UInt32Array>(), None)?;
        let names = cast(&names, fields.first().map_or(&DataType::Utf8, |key| key.data_type()))?;
        let entries = StructArray::try_new(fields.clone(), vec![names, calls], None)?;
        let offsets = OffsetBuffer::from_repeated_length(width, sites);
        Ok(Arc::new(MapArray::try_new(Arc::clone(entry), offsets, entries, None, false)?))
    }
}

/// Returns FORMAT/LEN, given its `old` values, and whether each call comes from a block. A block is as long as its row,
/// and does not extend the row of a variant.
fn lengths(old: &ArrayRef, sites: &[Site], blocks: &[bool]) -> Result<ArrayRef> {
    let of_sites = sites.iter().map(|site| (site.records == 0).then_some(site.end - site.start));
    let new = of_sites.flat_map(|length| std::iter::repeat_n(length, blocks.len() / sites.len()));
    Ok(zip(&BooleanArray::from(blocks.to_vec()), &cast(&new.collect::<Int64Array>(), old.data_type())?, old)?)
}

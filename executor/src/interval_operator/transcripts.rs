//! Transcripts, assembled from their parts. Each partition has whole contigs.

use std::sync::Arc;

use arrow::{
    array::{ArrayRef, DictionaryArray, Int64Array, ListArray, RecordBatch, StringArray, StructArray},
    buffer::OffsetBuffer,
    datatypes::{DataType, Int32Type, SchemaRef},
};
use datafusion::{
    common::{Result, internal_err},
    execution::memory_pool::MemoryReservation,
};
use genomdb_genome::feature::{GeneModel, Role};
use genomdb_planner::Warnings;
use indexmap::IndexMap;

use super::{
    annotation::{Feature, Pairs, features, size_of_pairs},
    interval_columns::merge_intervals,
    sweep::{Finished, Sweep},
};

type Intervals = Vec<(i64, i64)>;
/// A contig, a name, a strand, the gene in a GTF, and a number of its own for each line of a BED. RefSeq names the
/// transcripts of many genes `unknown_transcript_1`.
type Key = (String, String, Option<bool>, Option<String>, usize);

pub(super) struct Transcripts {
    schema: SchemaRef,
    all: IndexMap<Key, Transcript>,
    model: GeneModel,
    /// Whether some row has a type, and the number of rows without one.
    has_types: bool,
    untyped: u64,
    memory: MemoryReservation,
    warnings: Warnings,
}

#[derive(Default)]
struct Transcript {
    gene: Option<String>,
    gene_name: Option<String>,
    /// The attributes that lead to its gene: the first of each key among its rows.
    links: Pairs,
    /// Whether a part has it as its only parent.
    has_own_part: bool,
    /// The interval of its own line.
    whole: Option<(i64, i64)>,
    is_reverse: bool,
    exons: Intervals,
    coding: Intervals,
    /// The phase at the lowest start of a coding part, and that at the highest end.
    phases: [Option<(i64, i64)>; 2],
}

impl Transcripts {
    pub(super) fn new(schema: SchemaRef, memory: MemoryReservation, warnings: Warnings) -> Self {
        Self {
            schema,
            all: IndexMap::new(),
            model: GeneModel::default(),
            has_types: false,
            untyped: 0,
            memory,
            warnings,
        }
    }

    fn add(&mut self, batch: &RecordBatch) -> Result<()> {
        let (mut bytes, mut lost) = (0, 0);
        features(batch, |feature| {
            bytes += feature.add_to(&mut self.model);
            let names = transcripts_of(&feature);
            self.has_types |= feature.kind.is_some();
            self.untyped += u64::from(feature.kind.is_none());
            let is_only = names.len() == 1;
            lost += u64::from(names.is_empty() && feature.part().is_some());
            let is_linked = feature.attribute("Parent").or(feature.attribute("ID")).is_some();
            let gene = feature.attribute("gene_id").filter(|_| !is_linked);
            for name in names {
                let (known, size) = (self.all.len(), 400 + 4 * name.len());
                let number = if feature.kind.is_none() { known + 1 } else { 0 };
                let transcript = self
                    .all
                    .entry((
                        feature.contig.to_owned(),
                        name,
                        feature.is_reverse,
                        gene.map(str::to_owned),
                        number,
                    ))
                    .or_default();
                transcript.has_own_part |= is_only;
                bytes += transcript.add_links(&feature, &self.model);
                transcript.add(&feature)?;
                bytes += 48 + (self.all.len() - known) * size;
            }
            Ok(())
        })?;
        self.warnings.skipped("`transcripts` skipped parts that name no transcript", lost, None)?;
        self.memory.try_grow(bytes)
    }

    fn finish(&mut self) -> Result<RecordBatch> {
        let mut all = Vec::from_iter(std::mem::take(&mut self.all));
        if self.has_types {
            all.retain(|((.., number), _)| *number == 0);
            self.warnings.skipped(
                "`transcripts` skipped features without a type, such as the rows of a BED among those of a GTF",
                self.untyped,
                Some("select those by their `source`, or write by => source"),
            )?;
        }
        all.retain_mut(|((_, name, .., number), own)| *number > 0 || own.find_gene(name, &self.model));
        for (_, own) in &mut all {
            own.exons.extend(own.whole.filter(|_| own.exons.is_empty()));
            merge_intervals(&mut own.exons, 0);
            merge_coding(&mut own.coding);
        }
        let numbers = |of: &dyn Fn(&Transcript, bool) -> Option<i64>| -> ArrayRef {
            Arc::new(all.iter().map(|(key, own)| of(own, key.2 == Some(true))).collect::<Int64Array>())
        };
        let lists = |of: fn(&Transcript) -> Intervals| {
            intervals(
                &Vec::from_iter(all.iter().map(|(_, own)| of(own))),
                self.schema.field_with_name("exons")?.data_type(),
            )
        };
        let strands = all.iter().map(|(key, _)| key.2.map(|is_reverse| if is_reverse { "-" } else { "+" }));
        let columns = vec![
            Arc::new(all.iter().map(|(key, _)| key.0.as_str()).collect::<DictionaryArray<Int32Type>>())
                as ArrayRef,
            numbers(&|own, _| Some(own.interval().0)),
            numbers(&|own, _| Some(own.interval().1)),
            Arc::new(strands.collect::<StringArray>()),
            Arc::new(StringArray::from_iter_values(all.iter().map(|(key, _)| &key.1))),
            Arc::new(all.iter().map(|(_, own)| own.gene.as_deref()).collect::<StringArray>()),
            Arc::new(all.iter().map(|(_, own)| own.gene_name.as_deref()).collect::<StringArray>()),
            numbers(&|own, is_reverse| {
                Some(if is_reverse { own.interval().1 } else { own.interval().0 + 1 })
            }),
            numbers(&|own, _| Some(own.exons.iter().map(|(start, end)| end - start).sum())),
            lists(|own| own.exons.clone())?,
            lists(|own| {
                own.exons
                    .iter()
                    .zip(own.exons.iter().skip(1))
                    .map(|(left, right)| (left.1, right.0))
                    .collect()
            })?,
            lists(|own| own.coding.clone())?,
            numbers(&|own, is_reverse| {
                if is_reverse { own.phases[1] } else { own.phases[0] }.map(|(_, phase)| phase)
            }),
            lists(|own| own.untranslated(true))?,
            lists(|own| own.untranslated(false))?,
            numbers(&|own, _| {
                own.coding.iter().map(|(start, end)| end - start).reduce(|sum, more| sum + more)
            }),
        ];
        Ok(RecordBatch::try_new(Arc::clone(&self.schema), columns)?)
    }
}

/// Merges coding parts, except where a ribosome slips and reads one or two bases again.
fn merge_coding(parts: &mut Intervals) {
    parts.sort_unstable();
    parts.dedup_by(|next, last| {
        let is_slip = matches!(last.1 - next.0, 1 | 2) && [&next, &last].iter().all(|own| own.1 - own.0 > 3);
        let is_merged = next.0 <= last.1 && !is_slip;
        last.1 = if is_merged { last.1.max(next.1) } else { last.1 };
        is_merged
    });
}

/// Returns the names of the transcripts that a feature is, or is a part of.
fn transcripts_of(feature: &Feature<'_>) -> Vec<String> {
    let Some(kind) = feature.kind else { return vec![feature.name()] };
    let (id, in_gtf) = (feature.attribute("ID"), feature.attribute("transcript_id"));
    let names = match feature.part() {
        Some(_) if feature.attribute("Parent").is_some() => feature.values("Parent").collect(),
        Some(_) => Vec::from_iter(in_gtf.or(id)),
        None => Vec::from_iter(id.or(in_gtf).filter(|_| Role::of(kind) == Some(Role::Transcript))),
    };
    names.into_iter().map(str::to_owned).collect()
}

impl Transcript {
    /// Keeps the attributes of a row that tell its gene; returns their size.
    fn add_links(&mut self, feature: &Feature<'_>, model: &GeneModel) -> usize {
        let is_new = |key: &str| {
            !matches!(key, "ID" | "Parent" | "Name")
                && model.keeps(key)
                && self.links.iter().all(|(known, _)| known != key)
        };
        let new = feature.attributes().filter(|(key, _)| is_new(key));
        let mut new = Pairs::from_iter(new.map(|(key, value)| (key.to_owned(), value.to_owned())));
        let is_named_as_parent = feature.attribute("Parent").is_some()
            || feature.part().is_none() && feature.attribute("ID").is_some();
        if self.exons.is_empty() && self.whole.is_none() {
            let key = if is_named_as_parent { Some("Parent") } else { feature.attribute("ID").map(|_| "ID") };
            new.extend(key.map(|key| (key.to_owned(), String::new())));
        }
        let size = size_of_pairs(&new);
        self.links.extend(new);
        size
    }

    /// Takes its gene from a model; returns false if its parts belong to other transcripts, and it belongs to no gene.
    fn find_gene(&mut self, name: &str, model: &GeneModel) -> bool {
        self.links
            .iter_mut()
            .filter(|(_, value)| value.is_empty())
            .for_each(|(_, value)| name.clone_into(value));
        let Some(ancestry) = model.ancestries("exon", &self.links).pop() else { return true };
        self.gene = self.gene.take().or_else(|| ancestry.gene().map(str::to_owned));
        self.gene_name = self.gene_name.take().or_else(|| ancestry.gene_name().map(str::to_owned));
        self.has_own_part || ancestry.is_in_gene() || ancestry.lacks_row().is_some()
    }

    /// Returns the parts of its exons before or after the coding sequence, as it is read.
    fn untranslated(&self, is_before: bool) -> Intervals {
        let Some(((first, _), (_, last))) = self.coding.first().zip(self.coding.last()) else {
            return Vec::new();
        };
        let (from, to) = if is_before == self.is_reverse { (*last, i64::MAX) } else { (i64::MIN, *first) };
        self.exons
            .iter()
            .map(|(start, end)| (from.max(*start), to.min(*end)))
            .filter(|(start, end)| start < end)
            .collect()
    }

    fn add(&mut self, feature: &Feature<'_>) -> Result<()> {
        let Feature { start, end, .. } = *feature;
        self.is_reverse = feature.is_reverse == Some(true);
        let given = |own: Option<&str>, key| {
            own.or_else(|| feature.attribute(key).filter(|_| feature.kind.is_none())).map(str::to_owned)
        };
        self.gene = self.gene.take().or_else(|| given(feature.gene, "gene_id"));
        self.gene_name = self.gene_name.take().or_else(|| given(feature.gene_name, "gene_name"));
        match (feature.kind, feature.part()) {
            (None, _) => {
                let thick = ["thickStart", "thickEnd"]
                    .map(|name| feature.attribute(name).and_then(|own| own.parse::<i64>().ok()));
                let (from, to) = thick[0].zip(thick[1]).unwrap_or_default();
                feature.blocks(|start, end| {
                    self.exons.push((start, end));
                    self.add_coding(start.max(from), end.min(to), None);
                })?;
            }
            (_, None) => self.whole = Some((start, end)),
            (_, Some(part)) => {
                self.exons.push((start, end));
                if part == Role::Coding {
                    self.add_coding(start, end, feature.phase);
                }
            }
        }
        Ok(())
    }

    fn add_coding(&mut self, start: i64, end: i64, phase: Option<i64>) {
        if start < end {
            self.coding.push((start, end));
            for (known, position) in self.phases.iter_mut().zip([start, -end]) {
                let own = (position, phase.unwrap_or(0));
                *known = Some(known.map_or(own, |known| known.min(own)));
            }
        }
    }

    fn interval(&self) -> (i64, i64) {
        self.exons.first().zip(self.exons.last()).map(|(first, last)| (first.0, last.1)).unwrap_or_default()
    }
}

/// Returns lists of intervals as a column of a type.
fn intervals(lists: &[Intervals], data_type: &DataType) -> Result<ArrayRef> {
    let DataType::List(item) = data_type else { return internal_err!("exons are a list") };
    let DataType::Struct(fields) = item.data_type() else { return internal_err!("an exon is a struct") };
    let (starts, ends): (Vec<_>, Vec<_>) = lists.iter().flatten().copied().unzip();
    let columns = [starts, ends].map(|own| Arc::new(Int64Array::from(own)) as ArrayRef);
    let values = Arc::new(StructArray::try_new(fields.clone(), columns.into(), None)?);
    Ok(Arc::new(ListArray::try_new(
        Arc::clone(item),
        OffsetBuffer::from_lengths(lists.iter().map(Vec::len)),
        values,
        None,
    )?))
}

impl Sweep for Transcripts {
    fn take(&mut self, rows: Option<RecordBatch>) -> Result<Finished> {
        Ok(match rows {
            Some(batch) => self.add(&batch).map(|()| Box::new(std::iter::empty()))?,
            None => Box::new(std::iter::once(self.finish())),
        })
    }
}

//! The features that reads are counted for, by their genes.

use std::{collections::BTreeSet, sync::Arc};

use arrow::{
    array::{ArrayRef, Int64Array, RecordBatch, StringArray},
    datatypes::SchemaRef,
};
use datafusion::{
    common::{HashMap, HashSet, Result, ScalarValue, exec_datafusion_err, exec_err},
    execution::{SendableRecordBatchStream, memory_pool::MemoryReservation},
};
use foldhash::fast::RandomState;
use futures::TryStreamExt as _;
use genomdb_genome::feature::GeneModel;
use genomdb_planner::{Warnings, table_functions::CountOptions};
use indexmap::{IndexMap, IndexSet};
use parking_lot::Mutex;

use crate::interval_operator::{
    annotation::{Feature, Pairs, features, size_of_pairs},
    interval_columns::merge_intervals,
    sweep::{Finished, Sweep},
    targets::Lookup,
};

/// The index of a gene, and whether it is on the reverse strand, if it has one.
type Exon = (u32, Option<bool>);
/// The intervals of each contig.
type Contigs = HashMap<String, Vec<(i64, i64, Exon)>>;

/// The features, which all partitions share.
pub(in crate::interval_operator) struct Exons {
    pub(super) genes: IndexSet<String, RandomState>,
    pub(super) lookup: Lookup<Exon>,
    /// The keys for which a partition has returned the zeros of all genes.
    pub(super) zeroed: Mutex<HashSet<Vec<ScalarValue>>>,
    _memory: MemoryReservation,
}

impl Exons {
    pub(in crate::interval_operator) async fn read(
        mut rows: SendableRecordBatchStream,
        options: CountOptions,
        (memory, warnings): (MemoryReservation, &Warnings),
    ) -> Result<Self> {
        let mut all = Collected::new(options);
        while let Some(batch) = rows.try_next().await? {
            memory.try_grow(all.add(&batch)?)?;
        }
        warnings.skipped(
            "`count_reads` skipped features without a type, such as the rows of a BED among those of a GTF",
            all.ignored_rows(),
            Some("to count reads in those, select them by their `source`"),
        )?;
        let (genes, contigs) = all.finish()?;
        Ok(Self {
            lookup: Lookup::new(contigs),
            genes: genes.into_keys().collect(),
            zeroed: Mutex::default(),
            _memory: memory,
        })
    }
}

/// All that decides on the genes of a feature, once its ancestors are known.
#[derive(PartialEq, Eq, Hash)]
struct Label {
    /// `None` in BED and in plain tables.
    kind: Option<String>,
    /// The gene and its name, if columns give them.
    gene: Option<String>,
    gene_name: Option<String>,
    links: Pairs,
}

/// The features so far. Their exons have the indexes of labels instead of those of genes.
struct Collected {
    options: CountOptions,
    /// Each with the region of its first feature.
    labels: IndexMap<Label, String, RandomState>,
    contigs: Contigs,
    model: GeneModel,
    /// The type of some feature, and the number of features without one.
    any_type: Option<String>,
    untyped: u64,
}

/// The names of each gene.
type Genes = IndexMap<String, BTreeSet<String>, RandomState>;

impl Collected {
    fn new(options: CountOptions) -> Self {
        let (model, labels, contigs) =
            (GeneModel::keeping(&options.attribute), IndexMap::default(), HashMap::default());
        Self { options, labels, contigs, model, any_type: None, untyped: 0 }
    }

    /// Takes features; returns the bytes that it keeps of them.
    fn add(&mut self, batch: &RecordBatch) -> Result<usize> {
        let (mut bytes, types) = (0, self.options.feature_type.clone());
        features(batch, |feature| {
            bytes += feature.add_to(&mut self.model);
            self.untyped += u64::from(feature.kind.is_none());
            self.any_type = self.any_type.take().or_else(|| feature.kind.map(str::to_owned));
            if feature.kind.is_some_and(|kind| !types.split(',').any(|wanted| wanted == kind)) {
                return Ok(());
            }
            let index = self.label_index(&feature, &mut bytes) as u32;
            let exons = self.contigs.entry_ref(feature.contig).or_default();
            feature.blocks(|start, end| {
                exons.push((start, end, (index, feature.is_reverse)));
                bytes += 3 * Lookup::<Exon>::BYTES;
            })
        })?;
        Ok(bytes)
    }

    fn label_index(&mut self, feature: &Feature<'_>, bytes: &mut usize) -> usize {
        let attribute = self.options.attribute.as_str();
        let gene = match feature.kind {
            None => Some(
                feature
                    .gene
                    .or_else(|| feature.attribute(attribute))
                    .map_or_else(|| feature.name(), str::to_owned),
            ),
            Some(_) => feature.gene.map(str::to_owned),
        };
        // Without their own IDs and names, the exons of a transcript have one label.
        let has_parent = feature.attribute("Parent").is_some() && feature.part().is_some();
        let is_needed = |key: &str| {
            key == attribute || self.model.keeps(key) && !(has_parent && matches!(key, "ID" | "Name"))
        };
        let links = || feature.attributes().filter(|(key, _)| is_needed(key));
        let is_last = self.labels.last().is_some_and(|(last, _)| {
            (last.kind.as_deref(), &last.gene, last.gene_name.as_deref())
                == (feature.kind, &gene, feature.gene_name)
                && last.links.iter().map(|(key, value)| (key.as_str(), value.as_str())).eq(links())
        });
        if is_last {
            return self.labels.len() - 1;
        }
        let [kind, gene_name] = [feature.kind, feature.gene_name].map(|own| own.map(str::to_owned));
        let links = links().map(|(key, value)| (key.to_owned(), value.to_owned())).collect();
        let entry = self.labels.entry(Label { kind, gene, gene_name, links });
        let index = entry.index();
        entry.or_insert_with_key(|label| {
            *bytes += 300 + size_of_pairs(&label.links) + 2 * label.gene.as_ref().map_or(0, String::len);
            feature.region()
        });
        index
    }

    /// Returns the number of rows that are no exons, because other rows have a type and they have none.
    fn ignored_rows(&self) -> u64 {
        if self.any_type.is_some() { self.untyped } else { 0 }
    }

    /// Adds the genes of a label to all; returns their indexes.
    fn genes_of(&self, (label, region): (&Label, &String), genes: &mut Genes) -> Result<Vec<u32>> {
        let (attribute, kind) = (&self.options.attribute, label.kind.as_deref().unwrap_or_default());
        let ancestries = self.model.ancestries(kind, &label.links).into_iter();
        let indexes = ancestries.filter(|_| label.kind.is_some() == self.any_type.is_some()).map(|ancestry| {
            let gene = label.gene.as_deref().or_else(|| ancestry.attribute(attribute)).ok_or_else(|| match ancestry.parent() {
                Some(parent) => exec_datafusion_err!(
                    "`count_reads` finds no `{attribute}` in `{parent}` or its parents; either these are not among the \
                     features, or they lack it: name an attribute that all have, as in attribute => 'Parent'"
                ),
                None => exec_datafusion_err!("the {kind} at {region} has no attribute `{attribute}`; name another with attribute => …"),
            })?;
            let entry = genes.entry(gene.to_owned());
            let index = entry.index() as u32;
            entry.or_default().extend(label.gene_name.as_deref().or_else(|| ancestry.gene_name()).map(str::to_owned));
            Ok(index)
        });
        indexes.collect()
    }

    /// Returns the genes, and their exons without repetitions.
    fn finish(&mut self) -> Result<(Genes, Contigs)> {
        let mut genes = Genes::default();
        let of_labels =
            self.labels.iter().map(|label| self.genes_of(label, &mut genes)).collect::<Result<Vec<_>>>()?;
        if let Some(other) = self.any_type.as_ref().filter(|_| genes.is_empty()) {
            return exec_err!(
                "`count_reads` finds no feature of the type '{}'; name another, as in type => '{other}'",
                self.options.feature_type
            );
        }
        let contigs = std::mem::take(&mut self.contigs).into_iter().map(|(contig, labelled)| {
            let mut exons = Vec::with_capacity(labelled.len());
            for (start, end, (label, strand)) in labelled.into_iter().filter(|(start, end, _)| start < end) {
                exons.extend(
                    of_labels
                        .get(label as usize)
                        .into_iter()
                        .flatten()
                        .map(|gene| (start, end, (*gene, strand))),
                );
            }
            // The transcripts of a gene repeat its exons.
            exons.sort_unstable_by_key(|(start, _, exon)| (*exon, *start));
            exons.dedup_by(|next, last| {
                let is_part = next.2 == last.2 && next.0 <= last.1;
                last.1 = if is_part { last.1.max(next.1) } else { last.1 };
                is_part
            });
            (contig, exons)
        });
        Ok((genes, contigs.collect()))
    }
}

/// Returns one row for each gene that reads are counted for, with its names and the bases of its exons.
pub(in crate::interval_operator) struct GeneDetails {
    schema: SchemaRef,
    features: Collected,
    memory: MemoryReservation,
}

impl GeneDetails {
    pub(in crate::interval_operator) fn new(
        schema: SchemaRef,
        options: CountOptions,
        memory: MemoryReservation,
    ) -> Self {
        Self { schema, features: Collected::new(options), memory }
    }

    fn rows(&mut self) -> Result<RecordBatch> {
        let (genes, contigs) = self.features.finish()?;
        let mut lengths = vec![0; genes.len()];
        for exons in contigs.values().flat_map(|exons| exons.chunk_by(|one, next| one.2.0 == next.2.0)) {
            let mut intervals = Vec::from_iter(exons.iter().map(|(start, end, _)| (*start, *end)));
            merge_intervals(&mut intervals, 0);
            let length = exons.first().and_then(|(.., (gene, _))| lengths.get_mut(*gene as usize));
            length
                .into_iter()
                .for_each(|own| *own += intervals.iter().map(|(start, end)| end - start).sum::<i64>());
        }
        let names =
            genes.values().map(|names| names.iter().cloned().reduce(|all, next| format!("{all},{next}")));
        let columns: Vec<ArrayRef> = vec![
            Arc::new(StringArray::from_iter_values(genes.keys())),
            Arc::new(names.collect::<StringArray>()),
            Arc::new(Int64Array::from(lengths)),
        ];
        Ok(RecordBatch::try_new(Arc::clone(&self.schema), columns)?)
    }
}

impl Sweep for GeneDetails {
    fn take(&mut self, rows: Option<RecordBatch>) -> Result<Finished> {
        let Some(batch) = rows else { return Ok(Box::new(std::iter::once(self.rows()))) };
        self.memory.try_grow(self.features.add(&batch)?)?;
        Ok(Box::new(std::iter::empty()))
    }
}

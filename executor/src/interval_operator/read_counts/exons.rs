//! The features that reads are counted for, by their genes.

use arrow::array::RecordBatch;
use datafusion::{
    common::{HashMap, HashSet, Result, ScalarValue, exec_err},
    execution::{SendableRecordBatchStream, memory_pool::MemoryReservation},
};
use foldhash::fast::RandomState;
use futures::TryStreamExt as _;
use genomdb_genome::feature::GeneModel;
use genomdb_planner::table_functions::CountOptions;
use indexmap::IndexSet;
use parking_lot::Mutex;

use crate::interval_operator::{
    annotation::{Feature, features, inherited},
    targets::Lookup,
};

/// The index of a gene, and whether it is on the reverse strand, if it has one.
type Exon = (u32, Option<bool>);

/// The features, which all partitions share.
pub(in crate::interval_operator) struct Exons {
    pub(super) genes: IndexSet<String, RandomState>,
    pub(super) lookup: Lookup<Exon>,
    /// The keys for which a partition has returned the zeros of all genes.
    pub(super) zeroed: Mutex<HashSet<Vec<ScalarValue>>>,
    _memory: MemoryReservation,
}

#[derive(Default)]
struct Collected {
    /// The names of genes, and the IDs of the GFF3 features that lead to one.
    labels: IndexSet<(String, bool), RandomState>,
    contigs: HashMap<String, Vec<(i64, i64, Exon)>>,
    model: GeneModel,
    /// The type of a feature that does not count.
    other_type: Option<String>,
}

impl Exons {
    pub(in crate::interval_operator) async fn read(
        mut rows: SendableRecordBatchStream,
        options: CountOptions,
        memory: MemoryReservation,
    ) -> Result<Self> {
        let mut all = Collected::default();
        while let Some(batch) = rows.try_next().await? {
            memory.try_grow(all.add(&batch, &options)?)?;
        }
        all.finish(&options, memory)
    }
}

impl Collected {
    /// Takes features; returns the bytes that it keeps of them.
    fn add(&mut self, batch: &RecordBatch, options: &CountOptions) -> Result<usize> {
        let mut bytes = 0;
        let types = Vec::from_iter(options.feature_type.split(','));
        features(batch, |feature| {
            bytes += feature.add_to(&mut self.model);
            if let Some(kind) = feature.kind.filter(|kind| !types.contains(kind)) {
                self.other_type.get_or_insert_with(|| kind.to_owned());
                return Ok(());
            }
            let exons = self.contigs.entry_ref(feature.contig).or_default();
            for label in labels(&feature, &options.attribute)? {
                let (size, (index, is_new)) = (2 * (label.0.len() + 48), self.labels.insert_full(label));
                bytes += if is_new { size } else { 0 };
                feature.blocks(|start, end| {
                    exons.push((start, end, (index as u32, feature.is_reverse)));
                    bytes += 2 * Lookup::<Exon>::BYTES;
                })?;
            }
            Ok(())
        })?;
        Ok(bytes)
    }

    fn finish(self, options: &CountOptions, memory: MemoryReservation) -> Result<Exons> {
        let CountOptions { feature_type, attribute, .. } = options;
        if let Some(other) = self.other_type.filter(|_| self.labels.is_empty()) {
            return exec_err!(
                "`count_reads` finds no feature of the type '{feature_type}'; name another, as in type => '{other}'"
            );
        }
        let (mut genes, mut indexes) =
            (IndexSet::with_capacity_and_hasher(self.labels.len(), RandomState::default()), Vec::new());
        for (label, is_link) in self.labels {
            let gene = match is_link.then(|| inherited(&self.model, &label, attribute)) {
                None => label,
                Some(Some(gene)) => gene,
                Some(None) => {
                    return exec_err!(
                        "`count_reads` finds no `{attribute}` in `{label}` or its parents; either these are not among the \
                         features, or they lack it: name an attribute that all have, as in attribute => 'Parent'"
                    );
                }
            };
            indexes.push(genes.insert_full(gene).0 as u32);
        }
        let contigs = self.contigs.into_iter().map(|(contig, mut exons)| {
            exons.retain(|(start, end, _)| start < end);
            exons
                .iter_mut()
                .for_each(|(.., (gene, _))| *gene = indexes.get(*gene as usize).copied().unwrap_or_default());
            // The transcripts of a gene repeat its exons.
            exons.sort_unstable_by_key(|(start, _, exon)| (*exon, *start));
            exons.dedup_by(|next, last| {
                let is_part = next.2 == last.2 && next.0 <= last.1;
                last.1 = if is_part { last.1.max(next.1) } else { last.1 };
                is_part
            });
            (contig, exons)
        });
        Ok(Exons { lookup: Lookup::new(contigs), genes, zeroed: Mutex::default(), _memory: memory })
    }
}

/// Returns the gene of a feature, or the IDs that lead to its genes.
fn labels(feature: &Feature<'_>, attribute: &str) -> Result<Vec<(String, bool)>> {
    if let Some(gene) = feature.gene.or_else(|| feature.attribute(attribute)) {
        return Ok(vec![(gene.to_owned(), false)]);
    }
    let parents = Vec::from_iter(feature.values("Parent").map(|parent| (parent.to_owned(), true)));
    match (feature.kind, feature.attribute("ID")) {
        (None, _) => Ok(vec![(feature.name(), false)]),
        _ if !parents.is_empty() => Ok(parents),
        (_, Some(id)) if attribute == "gene_id" => Ok(vec![(id.to_owned(), false)]),
        (_, Some(id)) => Ok(vec![(id.to_owned(), true)]),
        (Some(kind), None) => exec_err!(
            "the {kind} at {} has no attribute `{attribute}`; name another with attribute => …",
            feature.region()
        ),
    }
}

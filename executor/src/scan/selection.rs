//! The blocks that a scan reads. Few are listed when the query is planned; many are found as the scan advances.

pub(crate) mod bounds;
mod cursor;
pub(crate) mod sources;
mod values;

use std::{collections::HashSet, sync::Arc};

use datafusion::{
    common::Result, physical_optimizer::pruning::PruningPredicate, physical_plan::PhysicalExpr,
};
use genomdb_genome::RegionSet;
use genomdb_layout::value_index::ValueIndex;
use genomdb_planner::{BlockGet, GetCounts, Pruning};

use self::values::Candidates;
use super::{Counting, join_names::Names, spans::Share, zone_predicate};
use crate::{columns::Origin, dataset::Dataset};

pub(crate) use cursor::BlockCursor;
pub(crate) use values::Lookup;

/// The most blocks that are listed.
const LISTED_MAX: usize = 4096;
/// The most names of a join that are looked up in an index; more are in most blocks.
const JOIN_NAMES_MAX: usize = 16 << 10;

/// The conditions on the blocks of a table.
#[derive(Clone, Debug)]
pub(crate) struct Selection {
    pub(crate) dataset: Arc<Dataset>,
    pub(crate) pruning: Pruning,
    /// The sources that may have rows, by their indexes in the table.
    sources: Arc<[usize]>,
    /// The samples whose calls may be rows, if not all.
    samples: Option<Arc<HashSet<String>>>,
    /// The samples whose rows of any kind pass the filters, if not all.
    passing: Option<Arc<HashSet<String>>>,
    zones: Option<Arc<PruningPredicate>>,
    /// The same for the zones of blocks of records.
    bounds: Option<Arc<bounds::Test>>,
    /// The indexes of values that may be used.
    pub(crate) indexes: Arc<[ValueIndex]>,
    /// The blocks that they leave.
    pub(crate) candidates: Arc<Candidates>,
    /// The blocks that this node reads, if others read the rest.
    pub(crate) share: Option<Share>,
}

/// The blocks of a selection, as far as planning reads the index.
#[derive(Debug, Default)]
pub(crate) struct Survey {
    /// All blocks in coordinate order, or else some of them.
    pub(crate) blocks: Vec<BlockGet>,
    /// Whether these are all.
    pub(crate) is_complete: bool,
    /// Estimates, unless the list is complete or nothing is pruned.
    pub(crate) counts: GetCounts,
}

impl Selection {
    /// Returns the sources that may have rows, and the samples unless all may.
    pub(crate) fn names(&self) -> (Arc<[usize]>, Option<Arc<HashSet<String>>>) {
        (Arc::clone(&self.sources), self.samples.as_ref().or(self.passing.as_ref()).cloned())
    }

    /// Selects the blocks that `pruning` leaves.
    pub(crate) fn new(dataset: Arc<Dataset>, pruning: Pruning) -> Self {
        let sources = (0..dataset.entry.sources.len()).collect();
        Self {
            dataset,
            pruning,
            sources,
            samples: None,
            passing: None,
            zones: None,
            bounds: None,
            indexes: Arc::default(),
            candidates: Arc::default(),
            share: None,
        }
    }

    /// Also leaves out the sources, samples and zones in which no row passes the filters; the first `safe` ones cannot
    /// fail. PLAN-1: the remaining rows are still tested.
    pub(crate) fn filtered(mut self, filters: &[Arc<dyn PhysicalExpr>], safe: usize) -> Result<Self> {
        if self.dataset.files.is_some() && !self.dataset.has_coordinates() || filters.is_empty() {
            return Ok(self);
        }
        self.bounds = bounds::Test::from_filters(filters, &self.dataset.columns)
            .filter(|_| self.dataset.has_coordinates() && self.dataset.files.is_none())
            .map(Arc::new);
        if !self.dataset.has_coordinates() {
            self.zones = zone_predicate(&self.dataset.columns.schema, filters)?.map(Arc::new);
        } else if let Some(passing) =
            sources::passing(&self.dataset, filters.get(..safe).unwrap_or_default())?
        {
            self.sources = passing.sources.into();
            self.passing = Some(Arc::new(passing.samples));
            self.samples = self.passing.clone().filter(|_| self.dataset.has_calls());
        }
        for needed in
            filters.iter().filter_map(|filter| Counting::needed_samples(filter, &self.dataset.columns))
        {
            let has_one = |index: &usize| {
                self.dataset
                    .source(*index)
                    .is_some_and(|source| source.samples.iter().any(|name| needed.has(name)))
            };
            self.sources = self.sources.iter().copied().filter(has_one).collect();
        }
        Ok(self)
    }

    /// Narrows to the blocks that indexes of values name. Blocks.
    pub(crate) fn looked_up(mut self, lookups: &[Lookup]) -> Result<Self> {
        if !lookups.is_empty() {
            self.candidates = Arc::new(Candidates::clone(&self.candidates).narrowed(
                &self.dataset,
                &self.sources,
                lookups,
            )?);
            self.sources = self
                .sources
                .iter()
                .copied()
                .filter(|source| self.candidates.has_one(*source, 0..u32::MAX))
                .collect();
        }
        Ok(self)
    }

    /// Narrows to one source.
    pub(crate) fn of_source(self, source: usize) -> Self {
        Self { sources: Arc::new([source]), ..self }
    }

    /// Narrows to rows that also overlap `regions`.
    pub(crate) fn within(self, regions: RegionSet) -> Self {
        Self { pruning: self.pruning.narrowed(regions), ..self }
    }

    /// Returns the index of a whole column, if there is one to use.
    pub(crate) fn index_of(&self, column: &Origin) -> Option<&ValueIndex> {
        let columns = &self.dataset.columns;
        let origin = |index: &ValueIndex| columns.origin(columns.schema.index_of(&index.column).ok()?);
        self.indexes.iter().find(|index| index.field.is_none() && origin(index) == Some(column))
    }

    /// Narrows to the sources or blocks in which a column may have one of the `names`: that of sources, of samples, or
    /// one with an index. Blocks.
    pub(crate) fn named(mut self, column: &Origin, names: &Names) -> Result<Self> {
        if let Some(index) = self.index_of(column) {
            let lookup =
                (names.len() <= JOIN_NAMES_MAX).then(|| Lookup::new(index, names.iter().map(String::as_str)));
            return self.looked_up(lookup.as_slice());
        }
        let has_name = |source_index: &usize| {
            self.dataset.source(*source_index).is_some_and(|source| match column {
                Origin::Source => names.contains(&source.name),
                _ => source.samples.iter().any(|sample| names.contains(sample)),
            })
        };
        self.sources = self.sources.iter().copied().filter(has_name).collect();
        if *column == Origin::SampleOfCall {
            let is_wanted =
                |name: &&String| self.samples.as_ref().is_none_or(|wanted| wanted.contains(*name));
            self.samples = Some(Arc::new(names.iter().filter(is_wanted).cloned().collect()));
        }
        Ok(self)
    }

    /// Whether a block is one that this node reads.
    pub(crate) fn is_in_share(&self, block: &BlockGet) -> bool {
        self.share.as_ref().is_none_or(|share| share.has(&self.dataset, block))
    }

    /// Returns the files that one of several partitions reads on this node.
    pub(crate) fn files_of(&self, partition: usize, partitions: usize) -> Self {
        let turns = self.sources.iter().enumerate();
        let own = turns.filter(|(turn, _)| self.share.as_ref().is_none_or(|share| share.has_file(*turn)));
        let sources = own.map(|(_, source)| *source).skip(partition).step_by(partitions).collect();
        Self { sources, ..self.clone() }
    }

    /// Returns the bytes of the files that are read, or of the blocks of their sources.
    pub(crate) fn source_bytes(&self) -> impl Iterator<Item = u64> {
        self.sources.iter().filter_map(|source| Some(self.dataset.source(*source)?.data_bytes()))
    }

    /// Estimates the bytes that are read of linked files, which have indexes.
    pub(crate) fn linked_bytes(&self) -> u64 {
        /// The length of a contig whose header gives none.
        const USUAL_LENGTH: u64 = 100_000_000;
        let (contigs, bytes) = (&self.dataset.entry.contigs, self.source_bytes().sum::<u64>());
        let Some(regions) = &self.pruning.regions else { return bytes };
        let (mut wanted, mut all) = (0, 1);
        for (id, contig) in contigs.ids().zip(contigs.iter()) {
            let length = contig.length.unwrap_or(USUAL_LENGTH);
            let parts =
                regions.intervals(id).iter().map(|own| own.end().min(length).saturating_sub(own.start()));
            (wanted, all) = (wanted + u128::from(parts.sum::<u64>()), all + u128::from(length));
        }
        (bytes as f64 * wanted as f64 / all as f64) as u64
    }

    /// Returns the number of sources that are read.
    pub(crate) fn source_count(&self) -> usize {
        self.sources.len()
    }

    /// Reads the index until all blocks are listed, or they turn out to be many. Blocks.
    pub(crate) fn survey(&self) -> Result<Survey> {
        let mut survey = Survey { is_complete: true, ..Survey::default() };
        if self.dataset.files.is_some() {
            return Ok(survey);
        }
        let mut all = self.dataset.counts_of(self.sources.iter().copied());
        let is_whole = self.pruning == Pruning::default()
            && self.zones.is_none()
            && self.bounds.is_none()
            && self.samples.is_none()
            && self.candidates.indexes.is_empty();
        let enough = if is_whole && all.blocks > LISTED_MAX { 0 } else { LISTED_MAX };
        let mut cursor = BlockCursor::by_source(self.clone(), (0, 1)).caching();
        while survey.is_complete
            && let Some(blocks) = cursor.next_blocks()?
        {
            survey.blocks.extend(blocks);
            survey.is_complete = survey.blocks.len() <= enough;
        }
        let seen = cursor.counts();
        let known = self.dataset.counts_of(0..self.dataset.entry.sources.len());
        let records: u64 = survey.blocks.iter().map(|block| u64::from(block.records)).sum();
        let found =
            GetCounts { index_pages: seen.index_pages, blocks: survey.blocks.len(), records, ..known };
        all.blocks += seen.blocks_unsummarized as usize;
        survey.counts = match survey.is_complete {
            true => found,
            false if is_whole => GetCounts {
                index_pages: all.index_pages_known,
                blocks: all.blocks,
                records: all.records,
                ..known
            },
            false => scaled(found, all.records as f64 / seen.rows_passed.max(1) as f64),
        };
        survey.counts.index_pages_known += seen.pages_unsummarized;
        survey.counts.blocks_known += seen.blocks_unsummarized;
        if self.sources.len() > 1 {
            survey.blocks.sort_by_key(BlockGet::order);
        }
        Ok(survey)
    }
}

fn scaled(counts: GetCounts, factor: f64) -> GetCounts {
    let scale = |count: u64| (count as f64 * factor.max(1.0)) as u64;
    let (index_pages, blocks) =
        (scale(counts.index_pages as u64) as usize, scale(counts.blocks as u64) as usize);
    GetCounts { index_pages, blocks, records: scale(counts.records), ..counts }
}

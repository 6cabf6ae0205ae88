//! Parts of a scan, for operators that work on one interval of the genome after the other. The parts share the metrics
//! of their scan.

use std::{
    collections::{BTreeMap, HashMap},
    future::ready,
    sync::Arc,
};

use datafusion::{
    common::Result,
    execution::{TaskContext, memory_pool::MemoryConsumer},
};
use futures::{StreamExt as _, TryStreamExt as _, stream::BoxStream};
use genomdb_genome::{ContigId, Interval, RegionSet};
use genomdb_planner::BlockGet;

use super::{
    DynamicRegions, TableScanExec,
    selection::{BlockCursor, Selection, Survey},
    stream,
};

/// The origin of a part's blocks: a list, or a search for its regions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Part {
    Listed,
    Regions,
}

impl TableScanExec {
    /// Whether the rows of the scan are those of all its parts.
    pub(crate) fn is_divisible(&self) -> bool {
        self.has_coordinates()
            && self.limit.is_none()
            && self.top.is_none()
            && self.join_names.is_empty()
            && self.selection.share.is_none()
    }

    /// Returns the blocks in the order of their first starts.
    pub(crate) fn blocks_by_position(&self, context: &TaskContext) -> BoxStream<'static, Result<BlockGet>> {
        if self.is_listed() && self.dynamic.is_none() && self.selection.share.is_none() {
            return futures::stream::iter(self.survey.blocks.clone()).map(Ok).boxed();
        }
        blocks_of(self.running_selection().0, context)
    }

    /// Returns the selection within the regions that the running query has set, and those regions.
    pub(super) fn running_selection(&self) -> (Selection, Option<RegionSet>) {
        let regions = self.dynamic.as_ref().and_then(|regions| regions.regions(self.contigs()));
        (regions.iter().cloned().fold(self.selection.clone(), Selection::within), regions)
    }

    /// Returns the contigs that are read, each with the rows of its blocks.
    pub(crate) async fn rows_by_contig(&self, context: &TaskContext) -> Result<Vec<(Option<ContigId>, u64)>> {
        let (mut blocks, mut rows) = (self.blocks_by_position(context), BTreeMap::<_, u64>::new());
        while let Some(block) = blocks.try_next().await? {
            *rows.entry(block.contig).or_default() += u64::from(block.records);
        }
        Ok(rows.into_iter().collect())
    }

    /// Returns the part on one contig, in coordinate order, which decodes on so many cores.
    pub(crate) async fn of_contig(
        &self,
        contig: Option<ContigId>,
        cores: usize,
        context: &TaskContext,
    ) -> Result<Self> {
        let mut regions = RegionSet::from_iter(contig.map(|contig| (contig, Interval::ALL)));
        regions.unplaced = contig.is_none();
        let blocks = match self.is_listed() {
            true => self.blocks_by_position(context),
            false => blocks_of(self.selection.clone().within(regions), context),
        };
        let blocks = blocks.try_filter(|block| ready(block.contig == contig)).try_collect().await?;
        Ok(Self { ordered: true, target_partitions: cores, ..self.of_blocks(blocks) })
    }

    /// Returns the part with some blocks.
    pub(crate) fn of_blocks(&self, blocks: Vec<BlockGet>) -> Self {
        let survey = Arc::new(Survey { blocks, is_complete: true, ..Survey::default() });
        Self { survey, dynamic: None, ..self.part(Part::Listed) }
    }

    /// Returns the part with the rows that overlap some regions.
    pub(crate) fn of_regions(&self, regions: DynamicRegions) -> Self {
        Self { dynamic: Some(regions), ..self.part(Part::Regions) }
    }

    /// Returns regions that contain the start of each row of some blocks.
    pub(crate) fn regions_of(&self, blocks: &[BlockGet]) -> DynamicRegions {
        let mut regions = HashMap::<_, Vec<_>>::new();
        for (contig, block) in
            blocks.iter().filter_map(|block| Some((self.contigs().get(block.contig?)?, block)))
        {
            regions
                .entry(contig.name.to_string())
                .or_default()
                .push((block.start, block.end.saturating_add(1)));
        }
        DynamicRegions::new(regions)
    }

    fn part(&self, part: Part) -> Self {
        let mut part = Self { part: Some(part), ordered: false, target_partitions: 1, ..self.clone() };
        part.set_partitions();
        part
    }
}

/// Returns the blocks of a selection in the order of their first starts.
fn blocks_of(selection: Selection, context: &TaskContext) -> BoxStream<'static, Result<BlockGet>> {
    let memory = MemoryConsumer::new("scan").register(context.memory_pool());
    let blocks = stream::streamed(BlockCursor::in_coordinate_order(selection), memory);
    blocks.map_ok(|blocks| futures::stream::iter(blocks).map(Ok)).try_flatten().boxed()
}

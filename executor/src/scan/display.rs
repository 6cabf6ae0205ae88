//! A scan in EXPLAIN.

use std::fmt;

use datafusion::physical_plan::{DisplayAs, DisplayFormatType};
use genomdb_genome::{ContigId, Contigs, Interval, Region, RegionSet};
use genomdb_planner::GetCounts;

use super::TableScanExec;

impl DisplayAs for TableScanExec {
    fn fmt_as(&self, _: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let GetCounts { index_pages, index_pages_known, blocks_known, .. } = self.survey.counts;
        let columns = self.read_columns().map_err(|_| fmt::Error)?;
        let (gets, bytes) = self.count_gets(self.blocks(), &columns);
        write!(f, "TableScanExec: table={}", self.dataset.entry.name)?;
        if let Some(files) = &self.dataset.files {
            write!(f, ", read={}", files.access(self.selection.pruning.regions.as_ref()))?;
        }
        if let Some(regions) = &self.selection.pruning.regions {
            write!(f, ", regions=[{}]", crate::scan::display::regions(regions, &self.dataset.entry.contigs))?;
        }
        for index in &self.selection.candidates.indexes {
            write!(f, ", index={index}")?;
        }
        let is_stored = self.dataset.files.is_none();
        let (sources, sources_known) = (self.selection.source_count(), self.dataset.entry.sources.len());
        if sources < sources_known {
            write!(f, ", sources={sources} of {sources_known}")?;
        }
        if is_stored && self.has_coordinates() {
            write!(f, ", index_pages={index_pages} of {index_pages_known}")?;
        }
        if is_stored {
            let blocks = self.block_count();
            let scaled = |count: u64| u128::from(count) * blocks as u128 / self.blocks().len().max(1) as u128;
            write!(
                f,
                ", blocks={blocks} of {blocks_known}, gets={}, bytes={}",
                scaled(gets as u64),
                scaled(bytes)
            )?;
        }
        if !self.is_listed() {
            write!(f, ", estimated=true")?;
        }
        write!(f, ", columns=[{}]", columns.names(&self.dataset.columns).join(", "))?;
        let output: Vec<_> = self.output.iter().map(ToString::to_string).collect();
        write!(f, ", output=[{}]", output.join(", "))?;
        if !self.filters.is_empty() {
            let filters: Vec<_> = self.filters.iter().map(ToString::to_string).collect();
            write!(f, ", filters=[{}]", filters.join(" AND "))?;
        }
        if let Some(limit) = self.limit {
            write!(f, ", limit={limit}")?;
        }
        if let Some(top) = &self.top {
            write!(f, ", top={}", top.count)?;
        }
        let indexes =
            Vec::from_iter(self.join_names.iter().filter_map(|(column, _)| self.selection.index_of(column)));
        if self.join_names.len() > indexes.len() {
            write!(f, ", sources_from_join=true")?;
        }
        indexes.iter().try_for_each(|index| write!(f, ", index_from_join={}", index.name))?;
        for (index, _) in &self.named_rows {
            write!(f, ", rows_from_join={}", self.dataset.columns.schema.field(*index).name())?;
        }
        if let Some(share) = &self.selection.share {
            write!(f, ", share={share}")?;
        }
        if self.dynamic.is_some() {
            write!(f, ", regions_from_join=true")?;
        }
        if self.ordered && is_stored && self.has_coordinates() { write!(f, ", order=genome") } else { Ok(()) }
    }
}

/// The most regions that are printed; further ones are counted.
const REGIONS_MAX: usize = 8;

/// Writes regions in bracket notation.
fn regions(regions: &RegionSet, contigs: &Contigs) -> String {
    let name =
        |contig: ContigId| contigs.get(contig).map(|contig| contig.name.to_string()).unwrap_or_default();
    let text =
        |contig: ContigId, interval: Interval| Region::Placed { contig: name(contig), interval }.to_string();
    let all: Vec<_> = regions
        .contigs()
        .flat_map(|(contig, list)| list.iter().map(move |&interval| (contig, interval)))
        .collect();
    let count = all.len();
    let mut texts: Vec<String> =
        all.into_iter().take(REGIONS_MAX).map(|(contig, interval)| text(contig, interval)).collect();
    if regions.unplaced {
        texts.push(Region::Unplaced.to_string());
    }
    if count > REGIONS_MAX {
        texts.push(format!("… {} more", count - REGIONS_MAX));
    }
    texts.join(", ")
}

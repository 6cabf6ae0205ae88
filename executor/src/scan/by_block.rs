//! A scan for an operator that merges the blocks of its sources itself.

use std::{collections::HashMap, sync::Arc};

use arrow::array::RecordBatch;
use datafusion::{
    common::Result, execution::TaskContext, logical_expr::Expr, physical_expr::EquivalenceProperties,
    physical_plan::ExecutionPlan as _,
};
use futures::{StreamExt as _, TryStreamExt as _, stream::BoxStream};
use genomdb_layout::block::Field;

use super::{DynamicRegions, TableScanExec, properties, stream};
use crate::columns::Origin;

/// Starts and ends by the name of their contig.
type ContigIntervals = HashMap<String, Vec<(i64, i64)>>;

impl TableScanExec {
    /// Whether the blocks come in the order of their first starts, and the fourth column is the end of their rows.
    pub(crate) fn has_blocks_in_order(&self) -> bool {
        self.ordered
            && self.limit.is_none()
            && !self.is_dynamic()
            && self.dataset.files.is_none()
            && self.origin(3) == Some(&Origin::Stored(Field::End))
    }

    /// Returns, by contig, intervals of which every row that passes some filters overlaps one; `None` if they allow any row.
    pub(crate) fn intervals_of(&self, filters: &[Expr]) -> Result<Option<ContigIntervals>> {
        let position = |position: u64| i64::try_from(position).unwrap_or(i64::MAX);
        Ok(self.dataset.pruning(filters)?.regions.map(|regions| {
            let named = regions.contigs().filter_map(|(contig, intervals)| {
                let by_contig =
                    intervals.iter().map(|interval| (position(interval.start()), position(interval.end())));
                Some((self.dataset.entry.contigs.get(contig)?.name.to_string(), by_contig.collect()))
            });
            named.collect()
        }))
    }

    /// The same scan, with the same metrics, of the rows that overlap some regions.
    pub(crate) fn within(&self, regions: DynamicRegions) -> Self {
        Self { dynamic: Some(regions), ..self.clone() }
    }

    /// The same scan of the blocks of all tasks.
    pub(crate) fn without_share(mut self) -> Self {
        self.selection.share = None;
        self
    }

    /// Returns the contigs of the table.
    pub(crate) fn contigs(&self) -> &genomdb_genome::Contigs {
        &self.dataset.entry.contigs
    }

    /// The same scan with only its first columns, for a search.
    pub(crate) fn with_first_columns(mut self, count: usize) -> Result<Self> {
        let schema = Arc::new(self.schema().project(&Vec::from_iter(0..count))?);
        self.output.truncate(count);
        self.is_progress = false;
        self.properties = Arc::new(properties(EquivalenceProperties::new(schema), 1));
        Ok(self)
    }

    /// Returns the rows of each block, with a position before which neither it nor a later one of its contig starts.
    pub(crate) fn blocks_in_order(
        &self,
        context: &Arc<TaskContext>,
    ) -> Result<BoxStream<'static, Result<(RecordBatch, i64)>>> {
        let units = stream::read(self, 0, context)?.map_ok(|stream::UnitRows { blocks, memory }| {
            futures::stream::iter(blocks).map(move |block| {
                let _counted = &memory;
                Ok((block.batch, block.start))
            })
        });
        Ok(units.try_flatten().boxed())
    }
}

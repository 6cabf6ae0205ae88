//! A scan as one of several tasks runs it.

use std::sync::Arc;

use arrow::datatypes::Schema;
use datafusion::{
    common::{Result, internal_err},
    physical_expr::{EquivalenceProperties, expressions::Column},
    physical_plan::{ExecutionPlan as _, projection::ProjectionExpr},
};
use genomdb_layout::{block::Field, catalog::TableEntry};

use super::{TableScanExec, properties};
use crate::{
    columns::Origin,
    distributed::{Plan, Share, Stages, StepExec},
};

impl TableScanExec {
    pub(crate) fn table(&self) -> &Arc<TableEntry> {
        &self.dataset.entry
    }

    pub(crate) const fn has_filters(&self) -> bool {
        !self.filters.is_empty()
    }

    /// The same scan of only the blocks of a share.
    pub(crate) fn with_share(&self, share: Share) -> Self {
        let mut scan = self.fresh();
        scan.selection.share = Some(share);
        scan
    }

    /// Returns the median of the bases that a block spans.
    pub(crate) fn block_bases(&self) -> i64 {
        let placed = self.survey.blocks.iter().filter(|block| block.contig.is_some());
        let mut bases: Vec<i64> = placed.map(|block| block.end.saturating_sub(block.start)).collect();
        bases.sort_unstable();
        bases.get(bases.len() / 2).copied().unwrap_or_default()
    }

    /// Divides a scan in genome order whose filters leave out rows: each task scans its pieces, and these are merged.
    pub(crate) fn in_pieces(&self, stages: &Stages) -> Result<Option<Plan>> {
        let is_divisible = self.ordered && self.has_filters() && self.limit.is_none() && !self.is_dynamic();
        let (table, width) = (&self.dataset.columns, self.output.len());
        let find =
            |origin| (0..table.schema.fields().len()).find(|index| table.origin(*index) == Some(&origin));
        let (true, 1.., Some(pieces), Some(contig), Some(start)) = (
            is_divisible,
            width,
            stages.pieces(self),
            find(Origin::Contig),
            find(Origin::Stored(Field::Start)),
        ) else {
            return Ok(None);
        };
        let (mut scan, mut fields) =
            (self.with_share(Share::Pieces(pieces.clone())), self.schema().fields().to_vec());
        for (index, alias) in [(contig, "__chrom"), (start, "__start")] {
            let field = table.schema.field(index);
            scan.output.push(ProjectionExpr {
                expr: Arc::new(Column::new(field.name(), index)),
                alias: alias.to_owned(),
            });
            fields.push(Arc::new(field.clone().with_name(alias)));
        }
        scan.properties = Arc::new(properties(EquivalenceProperties::new(Arc::new(Schema::new(fields))), 1));
        let keyed = (Arc::new(scan) as Plan, StepExec::with_key(&self.schema(), width));
        let own = StepExec::plan("OwnRowsExec", keyed, move |batch| {
            let Some(batch) = batch else { return Ok(None) };
            let [.., names, starts] = batch.columns() else { return internal_err!("rows have no positions") };
            let (rows, keys) = pieces.own_rows(&batch, names, starts)?;
            Ok(Some(rows.columns().iter().take(width).cloned().chain([keys]).collect()))
        });
        stages.merge_without_key(own, &self.schema(), width).map(Some)
    }
}

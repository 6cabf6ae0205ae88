//! A scan in genome order, of which each task takes some pieces.

use std::sync::Arc;

use datafusion::{common::internal_err, physical_plan::ExecutionPlan as _};

use super::{Plan, Stages, keyed::Keyed, step::StepExec};
use crate::scan::{TableScanExec, spans::Share};

impl TableScanExec {
    /// Divides a scan in genome order: each task scans its pieces.
    pub(super) fn in_pieces(&self, stages: &Stages) -> Option<Keyed> {
        let (scan, pieces) = (self.with_coordinates()?, stages.pieces(self, 0)?);
        let (scan, width) = (scan.with_share(Share::Pieces(pieces.clone())), self.schema().fields().len());
        let keyed = (Arc::new(scan) as Plan, StepExec::with_key(&self.schema(), width));
        let own = StepExec::plan("OwnRowsExec", keyed, move |batch| {
            let Some(batch) = batch else { return Ok(None) };
            let [.., names, starts] = batch.columns() else { return internal_err!("rows have no positions") };
            let (rows, keys) = pieces.own_rows(&batch, names, starts)?;
            Ok(Some(rows.columns().iter().take(width).cloned().chain([keys]).collect()))
        });
        Some(Keyed { plan: own, computes: self.computes() })
    }
}

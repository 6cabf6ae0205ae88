//! An interval join as one of several tasks runs it. Every task receives the whole collected side.

use std::sync::Arc;

use datafusion::{
    common::{JoinSide, Result},
    physical_plan::ExecutionPlan as _,
};

use super::{Plan, Stages, step::StepExec};
use crate::{
    interval_join::{IntervalJoinExec, kind::Alone},
    scan::scan_below,
};

impl IntervalJoinExec {
    /// Returns the index of the collected side among the inputs.
    pub(super) fn build_index(&self) -> usize {
        usize::from(self.kind.build != JoinSide::Left)
    }

    /// Returns the join of a task, given the collected side and, if there is one, the task's share of the other.
    pub(super) fn divided(
        &self,
        stages: &Stages,
        build: &Plan,
        share: Option<&Plan>,
    ) -> Result<Option<Plan>> {
        let Some(mut build) = stages.broadcast(build)? else { return Ok(None) };
        let (probe, _) = self.side(self.probe());
        let (mut probe, mut kind) = (Arc::clone(probe), self.kind);
        if kind.shown.build == Alone::None || kind.is_partial {
            let Some(share) = share else { return Ok(None) };
            probe = Arc::clone(share);
        } else {
            // A collected row needs all its matches: a task takes some of these rows, and reads what overlaps them.
            let pieces = scan_below(&probe).and_then(|scan| stages.pieces(scan, 0));
            let interval_exprs = self.side(kind.build).1.clone();
            let (Some(pieces), Some(_), Alone::None, Some(contig)) =
                (pieces, &self.regions, kind.shown.probe, interval_exprs.keys.first().cloned())
            else {
                return Ok(None);
            };
            kind.gap_max = pieces.length();
            let schema = build.schema();
            build = StepExec::plan(format!("OwnRowsExec: {pieces}"), (build, schema), move |batch| {
                let Some(batch) = batch else { return Ok(None) };
                let names = contig.evaluate(&batch)?.into_array(batch.num_rows())?;
                let starts = interval_exprs.start.evaluate(&batch)?.into_array(batch.num_rows())?;
                Ok(Some(pieces.own_rows(&batch, &names, &starts)?.0.columns().to_vec()))
            });
        }
        let inputs = if kind.build == JoinSide::Left { (build, probe) } else { (probe, build) };
        let output = (self.schema(), self.output.clone());
        Ok(Some(Arc::new(Self::new(inputs, self.condition.clone(), kind, output, self.regions.clone()))))
    }
}

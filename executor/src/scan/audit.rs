//! Notes the sources and samples that the scans of a plan read, for the audit log.

use std::sync::Arc;

use datafusion::{
    common::{
        Result,
        tree_node::{TreeNode as _, TreeNodeRecursion},
    },
    physical_plan::ExecutionPlan,
};

use super::{ReadColumns, TableScanExec};
use crate::resources::{sources_read::SourcesRead, usage::Usage};

impl Usage {
    pub(crate) fn note_reads_of(&self, plan: &Arc<dyn ExecutionPlan>) -> Result<()> {
        if !self.keeps_reads() {
            return Ok(());
        }
        plan.apply(|node| {
            if let Some(scan) = node.downcast_ref::<TableScanExec>() {
                let expressions = scan.filters.iter().chain(scan.output.iter().map(|output| &output.expr));
                let calls = ReadColumns::from_exprs(expressions, &scan.dataset.columns)?.samples;
                let (sources, rows) = scan.selection.names();
                self.note_read(SourcesRead { table: Arc::clone(&scan.dataset.entry), sources, rows, calls });
            }
            Ok(TreeNodeRecursion::Continue)
        })
        .map(drop)
    }
}

//! Divides the expressions of a scan into the steps in which each block is read.

use std::sync::Arc;

use datafusion::{
    common::Result,
    physical_expr::{PhysicalExpr, expressions::Column},
    physical_plan::ExecutionPlan as _,
};
use genomdb_layout::block::Field;

use super::{
    ReadColumns, TableScanExec,
    join_names::JoinNames,
    named_rows::NamedRows,
    read::{ReadPlan, Stage},
    repeated_calls::RepeatedCalls,
};
use crate::columns::Origin;

/// A region query whose values take no more than this gets them all at once.
const FETCH_AT_ONCE_BYTES_MAX: u64 = 16 << 20;

impl TableScanExec {
    fn stage(&self, exprs: &[Arc<dyn PhysicalExpr>]) -> Result<Stage> {
        let columns = ReadColumns::from_exprs(exprs, &self.dataset.columns)?;
        let exprs = exprs.iter().map(|expr| columns.rewrite(expr)).collect::<Result<_>>()?;
        Ok(Stage { columns, exprs })
    }

    fn filter_stage(&self, filters: &[Arc<dyn PhysicalExpr>]) -> Result<(RepeatedCalls, Stage)> {
        let mut stage = self.stage(filters)?;
        Ok((RepeatedCalls::extract(&mut stage.exprs, stage.columns.schema.fields().len())?, stage))
    }

    /// Returns [`ReadPlan::carriers`].
    fn carriers(&self) -> Result<Option<[Stage; 2]>> {
        let (table, mut of_variants, mut of_genotypes) = (&self.dataset.columns, Vec::new(), Vec::new());
        for (index, filter) in self.filters.iter().enumerate().filter(|_| self.dataset.has_calls()) {
            let names = ReadColumns::from_exprs([filter], table)?.names(table);
            if names == ["format[GT]"] {
                of_genotypes.push(Arc::clone(filter));
            } else if !names.iter().any(|name| name == "sample" || name.starts_with("format")) {
                of_variants.push(Arc::clone(filter));
            } else if index >= self.safe_filters {
                break;
            }
        }
        (!of_genotypes.is_empty())
            .then(|| Ok([self.stage(&of_variants)?, self.stage(&of_genotypes)?]))
            .transpose()
    }

    /// Returns the plan for reading each block.
    pub(super) fn read_plan(&self) -> Result<ReadPlan> {
        let mut cheap = Vec::new();
        let mut dear = Vec::new();
        let (safe, guarded) = self.filters.split_at(self.safe_filters);
        for filter in safe {
            let ReadColumns { columns, counts, .. } =
                ReadColumns::from_exprs([filter], &self.dataset.columns)?;
            let is_cheap =
                |column: &usize| self.dataset.columns.origin(*column).is_some_and(Origin::is_cheap);
            let is_cheap = counts.is_empty() && columns.iter().all(is_cheap);
            if is_cheap { &mut cheap } else { &mut dear }.push(Arc::clone(filter));
        }
        let stages = [cheap, dear].into_iter().filter(|filters| !filters.is_empty());
        let stages = stages.chain(guarded.iter().map(|filter| vec![Arc::clone(filter)]));
        let output: Vec<_> = self.output.iter().map(|output| Arc::clone(&output.expr)).collect();
        let block_bytes = self.block_bytes()?;
        let selective =
            self.selection.pruning.regions.is_some() || self.filters.is_empty() && self.named_rows.is_empty();
        let stages = stages.map(|filters| self.filter_stage(&filters)).collect::<Result<Vec<_>>>()?;
        let is_tested = |field| stages.iter().any(|(_, stage)| stage.columns.fields.contains(field));
        let has_intervals = [Field::Start, Field::End].iter().all(is_tested);
        let top = self.top.as_ref().map(|top| self.stage(&top.keys).map(|keys| (Arc::clone(top), keys)));
        let named_rows = |(index, names): &(usize, JoinNames)| {
            let column = Column::new(self.dataset.columns.schema.field(*index).name(), *index);
            Ok(NamedRows::new(self.stage(&[Arc::new(column)])?, names.clone()))
        };
        Ok(ReadPlan {
            dataset: Arc::clone(&self.dataset),
            regions: self.selection.pruning.regions.clone().filter(|_| has_intervals),
            stages,
            named_rows: self.named_rows.iter().map(named_rows).collect::<Result<_>>()?,
            carriers: self.carriers()?,
            top: top.transpose()?,
            output: self.stage(&output)?,
            schema: self.schema(),
            fetch_at_once: selective && self.top.is_none() && self.bytes()? <= FETCH_AT_ONCE_BYTES_MAX,
            block_bytes,
            samples: self.read_columns()?.samples,
            limit: self.limit,
            shared: Default::default(),
            keys: self.merges().then_some(Field::Start),
        })
    }
}

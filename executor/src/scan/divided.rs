//! A scan as one of several tasks runs it.

use std::sync::Arc;

use arrow::datatypes::DataType;
use arrow::datatypes::Schema;
use datafusion::{
    common::{Result, internal_err},
    physical_expr::{EquivalenceProperties, expressions::Column},
    physical_plan::{ExecutionPlan as _, projection::ProjectionExpr},
};
use genomdb_layout::{block::Field, catalog::TableEntry};

use super::{TableScanExec, properties};
use crate::distributed::Keyed;
use crate::{
    columns::Origin,
    distributed::{Plan, Share, Stages, StepExec},
    selection::Survey,
};

impl TableScanExec {
    pub(crate) fn table(&self) -> &Arc<TableEntry> {
        &self.dataset.entry
    }

    /// Whether every node knows the table, whose rows are stored or in linked files.
    pub(crate) fn is_in_catalog(&self) -> bool {
        !self.dataset.is_direct()
    }

    /// Whether it does more than decode: it leaves out rows, or sums up genotypes.
    pub(crate) fn computes(&self) -> bool {
        let shows_genotypes = self
            .schema()
            .fields()
            .iter()
            .any(|field| matches!(field.data_type(), DataType::Struct(_) | DataType::Map(..)));
        !self.filters.is_empty()
            || !shows_genotypes && self.read_columns().is_ok_and(|columns| !columns.counts.is_empty())
    }

    /// Returns the share of each contig in the work: its rows if all blocks are listed, and otherwise its length.
    pub(crate) fn contig_weights(&self) -> Vec<u64> {
        let contigs = &self.table().contigs;
        let is_read = |id| {
            !self.is_listed()
                && self
                    .selection
                    .pruning
                    .regions
                    .as_ref()
                    .is_none_or(|regions| !regions.intervals(id).is_empty())
        };
        let mut weights = Vec::from_iter(
            contigs
                .ids()
                .zip(contigs.iter())
                .map(|(id, contig)| contig.length.unwrap_or(1) * u64::from(is_read(id))),
        );
        for block in self.survey.blocks.iter().filter(|_| self.is_listed()) {
            block
                .contig
                .and_then(|id| weights.get_mut(id.0 as usize))
                .into_iter()
                .for_each(|weight| *weight += u64::from(block.records));
        }
        weights
    }

    /// The same scan of only the blocks of a share.
    pub(crate) fn with_share(&self, share: Share) -> Self {
        let mut scan = self.fresh();
        scan.selection.share = Some(share);
        scan
    }

    pub(crate) fn survey(&self) -> &Arc<Survey> {
        &self.survey
    }

    /// Divides a scan in genome order: each task scans its pieces.
    pub(crate) fn in_pieces(&self, stages: &Stages) -> Result<Option<Keyed>> {
        let is_divisible = self.ordered && self.limit.is_none() && !self.is_dynamic();
        let (table, width) = (&self.dataset.columns, self.output.len());
        let find =
            |origin| (0..table.schema.fields().len()).find(|index| table.origin(*index) == Some(&origin));
        let (true, 1.., Some(pieces), Some(contig), Some(start)) = (
            is_divisible,
            width,
            stages.pieces(self, 0),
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
        Ok(Some(Keyed { plan: own, computes: self.computes() }))
    }
}

//! A scan as one of several tasks runs it.

use std::sync::Arc;

use arrow::datatypes::{DataType, Schema};
use datafusion::{
    physical_expr::{EquivalenceProperties, expressions::Column},
    physical_plan::{ExecutionPlan as _, projection::ProjectionExpr},
};
use genomdb_layout::{block::Field, catalog::TableEntry};

use super::{TableScanExec, properties, selection::Survey, spans::Share};
use crate::columns::Origin;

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

    /// The same scan with the contig and the start after its columns, if it is in genome order and can be divided.
    pub(crate) fn with_coordinates(&self) -> Option<Self> {
        if !self.ordered || self.limit.is_some() || self.is_dynamic() || self.output.is_empty() {
            return None;
        }
        let table = &self.dataset.columns;
        let (mut scan, mut fields) = (self.clone(), self.schema().fields().to_vec());
        for (origin, alias) in [(Origin::Contig, "__chrom"), (Origin::Stored(Field::Start), "__start")] {
            let index =
                (0..table.schema.fields().len()).find(|index| table.origin(*index) == Some(&origin))?;
            let field = table.schema.field(index);
            scan.output.push(ProjectionExpr {
                expr: Arc::new(Column::new(field.name(), index)),
                alias: alias.to_owned(),
            });
            fields.push(Arc::new(field.clone().with_name(alias)));
        }
        scan.properties = Arc::new(properties(EquivalenceProperties::new(Arc::new(Schema::new(fields))), 1));
        Some(scan)
    }
}

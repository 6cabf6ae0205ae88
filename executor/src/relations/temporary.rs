//! Temporary tables: rows in the memory of one session.

mod source;

use std::{collections::HashMap, sync::Arc};

use arrow::{
    array::{ArrayRef, RecordBatch, UInt64Array},
    datatypes::{DataType, Field, Schema, SchemaRef},
};
use async_trait::async_trait;
use datafusion::{
    catalog::{Session, TableProvider, memory::MemorySourceConfig},
    common::Result,
    datasource::source::DataSourceExec,
    logical_expr::{Expr, TableType},
    physical_plan::ExecutionPlan,
};
use genomdb_layout::{catalog::TableEntry, key::TableId};
use genomdb_planner::{ColumnMetadata, ContigNames, TableMetadata};

use crate::columns::ROW_POSITION;

/// The temporary tables of a session, by the numbers of their entries in its catalog.
pub type TemporaryTables = HashMap<TableId, Arc<TemporaryTable>>;

/// The rows of a temporary table.
#[derive(Debug)]
pub struct TemporaryTable {
    entry: Arc<TableEntry>,
    batches: Vec<RecordBatch>,
}

impl TemporaryTable {
    /// The lowest number of a temporary table; no stored table gets so far.
    pub const FIRST_ID: TableId = TableId(1 << 31);

    /// Creates a plain table; the batches have the [columns](TableEntry::columns) of the entry.
    pub fn new(entry: TableEntry, batches: Vec<RecordBatch>) -> Self {
        Self { entry: Arc::new(entry), batches }
    }

    /// Returns the rows.
    pub fn batches(&self) -> &[RecordBatch] {
        &self.batches
    }

    /// Returns the same rows, with the last column [`ROW_POSITION`].
    pub(crate) fn numbered(&self) -> Result<Self> {
        let position = Arc::new(Field::new(ROW_POSITION, DataType::UInt64, false));
        let schema = Arc::new(Schema::new(Vec::from_iter(
            self.entry.schema.fields().iter().cloned().chain([position]),
        )));
        let mut positions = 0..;
        let numbered = |batch: &RecordBatch| {
            let own: ArrayRef =
                Arc::new(UInt64Array::from(Vec::from_iter(positions.by_ref().take(batch.num_rows()))));
            RecordBatch::try_new(Arc::clone(&schema), [batch.columns(), &[own]].concat())
        };
        let batches = self.batches.iter().map(numbered).collect::<Result<_, _>>()?;
        Ok(Self::new(TableEntry { schema, ..TableEntry::clone(&self.entry) }, batches))
    }

    pub(crate) fn metadata(&self) -> TableMetadata {
        let contigs = ContigNames::new(Arc::clone(&self.entry), Box::new(|| Ok(Vec::new())));
        ColumnMetadata::of_table(&Arc::new(contigs), &self.entry.schema)
    }
}

#[async_trait]
impl TableProvider for TemporaryTable {
    fn schema(&self) -> SchemaRef {
        self.entry.columns(false)
    }

    fn table_type(&self) -> TableType {
        TableType::Temporary
    }

    async fn scan(
        &self,
        _: &dyn Session,
        projection: Option<&[usize]>,
        _: &[Expr],
        _: Option<usize>,
    ) -> Result<Arc<dyn ExecutionPlan>> {
        let partitions = std::slice::from_ref(&self.batches);
        let rows = MemorySourceConfig::try_new(partitions, self.schema(), projection.map(<[usize]>::to_vec))?;
        Ok(DataSourceExec::from_data_source(source::SlicedSource(rows)))
    }
}

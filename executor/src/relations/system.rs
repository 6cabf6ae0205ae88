//! Tables of the dataset `system`: facts about the node, as rows that are made for each scan.

use std::sync::Arc;

use arrow::{array::RecordBatch, datatypes::SchemaRef};
use async_trait::async_trait;
use datafusion::{
    catalog::{Session, TableProvider, memory::MemorySourceConfig},
    common::Result,
    config::ConfigOptions,
    logical_expr::{Expr, TableProviderFilterPushDown, TableType},
    physical_plan::{
        ExecutionPlan,
        streaming::{PartitionStream, StreamingTableExec},
    },
};

/// The dataset of these tables; no other has its name.
pub const SYSTEM_DATASET: &str = "system";

/// A function that makes the rows of a table, from the settings of the querying session.
type MakeBatch = dyn Fn(&ConfigOptions) -> Result<RecordBatch> + Send + Sync;

/// A function that makes the rows of a table; it may leave out those for which a filter is false.
type MakeStream = dyn Fn(&[Expr]) -> Arc<dyn PartitionStream> + Send + Sync;

#[derive(Clone)]
enum Rows {
    Batch(Arc<MakeBatch>),
    Stream(Arc<MakeStream>),
}

/// A table whose rows are made anew for each scan.
#[derive(Clone, derive_more::Debug)]
#[debug("SystemTable {{ name: {name:?}, .. }}")]
pub struct SystemTable {
    name: &'static str,
    schema: SchemaRef,
    rows: Rows,
}

impl SystemTable {
    /// A table in [`SYSTEM_DATASET`]; `rows` makes batches of `schema`.
    pub fn new(
        name: &'static str,
        schema: SchemaRef,
        rows: impl Fn(&ConfigOptions) -> Result<RecordBatch> + Send + Sync + 'static,
    ) -> Self {
        Self { name, schema, rows: Rows::Batch(Arc::new(rows)) }
    }

    /// A table in [`SYSTEM_DATASET`] whose rows may not fit in memory.
    pub fn streamed(name: &'static str, rows: Arc<dyn PartitionStream>) -> Self {
        Self::filtered(name, Arc::clone(rows.schema()), move |_| Arc::clone(&rows))
    }

    /// As [`SystemTable::streamed`]; `rows` gets the filters of a scan, and may leave out rows that fail them.
    pub fn filtered(
        name: &'static str,
        schema: SchemaRef,
        rows: impl Fn(&[Expr]) -> Arc<dyn PartitionStream> + Send + Sync + 'static,
    ) -> Self {
        Self { name, schema, rows: Rows::Stream(Arc::new(rows)) }
    }

    /// Returns the table's name.
    pub const fn name(&self) -> &'static str {
        self.name
    }

    /// Returns the table's columns.
    pub const fn schema(&self) -> &SchemaRef {
        &self.schema
    }
}

#[async_trait]
impl TableProvider for SystemTable {
    fn schema(&self) -> SchemaRef {
        Arc::clone(&self.schema)
    }

    fn table_type(&self) -> TableType {
        TableType::Base
    }

    fn supports_filters_pushdown(&self, filters: &[&Expr]) -> Result<Vec<TableProviderFilterPushDown>> {
        Ok(vec![TableProviderFilterPushDown::Inexact; filters.len()])
    }

    async fn scan(
        &self,
        state: &dyn Session,
        projection: Option<&[usize]>,
        filters: &[Expr],
        _: Option<usize>,
    ) -> Result<Arc<dyn ExecutionPlan>> {
        let schema = Arc::clone(&self.schema);
        Ok(match &self.rows {
            Rows::Batch(make) => {
                let projection = projection.map(<[usize]>::to_vec);
                MemorySourceConfig::try_new_exec(&[vec![make(state.config_options())?]], schema, projection)?
            }
            Rows::Stream(rows) => Arc::new(StreamingTableExec::try_new(
                schema,
                vec![rows(filters)],
                projection,
                [],
                false,
                None,
            )?),
        })
    }
}

//! Tables of the dataset `system`: facts about the node, as rows that are made for each scan.

use std::{fmt, sync::Arc};

use arrow::{array::RecordBatch, datatypes::SchemaRef};
use async_trait::async_trait;
use datafusion::{
    catalog::{Session, TableProvider, memory::MemorySourceConfig},
    common::Result,
    config::ConfigOptions,
    logical_expr::{Expr, TableType},
    physical_plan::{
        ExecutionPlan,
        streaming::{PartitionStream, StreamingTableExec},
    },
};

/// The dataset of these tables; no other has its name.
pub const SYSTEM_DATASET: &str = "system";

/// A function that makes the rows of a table, from the settings of the session that asks.
type MakeBatch = dyn Fn(&ConfigOptions) -> Result<RecordBatch> + Send + Sync;

#[derive(Clone)]
enum Rows {
    Batch(Arc<MakeBatch>),
    Stream(Arc<dyn PartitionStream>),
}

/// A table whose rows are made anew for each scan.
#[derive(Clone)]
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
        Self { name, schema: Arc::clone(rows.schema()), rows: Rows::Stream(rows) }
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

impl fmt::Debug for SystemTable {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("SystemTable").field("name", &self.name).finish_non_exhaustive()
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

    async fn scan(
        &self,
        state: &dyn Session,
        projection: Option<&[usize]>,
        _: &[Expr],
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
                vec![Arc::clone(rows)],
                projection,
                [],
                false,
                None,
            )?),
        })
    }
}

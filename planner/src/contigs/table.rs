//! The contigs of a table, as a table of intervals.

use std::{pin::Pin, sync::Arc};

use arrow::{
    array::{ArrayRef, DictionaryArray, Int64Array, RecordBatch, StringArray},
    datatypes::{Int32Type, SchemaRef},
};
use datafusion::{
    catalog::{Session, TableProvider},
    common::Result,
    datasource::{MemTable, provider_as_source, source_as_provider},
    logical_expr::{Expr, TableSource, TableType},
    physical_plan::ExecutionPlan,
};

use crate::{ContigNames, TableContigs};

/// The contigs of a table in their order, each as an interval from its first to its last base.
#[derive(derive_more::Debug)]
#[debug("ContigTable {{ contigs: {contigs:?}, .. }}")]
pub(crate) struct ContigTable {
    rows: MemTable,
    contigs: Arc<ContigNames>,
}

impl ContigTable {
    /// Returns the table of these contigs.
    pub(crate) fn source(contigs: Arc<ContigNames>) -> Result<Arc<dyn TableSource>> {
        let all = || contigs.listed_contigs();
        let lengths = || all().map(|contig| contig.length.and_then(|length| i64::try_from(length).ok()));
        let names: DictionaryArray<Int32Type> = all().map(|contig| &*contig.name).collect();
        let columns: [(&str, ArrayRef); 5] = [
            ("chrom", Arc::new(names)),
            ("start", Arc::new(all().map(|_| Some(0)).collect::<Int64Array>())),
            ("end", Arc::new(lengths().collect::<Int64Array>())),
            ("length", Arc::new(lengths().collect::<Int64Array>())),
            ("md5", Arc::new(all().map(|contig| contig.md5.as_deref()).collect::<StringArray>())),
        ];
        let batch = RecordBatch::try_from_iter_with_nullable(
            columns.into_iter().map(|(name, column)| (name, column, true)),
        )?;
        let rows = MemTable::try_new(batch.schema(), vec![vec![batch]])?;
        Ok(provider_as_source(Arc::new(Self { rows, contigs })))
    }
}

/// Returns the contigs of a table: those that this table lists, or what `others` say.
pub(crate) fn contigs_of(
    source: &Arc<dyn TableSource>,
    others: &TableContigs<'_>,
) -> Option<Arc<ContigNames>> {
    let provider = source_as_provider(source).ok();
    let own = provider.as_ref().and_then(|provider| provider.downcast_ref::<ContigTable>());
    own.map(|table| Arc::clone(&table.contigs)).or_else(|| others(source))
}

impl TableProvider for ContigTable {
    fn schema(&self) -> SchemaRef {
        self.rows.schema()
    }

    fn table_type(&self) -> TableType {
        TableType::Base
    }

    /// Without `async_trait`, for the compile time: see `docs/internals/decisions/020-build-times.md`.
    fn scan<'table: 'plan, 'session: 'plan, 'projection: 'plan, 'filters: 'plan, 'plan>(
        &'table self,
        state: &'session dyn Session,
        projection: Option<&'projection [usize]>,
        filters: &'filters [Expr],
        limit: Option<usize>,
    ) -> Pin<Box<dyn Future<Output = Result<Arc<dyn ExecutionPlan>>> + Send + 'plan>> {
        self.rows.scan(state, projection, filters, limit)
    }
}

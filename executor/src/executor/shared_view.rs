//! A view whose reader may not read its tables (ACCESS-2).
//!
//! The view runs as a query of its own, with the default settings. To the reader's query it is a leaf, so no expression
//! of the reader meets a hidden row, and no plan, warning or error shows its definition.

use std::{future::ready, sync::Arc};

use arrow::datatypes::SchemaRef;
use datafusion::{
    catalog::{Session, TableProvider},
    common::{Column, DataFusionError, Result, exec_datafusion_err, tree_node::TreeNodeRecursion},
    datasource::source_as_provider,
    execution::{SendableRecordBatchStream, TaskContext},
    logical_expr::{Expr, LogicalPlan, LogicalPlanBuilder, TableProviderFilterPushDown, TableType},
    physical_plan::{
        ExecutionPlan,
        stream::RecordBatchStreamAdapter,
        streaming::{PartitionStream, StreamingTableExec},
    },
};
use futures::{StreamExt as _, TryStreamExt as _, future::BoxFuture, stream};
use genomdb_layout::catalog::{Catalog, TableKind};
use genomdb_planner::{ContigNames, PlanSize, Query, TableMetadata, TableName, is_coordinate_filter};
use genomdb_storage::StorageError;

use crate::{Executor, NodeBusy, Prepared, compact, settings::has_raw_tags};

pub(crate) struct SharedView {
    name: TableName,
    executor: Executor,
    catalog: Arc<Catalog>,
    /// Not yet optimized.
    plan: LogicalPlan,
    schema: SchemaRef,
    pub(crate) metadata: TableMetadata,
}

/// Errors may quote this text.
impl std::fmt::Debug for SharedView {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_tuple("SharedView").field(&self.name).finish_non_exhaustive()
    }
}

impl SharedView {
    /// Plans a view of the unrestricted catalog.
    pub(crate) fn new(of_reader: &Executor, catalog: &Arc<Catalog>, name: &TableName) -> Result<Self> {
        let mut executor = of_reader.for_shared_view();
        let (query, text) = (Query::select_all(name.to_table(), None), String::new());
        // The bytes of the tags keep their order and types in an export, but would show those that a view removes.
        if has_raw_tags(of_reader.state.config_options())
            && executor.plan_records(catalog, (&query, &text), TableKind::Alignments, Ok).is_ok_and(|plan| {
                plan.unchanged.len() == plan.schema().fields().len() && plan.unchanged.contains("tags")
            })
        {
            executor = executor.with_setting("genomdb.raw_tags", "true")?;
        }
        let bound = executor.bind(catalog, &query, &text).map_err(|error| masked(name, error))?;
        // Only the optimized plan has the final types.
        let prepared = executor.optimize(catalog, bound.plan.clone()).map_err(|error| masked(name, error))?;
        let metadata =
            bound.metadata.iter().map(|column| Some(column.clone()?.of_shared_view(name))).collect();
        let (name, catalog) = (name.clone(), Arc::clone(catalog));
        Ok(Self { name, executor, catalog, plan: bound.plan, schema: prepared.schema, metadata })
    }

    pub(crate) fn contigs(&self) -> Option<Arc<ContigNames>> {
        self.metadata.get(self.schema.index_of("chrom").ok()?)?.as_ref()?.contigs().cloned()
    }

    pub(crate) fn prepare(
        &self,
        columns: &SchemaRef,
        filters: &[Expr],
        limit: Option<usize>,
    ) -> Result<Prepared> {
        let rows = LogicalPlanBuilder::from(self.plan.clone());
        let rows = filters.iter().try_fold(rows, |rows, filter| rows.filter(filter.clone()))?;
        let columns = columns.fields().iter().map(|field| Expr::from(Column::from_name(field.name())));
        self.executor.optimize(&self.catalog, rows.project(columns)?.limit(0, limit)?.build()?)
    }

    fn plan_scan(
        &self,
        session: &dyn Session,
        projection: Option<&[usize]>,
        filters: &[Expr],
        limit: Option<usize>,
    ) -> Result<Arc<dyn ExecutionPlan>> {
        let schema = match projection {
            Some(columns) => Arc::new(self.schema.project(columns)?),
            None => self.schema(),
        };
        let prepared = self.prepare(&schema, filters, limit).map_err(|error| masked(&self.name, error))?;
        let (name, executor) = (self.name.clone(), self.executor.clone());
        let rows = Arc::new(Rows { name, executor, prepared, schema });
        if let Some(scans) = session.config().get_extension::<ViewScans>() {
            scans.0.lock().push(Arc::clone(&rows));
        }
        Ok(Arc::new(StreamingTableExec::try_new(
            Arc::clone(&rows.schema),
            vec![rows],
            None,
            [],
            false,
            None,
        )?))
    }
}

impl TableProvider for SharedView {
    fn schema(&self) -> SchemaRef {
        Arc::clone(&self.schema)
    }

    fn table_type(&self) -> TableType {
        TableType::View
    }

    /// Only regions reach the view's scans. With a filter on names, the bytes read would tell whether a name exists.
    fn supports_filters_pushdown(&self, filters: &[&Expr]) -> Result<Vec<TableProviderFilterPushDown>> {
        let support = |filter: &&Expr| match is_coordinate_filter(filter) {
            true => TableProviderFilterPushDown::Inexact,
            false => TableProviderFilterPushDown::Unsupported,
        };
        Ok(filters.iter().map(support).collect())
    }

    /// Without `async_trait`, for the compile time: see `docs/internals/decisions/020-build-times.md`.
    fn scan<'view: 'plan, 'session: 'plan, 'projection: 'plan, 'filters: 'plan, 'plan>(
        &'view self,
        session: &'session dyn Session,
        projection: Option<&'projection [usize]>,
        filters: &'filters [Expr],
        limit: Option<usize>,
    ) -> BoxFuture<'plan, Result<Arc<dyn ExecutionPlan>>> {
        Box::pin(ready(self.plan_scan(session, projection, filters, limit)))
    }
}

/// Collects the scans of shared views in a plan, as an extension of its session.
#[derive(Debug, Default)]
pub(crate) struct ViewScans(pub(crate) parking_lot::Mutex<Vec<Arc<Rows>>>);

/// One scan of a view.
#[derive(Clone, derive_more::Debug)]
#[debug("Rows({name:?}, ..)")]
pub(crate) struct Rows {
    name: TableName,
    executor: Executor,
    prepared: Prepared,
    schema: SchemaRef,
}

#[cfg(feature = "distributed")]
impl Rows {
    pub(crate) async fn operators(&self, outer: &TaskContext) -> Result<Arc<dyn ExecutionPlan>> {
        Ok(self.executor.plan_within(self.prepared.clone(), outer).await?.plan)
    }

    /// Returns only the rows of a task's share.
    pub(crate) fn with_share(&self, share: crate::stages::view_share::ViewShare) -> Self {
        let mut rows = self.clone();
        Arc::make_mut(&mut rows.executor.state).config_mut().set_extension(Arc::new(share));
        rows
    }
}

impl PartitionStream for Rows {
    fn schema(&self) -> &SchemaRef {
        &self.schema
    }

    fn execute(&self, context: Arc<TaskContext>) -> SendableRecordBatchStream {
        let Self { name, executor, prepared, schema } = self.clone();
        let rows = stream::once(async move {
            executor.plan_within(prepared, &context).await?.start().map(|running| running.stream)
        })
        .try_flatten();
        let rows = rows.map(move |batch| {
            batch.and_then(|batch| Ok(compact::batch(&batch, &schema)?)).map_err(|error| masked(&name, error))
        });
        Box::pin(RecordBatchStreamAdapter::new(Arc::clone(&self.schema), rows))
    }
}

/// Returns the levels of a plan, with those of the deepest shared view that it runs.
pub(crate) fn levels(plan: &LogicalPlan) -> Result<usize> {
    // A level of AND or OR takes little stack.
    let of = |size: PlanSize| size.levels + size.connectives / 2;
    let mut below = 0;
    plan.apply_with_subqueries(|node| {
        if let LogicalPlan::TableScan(scan) = node
            && let Ok(table) = source_as_provider(&scan.source)
            && let Some(view) = table.downcast_ref::<SharedView>()
        {
            below = below.max(of(PlanSize::of(&view.plan)));
        }
        Ok(TreeNodeRecursion::Continue)
    })?;
    Ok(of(PlanSize::of(plan)) + below)
}

/// Replaces an error that may quote a hidden name or value.
fn masked(view: &TableName, error: DataFusionError) -> DataFusionError {
    match error.find_root() {
        DataFusionError::ResourcesExhausted(_) => error,
        DataFusionError::External(source) if source.is::<StorageError>() || source.is::<NodeBusy>() => error,
        _ => exec_datafusion_err!("view `{view}` failed; an admin who queries it sees the cause"),
    }
}

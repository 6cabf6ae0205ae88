//! One stream of rows as the tasks compute it: each has some of them, with a key by which the order is restored.

use std::sync::Arc;

use datafusion::{
    common::Result,
    physical_expr::{PhysicalExpr, expressions::Column},
    physical_plan::{
        ExecutionPlan as _,
        coop::CooperativeExec,
        filter::FilterExec,
        projection::{ProjectionExec, ProjectionExpr},
    },
};

use super::{Plan, step::StepExec};
use crate::scan::pieces::Pieces;

/// A task's share of a plan of one partition.
#[derive(Clone)]
pub(crate) struct Keyed {
    /// Its last column is the key, which ascends.
    pub(crate) plan: Plan,
    /// Whether the tasks do more than decode: otherwise it is cheaper to fetch the compressed blocks.
    pub(crate) computes: bool,
}

fn column(plan: &Plan, index: usize) -> ProjectionExpr {
    let name = plan.schema().field(index).name().clone();
    ProjectionExpr::new(Arc::new(Column::new(&name, index)), name)
}

/// Returns some columns of a plan.
pub(super) fn columns(plan: Plan, indexes: impl IntoIterator<Item = usize>) -> Result<Plan> {
    let shown = Vec::from_iter(indexes.into_iter().map(|index| column(&plan, index)));
    Ok(Arc::new(ProjectionExec::try_new(shown, plan)?))
}

/// Returns only the values of some expressions; a scan then reads no other column.
pub(crate) fn projected(plan: Plan, values: impl Iterator<Item = Arc<dyn PhysicalExpr>>) -> Result<Plan> {
    let projection = ProjectionExec::try_new(
        values.map(|value| ProjectionExpr::new(value, "__value")),
        Arc::clone(&plan),
    )?;
    let scan = plan
        .downcast_ref::<crate::scan::TableScanExec>()
        .map(|scan| scan.try_swapping_with_projection(&projection));
    Ok(scan.transpose()?.flatten().unwrap_or_else(|| Arc::new(projection)))
}

impl Keyed {
    /// Keeps the rows that have their `position` in a piece of the task.
    pub(crate) fn own_rows(rows: Plan, position: &str, pieces: Pieces) -> Result<Self> {
        let schema = rows.schema();
        let (chrom, position) = (schema.index_of("chrom")?, schema.index_of(position)?);
        let keyed = (rows, StepExec::with_key(&schema, schema.fields().len()));
        let plan = StepExec::plan(format!("OwnRowsExec: {pieces}"), keyed, move |batch| {
            let own = batch
                .map(|batch| pieces.own_rows(&batch, batch.column(chrom), batch.column(position)))
                .transpose()?;
            Ok(own.map(|(rows, keys)| rows.columns().iter().cloned().chain([keys]).collect()))
        });
        Ok(Self { plan, computes: true })
    }

    /// Takes computed rows that have their key at an index.
    pub(crate) fn with_key_at(rows: Plan, key: usize) -> Result<Self> {
        let others = (0..rows.schema().fields().len()).filter(|index| *index != key);
        Ok(Self { plan: columns(rows, others.chain([key]))?, computes: true })
    }

    pub(crate) fn key(&self) -> usize {
        self.plan.schema().fields().len() - 1
    }

    /// Returns the share of an operator above, if that takes each row by itself.
    pub(super) fn through(&self, operator: &Plan) -> Result<Option<Self>> {
        let rows = Arc::clone(&self.plan);
        Ok(if let Some(projection) = operator.downcast_ref::<ProjectionExec>() {
            let shown = projection.expr().iter().cloned().chain([column(&rows, self.key())]);
            Some(Self { plan: Arc::new(ProjectionExec::try_new(shown, rows)?), ..*self })
        } else if let Some(filter) =
            operator.downcast_ref::<FilterExec>().filter(|_| operator.fetch().is_none())
        {
            let rows = Arc::new(FilterExec::try_new(Arc::clone(filter.predicate()), rows)?);
            let shown = filter
                .projection()
                .as_ref()
                .map_or_else(|| Vec::from_iter(0..self.key()), |shown| shown.to_vec());
            Some(Self { plan: columns(rows, shown.into_iter().chain([self.key()]))?, computes: true })
        } else {
            operator.is::<CooperativeExec>().then(|| self.clone())
        })
    }
}

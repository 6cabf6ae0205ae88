//! Plans the nodes of table functions.

use std::sync::Arc;

use datafusion::{
    catalog::Session,
    common::Result,
    execution::context::QueryPlanner,
    logical_expr::{LogicalPlan, UserDefinedLogicalNode, physical_planning_context::PhysicalPlanningContext},
    physical_plan::{ExecutionPlan, execute_stream},
    physical_planner::{DefaultPhysicalPlanner, ExtensionPlanner, PhysicalPlanner},
};
use futures::future::BoxFuture;
use genomdb_planner::{
    plannable,
    table_functions::{Computation, IntervalNode, with_cohort_filters},
};

use super::{IntervalExec, analysis::SampleClasses};

/// The planner of a session, which knows table functions.
#[derive(Debug)]
pub(crate) struct IntervalPlanner;

// Without `async_trait`, for the compile time: see `docs/internals/decisions/020-build-times.md`.
impl QueryPlanner for IntervalPlanner {
    fn create_physical_plan<'planner: 'future, 'plan: 'future, 'session: 'future, 'future>(
        &'planner self,
        plan: &'plan LogicalPlan,
        session: &'session dyn Session,
    ) -> BoxFuture<'future, Result<Arc<dyn ExecutionPlan>>> {
        plan_query(plan, session)
    }
}

impl ExtensionPlanner for IntervalPlanner {
    fn plan_extension<'a: 'h, 'b: 'h, 'c: 'h, 'd: 'h, 'plan: 'h, 'e: 'h, 'f: 'h, 'g: 'h, 'h>(
        &'a self,
        _: &'b dyn PhysicalPlanner,
        node: &'c dyn UserDefinedLogicalNode,
        _: &'d [&'plan LogicalPlan],
        inputs: &'e [Arc<dyn ExecutionPlan>],
        session: &'f dyn Session,
        _: &'g PhysicalPlanningContext,
    ) -> BoxFuture<'h, Result<Option<Arc<dyn ExecutionPlan>>>> {
        plan_node(node, inputs, session)
    }
}

fn plan_query<'a>(
    plan: &'a LogicalPlan,
    session: &'a dyn Session,
) -> BoxFuture<'a, Result<Arc<dyn ExecutionPlan>>> {
    Box::pin(async move {
        let planner = DefaultPhysicalPlanner::with_extension_planners(vec![Arc::new(IntervalPlanner)]);
        planner.create_physical_plan(&plannable(with_cohort_filters(plan.clone())?)?, session).await
    })
}

fn plan_node<'a>(
    node: &'a dyn UserDefinedLogicalNode,
    inputs: &'a [Arc<dyn ExecutionPlan>],
    session: &'a dyn Session,
) -> BoxFuture<'a, Result<Option<Arc<dyn ExecutionPlan>>>> {
    Box::pin(async move {
        let schema = Arc::clone(node.schema().inner());
        let Some(node) = node.as_any().downcast_ref::<IntervalNode>() else { return Ok(None) };
        let (mut inputs, mut classes) = (inputs.to_vec(), None);
        // Every partition, on every node, needs the whole sample sheet.
        if let (Computation::CountByVariant { .. }, 2) = (&node.spec().computation, inputs.len())
            && let Some(sample_sheet) = inputs.pop()
        {
            classes =
                Some(Arc::new(SampleClasses::read(execute_stream(sample_sheet, session.task_ctx())?).await?));
        }
        let operator = IntervalExec { classes, ..IntervalExec::new(node.spec().clone(), inputs, schema) };
        Ok(Some(Arc::new(operator) as Arc<dyn ExecutionPlan>))
    })
}

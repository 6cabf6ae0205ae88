//! Plans the nodes of table functions.

use std::sync::Arc;

use async_trait::async_trait;
use datafusion::{
    catalog::Session,
    common::Result,
    execution::context::QueryPlanner,
    logical_expr::{LogicalPlan, UserDefinedLogicalNode, physical_planning_context::PhysicalPlanningContext},
    physical_plan::{ExecutionPlan, execute_stream},
    physical_planner::{DefaultPhysicalPlanner, ExtensionPlanner, PhysicalPlanner},
};
use genomdb_planner::table_functions::{Analysis, IntervalNode, Operation, with_cohort_filters};

use super::IntervalExec;
use crate::analysis::SampleClasses;

/// The planner of a session, which knows table functions.
#[derive(Debug)]
pub(crate) struct IntervalPlanner;

#[async_trait]
impl QueryPlanner for IntervalPlanner {
    async fn create_physical_plan(
        &self,
        plan: &LogicalPlan,
        session: &dyn Session,
    ) -> Result<Arc<dyn ExecutionPlan>> {
        let planner = DefaultPhysicalPlanner::with_extension_planners(vec![Arc::new(Self)]);
        planner.create_physical_plan(&with_cohort_filters(plan.clone())?, session).await
    }
}

#[async_trait]
impl ExtensionPlanner for IntervalPlanner {
    async fn plan_extension(
        &self,
        _: &dyn PhysicalPlanner,
        node: &dyn UserDefinedLogicalNode,
        _: &[&LogicalPlan],
        inputs: &[Arc<dyn ExecutionPlan>],
        session: &dyn Session,
        _: &PhysicalPlanningContext,
    ) -> Result<Option<Arc<dyn ExecutionPlan>>> {
        let schema = Arc::clone(node.schema().inner());
        let Some(node) = node.as_any().downcast_ref::<IntervalNode>() else { return Ok(None) };
        let (mut inputs, mut classes) = (inputs.to_vec(), None);
        // Every partition, on every node, needs the whole sheet.
        if let (Operation::Genotypes(Analysis::CountByVariant { .. }), 2) = (node.operation(), inputs.len())
            && let Some(sheet) = inputs.pop()
        {
            classes = Some(Arc::new(SampleClasses::of(execute_stream(sheet, session.task_ctx())?).await?));
        }
        Ok(Some(Arc::new(IntervalExec {
            classes,
            ..IntervalExec::new(node.operation().clone(), inputs, schema)
        })))
    }
}

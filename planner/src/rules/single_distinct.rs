//! DataFusion turns `count(DISTINCT x)` into two aggregations, and names their keys by how they print. That fails for
//! keys that print alike, such as `a` and `CAST(a AS TEXT)`.

use std::collections::HashSet;

use datafusion::{
    common::{Result, tree_node::Transformed},
    logical_expr::LogicalPlan,
    optimizer::{
        ApplyOrder, OptimizerConfig, OptimizerRule, single_distinct_to_groupby::SingleDistinctToGroupBy,
    },
};

/// DataFusion's rule for one distinct aggregate, which leaves an aggregation with such keys as it is.
#[derive(Debug, Default)]
pub struct SingleDistinctRule(SingleDistinctToGroupBy);

impl OptimizerRule for SingleDistinctRule {
    fn name(&self) -> &str {
        self.0.name()
    }

    fn apply_order(&self) -> Option<ApplyOrder> {
        self.0.apply_order()
    }

    fn rewrite(&self, plan: LogicalPlan, config: &dyn OptimizerConfig) -> Result<Transformed<LogicalPlan>> {
        let mut names = HashSet::new();
        match &plan {
            LogicalPlan::Aggregate(aggregate)
                if !aggregate.group_expr.iter().all(|key| names.insert(key.schema_name().to_string())) =>
            {
                Ok(Transformed::no(plan))
            }
            _ => self.0.rewrite(plan, config),
        }
    }
}

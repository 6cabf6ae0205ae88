//! `calls(t)` of a whole table or file is a scan of its calls, which reads only the fields that a query names.

use std::sync::Arc;

use datafusion::{
    common::{Column, Result, config::ConfigOptions, tree_node::Transformed},
    logical_expr::{Expr, LogicalPlan, LogicalPlanBuilder, TableScan, TableSource, expr::FieldMetadata},
    optimizer::AnalyzerRule,
};

use crate::{lineage::shown, table_functions::UNNESTED_CALLS, traversal::Traversal};

/// Returns the calls of a table, if it is one of variants.
type CallsOf = fn(&Arc<dyn TableSource>) -> Option<Arc<dyn TableSource>>;

/// Replaces the plan of `calls(t)`, which unnests the genotypes.
#[derive(Debug)]
pub struct StoredCallsRule(CallsOf);

impl StoredCallsRule {
    /// Takes the function that returns the calls of a table of variants.
    pub const fn new(calls_of: CallsOf) -> Self {
        Self(calls_of)
    }

    fn as_scan(&self, node: &LogicalPlan) -> Option<LogicalPlan> {
        let (LogicalPlan::Projection(_), [LogicalPlan::Unnest(unnest)]) = (node, &node.inputs()[..]) else {
            return None;
        };
        let is_of_calls = unnest.exec_columns.iter().map(|column| column.name.as_str()).eq(UNNESTED_CALLS);
        let scan = whole_scan(unnest.input.inputs().first().filter(|_| is_of_calls)?)?;
        let calls = LogicalPlanBuilder::scan(scan.table_name.clone(), self.0(&scan.source)?, None).ok()?;
        let columns = node.schema().iter().map(|(table, field)| {
            let own = calls
                .schema()
                .iter()
                .find(|(_, own)| own.name() == field.name() && own.data_type() == field.data_type())?;
            Some(Expr::from(Column::from(own)).alias_qualified_with_metadata(
                table.cloned(),
                field.name(),
                Some(FieldMetadata::from(&**field)),
            ))
        });
        let columns = columns.collect::<Option<Vec<_>>>()?;
        calls.project(columns).and_then(LogicalPlanBuilder::build).ok()
    }
}

/// Returns the scan whose rows a plan shows, with columns of the same names.
fn whole_scan(plan: &LogicalPlan) -> Option<&TableScan> {
    let input = match plan {
        LogicalPlan::TableScan(scan) => {
            return (scan.filters.is_empty() && scan.fetch.is_none()).then_some(scan);
        }
        LogicalPlan::SubqueryAlias(alias) => &alias.input,
        LogicalPlan::Projection(projection) => &projection.input,
        _ => return None,
    };
    let mut fields = plan.schema().fields().iter().enumerate();
    fields
        .all(|(index, field)| {
            shown(plan, index).is_some_and(|(_, from)| input.schema().field(from).name() == field.name())
        })
        .then(|| whole_scan(input))?
}

impl AnalyzerRule for StoredCallsRule {
    fn name(&self) -> &str {
        "stored_calls"
    }

    fn analyze(&self, plan: LogicalPlan, _: &ConfigOptions) -> Result<LogicalPlan> {
        Ok(plan
            .rewrite_up(|node| Ok(self.as_scan(&node).map_or(Transformed::no(node), Transformed::yes)))?
            .data)
    }
}

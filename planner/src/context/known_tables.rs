//! The plans and rows of the parts of a query, which its lowering requests.

use std::{collections::BTreeSet, sync::Arc};

use arrow::datatypes::{DataType, Schema};
use datafusion::{
    common::{DFSchema, DFSchemaRef, Result, not_impl_err, plan_err},
    datasource::{cte_worktable::CteWorkTable, provider_as_source},
    logical_expr::{Expr, LogicalPlan, LogicalPlanBuilder},
    sql::{planner::PlannerContext, sqlparser::ast as sql},
};

use super::Context;
use crate::{
    PlanSize, Purpose,
    bind::{Binder, data_types::keep_digits, modifiers, tag_views},
    lower::KnownTables,
};

fn within(outer: Vec<DFSchemaRef>) -> PlannerContext {
    let mut context = PlannerContext::new();
    outer.into_iter().for_each(|schema| context.append_outer_query_schema(schema));
    context
}

impl KnownTables for Context<'_> {
    fn plan(&self, query: sql::Query, outer: Vec<DFSchemaRef>) -> Result<LogicalPlan> {
        let mut statement = sql::Statement::Query(Box::new(query));
        keep_digits(&mut statement);
        modifiers::check(&mut statement, self)?;
        let plan = || self.sql_to_rel().sql_statement_to_plan_with_context(statement, &mut within(outer));
        let plan = self.binder.locating(plan)?;
        self.binder.survey(&plan).map(|()| plan)
    }

    fn expr(&self, mut expr: sql::Expr, schema: &DFSchema, outer: Vec<DFSchemaRef>) -> Result<Expr> {
        keep_digits(&mut expr);
        modifiers::check(&mut expr, self)?;
        self.binder.locating(|| self.sql_to_rel().sql_to_expr(expr, schema, &mut within(outer)))
    }

    fn last_round(&self, name: &str, schema: &Schema) -> Result<LogicalPlan> {
        if !self.state.config_options().execution.enable_recursive_ctes {
            return not_impl_err!("Recursive CTEs are not enabled");
        }
        let fields = schema.fields().iter().map(|field| field.as_ref().clone().with_nullable(true));
        let schema = Schema::new_with_metadata(Vec::from_iter(fields), schema.metadata().clone());
        let table = CteWorkTable::new(name, Binder::plain(&schema));
        let table_name = datafusion::common::TableReference::bare(name);
        LogicalPlanBuilder::scan(table_name, provider_as_source(Arc::new(table)), None)?.build()
    }

    fn rows(&self, plan: LogicalPlan) -> Result<arrow::array::RecordBatch> {
        PlanSize::of(&plan).check()?;
        let plan = tag_views::resolve(plan)?;
        if !plan.get_parameter_names()?.is_empty() {
            return plan_err!(
                "a query of samples, a pedigree, a chain or the table of a PIVOT is read while its statement is planned, and takes no parameters"
            );
        }
        if *self.tables.purpose() == Purpose::Meanings {
            if !self.is_view() {
                self.binder.meanings_with(&plan)?;
            }
            return Ok(arrow::array::RecordBatch::new_empty(Arc::clone(plan.schema().inner())));
        }
        self.binder.add_early_plan(&plan);
        self.tables.rows(self.binder.finish(plan)?)
    }

    fn require_table_function(&self, name: &str) -> Result<()> {
        self.table_function(name).map(drop)
    }

    fn literals(&self) -> Option<&crate::Parameters> {
        self.tables.literals()
    }

    fn parameter_type(&self, name: &str) -> Option<DataType> {
        self.tables.parameter_type(name)
    }

    fn expect_tags(&self, names: &BTreeSet<String>) {
        self.tables.expect_tags(names);
    }

    fn binder(&self) -> &Binder {
        &self.binder
    }

    fn purpose(&self) -> &Purpose {
        self.tables.purpose()
    }

    fn is_view(&self) -> bool {
        self.depth > 0
    }
}

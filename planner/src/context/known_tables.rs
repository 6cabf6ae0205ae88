//! The columns and rows of subqueries, which the lowering of a query requests.

use std::sync::Arc;

use arrow::datatypes::DataType;
use datafusion::{
    common::{Result, plan_err},
    sql::sqlparser::ast as sql,
};

use super::Context;
use crate::{
    PlanSize, Purpose,
    bind::{Binder, data_types::keep_digits, modifiers, scope_column::ScopeColumn, tag_views},
    lower::KnownTables,
};

impl KnownTables for Context<'_> {
    fn columns(&self, query: sql::Query) -> Result<Vec<ScopeColumn>> {
        let statement = sql::Statement::Query(Box::new(query));
        Ok(ScopeColumn::from_schema(
            self.sql_to_rel().sql_statement_to_plan(statement)?.schema(),
            &self.binder,
        ))
    }

    fn rows(&self, query: sql::Query) -> Result<arrow::array::RecordBatch> {
        let mut statement = sql::Statement::Query(Box::new(query));
        keep_digits(&mut statement);
        modifiers::check(&mut statement, self)?;
        let plan = tag_views::resolve(self.sql_to_rel().sql_statement_to_plan(statement)?)?;
        if !plan.get_parameter_names()?.is_empty() {
            return plan_err!(
                "a query of samples, a pedigree, a chain or the table of a PIVOT is read while its statement is planned, and takes no parameters"
            );
        }
        PlanSize::of(&plan).check()?;
        if *self.tables.purpose() == Purpose::Meanings {
            if !self.is_view() {
                self.binder.meanings_with(&plan)?;
            }
            return Ok(arrow::array::RecordBatch::new_empty(Arc::clone(plan.schema().inner())));
        }
        self.binder.add_early_plan(&plan);
        self.tables.rows(self.binder.finish(plan)?)
    }

    fn parameter_type(&self, name: &str) -> Option<DataType> {
        self.tables.parameter_type(name)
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

//! Values that the lowering hands to the plan by a number: planned tables, functions of sets of samples, and rows
//! of subqueries.

use std::sync::Arc;

use arrow::{
    array::{AsArray as _, RecordBatch},
    compute::cast,
    datatypes::DataType,
};
use datafusion::{
    common::{Result, ScalarValue, plan_err},
    logical_expr::{
        Expr, LogicalPlan, ScalarUDF,
        planner::{PlannedRelation, RelationPlanner, RelationPlannerContext, RelationPlanning},
    },
    sql::sqlparser::ast as sql,
};

use super::Binder;
use crate::{PickSamples, column_metadata::sample_set::SampleSet};

const PREFIX: &str = "__function";

/// Returns a table without arguments or options.
pub(crate) const fn table_named(name: sql::ObjectName) -> sql::TableFactor {
    sql::TableFactor::Table {
        name,
        alias: None,
        args: None,
        with_hints: Vec::new(),
        version: None,
        with_ordinality: false,
        partitions: Vec::new(),
        json_path: None,
        sample: None,
        index_hints: Vec::new(),
    }
}

impl RelationPlanner for Binder {
    fn plan_relation(
        &self,
        relation: sql::TableFactor,
        _: &mut dyn RelationPlannerContext,
    ) -> Result<RelationPlanning> {
        Ok(match (self.numbered_table(&relation), relation) {
            (Some(plan), sql::TableFactor::Table { alias, .. }) => {
                RelationPlanning::Planned(Box::new(PlannedRelation::new(plan, alias)))
            }
            (_, relation) => RelationPlanning::Original(Box::new(relation)),
        })
    }
}

impl Binder {
    /// Returns the table by which a lowered query reads a plan. Its number stands where GQL can write nothing.
    pub(crate) fn table_of(&self, plan: LogicalPlan) -> sql::TableFactor {
        let tables = &mut self.state.lock().tables;
        let mut table = table_named(sql::ObjectName(Vec::new()));
        if let sql::TableFactor::Table { partitions, .. } = &mut table {
            partitions.push(sql::Ident::new(tables.len().to_string()));
        }
        tables.push(plan);
        table
    }

    /// Returns the plan of such a table, unless it has got an alias or a sample since.
    pub(crate) fn plan_of(&self, table: &sql::TableFactor) -> Option<LogicalPlan> {
        matches!(table, sql::TableFactor::Table { alias: None, sample: None, .. })
            .then(|| self.numbered_table(table))?
    }

    fn numbered_table(&self, table: &sql::TableFactor) -> Option<LogicalPlan> {
        let sql::TableFactor::Table { partitions, .. } = table else { return None };
        self.state.lock().tables.get(partitions.first()?.value.parse::<usize>().ok()?).cloned()
    }

    /// Returns the name by which a lowered query calls a function.
    pub(crate) fn name_of(&self, function: ScalarUDF) -> String {
        let functions = &mut self.state.lock().functions;
        functions.push(Arc::new(function));
        format!("{PREFIX}{}", functions.len() - 1)
    }

    /// Returns the function of such a name.
    pub(crate) fn function_named(&self, name: &str) -> Option<Arc<ScalarUDF>> {
        self.state.lock().functions.get(name.strip_prefix(PREFIX)?.parse::<usize>().ok()?).cloned()
    }

    /// Returns the function that keeps some samples, whose result has the metadata of only these.
    pub(crate) fn pick(&self, samples: SampleSet) -> ScalarUDF {
        let function = PickSamples::function(samples.clone());
        self.state.lock().picks.insert(function.name().to_owned(), samples);
        function
    }

    /// Returns the number by which a lowered query names the rows of a subquery.
    pub(crate) fn number_of(&self, rows: RecordBatch) -> usize {
        let known = &mut self.state.lock().rows;
        known.push(rows);
        known.len() - 1
    }

    /// Returns the first value of the rows with a number, if they have any.
    pub(super) fn first_value(&self, number: usize) -> Result<Option<Expr>> {
        let rows = self.rows(number).filter(|rows| rows.num_rows() > 0 && rows.num_columns() > 0);
        rows.map(|rows| Ok(Expr::Literal(ScalarValue::try_from_array(rows.column(0), 0)?, None))).transpose()
    }

    pub(crate) fn rows(&self, number: usize) -> Option<RecordBatch> {
        self.state.lock().rows.get(number).cloned()
    }
}

/// Returns the names in the only column of some rows, and whether one is NULL.
pub(crate) fn samples_in(rows: &RecordBatch) -> Result<(SampleSet, bool)> {
    let [names] = rows.columns() else {
        return plan_err!("a query of samples must have one column, not {}", rows.num_columns());
    };
    let names = cast(names, &DataType::Utf8)?;
    Ok((names.as_string::<i32>().iter().flatten().collect(), names.null_count() > 0))
}

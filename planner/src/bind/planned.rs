//! Values that the lowering hands to the plan by a number: functions of sets of samples, and rows of subqueries.

use std::sync::Arc;

use arrow::{
    array::{AsArray as _, RecordBatch},
    compute::cast,
    datatypes::DataType,
};
use datafusion::{
    common::{Result, ScalarValue, plan_err},
    logical_expr::{Expr, ScalarUDF},
};

use super::Binder;
use crate::{PickSamples, column_metadata::sample_set::SampleSet};

const PREFIX: &str = "__function";

impl Binder {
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

//! The values of `$1`, `$2`, …: a column for each, a row for each run.

mod bind;
pub(crate) mod literals;

use std::sync::Arc;

use arrow::{
    array::{ArrayRef, RecordBatch},
    datatypes::{DataType, Field, Schema},
};
use datafusion::{
    common::{ParamValues, plan_err},
    error::DataFusionError,
    logical_expr::LogicalPlan,
    scalar::ScalarValue,
};

/// Values of parameters; empty if none were bound.
#[derive(Clone, Debug, Default)]
pub struct Parameters(Vec<RecordBatch>);

impl Parameters {
    /// Makes parameters from batches that all have the same columns.
    pub const fn new(batches: Vec<RecordBatch>) -> Self {
        Self(batches)
    }

    /// Makes the parameters of one run: `$1`, `$2`, …
    ///
    /// # Errors
    ///
    /// If a value cannot be put into a column.
    pub fn of_one_run(values: &[ScalarValue]) -> Result<Self, DataFusionError> {
        if values.is_empty() {
            return Ok(Self::default());
        }
        let column = |(value, number): (&ScalarValue, usize)| -> Result<(String, ArrayRef), DataFusionError> {
            Ok((number.to_string(), value.to_array_of_size(1)?))
        };
        let columns = values.iter().zip(1..).map(column).collect::<Result<Vec<_>, _>>()?;
        Ok(Self(vec![RecordBatch::try_from_iter(columns)?]))
    }

    /// Makes the parameters of one run, by position or by name.
    ///
    /// # Errors
    ///
    /// As [`Parameters::of_one_run`].
    pub fn of_values(values: &ParamValues) -> Result<Self, DataFusionError> {
        match values {
            ParamValues::List(values) => {
                Self::of_one_run(&Vec::from_iter(values.iter().map(|value| value.value.clone())))
            }
            ParamValues::Map(values) if values.is_empty() => Ok(Self::default()),
            ParamValues::Map(values) => {
                let columns = values.iter().map(|(name, value)| Ok((name, value.value.to_array()?)));
                Ok(Self(vec![RecordBatch::try_from_iter(
                    columns.collect::<Result<Vec<_>, DataFusionError>>()?,
                )?]))
            }
        }
    }

    /// Tells whether there is a value.
    pub fn are_bound(&self) -> bool {
        self.0.iter().any(|batch| batch.num_columns() > 0)
    }

    /// Returns the type of the values of `$1` or `$name`; `None` if they have none.
    pub fn type_of(&self, name: &str) -> Option<DataType> {
        Some(self.0.first()?.column(self.index_of(name)?).data_type().clone())
            .filter(|data_type| !data_type.is_null())
    }

    fn index_of(&self, name: &str) -> Option<usize> {
        let schema = self.0.first()?.schema_ref();
        let index = value_index(name).or_else(|| schema.index_of(name.trim_start_matches('$')).ok());
        index.filter(|index| *index < schema.fields().len())
    }

    /// Whether the values are those of exactly one run.
    pub fn is_single_run(&self) -> bool {
        self.0.iter().map(RecordBatch::num_rows).sum::<usize>() == 1
    }

    /// Returns the parameters of each run.
    pub fn each_run(&self) -> impl Iterator<Item = Self> {
        self.0.iter().flat_map(|batch| (0..batch.num_rows()).map(|row| Self(vec![batch.slice(row, 1)])))
    }

    /// Returns parameters without values, of which only those that can hold a fraction have their types.
    #[must_use]
    pub fn types_of_fractions(&self) -> Self {
        let Some(first) = self.0.first() else { return Self::default() };
        let fields = first.schema_ref().fields().iter().map(|field| {
            let own = field.data_type();
            Field::new(
                field.name(),
                if own.is_numeric() && !own.is_integer() { own.clone() } else { DataType::Null },
                true,
            )
        });
        Self(vec![RecordBatch::new_empty(Arc::new(Schema::new(Vec::from_iter(fields))))])
    }

    /// Puts the values into a plan if they are those of one run; otherwise its parameters stay.
    ///
    /// # Errors
    ///
    /// If a value is missing.
    pub fn bind_single_run(&self, plan: LogicalPlan) -> Result<LogicalPlan, DataFusionError> {
        if !self.is_single_run() {
            return Ok(plan);
        }
        let names = plan.get_parameter_names()?;
        match self.runs(names.iter().map(String::as_str))?.pop().flatten() {
            Some(values) if !names.is_empty() => plan.with_param_values(values),
            _ => Ok(plan),
        }
    }

    /// Returns the values as they came.
    pub fn batches(&self) -> &[RecordBatch] {
        &self.0
    }

    /// Returns the values of each run; one run without values if none were bound. If the query names its
    /// parameters, as `names` says, the columns with these names hold the values.
    ///
    /// # Errors
    ///
    /// If a value cannot be read.
    pub fn runs<'n>(
        &self,
        mut names: impl Iterator<Item = &'n str>,
    ) -> Result<Vec<Option<ParamValues>>, DataFusionError> {
        if !self.are_bound() {
            return Ok(vec![None]);
        }
        let by_name = names.any(|name| value_index(name).is_none());
        let mut runs = Vec::new();
        for batch in &self.0 {
            for row in 0..batch.num_rows() {
                let values = batch.columns().iter().map(|column| ScalarValue::try_from_array(column, row));
                let values = values.collect::<Result<Vec<_>, _>>()?;
                runs.push(Some(match by_name {
                    false => ParamValues::from(values),
                    true => {
                        let names = batch.schema_ref().fields().iter().map(|field| field.name().clone());
                        ParamValues::from(names.zip(values).collect::<Vec<_>>())
                    }
                }));
            }
        }
        Ok(runs)
    }

    /// Returns a plan that yields the rows of all runs of a query.
    ///
    /// # Errors
    ///
    /// If a value is missing, or does not fit; if there are very many runs of a query other than `VALUES`.
    pub fn bind(&self, plan: LogicalPlan) -> Result<LogicalPlan, DataFusionError> {
        bind::bind(plan, self)
    }
}

/// Refuses a value that would lose its fraction as an integer.
///
/// # Errors
///
/// If it has one.
pub fn check_whole(value: &ScalarValue) -> Result<(), DataFusionError> {
    match value.data_type().is_numeric().then(|| value.cast_to(&DataType::Float64)) {
        Some(Ok(ScalarValue::Float64(Some(number)))) if number.fract() != 0.0 => {
            plan_err!("a parameter of {value} is used as an integer; write CAST(… AS DOUBLE) or round(…)")
        }
        _ => Ok(()),
    }
}

/// Returns the index of the value of `$1`, `$2`, …; `None` if the parameter has a name.
pub(crate) fn value_index(name: &str) -> Option<usize> {
    name.trim_start_matches('$').parse::<usize>().ok()?.checked_sub(1)
}

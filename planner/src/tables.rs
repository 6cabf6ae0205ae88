//! The tables, views and files of a query, as the planner requests them.

use std::{
    collections::BTreeSet,
    hash::{BuildHasher as _, RandomState},
    sync::Arc,
};

use datafusion::{
    arrow::datatypes::DataType,
    common::{Result, plan_err},
    logical_expr::{LogicalPlan, TableSource},
};

use crate::{
    ColumnMetadata, HeaderTable, Parameters, References, TableMetadata, TableName,
    column_metadata::{Definitions, field_numbers::FieldNumbers},
    purpose::Purpose,
};

/// The tables that a query may name.
pub trait Tables {
    /// Returns the use of the query.
    fn purpose(&self) -> &Purpose {
        &Purpose::Rows
    }

    /// Returns a table; `None` if there is none of that name.
    fn table(&self, name: &TableName) -> Option<Arc<dyn TableSource>>;

    /// Returns the text of a view; `None` if there is none of that name.
    fn view(&self, name: &TableName) -> Option<String>;

    /// Returns a view as a table, if the user gets its rows without access to its tables.
    ///
    /// # Errors
    ///
    /// If the view cannot be planned.
    fn shared_view(&self, _: &TableName) -> Result<Option<Arc<dyn TableSource>>> {
        Ok(None)
    }

    /// Returns the table of a file, or of several, that are queried directly.
    ///
    /// # Errors
    ///
    /// If they cannot be read, or no files can.
    fn file(&self, address: &str) -> Result<Arc<dyn TableSource>> {
        plan_err!("`{address}`: files cannot be queried here")
    }

    /// Announces that the query may read the tags of alignments, at least those of these names.
    #[doc(hidden)]
    fn expect_tags(&self, _: &BTreeSet<String>) {}

    /// Returns a part of the headers of a table, or of files, as a table; `None` if there is no table of that name.
    ///
    /// # Errors
    ///
    /// If the headers cannot be read.
    fn header(&self, header: HeaderTable, of: &TableName) -> Result<Option<Arc<dyn TableSource>>> {
        plan_err!("`{}({of})`: headers cannot be queried here", header.name())
    }

    /// Returns the seed of the first TABLESAMPLE without one; by default a random number.
    fn sample_seed(&self) -> u32 {
        RandomState::new().hash_one(()) as u32
    }

    /// Returns the type of the value of `$1` or `$name`, if it is known before the query is planned.
    fn parameter_type(&self, _: &str) -> Option<DataType> {
        None
    }

    /// Returns the values that replace the parameters, as literals.
    fn literals(&self) -> Option<&Parameters> {
        None
    }

    /// Returns the names of the samples of a table, if they are known.
    fn samples(&self, _: &Arc<dyn TableSource>) -> Option<Vec<String>> {
        None
    }

    /// Returns the headers of the files in a table; it may block.
    ///
    /// # Errors
    ///
    /// If the store fails.
    fn headers(&self, _: &Arc<dyn TableSource>) -> Result<Vec<Vec<u8>>> {
        Ok(Vec::new())
    }

    /// Returns the metadata of the columns of a table. By default it follows from its samples and headers.
    ///
    /// # Errors
    ///
    /// If the store fails.
    fn metadata(&self, table: &Arc<dyn TableSource>) -> Result<TableMetadata> {
        let (samples, headers) =
            (self.samples(table).map(|names| [names].into_iter().collect()), self.headers(table)?);
        let numbers = |section| {
            Definitions::Known(FieldNumbers::from_headers(headers.iter().map(|header| ("", header)), section))
        };
        Ok(ColumnMetadata::by_name(&table.schema(), None, samples, numbers))
    }

    /// Returns the rows of a subquery that planning needs, such as the names after SAMPLES; it may block.
    ///
    /// # Errors
    ///
    /// If the query fails, or none can be run here.
    fn rows(&self, _: LogicalPlan) -> Result<arrow::array::RecordBatch> {
        plan_err!("a query of samples cannot be run here")
    }

    /// Names every table and view.
    fn names(&self) -> Vec<TableName>;

    /// Returns the references, which functions read; `None` if there is no store to read them from.
    fn references(&self) -> Option<Arc<dyn References>> {
        None
    }
}

//! Checks and builds the indexes of `CREATE INDEX`.

use std::sync::Arc;

use datafusion::common::Result;
use genomdb_layout::{
    catalog::{Catalog, TableEntry},
    value_index::{Puts, ValueIndex},
};

use crate::{
    Executor,
    columns::{Columns, View},
    scan::indexing::{build_index, indexed_values},
};

impl Executor {
    /// Checks that a table has the values of an index, and that they can be indexed.
    ///
    /// # Errors
    ///
    /// With the reason.
    pub fn check_index(table: &TableEntry, index: &ValueIndex) -> Result<()> {
        indexed_values(&Columns::new(table, View::Records), index).map(drop)
    }

    /// Builds the index of the source at a position in a table; `write` gets the keys and values, and is called often. Blocks.
    ///
    /// # Errors
    ///
    /// If the source cannot be read, or `write` fails.
    pub fn build_index(
        &self,
        catalog: &Arc<Catalog>,
        (table, source): (&TableEntry, usize),
        index: &ValueIndex,
        write: &mut dyn FnMut(Puts) -> Result<()>,
    ) -> Result<()> {
        build_index(
            (&self.snapshot(catalog).dataset(table, View::Records), source),
            index,
            &self.state,
            write,
        )
    }
}

//! Leaves out the rows whose name the other side of a join lacks, before their other columns are decoded.

use std::sync::{
    Arc,
    atomic::{AtomicUsize, Ordering},
};

use arrow::{
    array::{Array, AsArray as _, BooleanArray},
    compute::cast,
    datatypes::DataType,
};
use datafusion::common::Result;

use super::{
    TableScanExec,
    join_names::{JoinNames, Names},
    read::Stage,
};
use crate::columns::Origin;

/// The rows after which the test ends if it has kept most of them: the join repeats it.
const TRIAL_ROWS: usize = 1 << 16;

/// The test of one column.
#[derive(Debug)]
pub(super) struct NamedRows {
    pub(super) column: Stage,
    names: JoinNames,
    tested: AtomicUsize,
    retained: AtomicUsize,
}

impl NamedRows {
    pub(super) fn new(column: Stage, names: JoinNames) -> Self {
        Self { column, names, tested: AtomicUsize::new(0), retained: AtomicUsize::new(0) }
    }

    /// Returns the names, if they are known and worth a test.
    pub(super) fn names(&self) -> Option<Arc<Names>> {
        let [tested, retained] = [&self.tested, &self.retained].map(|count| count.load(Ordering::Relaxed));
        self.names.get().filter(|_| tested < TRIAL_ROWS || retained < tested / 2)
    }

    /// Tells which values are among the `names`.
    pub(super) fn test(&self, values: &dyn Array, names: &Names) -> Result<BooleanArray> {
        let values = cast(values, &DataType::Utf8)?;
        let is_named = |value: Option<&str>| value.is_some_and(|value| names.contains(value));
        let mask = BooleanArray::new(values.as_string::<i32>().iter().map(is_named).collect(), None);
        self.tested.fetch_add(mask.len(), Ordering::Relaxed);
        self.retained.fetch_add(mask.true_count(), Ordering::Relaxed);
        Ok(mask)
    }
}

impl TableScanExec {
    /// Returns a scan that may leave out the rows in which a column of text has no name that a join finds; `None` if
    /// that spares no decoding.
    pub(crate) fn with_named_rows(&self, origin: &Origin, names: &JoinNames) -> Option<Self> {
        let table = &self.dataset.columns;
        let is_dear = |index: &usize| table.origin(*index).is_some_and(|own| !own.is_cheap());
        let (own, others): (Vec<usize>, Vec<usize>) =
            self.read_columns().ok()?.columns.iter().partition(|index| table.origin(**index) == Some(origin));
        let index = own.into_iter().find(|index| table.schema.field(*index).data_type().is_string())?;
        // The rows of a plain file arrive decoded.
        let is_encoded = self.dataset.files.is_none() || self.has_coordinates();
        (is_encoded && others.iter().any(is_dear)).then(|| {
            let mut scan = self.fresh();
            scan.named_rows.push((index, names.clone()));
            scan
        })
    }
}

//! The names that the build side of a hash join has, for the scan of its probe side.

use std::{collections::BTreeSet, sync::Arc};

use arrow::{
    array::{AsArray as _, RecordBatch},
    compute::cast,
    datatypes::DataType,
};
use datafusion::{common::Result, physical_expr::PhysicalExpr};
use parking_lot::Mutex;

/// Beyond this many distinct names, the scan reads all sources.
const NAMES_MAX: usize = 1 << 18;

/// Distinct names.
pub(crate) type Names = foldhash::HashSet<String>;

/// The names of a join's build side.
#[derive(Clone, Debug, Default)]
pub(crate) struct JoinNames(Arc<Mutex<Collected>>);

#[derive(Debug, Default)]
struct Collected {
    names: Arc<Names>,
    ended: BTreeSet<usize>,
    is_complete: bool,
}

impl JoinNames {
    /// Returns the names, if the build side has ended.
    pub(crate) fn get(&self) -> Option<Arc<Names>> {
        let collected = self.0.lock();
        (collected.is_complete && collected.names.len() <= NAMES_MAX).then(|| Arc::clone(&collected.names))
    }

    pub(crate) fn add(&self, key: &dyn PhysicalExpr, batch: &RecordBatch) -> Result<()> {
        let keys = cast(&key.evaluate(batch)?.into_array(batch.num_rows())?, &DataType::Utf8)?;
        let mut collected = self.0.lock();
        let names = Arc::make_mut(&mut collected.names);
        for name in keys.as_string::<i32>().iter().flatten() {
            if names.len() <= NAMES_MAX && !names.contains(name) {
                names.insert(name.to_owned());
            }
        }
        Ok(())
    }

    pub(crate) fn end(&self, partition: usize, partitions: usize) {
        let mut collected = self.0.lock();
        collected.ended.insert(partition);
        collected.is_complete = collected.ended.len() == partitions;
    }
}

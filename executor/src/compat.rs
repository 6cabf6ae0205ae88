//! Released items that the product no longer uses. They only convert and forward.

use crate::{Executor, SystemTable};

impl Executor {
    /// The tables of the dataset `system`.
    pub fn system_tables(&self) -> &[SystemTable] {
        &self.system
    }
}

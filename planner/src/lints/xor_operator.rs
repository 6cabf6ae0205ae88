//! `^` is bitwise XOR, whereas R, DuckDB and PostgreSQL compute a power. With `flag`, XOR is meant.
//!
//! ```sql
//! SELECT 10 ^ 3 -- at 10 ^ 3
//! SELECT power(10, 3), 10 # 3, flag ^ 16 FROM reads
//! ```

use datafusion::common::Result;

use super::BoundPlan;
use crate::{
    Warning, WarningCode,
    bind::{Site, numbers::NO_POWER},
};

pub(super) fn check(bound: &BoundPlan<'_>) -> Result<()> {
    bound.check_marked(|marked| {
        let is_of_flags = || marked.expr.column_refs().iter().any(|column| column.name == "flag");
        (matches!(marked.site, Site::Caret) && !is_of_flags())
            .then(|| Warning::new(WarningCode::XorOperator, NO_POWER.0).with_hint(NO_POWER.1))
    })
}

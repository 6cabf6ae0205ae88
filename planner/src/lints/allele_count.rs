//! `alt` is a list, so its length is the number of ALT alleles. Its author usually means the bases of one.
//!
//! ```sql
//! SELECT length(alt) FROM trio -- at length(alt)
//! SELECT length(alt[1]), cardinality(alt) FROM trio
//! ```

use datafusion::{common::Result, logical_expr::Expr};

use super::BoundPlan;
use crate::{Warning, WarningCode, bind::calls::ElementCount};

pub(super) fn check(bound: &BoundPlan<'_>) -> Result<()> {
    bound.check_marked(|marked| {
        let call = marked.call().filter(|call| call.func.inner().is::<ElementCount>())?;
        matches!(&call.args[..], [Expr::Column(column)] if column.name == "alt").then(|| {
            Warning::new(WarningCode::AlleleCount, "`length(alt)` counts the ALT alleles, not their bases")
                .with_hint(
                    "write length(alt[1]) for the bases of the first, or cardinality(alt) for their number",
                )
        })
    })
}

//! Lists start at 1, unlike in bcftools and Python.
//!
//! ```sql
//! SELECT alt[0], genotypes['kid'].AD[0] FROM trio -- at alt[0] -- at genotypes['kid'].AD[0]
//! SELECT alt[1], alt[-1] FROM trio
//! ```

use datafusion::{common::Result, logical_expr::lit};

use super::BoundPlan;
use crate::{Warning, WarningCode};

pub(super) fn check(bound: &BoundPlan<'_>) -> Result<()> {
    bound.check_marked(|marked| {
        marked.steps().any(|(function, _, key)| function == "array_element" && *key == lit(0_i64)).then(
            || {
                Warning::new(WarningCode::ZeroIndex, "lists start at 1, so element 0 is always NULL")
                    .with_hint("write [1] for the first element")
            },
        )
    })
}

//! A feature may have an attribute several times, and a subscript returns only the first value.
//!
//! ```sql
//! SELECT max(attributes['tag']), max(attributes['gene_name']) FROM genes -- at attributes['tag']
//! SELECT attribute_values(attributes, 'tag'), attributes['tag'] IS NULL FROM genes
//! ```

use datafusion::common::Result;

use super::BoundPlan;
use crate::{WarningCode, functions::attribute_access::is_string_map};

#[expect(clippy::unnecessary_wraps, reason = "the signature of a lint")]
pub(super) fn check(bound: &BoundPlan<'_>) -> Result<()> {
    for marked in &bound.record.marked {
        for (.., name) in marked.fields().filter(|(_, data_type, _)| is_string_map(data_type)) {
            bound.binder.warnings.watch(WarningCode::RepeatedAttribute, name, marked.span);
        }
    }
    Ok(())
}

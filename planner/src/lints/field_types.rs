//! If the sources of a table declare different types for a field, its plain name has the values of only one type.
//!
//! ```sql
//! SELECT info.AC FROM counts -- at info.AC
//! SELECT info['AC:String[]'] FROM counts
//! ```

use arrow::datatypes::DataType;
use datafusion::common::Result;
use genomdb_genome::schema::variant::field_id;

use super::BoundPlan;
use crate::{Warning, WarningCode};

pub(super) fn check(bound: &BoundPlan<'_>) -> Result<()> {
    bound.check_marked(|marked| {
        marked.fields().find_map(|(_, data_type, key)| {
            let DataType::Struct(fields) = data_type else { return None };
            let view = fields.iter().map(|field| field.name()).rfind(|name| *name != key && field_id(name) == key)?;
            let message =
                format!("sources differ in the type of `{key}`; it has that of the first, and other values may be NULL");
            let hint = format!("the field ['{view}'] has those values");
            Some(Warning::new(WarningCode::FieldTypes, message).with_hint(hint))
        })
    })
}

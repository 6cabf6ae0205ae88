//! Fields that describe an ALT, but are no lists, as Minimac's DS with `Number=1`. They are mapped as lists of one.

use std::sync::Arc;

use arrow::{
    array::{
        Array as _, ArrayRef, AsArray as _, ListArray, ListBuilder, StringArray, StringBuilder, UInt32Array,
    },
    compute::{cast, take},
    datatypes::{DataType, Fields as StructFields},
};
use datafusion::common::Result;
use genomdb_genome::variant::{FieldRule, Number};

use super::FieldRules;
use crate::{
    Warning, WarningCode, Warnings,
    functions::{
        calls_of,
        list::{elements, strings},
    },
};

impl FieldRules {
    /// Returns the type of INFO, FORMAT or genotypes in which each field can hold the values of several ALTs.
    pub(crate) fn widened(&self, data_type: &DataType) -> DataType {
        let with_type = |field: &arrow::datatypes::FieldRef, own| field.as_ref().clone().with_data_type(own);
        match (data_type, calls_of(data_type)) {
            (DataType::Map(entry, is_sorted), Some(call))
                if let DataType::Struct(pair) = entry.data_type() =>
            {
                let pair = pair.iter().take(1).map(|key| key.as_ref().clone());
                let pair = pair.chain([with_type(call, self.widened(call.data_type()))]);
                DataType::Map(Arc::new(with_type(entry, DataType::Struct(pair.collect()))), *is_sorted)
            }
            (DataType::Struct(fields), _) => {
                let fields = fields.iter().map(|field| {
                    let own = field.data_type().clone();
                    let is_of_alt = matches!(
                        self.of(field.name(), None).for_single_number(),
                        FieldRule::ByNumber(_) | FieldRule::PerAllele(_)
                    );
                    with_type(
                        field,
                        if own.is_numeric() && is_of_alt { DataType::new_list(own, true) } else { own },
                    )
                });
                DataType::Struct(fields.collect::<StructFields>())
            }
            _ => data_type.clone(),
        }
    }

    /// Whether INFO, FORMAT or genotypes have a frequency, a count or a dosage that can describe only one ALT.
    pub(crate) fn needs_single_alts(&self, data_type: &DataType) -> bool {
        let DataType::Struct(fields) = calls_of(data_type).map_or(data_type, |call| call.data_type()) else {
            return false;
        };
        fields.iter().any(|field| match self.of(field.name(), None) {
            FieldRule::PerHaplotype => true,
            rule => {
                field.data_type().is_numeric()
                    && rule.for_single_number().number() == Some(Number::Alternatives)
            }
        })
    }
}

/// Returns a column of single values as lists. A string is divided at its commas.
pub(super) fn as_lists(column: &ArrayRef) -> Result<ListArray> {
    let Some(texts) = column.as_string_opt::<i32>() else {
        return Ok(cast(column, &DataType::new_list(column.data_type().clone(), true))?.as_list().clone());
    };
    let mut lists = ListBuilder::new(StringBuilder::new());
    for text in texts {
        lists.append_option(text.map(|text| text.split(',').map(|part| (part != ".").then_some(part))));
    }
    Ok(lists.finish())
}

/// The inverse of [`as_lists`]. Several numbers become NULL, with a warning that names their field.
pub(super) fn as_single_values(lists: &ListArray, name: &str, warnings: &Warnings) -> Result<ArrayRef> {
    let (rows, values) = (0..lists.len(), lists.values());
    let has_value = |row: &usize| elements(lists, *row).any(|index| values.is_valid(index));
    if lists.value_type() == DataType::Utf8 {
        let texts = rows.map(|row| has_value(&row).then(|| Vec::from_iter(strings(lists, row)).join(",")));
        return Ok(Arc::new(texts.collect::<StringArray>()));
    }
    if rows.clone().filter(has_value).any(|row| elements(lists, row).len() > 1) {
        warn_of_several(name, warnings)?;
    }
    let only =
        rows.map(|row| Some(elements(lists, row)).filter(|own| own.len() == 1).map(|own| own.start as u32));
    Ok(take(values, &only.collect::<UInt32Array>(), None)?)
}

/// Warns that a field of single numbers has lost the values of a record with several ALTs.
pub(super) fn warn_of_several(name: &str, warnings: &Warnings) -> Result<()> {
    let message = format!("field `{name}` holds one value, and is NULL in records with several ALTs");
    let hint = "keep the records biallelic, with split_multiallelic(…) or cohort(…, multiallelic => false)";
    warnings.report(Warning::new(WarningCode::FieldLength, message).with_hint(hint))
}

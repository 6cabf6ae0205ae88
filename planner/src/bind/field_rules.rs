//! The rules by which the fields of a column follow its alleles, from the metadata of the column.

use arrow::datatypes::DataType;
use datafusion::common::Result;
use genomdb_genome::variant::Section;

use super::Binder;
use crate::{ColumnMetadata, alleles::FieldRules, column_metadata::field_numbers::FieldNumbers};

/// Returns the rules of a column that holds INFO or FORMAT; `None` for any other column.
pub(crate) fn rules_of(
    (name, data_type): (&str, &DataType),
    metadata: Option<&ColumnMetadata>,
    binder: &Binder,
) -> Result<Option<FieldRules>> {
    let origins = match metadata {
        Some(metadata) if metadata.definitions.is_some() => vec![metadata.clone()],
        // A UNION of several tables has the metadata of none of them.
        _ if ["info", "format", "genotypes"].contains(&name) => binder.metadata_by_name(name),
        _ => return Ok(None),
    };
    let mut declared = FieldNumbers::default();
    for definitions in origins.iter().filter_map(|metadata| metadata.definitions.as_ref()) {
        declared.merge(&definitions.numbers()?, &[]);
    }
    let is_info =
        matches!(data_type, DataType::Struct(fields) if name != "format" && fields.find("GT").is_none());
    Ok(Some(FieldRules { declared, section: if is_info { Section::Info } else { Section::Format } }))
}

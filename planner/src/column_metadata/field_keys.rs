//! The entries in the metadata of Arrow fields by which the binder follows columns through a plan.

use arrow::datatypes::{Field, Metadata};
use datafusion::{
    common::{DFSchema, Result, metadata::FieldMetadata},
    logical_expr::{Expr, ExprSchemable as _},
};

/// The key of the annotation that names the attribute whose value a column holds.
pub(crate) const ATTRIBUTE_KEY: &str = "genomdb.attribute";

/// The key of an annotation. Its value names a column of a table; each further line is a step that changed its samples.
pub(crate) const KEY: &str = "genomdb.annotation";

pub(crate) fn is_annotated(field: &Field) -> bool {
    field.metadata().contains_key(KEY) || field.metadata().contains_key(ATTRIBUTE_KEY)
}

/// The step after which every row has all samples.
pub(crate) const MERGED: &str = "merged";

/// The steps that make these columns of calls out of genotypes.
pub(crate) const SAMPLE: &str = "sample";

pub(crate) const FORMAT: &str = "format";

/// Returns the field metadata of genotypes after a step: one of those above, or the function of a SAMPLES.
pub(crate) fn with_step(genotypes: &Field, step: &str) -> Metadata {
    genotypes.metadata().get(KEY).map(|column| (KEY, format!("{column}\n{step}"))).into_iter().collect()
}

/// Returns a column of genotypes with the metadata that it has after a step.
pub(crate) fn stepped(genotypes: Expr, schema: &DFSchema, step: &str) -> Result<Expr> {
    let (_, field) = genotypes.to_field(schema)?;
    let metadata = Field::clone(&field).with_metadata(with_step(&field, step));
    Ok(genotypes.alias_with_metadata(field.name(), Some(FieldMetadata::from(&metadata))))
}

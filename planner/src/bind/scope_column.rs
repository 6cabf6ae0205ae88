//! A column of a table or a query, as the lowering and the binder know it.

use arrow::datatypes::DataType;
use datafusion::common::{DFSchema, TableReference};
use genomdb_grammar::ast::Ident;

use super::Binder;
use crate::ColumnMetadata;

/// A column of a table, or of another query.
#[derive(Clone, Debug)]
pub(crate) struct ScopeColumn {
    /// The column's name.
    pub(crate) name: String,
    /// Its table, if that has a name.
    pub(crate) table: Option<TableReference>,
    pub(crate) metadata: Option<ColumnMetadata>,
    pub(crate) data_type: DataType,
}

impl ScopeColumn {
    /// The columns of a plan.
    pub(crate) fn from_schema(schema: &DFSchema, binder: &Binder) -> Vec<Self> {
        schema
            .iter()
            .map(|(table, field)| Self {
                name: field.name().clone(),
                table: table.cloned(),
                metadata: binder.metadata_of_field(field),
                data_type: field.data_type().clone(),
            })
            .collect()
    }

    /// Finds a column by its name. Without quotes the name may have another case, if only one column does.
    pub(crate) fn find<'c>(columns: &'c [Self], name: &Ident) -> Option<&'c Self> {
        let folded = name.folded();
        let mut others =
            columns.iter().filter(|column| name.quote.is_none() && column.name.to_lowercase() == folded);
        let exact = columns.iter().find(|column| column.name == folded);
        exact.or_else(|| others.next().filter(|first| others.all(|other| other.name == first.name)))
    }
}

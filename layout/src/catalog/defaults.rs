//! The defaults of the columns of a plain table, as the text of their expressions.

use arrow_schema::Schema;

use super::{COLUMN_METADATA_PREFIX, Catalog};
use crate::envelope;

impl Catalog {
    /// Returns the version as which the catalog is stored. An earlier release would insert NULL instead of a default.
    pub(super) fn layout_version(&self) -> u16 {
        let has_default =
            |schema: &Schema| schema.metadata.iter().any(|(entry, _)| entry.ends_with(".default"));
        let of_tables = if !self.people().is_empty() {
            envelope::WITH_SAMPLE_IDS
        } else if !self.lifecycle.attachments.is_empty() || self.tables.iter().any(|table| table.is_linked())
        {
            envelope::WITH_PUBLICATIONS
        } else if self.tables.iter().any(|table| has_default(&table.schema)) {
            envelope::WITH_IDENTITIES
        } else {
            0
        };
        self.lifecycle.policy.version().max(of_tables)
    }
}

fn entry_of(column: usize) -> String {
    format!("{COLUMN_METADATA_PREFIX}{column}.default")
}

/// Returns the default of a column, unless it is NULL.
pub fn column_default(schema: &Schema, column: usize) -> Option<&str> {
    schema.metadata.get(&entry_of(column)).map(String::as_str)
}

/// Sets or removes the default of a column.
pub fn set_column_default(schema: &mut Schema, column: usize, default: Option<String>) {
    match default {
        Some(text) => schema.metadata.insert(entry_of(column), text),
        None => schema.metadata.remove(&entry_of(column)),
    };
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::{
        catalog::{TableEntry, TableKind},
        key::TableId,
    };

    #[test]
    fn only_a_default_raises_the_version() {
        let version = |default: Option<&str>| {
            let mut table = TableEntry::new(TableId(1), "main", "t", TableKind::Rows);
            set_column_default(Arc::make_mut(&mut table.schema), 0, default.map(str::to_owned));
            Catalog { tables: vec![Arc::new(table)], ..Catalog::default() }.layout_version()
        };
        assert_eq!((version(None), version(Some("1"))), (13, 16));
    }
}

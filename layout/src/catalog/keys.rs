//! `PRIMARY KEY` and `UNIQUE`: each column of a plain table lists the numbers of the keys that it is part of.

use std::collections::BTreeMap;

use arrow_schema::Schema;

use super::COLUMN_METADATA_PREFIX;

fn entry_of(column: usize) -> String {
    format!("{COLUMN_METADATA_PREFIX}{column}.keys")
}

/// Returns the indexes of the columns of each key.
pub fn unique_keys(schema: &Schema) -> Vec<Vec<usize>> {
    let mut keys: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
    for column in (0..schema.fields().len()).filter(|_| !schema.metadata.is_empty()) {
        let numbers = schema.metadata.get(&entry_of(column)).into_iter().flat_map(|text| text.split(','));
        numbers.for_each(|number| keys.entry(number).or_default().push(column));
    }
    keys.into_values().collect()
}

/// Returns the indexes of the columns of the primary key, which is stored as a unique one whose columns allow no NULL.
#[doc(hidden)]
pub fn primary_key(schema: &Schema) -> Option<Vec<usize>> {
    unique_keys(schema).into_iter().find(|key| key.iter().all(|index| !schema.field(*index).is_nullable()))
}

/// Adds a key of distinct columns.
pub fn with_unique_key(mut schema: Schema, columns: &[usize]) -> Schema {
    let number = unique_keys(&schema).len();
    for entry in columns.iter().map(|column| entry_of(*column)) {
        let numbers =
            schema.metadata.get(&entry).map_or(number.to_string(), |known| format!("{known},{number}"));
        schema.metadata.insert(entry, numbers);
    }
    schema
}

//! The attached tables and views of a view, as they were when it last kept its meaning and its columns (VIEW-1).
//!
//! The catalog has only the location of an attachment, whose owner may change it at any time.

use std::sync::Arc;

use xxhash_rust::xxh3::xxh3_128;

use crate::{
    LayoutError,
    catalog::{
        TableEntry, TableKind, ViewEntry,
        codec::{put_list, read_list, read_text},
    },
    cursor::put_bytes,
    envelope,
    key::TableId,
    rows::{put_schema, read_schema},
};

/// The kind of the keys, and their first byte within it.
const PREFIX: [u8; 2] = [36, 1];

/// The attached objects that a view reads.
#[derive(Clone, Debug, Default, PartialEq)]
#[non_exhaustive]
#[doc(hidden)]
pub struct ViewBaseline {
    /// The tables, with only their names and kinds, and the columns of plain ones.
    pub tables: Vec<TableEntry>,
    /// The views and macros.
    pub views: Vec<ViewEntry>,
}

impl ViewBaseline {
    /// Returns the bytes with which the keys of all baselines begin.
    pub fn prefix() -> Vec<u8> {
        PREFIX.to_vec()
    }

    /// Returns the key for a view. Each text has its own, so that an uncommitted view does not touch the stored one's.
    pub fn key(view: &ViewEntry) -> Vec<u8> {
        let mut whole = Vec::new();
        put_strings(&mut whole, [&view.dataset, &view.name, &view.text]);
        [&PREFIX[..], &xxh3_128(&whole).to_be_bytes()].concat()
    }

    /// Adds the outline of a table.
    pub fn add_table(&mut self, table: &TableEntry) {
        let mut outline = TableEntry::new(TableId(0), &table.dataset, &table.name, table.kind);
        if table.kind == TableKind::Rows {
            outline.schema = Arc::clone(&table.schema);
        }
        self.tables.push(outline);
    }

    /// Whether it has a table or a view of a name.
    pub fn has_name(&self, dataset: &str, name: &str) -> bool {
        self.tables.iter().any(|own| own.dataset == dataset && own.name == name)
            || self.views.iter().any(|own| own.dataset == dataset && own.name == name)
    }

    /// Returns the stored bytes.
    pub fn to_bytes(&self) -> Vec<u8> {
        let mut out = Vec::new();
        put_list(&mut out, &self.tables, |out, table| {
            put_strings(out, [&table.dataset, &table.name]);
            out.push(TableKind::ALL.iter().position(|kind| *kind == table.kind).map_or(0, |code| code as u8));
            if table.kind == TableKind::Rows {
                put_schema(out, &table.schema);
            }
        });
        put_list(&mut out, &self.views, |out, view| {
            put_strings(out, [&view.dataset, &view.name, &view.text])
        });
        envelope::seal_as(envelope::WITH_PUBLICATIONS, &out)
    }

    /// Reads a baseline back.
    ///
    /// # Errors
    ///
    /// If the bytes are damaged or of a later version.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, LayoutError> {
        envelope::read("baseline of a view", bytes, |cursor| {
            let tables = read_list(cursor, |cursor| {
                let (dataset, name) = (read_text(cursor)?, read_text(cursor)?);
                let kind = TableKind::ALL.get(usize::from(cursor.u8()?)).copied();
                let kind = kind.ok_or_else(|| cursor.corrupt("unknown kind of table"))?;
                let mut table = TableEntry::new(TableId(0), &dataset, &name, kind);
                if kind == TableKind::Rows {
                    table.schema = read_schema(cursor)?;
                }
                Ok(table)
            })?;
            let views = read_list(cursor, |cursor| {
                Ok(ViewEntry {
                    dataset: read_text(cursor)?,
                    name: read_text(cursor)?,
                    text: read_text(cursor)?,
                })
            })?;
            Ok(Self { tables, views })
        })
    }
}

fn put_strings<const N: usize>(out: &mut Vec<u8>, strings: [&String; N]) {
    strings.into_iter().for_each(|text| put_bytes(out, text.as_bytes()));
}

#[cfg(test)]
mod tests {
    use arrow_schema::{DataType, Field, Schema};

    use super::*;

    #[test]
    fn bytes_give_the_baseline_back() {
        let mut sheet = TableEntry::new(TableId(7), "lab", "sheet", TableKind::Rows);
        sheet.schema = Arc::new(Schema::new(vec![Field::new("n", DataType::Int64, true)]));
        let mut baseline = ViewBaseline::default();
        baseline.add_table(&sheet);
        baseline.add_table(&TableEntry::new(TableId(8), "lab", "calls", TableKind::Variants));
        baseline.views.push(ViewEntry { dataset: "lab".into(), name: "v".into(), text: "FROM sheet".into() });
        let bytes = baseline.to_bytes();
        assert_eq!((envelope::version(&bytes), ViewBaseline::from_bytes(&bytes)), (17, Ok(baseline)));
        assert!((0..bytes.len()).all(|cut| ViewBaseline::from_bytes(&bytes[..cut]).is_err()));
    }
}

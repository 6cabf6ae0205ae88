//! Datasets whose tables are elsewhere: in a publication, or in another data directory.

use super::{Catalog, ViewEntry, codec::read_text};
use crate::{
    LayoutError,
    cursor::{Cursor, put_bytes},
    key::TableId,
};

/// The number of the first table of the first attachment. Those of temporary tables begin at twice this number.
const FIRST_TABLE: u32 = 1 << 30;
/// Precedes the mark of an untrusted view.
const MARK_OF_VIEW: &str = "\n-- ATTACHED";

/// An attached dataset. The catalog stores only this; a statement that names the dataset gets its present tables.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Attachment {
    /// The name of the dataset.
    pub name: String,
    /// The absolute path, or the URL.
    pub location: String,
}

impl Attachment {
    /// The most attachments of a database.
    pub const COUNT_MAX: usize = 1 << 10;
    /// The most tables of an attachment.
    pub const TABLES_MAX: usize = 1 << 20;

    /// Returns an attachment.
    pub const fn new(name: String, location: String) -> Self {
        Self { name, location }
    }

    /// Returns the number of a table, from the position of its attachment in the catalog and its own position there.
    pub const fn table_id(attachment: usize, table: usize) -> TableId {
        TableId(
            FIRST_TABLE + (attachment % Self::COUNT_MAX * Self::TABLES_MAX + table % Self::TABLES_MAX) as u32,
        )
    }

    /// Whether a table is an attached one, whose values are not in the store.
    pub const fn has_table(table: TableId) -> bool {
        table.0 / FIRST_TABLE == 1
    }

    /// Returns the name under which an attachment shows an object of its location.
    pub fn name_of(dataset: &str, name: &str) -> String {
        if dataset == "main" { name.to_owned() } else { format!("{dataset}.{name}") }
    }

    /// Returns the text that a view or macro has in an attachment. It has no rights of its author.
    pub fn view_text(text: &str) -> String {
        format!("{text}{MARK_OF_VIEW}{}", ViewEntry::UNTRUSTED)
    }

    /// Whether a text is that of an attached view, which reads only the objects of its own dataset.
    pub fn is_view_text(text: &str) -> bool {
        text.strip_suffix(ViewEntry::UNTRUSTED).is_some_and(|text| text.ends_with(MARK_OF_VIEW))
    }

    pub(super) fn put(&self, out: &mut Vec<u8>) {
        [&self.name, &self.location].into_iter().for_each(|text| put_bytes(out, text.as_bytes()));
    }

    pub(super) fn read(cursor: &mut Cursor<'_>) -> Result<Self, LayoutError> {
        Ok(Self::new(read_text(cursor)?, read_text(cursor)?))
    }
}

impl Catalog {
    /// Returns the attachment that a dataset is, if it is one.
    pub fn attachment(&self, dataset: &str) -> Option<&Attachment> {
        self.lifecycle.attachments.iter().find(|attachment| attachment.name == dataset)
    }
}

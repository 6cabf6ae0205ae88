//! Encodes rows that are strings with a position, as features are: each string is collected into its column.

use genomdb_genome::ContigId;

use super::{
    Bounds, Column, ColumnGroup, EncodedBlock, Selection,
    build::{OWN_GROUP_FROM, ZSTD_LEVEL, assembled},
    coordinates::Coordinates,
};
use crate::{
    LayoutError,
    page::{
        self, Encoding,
        strings::{self, Scratch, Strings},
    },
};

/// Collects rows of one contig, in order of their starts, and encodes them as a block.
///
/// Its buffers are reused from block to block; a row costs no allocation.
#[derive(Debug)]
pub struct TextBlockBuilder {
    coordinates: Coordinates,
    columns: Vec<Strings>,
    selection: Selection,
    scratch: Scratch,
}

impl TextBlockBuilder {
    /// Creates a builder for rows of so many strings.
    pub fn new(columns: usize) -> Self {
        Self::with_selection(columns, Selection::default())
    }

    /// Creates a builder for rows of so many strings, of which only the selected ones are encoded.
    pub fn with_selection(columns: usize, selection: Selection) -> Self {
        Self {
            coordinates: Coordinates::default(),
            columns: vec![Strings::default(); columns],
            selection,
            scratch: Scratch::default(),
        }
    }

    /// Appends a row; `ordinal` is its number in its file, and `index` its contig, start and end.
    ///
    /// # Errors
    ///
    /// If the strings hold more than 256 MiB.
    ///
    /// # Panics
    ///
    /// If the row is of another contig than the last one, or starts before it.
    pub fn push(
        &mut self,
        interval: (Option<ContigId>, i64, i64),
        ordinal: u64,
        strings: &[&[u8]],
    ) -> Result<(), LayoutError> {
        self.coordinates.push_strings(interval, ordinal, (&mut self.columns, strings))
    }

    /// Encodes the rows as block `number` of their source, and is ready for the next block.
    ///
    /// # Panics
    ///
    /// If no row was pushed.
    pub fn finish(&mut self, number: u32) -> EncodedBlock {
        let _uncompressed = self.selection.is_for_one_query().then(page::Uncompressed::begin);
        let rows = self.coordinates.rows();
        let mut pages = self.coordinates.pages();
        let mut own = ColumnGroup::STRINGS.0;
        // A column whose strings are all empty has no page.
        let columns = (0..)
            .zip(&self.columns)
            .filter(|(index, column)| !column.bytes.is_empty() && self.selection.has(Column::Value(*index)));
        for (index, column) in columns {
            let mut out = Vec::new();
            let scratch = &mut self.scratch;
            page::write(&mut out, Encoding::Strings, rows, |out| {
                strings::encode(column, ZSTD_LEVEL, scratch, out)
            });
            let is_large = out.len() >= OWN_GROUP_FROM;
            own += u16::from(is_large);
            pages.push((
                Column::Value(index),
                ColumnGroup(if is_large { own } else { ColumnGroup::STRINGS.0 }),
                out,
            ));
        }
        let (mut directory, groups) = assembled(pages);
        let columns = (0..).zip(&self.columns).filter(|_| self.selection.has_zones(rows));
        directory
            .set_zones(columns.map(|(index, column)| (Column::Value(index), Bounds::from_strings(column))));
        let entry = self.coordinates.take_entry(number, directory);
        self.columns.iter_mut().for_each(Strings::clear);
        EncodedBlock { entry, groups, tags_seen: Vec::new(), fields_seen: Vec::new(), zones: Vec::new() }
    }
}

//! The location of each page of a block: its group, and its bytes in the group.

use std::collections::BTreeSet;

use super::{Bounds, Column, ColumnGroup, Field, NamedColumn, PieceRule, TagColumn, pieces};
use genomdb_genome::alignment::tag::TagKey;

/// The locations of a block's pages, in the order in which their groups hold them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PageDirectory {
    pages: Vec<PageLocation>,
    /// The zones of some columns, each with the index of its page.
    pub(crate) zones: Vec<(u16, Bounds)>,
    pub(crate) piece_rule: PieceRule,
}

/// The location of a page.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PageLocation {
    /// The page's column.
    pub column: Column,
    /// The group in which it is stored.
    pub group: ColumnGroup,
    /// Its first byte in the group.
    pub offset: u32,
    /// Its length in bytes.
    pub length: u32,
}

/// A piece of a block: with the block's own parts, a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Piece {
    /// The column group.
    pub group: ColumnGroup,
    /// The number of the piece in its group.
    pub number: u16,
}

impl PageDirectory {
    /// Whether the block is cut by [`PieceRule::ByPages`], as no release before 0.1.1 cuts one.
    #[doc(hidden)]
    pub const fn is_cut_by_pages(&self) -> bool {
        matches!(self.piece_rule, PieceRule::ByPages)
    }

    /// Appends a page after the last one of its group; groups come in ascending order.
    pub(crate) fn push(&mut self, column: Column, group: ColumnGroup, length: u32) {
        let last = self.pages.last().filter(|last| last.group == group);
        let offset = last.map_or(0, |last| last.offset.saturating_add(last.length));
        self.pages.push(PageLocation { column, group, offset, length });
    }

    /// Sets the zones of columns that have a page.
    pub(super) fn set_zones(&mut self, zones: impl IntoIterator<Item = (Column, Option<Bounds>)>) {
        let index = |column| u16::try_from(self.pages.iter().position(|page| page.column == column)?).ok();
        self.zones = zones.into_iter().filter_map(|(column, bounds)| index(column).zip(bounds)).collect();
    }

    /// Leaves out the zones, which layouts before 12 lack.
    pub fn clear_zones(&mut self) {
        self.zones.clear();
    }

    /// Returns a lower and an upper bound of all numbers of a field, if they are known.
    pub fn zone(&self, field: Field) -> Option<[f64; 2]> {
        let is_own = |column: Column| match (field, column) {
            (Field::Tlen, Column::Tlen) | (Field::Tag(_), Column::RawTags) => true,
            (Field::Tag(key), Column::Tag(tag)) => tag.key == key,
            (Field::Value(own), Column::Value(number)) => own == number,
            (Field::Named(own, _), Column::Named(column)) => own == column.name,
            _ => false,
        };
        let mut zone = None;
        for (index, _) in self.pages.iter().enumerate().filter(|(_, page)| is_own(page.column)) {
            let [low, high] = self.zones.iter().find(|(own, _)| usize::from(*own) == index)?.1.values();
            zone = Some(zone.map_or([low, high], |[min, max]: [f64; 2]| [min.min(low), max.max(high)]));
        }
        zone
    }

    /// Returns every page.
    pub fn pages(&self) -> &[PageLocation] {
        &self.pages
    }

    /// Returns the location of a column's page; `None` where the block has none.
    pub fn page(&self, column: Column) -> Option<PageLocation> {
        self.pages.iter().copied().find(|page| page.column == column)
    }

    /// Iterates over the tag columns of a key.
    pub fn tag_columns(&self, key: TagKey) -> impl Iterator<Item = TagColumn> + '_ {
        self.tags().filter(move |tag| tag.key == key)
    }

    /// Iterates over every tag column.
    pub fn tags(&self) -> impl Iterator<Item = TagColumn> + '_ {
        self.pages.iter().filter_map(|page| match page.column {
            Column::Tag(tag) => Some(tag),
            _ => None,
        })
    }

    /// Iterates over the parts of a field of INFO or FORMAT.
    pub fn parts(&self, name: u64) -> impl Iterator<Item = NamedColumn> + '_ {
        self.pages.iter().filter_map(move |page| match page.column {
            Column::Named(column) if column.name == name => Some(column),
            _ => None,
        })
    }

    /// Returns the bytes of a group.
    pub fn group_bytes(&self, group: ColumnGroup) -> u64 {
        self.pages.iter().filter(|page| page.group == group).map(|page| u64::from(page.length)).sum()
    }

    /// Returns the bytes of every page.
    pub fn total_bytes(&self) -> u64 {
        self.pages.iter().map(|page| u64::from(page.length)).sum()
    }

    /// Returns every piece of the block, ascending.
    pub fn all_pieces(&self) -> Vec<Piece> {
        self.pieces(self.pages.iter().map(|page| page.column))
    }

    /// Returns the pieces that hold the pages of `columns`, ascending; columns without a page add none.
    pub fn pieces(&self, columns: impl IntoIterator<Item = Column>) -> Vec<Piece> {
        let mut found = BTreeSet::new();
        let pages = columns.into_iter().filter_map(|column| self.page(column));
        for page in pages.filter(|page| page.length > 0) {
            found.extend(self.pieces_of(page).map(|number| Piece { group: page.group, number }));
        }
        found.into_iter().collect()
    }

    /// Returns the bytes of a piece; 0 for one that the block does not have.
    pub fn piece_bytes(&self, piece: Piece) -> usize {
        let mut pieces = self.pieces_of_group(piece.group);
        pieces.find(|(number, _)| *number == piece.number).map_or(0, |(_, bytes)| bytes.len())
    }

    /// Returns the number and the bytes of each piece of a group.
    pub(super) fn pieces_of_group(&self, group: ColumnGroup) -> pieces::Numbered {
        let pages = self.pages.iter().filter(|page| page.group == group);
        match self.piece_rule {
            PieceRule::ByLength => pieces::numbered(self.group_bytes(group)),
            PieceRule::ByPages => pieces::numbered_by_pages(pages.map(|page| page.length)),
        }
    }

    fn pieces_of(&self, page: PageLocation) -> impl Iterator<Item = u16> + use<> {
        let start = page.offset as usize;
        let end = start + page.length as usize;
        let pieces = self.pieces_of_group(page.group);
        pieces.filter(move |(_, piece)| piece.start < end && start < piece.end).map(|(number, _)| number)
    }
}

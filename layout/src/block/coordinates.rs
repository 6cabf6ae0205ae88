//! The coordinates and the numbers of the rows of a block being built.

use genomdb_genome::ContigId;

use super::{BlockEntry, Column, ColumnGroup, PageDirectory, build::RECORD_BYTES_MAX};
use crate::{
    LayoutError,
    page::{
        self, Encoding,
        integers::{self, Order},
        strings::Strings,
    },
};

/// A page with its column and the group in which it is stored.
pub(super) type Page = (Column, ColumnGroup, Vec<u8>);

/// The coordinates of rows, and their numbers in their file.
#[derive(Debug)]
pub(super) struct Coordinates {
    contig: Option<ContigId>,
    end: i64,
    starts: Vec<i64>,
    spans: Vec<i64>,
    ordinals: Vec<i64>,
}

impl Default for Coordinates {
    fn default() -> Self {
        Self { contig: None, end: i64::MIN, starts: Vec::new(), spans: Vec::new(), ordinals: Vec::new() }
    }
}

impl Coordinates {
    #[inline]
    pub(super) fn rows(&self) -> usize {
        self.starts.len()
    }

    /// Appends a row, which must not start before the last one.
    pub(super) fn push(&mut self, (contig, start, end): (Option<ContigId>, i64, i64), ordinal: u64) {
        assert!(
            self.starts.is_empty() || self.contig == contig,
            "BLK-1: the rows of a block are of one contig"
        );
        assert!(
            self.starts.last().is_none_or(|&last| last <= start),
            "BLK-2: rows of a block are ordered by start"
        );
        (self.contig, self.end) = (contig, self.end.max(end));
        self.starts.push(start);
        self.spans.push(end.wrapping_sub(start));
        self.ordinals.push(ordinal.cast_signed());
    }

    /// Appends a row with the strings of its columns; fails if they hold more than 256 MiB.
    pub(super) fn push_strings(
        &mut self,
        interval: (Option<ContigId>, i64, i64),
        ordinal: u64,
        (columns, strings): (&mut [Strings], &[&[u8]]),
    ) -> Result<(), LayoutError> {
        let bytes = strings.iter().map(|text| text.len()).sum::<usize>();
        if bytes > RECORD_BYTES_MAX {
            return Err(LayoutError::RecordTooLarge { bytes, max: RECORD_BYTES_MAX });
        }
        self.push(interval, ordinal);
        columns.iter_mut().zip(strings).for_each(|(column, text)| column.push(text));
        Ok(())
    }

    /// Encodes start, span and ordinal.
    pub(super) fn pages(&self) -> Vec<Page> {
        assert!(!self.starts.is_empty(), "BLK-3: a block holds a row at least");
        let numbers = [
            (Column::Start, &self.starts, Order::Delta),
            (Column::Span, &self.spans, Order::None),
            (Column::Ordinal, &self.ordinals, Order::Delta),
        ];
        let page = |(column, values, order): (Column, &Vec<i64>, Order)| {
            let mut out = Vec::new();
            page::write(&mut out, Encoding::Integers, values.len(), |out| {
                integers::encode(values, order, out);
            });
            (column, ColumnGroup::CORE, out)
        };
        numbers.map(page).into()
    }

    /// Returns the index's entry for the block, and is ready for the next one.
    pub(super) fn take_entry(&mut self, number: u32, directory: PageDirectory) -> BlockEntry {
        let start = self.starts.first().copied().unwrap_or(-1);
        let interval = (self.contig, start, self.end);
        let entry = BlockEntry::without_zones(interval, number, self.rows() as u32, directory);
        [&mut self.starts, &mut self.spans, &mut self.ordinals].into_iter().for_each(Vec::clear);
        self.end = i64::MIN;
        entry
    }
}

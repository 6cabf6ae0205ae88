//! The page with the long fields of each alignment, which only blocks for one query have.
//!
//! The page never leaves its process, and holds most bytes of its block, so it has no frame and no checksum. The fields
//! of all records are followed by the end of each, as a `u32`.

use genomdb_genome::alignment::Record;

use super::{Column, RowRanges};

pub(super) const INDEX: u16 = 0;
pub(super) const COLUMN: Column = Column::Value(INDEX);

/// Collects the page.
#[derive(Debug, Default)]
pub(super) struct Builder {
    bytes: Vec<u8>,
    ends: Vec<u8>,
    /// The length of the last page.
    expected: usize,
}

impl Builder {
    #[inline]
    pub(super) fn push(&mut self, record: &Record<'_>) {
        if self.ends.is_empty() {
            self.bytes.reserve(self.expected + self.expected / 16);
        }
        record.put_long_fields(&mut self.bytes);
        // A block stays below 1 GiB.
        self.ends.extend_from_slice(&(self.bytes.len() as u32).to_le_bytes());
    }

    pub(super) fn finish(&mut self) -> Vec<u8> {
        self.bytes.append(&mut self.ends);
        self.expected = self.bytes.len();
        std::mem::take(&mut self.bytes)
    }
}

/// Returns the fields of some rows of a page, and their bounds; `None` if it is no such page.
pub(super) fn decode(mut page: Vec<u8>, rows: &RowRanges) -> Option<(Vec<u8>, Vec<usize>)> {
    let ends = page.split_off(page.len().checked_sub(4 * rows.total())?);
    let ends = ends.as_chunks().0.iter().map(|end| u32::from_le_bytes(*end) as usize);
    let all = Vec::from_iter(std::iter::once(0).chain(ends));
    if !all.is_sorted() || all.last() != Some(&page.len()) {
        return None;
    }
    let (mut bounds, mut length) = (Vec::with_capacity(rows.len() + 1), 0);
    bounds.push(0);
    for rows in rows.ranges() {
        let (&start, ends) = all.get(rows.start..=rows.end)?.split_first()?;
        let end = ends.last().copied().unwrap_or(start);
        if start > length {
            page.copy_within(start..end, length);
        }
        bounds.extend(ends.iter().map(|end| end - start + length));
        length += end - start;
    }
    page.truncate(length);
    if length < page.capacity() / 2 {
        // The rows of a selective filter must not hold the memory of all.
        page = page.to_vec();
    }
    Some((page, bounds))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_chosen_rows_are_read() {
        let (mut builder, mut expected) = (Builder::default(), Vec::new());
        let records = [&b"a"[..], b"bb", b"", b"dddd", b"e"].map(|name| Record { name, ..Record::EMPTY });
        records.iter().for_each(|record| builder.push(record));
        let mut bounds = vec![0];
        for row in [1, 3, 4] {
            records[row].put_long_fields(&mut expected);
            bounds.push(expected.len());
        }
        let (page, rows) = (builder.finish(), RowRanges::from_ranges(5, [1..2, 3..5]));
        assert_eq!(decode(page.clone(), &rows), Some((expected, bounds)));
        assert_eq!(decode(page[1..].to_vec(), &rows), None);
    }
}

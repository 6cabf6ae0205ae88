//! The replacement of a part of a list.

use crate::{
    LayoutError,
    cursor::{Cursor, put_varint},
};

/// Puts the `old` items back instead of `count` items from `start` on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Splice<T> {
    start: usize,
    count: usize,
    pub(super) old: Vec<T>,
}

impl<T: Clone> Splice<T> {
    /// Returns the splice that turns `after` into `before`, and leaves the same items at both ends alone.
    pub(super) fn undoing(before: &[T], after: &[T], is_same: impl Fn(&T, &T) -> bool) -> Self {
        let start = before.iter().zip(after).take_while(|(old, new)| is_same(old, new)).count();
        let (before, after) = (before.split_at(start).1, after.split_at(start).1);
        let end =
            before.iter().rev().zip(after.iter().rev()).take_while(|(old, new)| is_same(old, new)).count();
        Self { start, count: after.len() - end, old: before.split_at(before.len() - end).0.to_vec() }
    }

    /// Returns the items of `after` that the splice replaces.
    pub(super) fn inserted<'a>(&self, after: &'a [T]) -> &'a [T] {
        after.get(self.start..self.start + self.count).unwrap_or_default()
    }

    /// Returns `None` if the list is too short.
    pub(super) fn apply(&self, list: &mut Vec<T>) -> Option<()> {
        let end = self.start.checked_add(self.count).filter(|end| *end <= list.len())?;
        list.splice(self.start..end, self.old.iter().cloned());
        Some(())
    }

    pub(super) fn put(&self, out: &mut Vec<u8>, put_items: impl FnOnce(&mut Vec<u8>, &[T])) {
        put_varint(out, self.start as u64);
        put_varint(out, self.count as u64);
        put_items(out, &self.old);
    }

    pub(super) fn read<'a>(
        cursor: &mut Cursor<'a>,
        read_items: impl FnOnce(&mut Cursor<'a>) -> Result<Vec<T>, LayoutError>,
    ) -> Result<Self, LayoutError> {
        Ok(Self {
            start: cursor.number(usize::MAX)?,
            count: cursor.number(usize::MAX)?,
            old: read_items(cursor)?,
        })
    }
}

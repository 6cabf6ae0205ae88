//! Merges two sequences of batches that are each sorted by position.

use super::{
    batch::{Batch, Ordinals, Pool, SortKey},
    records::Sortable,
};
use crate::LoadError;

type NextBatch<'a, H> = &'a mut dyn FnMut() -> Result<Option<Batch<H>>, LoadError>;

/// The progress of a merge. Of records with one position, those of the first run come first.
pub(crate) struct TwoRuns<H>([Cursor<H>; 2]);

/// The present batch of a run, and the index of its next record.
struct Cursor<H> {
    batch: Option<Batch<H>>,
    index: usize,
    has_ended: bool,
}

impl<H> Default for TwoRuns<H> {
    fn default() -> Self {
        Self([(); 2].map(|()| Cursor { batch: None, index: 0, has_ended: false }))
    }
}

impl<H: Sortable> Cursor<H> {
    /// Returns the position of the next record.
    fn peek(&mut self, next: NextBatch<'_, H>) -> Result<Option<SortKey>, LoadError> {
        while !self.has_ended && self.batch.as_ref().is_none_or(|batch| self.index == batch.records.len()) {
            (self.batch, self.index) = (next()?, 0);
            self.has_ended = self.batch.is_none();
        }
        Ok(self.batch.as_ref().map(|batch| SortKey::from_record(&batch.records, self.index)))
    }
}

impl<H: Sortable> TwoRuns<H> {
    /// Returns the next records in order, `None` at the end.
    pub(crate) fn next_batch(
        &mut self,
        [next_first, next_second]: [NextBatch<'_, H>; 2],
        batch_bytes: usize,
        pool: &Pool<H>,
    ) -> Result<Option<Batch<H>>, LoadError> {
        let [first, second] = &mut self.0;
        if first.has_ended && second.batch.as_ref().is_none_or(|batch| second.index == batch.records.len()) {
            return next_second();
        }
        let (mut records, mut ordinals) = (pool.take(), Vec::new());
        while records.byte_count() < batch_bytes {
            let cursor = match (first.peek(next_first)?, second.peek(next_second)?) {
                (Some(one), other) if other.is_none_or(|other| one <= other) => &mut *first,
                _ => &mut *second,
            };
            let Some(batch) = &cursor.batch else { break };
            records.push(&batch.records.get(cursor.index));
            ordinals.push(batch.ordinals.get(cursor.index));
            cursor.index += 1;
            // From here on, whole batches pass through.
            if cursor.index == batch.records.len() && first.has_ended {
                break;
            }
        }
        Ok((!ordinals.is_empty()).then_some(Batch { records, ordinals: Ordinals::Listed(ordinals) }))
    }
}

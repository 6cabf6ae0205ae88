//! The calls of variants as rows: a block is read once for each part of its source's samples, and has then a row for
//! each variant and each sample of the part.

use std::{
    collections::{HashMap, VecDeque},
    sync::{Arc, OnceLock},
};

use arrow::array::{ArrayRef, UInt32Array};
use datafusion::common::Result;
use genomdb_layout::block::{BlockReader, RowRanges, SharedCalls};
use genomdb_planner::BlockGet;
use parking_lot::Mutex;

use super::read::Part;

/// The values of a block that are decoded once for all parts of its samples.
#[derive(Debug, Default)]
pub(super) struct SharedBlock {
    calls: SharedCalls,
    /// The rows of each part that can pass the filters, if these are known.
    pub(super) carriers: OnceLock<Option<Vec<Vec<usize>>>>,
    /// Columns of all its variants.
    pub(super) columns: Mutex<HashMap<Part, ArrayRef>>,
}

/// Those of the last blocks.
#[derive(Debug, Default)]
pub(super) struct SharedGenotypes(Mutex<VecDeque<(BlockGet, Arc<SharedBlock>)>>);

impl SharedGenotypes {
    /// Lets the reader of a part of a block have what those of its other parts have.
    pub(super) fn share(&self, block: &BlockGet, reader: &mut BlockReader) -> Arc<SharedBlock> {
        const CACHED_MAX: usize = 4;
        let mut last = self.0.lock();
        let known = last
            .iter()
            .find(|(known, _)| Arc::ptr_eq(&known.page, &block.page) && known.index == block.index);
        let shared = known.map(|(_, shared)| Arc::clone(shared)).unwrap_or_else(|| {
            let shared = Arc::default();
            last.truncate(CACHED_MAX - 1);
            last.push_front((block.clone(), Arc::clone(&shared)));
            shared
        });
        reader.share_calls(Arc::clone(&shared.calls));
        shared
    }
}

/// Returns the variants to which rows of calls belong, and the index of each row's variant among them; `None` if each
/// variant has one call.
pub(super) fn variants(rows: &RowRanges, width: usize) -> (RowRanges, Option<UInt32Array>) {
    if width <= 1 {
        return (rows.clone(), None);
    }
    let (mut ranges, mut indexes) = (Vec::new(), Vec::with_capacity(rows.len()));
    let mut last = None;
    for variant in rows.iter().map(|row| row / width) {
        if last.replace(variant) != Some(variant) {
            ranges.push(variant..variant + 1);
        }
        indexes.push(ranges.len() as u32 - 1);
    }
    (RowRanges::from_ranges(rows.total() / width, ranges), Some(indexes.into()))
}

/// Returns an array of one value for each variant as one of a value for each call.
pub(super) fn repeated(of_variants: ArrayRef, indexes: Option<&UInt32Array>) -> Result<ArrayRef> {
    Ok(match indexes {
        Some(indexes) => arrow::compute::take(&of_variants, indexes, None)?,
        None => of_variants,
    })
}

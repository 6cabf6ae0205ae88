//! Applying the three entries by which a range absorbs a small one on its right.
//!
//! ```text
//! left    Expect   notes which range begins at its end; a split or merge passes that on with the end
//! right   Freeze   serves nothing any more
//! left    Merge    gets all rows of the right range, and expects it no longer
//! ```
//! The rows travel in the entry, so the two ranges need not be on the same nodes. A merge is never taken back: a
//! frozen range sends its rows until it is absorbed.

use std::ops::ControlFlow;

use bytes::BytesMut;
use redb::ReadableTable as _;

use super::{
    execute::Applying,
    fault::Fault,
    group::{Group, Phase},
    install::{clear_rows, decode_rows, insert_rows, overlapping},
    rows::{self, Row},
    sessions,
    store::Store,
    tables::SESSIONS,
};
use crate::{
    action::{FrozenRange, Response},
    error::StorageError,
    kv::{Key, KeyRange},
    range::{RangeDescriptor, RangeId, Space},
};

/// The most bytes of encoded rows that a range may have when it is frozen: they have to fit into one entry.
pub(crate) const FROZEN_BYTES_MAX: u64 = 16 << 20;

const REFUSED: Response = Response::ConditionFailed { condition: 0, found: None };

impl Store {
    /// Returns all that is in a range, if it is frozen here.
    pub(crate) fn frozen(&self, range: RangeId) -> Result<Option<FrozenRange>, StorageError> {
        let view = self.view()?;
        let group = view.group(range)?.filter(|group| group.phase == Phase::Live && group.merging.is_frozen);
        let Some(group) = group else { return Ok(None) };
        let (tables, mut encoded) = (view.reads(Space::User)?, BytesMut::new());
        let sessions = view.transaction.open_table(SESSIONS).map_err(|error| view.error(error))?;
        let visited = rows::visit(&tables, &sessions, &group.descriptor, None, &mut |row| {
            row.encode(&mut encoded);
            ControlFlow::Continue(())
        });
        let _all = visited.map_err(|fault| view.error(fault))?;
        let last_change = self.events.last_change(range).unwrap_or(group.applied.index);
        let (descriptor, expects) = (group.descriptor, group.merging.expects);
        Ok(Some(FrozenRange { descriptor, expects, last_change, rows: encoded.freeze() }))
    }
}

impl Applying<'_, '_, '_> {
    pub(super) fn expect(&mut self, at: &Key, right: RangeId) -> Response {
        if self.row.group.descriptor.keys.end.as_ref() != Some(at) {
            return REFUSED;
        }
        self.row.group.merging.expects = Some(right);
        Response::Done(Vec::new())
    }

    pub(super) fn freeze(&mut self) -> Result<Response, Fault> {
        let (mut bytes, mut encoded) = (0, BytesMut::new());
        let counted =
            rows::visit(self.tables, self.sessions, &self.row.group.descriptor, None, &mut |row| {
                encoded.clear();
                row.encode(&mut encoded);
                bytes += encoded.len() as u64;
                if bytes > FROZEN_BYTES_MAX { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
            })?;
        if counted.is_break() {
            // With the corrected estimate, the placement driver does not try again.
            self.row.bytes = self.row.bytes.max(bytes);
            return Ok(REFUSED);
        }
        self.row.group.merging.is_frozen = true;
        Ok(Response::Done(Vec::new()))
    }

    pub(super) fn merge(&mut self, right: &FrozenRange) -> Result<Response, Fault> {
        let (left, theirs) = (&self.row.group.descriptor, &right.descriptor);
        // RANGE-3: a range is absorbed once. Later copies of its rows would overwrite newer values.
        let is_expected = self.row.group.merging.expects == Some(theirs.id)
            && left.keys.end.as_ref() == Some(&theirs.keys.start);
        let (true, Ok(rows)) = (is_expected, decode_rows(right.rows.clone(), &theirs.keys)) else {
            return Ok(REFUSED);
        };
        let merged = RangeDescriptor {
            keys: KeyRange { start: left.keys.start.clone(), end: theirs.keys.end.clone() },
            version: left.version.max(theirs.version).saturating_add(1),
            ..left.clone()
        };
        if !self.clear_way(&merged, theirs.id)? {
            self.row.group.phase = Phase::Removing;
            return Ok(Response::Merged);
        }
        let mut retained = Vec::with_capacity(rows.len());
        for row in rows {
            match &row {
                Row::Session(client, theirs)
                    if !sessions::is_later(self.sessions, merged.id, *client, theirs)? => {}
                _ => retained.push(row),
            }
        }
        insert_rows(self.tables, self.sessions, merged.id, &retained)?;
        self.events.absorbed(theirs.id, right.last_change);
        (self.row.group.descriptor, self.row.group.merging.expects) = (merged, right.expects);
        Ok(Response::Merged)
    }

    /// Takes the keys of the merged range from the replicas on this node that still have them.
    ///
    /// Returns false if one of them may be newer: this replica is then so far behind that a later split of its range
    /// was copied here, and it has to be copied anew itself.
    fn clear_way(&mut self, merged: &RangeDescriptor, right: RangeId) -> Result<bool, Fault> {
        let others = overlapping(self.groups, merged)?;
        let is_absorbed = |other: &Group| {
            other.descriptor.id == right || (!other.is_empty() && merged.has_absorbed(&other.descriptor))
        };
        if !others.iter().all(|other| is_absorbed(&other.group)) {
            return Ok(false);
        }
        self.take_growth();
        for mut other in others {
            while !clear_rows(self.tables, self.sessions, &other.group.descriptor)? {}
            other.group.disown();
            other.bytes = 0;
            self.groups.insert(other.group.descriptor.id.0, other.encode().as_ref())?;
        }
        self.tables.data_growth = 0;
        Ok(true)
    }

    /// Counts the bytes of a range with few keys. A split halves the estimate whatever the halves have, and the error
    /// could keep an empty range from being merged.
    pub(super) fn recount(&mut self) -> Result<(), Fault> {
        const KEYS_MAX: usize = 4;
        let (keys, mut bytes) = (&self.row.group.descriptor.keys, 0);
        for (row, number) in self.tables.data.range::<&[u8]>(keys.bounds())?.zip(0..) {
            if number == KEYS_MAX {
                return Ok(());
            }
            let (key, value) = row?;
            bytes += (key.value().len() + self.tables.value_length(value.value())) as u64;
        }
        self.row.bytes = bytes;
        Ok(())
    }
}

//! Applying entries: many groups' in one redb transaction, each by the same rules on every replica.

use std::sync::atomic::Ordering;

use redb::{Durability, ReadableTable, Table, WriteTransaction};

use super::{
    blobs::BlobWriter,
    events::{Change, NewEvents},
    fault::Fault,
    group::{GroupEntries, GroupRow, Membership, Payload, Phase},
    sessions,
    store::Store,
    tables::{GROUPS, SESSIONS, SessionsTable, SpaceTables},
};
use crate::{
    action::{Action, Proposal, Refusal, Response},
    error::StorageError,
    kv::{Key, KeyRange, Operation, Timestamp},
    log_id::LogId,
    range::{RangeDescriptor, RangeId, Space},
};

/// Responses to entries, one for each command.
pub(crate) type Responses = Vec<Option<Response>>;

/// A range while its entries are applied.
pub(super) struct Applying<'a, 'w, 't> {
    pub(super) row: GroupRow,
    pub(super) tables: &'a mut SpaceTables<'w, 't>,
    pub(super) sessions: &'a mut SessionsTable<'t>,
    pub(super) groups: &'a mut Table<'t, u64, &'static [u8]>,
    pub(super) events: NewEvents,
    /// Whether requests for other versions of the range are taken; only to see that a test notices.
    pub(super) unchecked: bool,
    /// The first events of ranges that these entries created.
    pub(super) born: Vec<NewEvents>,
}

impl Store {
    /// Applies entries; returns for each group and entry the response, if the entry was a command. The
    /// changes are visible at once, and durable only after a checkpoint.
    ///
    /// After an error no entry is applied. Groups are taken in order, so the child of a split may follow its
    /// parent in one call.
    ///
    /// # Errors
    ///
    /// [`StorageError::UnknownEntry`] names an entry that is no proposal; [`StorageError::RangeAbsent`] a
    /// group that is absent or being installed. The entries of a group that is being removed are skipped.
    ///
    /// # Panics
    ///
    /// If entries do not follow the last applied one.
    pub(crate) fn apply(&self, groups: &[GroupEntries]) -> Result<Vec<Responses>, StorageError> {
        let unchecked = self.unchecked.load(Ordering::Relaxed);
        let (responses, events) = self.file().write_values(Durability::None, |transaction, blobs| {
            apply_groups(transaction, blobs, groups, unchecked)
        })?;
        self.events.add(events);
        Ok(responses)
    }
}

fn apply_groups<'t>(
    transaction: &'t WriteTransaction,
    blobs: &mut BlobWriter<'t>,
    batch: &[GroupEntries],
    unchecked: bool,
) -> Result<(Vec<Responses>, Vec<NewEvents>), Fault> {
    let mut groups = transaction.open_table(GROUPS)?;
    let mut sessions = transaction.open_table(SESSIONS)?;
    let (mut user, mut placement, mut blobs) = (None, None, Some(blobs));
    let (mut responses, mut events) = (Vec::with_capacity(batch.len()), Vec::new());
    for GroupEntries { range, entries } in batch {
        let row = find_group(&groups, *range)?.filter(|row| row.group.phase != Phase::Installing);
        let row = row.ok_or(StorageError::RangeAbsent { range: *range })?;
        let space = row.group.descriptor.space;
        let tables = match space {
            Space::User => &mut user,
            Space::Placement => &mut placement,
        };
        if tables.is_none() {
            *tables = Some(SpaceTables::open(transaction, space, blobs.take_if(|_| space == Space::User))?);
        }
        let Some(tables) = tables else { continue };
        let mut applying = Applying {
            events: NewEvents::new(*range, row.group.applied.index),
            row,
            tables,
            sessions: &mut sessions,
            groups: &mut groups,
            unchecked,
            born: Vec::new(),
        };
        let applied: Result<_, _> =
            entries.iter().map(|(id, payload)| applying.entry(*id, payload)).collect();
        responses.push(applied.map_err(|fault| fault.near(&applying.row.group.descriptor.keys.start))?);
        applying.finish(&mut events)?;
    }
    Ok((responses, events))
}

/// The row of a group.
pub(super) fn find_group(
    groups: &impl ReadableTable<u64, &'static [u8]>,
    range: RangeId,
) -> Result<Option<GroupRow>, Fault> {
    let row = groups.get(range.0)?;
    row.map(|row| GroupRow::decode(row.value()).map_err(Fault::row("groups"))).transpose()
}

impl Applying<'_, '_, '_> {
    fn entry(&mut self, id: LogId, payload: &Payload) -> Result<Option<Response>, Fault> {
        if self.row.group.phase == Phase::Removing {
            // A merge has taken the replica out of use, and its Raft group is about to be stopped.
            return Ok(None);
        }
        let applied = &mut self.row.group.applied;
        // STATE-1: the position in the log changes with the data, so nothing is applied twice or left out.
        assert!(applied.index + 1 == id.index && applied.term <= id.term, "STATE-1");
        *applied = id;
        self.events.begin(id.index);
        match payload {
            Payload::Blank => Ok(None),
            Payload::Membership(bytes) => {
                self.row.group.membership = Membership { id, bytes: bytes.clone() };
                Ok(None)
            }
            Payload::Command(bytes) => {
                let range = self.row.group.descriptor.id;
                // The log verified the bytes, and its leader understood them.
                let proposal = Proposal::decode(bytes.clone()).map_err(|reason| {
                    Fault::Other(StorageError::UnknownEntry { range, entry: id.index, reason })
                })?;
                self.proposal(&proposal).map(Some)
            }
        }
    }

    fn proposal(&mut self, proposal: &Proposal) -> Result<Response, Fault> {
        let descriptor = &self.row.group.descriptor;
        let range = descriptor.id;
        // Sessions come before the version: a request completed before a split is not run again after it.
        if let Some(session) = proposal.session
            && let Some(response) = sessions::earlier_response(self.sessions, range, session)?
        {
            return Ok(response);
        }
        // RANGE-1: the request was meant for an earlier version of the range, or the keys are being handed over.
        if (proposal.version != descriptor.version && !self.unchecked) || self.row.group.merging.is_frozen {
            return Ok(Response::Refused(Refusal::Version(descriptor.clone())));
        }
        let response = self.action(&proposal.action, proposal.now)?;
        if let Some(session) = proposal.session
            && !matches!(&response, Response::Refused(refusal) if !refusal.is_remembered())
        {
            sessions::remember(self.sessions, range, session, proposal.now, &response)?;
        }
        Ok(response)
    }

    fn action(&mut self, action: &Action, now: Timestamp) -> Result<Response, Fault> {
        match action {
            Action::Transact(transaction) => self.transact(transaction, now),
            Action::Prepare { id, primary, deadline, part } => {
                self.prepare(*id, primary, *deadline, part, now)
            }
            Action::Decide { id, primary, commit } => self.decide(*id, primary, *commit, now),
            Action::Resolve { id, keys, commit } => self.resolve(*id, keys, *commit, now),
            Action::Forget { id, primary } => self.forget(*id, primary, now),
            Action::Expire { entries } => self.expire(entries, now),
            Action::Split { at, child } => self.split(at, *child),
            // Each replica computes the checksum from a view as of this entry.
            Action::Verify => Ok(Response::Verified),
            Action::Expect { at, right } => Ok(self.expect(at, *right)),
            Action::Freeze => self.freeze(),
            Action::Merge(right) => self.merge(right),
        }
    }

    fn expire(&mut self, entries: &[(Key, Timestamp)], now: Timestamp) -> Result<Response, Fault> {
        if let Some(refusal) = self.outside(entries.iter().map(|(key, _)| key)) {
            return Ok(Response::Refused(refusal));
        }
        for (key, until) in entries {
            if *until <= now && self.tables.expiry(key)? == Some(*until) {
                self.tables.remove_value(key)?;
                self.events.push(key, Change::Deleted);
            }
        }
        Ok(Response::Done(Vec::new()))
    }

    /// Cuts the range in two. The child begins with the parent's members and sessions; its rows stay in their
    /// tables.
    fn split(&mut self, at: &Key, child: RangeId) -> Result<Response, Fault> {
        let RangeDescriptor { id, space, keys, version } = &self.row.group.descriptor;
        let inside = keys.contains(at) && keys.start < at;
        // The driver's own range never splits.
        if !inside || *space != Space::User {
            return Ok(Response::Refused(Refusal::NotInRange { key: at.clone() }));
        }
        if find_group(self.groups, child)?.is_some() {
            return Err(Fault::Corrupt(format!("range {id} is to be split into {child}, which exists")));
        }
        let (id, version) = (*id, version + 1);
        let child_keys = KeyRange { start: at.clone(), end: keys.end.clone() };
        let child = RangeDescriptor { id: child, space: *space, keys: child_keys, version };
        let mut row = self.row.clone();
        row.group.descriptor = child.clone();
        row.group.applied = LogId::BIRTH;
        row.group.membership.id = LogId::BIRTH;
        self.take_growth();
        row.bytes = self.row.bytes / 2;
        self.row.bytes -= row.bytes;
        self.groups.insert(child.id.0, row.encode().as_ref())?;
        sessions::copy(self.sessions, id, child.id)?;
        // The child has the end of the range now, and its neighbour.
        self.row.group.merging.expects = None;
        let parent = &mut self.row.group.descriptor;
        parent.version = version;
        parent.keys.end = Some(at.clone());
        let parent = parent.clone();
        self.events.push(at, Change::Split { parent: parent.clone(), child: child.clone() });
        self.born.push(NewEvents::born(&child, &parent));
        Ok(Response::Split { parent, child })
    }

    /// Returns the refusal of the first key outside of the range, if there is one.
    pub(super) fn outside<'k>(&self, keys: impl IntoIterator<Item = &'k Key>) -> Option<Refusal> {
        let range = &self.row.group.descriptor.keys;
        let key = keys.into_iter().find(|key| !range.contains(key)).filter(|_| !self.unchecked)?;
        Some(Refusal::NotInRange { key: key.clone() })
    }

    /// As [`Applying::outside`], for operations; a span must be in the range as a whole.
    pub(super) fn outside_operations(&self, operations: &[Operation]) -> Option<Refusal> {
        let range = &self.row.group.descriptor.keys;
        let inside = |operation: &&Operation| match operation {
            Operation::DeleteRange(span) => {
                let ends = match (&span.end, &range.end) {
                    (_, None) => true,
                    (Some(end), Some(last)) => end <= last,
                    (None, Some(_)) => false,
                };
                span.is_empty() || (range.start <= span.start && ends)
            }
            point => range.contains(point.key()),
        };
        let outside = operations.iter().find(|operation| !inside(operation));
        let operation = outside.filter(|_| !self.unchecked)?;
        Some(Refusal::NotInRange { key: operation.key().clone() })
    }

    pub(super) fn take_growth(&mut self) {
        let growth = std::mem::take(&mut self.tables.data_growth);
        self.row.bytes = self.row.bytes.saturating_add_signed(growth);
    }

    fn finish(mut self, events: &mut Vec<NewEvents>) -> Result<(), Fault> {
        /// The loss of bytes after which a range may be nearly empty.
        const SHRUNK_BYTES: i64 = 4096;
        let has_shrunk = self.tables.data_growth <= -SHRUNK_BYTES;
        self.take_growth();
        if has_shrunk {
            self.recount()?;
        }
        let range = self.row.group.descriptor.id;
        self.groups.insert(range.0, self.row.encode().as_ref())?;
        events.push(self.events);
        events.append(&mut self.born);
        Ok(())
    }
}

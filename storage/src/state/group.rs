//! The row that a node has of each range's group, and the entries that change it.

use bytes::{BufMut as _, Bytes, BytesMut};

use crate::{
    fields::{
        self, Reason, put_bytes, put_descriptor, put_log_id, take_bool, take_bytes, take_descriptor,
        take_log_id, take_u8, take_u64,
    },
    log_id::LogId,
    range::{RangeDescriptor, RangeId},
};

/// A range on this node, as of its last applied entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Group {
    /// The keys and the version of the range.
    pub(crate) descriptor: RangeDescriptor,
    /// The last entry applied.
    pub(crate) applied: LogId,
    /// The members of the group.
    pub(crate) membership: Membership,
    /// Whether the group can be used.
    pub(crate) phase: Phase,
    /// Its part in merges.
    pub(crate) merging: Merging,
}

/// The part of a range in merges; replicated like its rows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Merging {
    /// Whether the range serves nothing any more, and waits to be absorbed by the one on its left.
    pub(crate) is_frozen: bool,
    /// The range on its right, if this one may absorb it.
    pub(crate) expects: Option<RangeId>,
}

impl Merging {
    /// Appends the fields, unless they have their defaults: until then, older versions can read what they end.
    pub(crate) fn put_last(self, out: &mut BytesMut) {
        if self != Self::default() {
            out.put_u8(u8::from(self.is_frozen));
            out.put_u64_le(self.expects.map_or(0, |range| range.0));
        }
    }

    /// Takes what [`Merging::put_last`] has appended.
    pub(crate) fn take_last(rest: &mut Bytes) -> Result<Self, Reason> {
        if rest.is_empty() {
            return Ok(Self::default());
        }
        let (is_frozen, expects) = (take_bool(rest)?, RangeId(take_u64(rest)?));
        Ok(Self { is_frozen, expects: (expects.0 > 0).then_some(expects) })
    }
}

/// The members of a group, in bytes that only the layer above reads.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Membership {
    /// The entry that set these members.
    pub(crate) id: LogId,
    /// The encoded members.
    pub(crate) bytes: Bytes,
}

/// Whether the rows of a range are all there.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub(crate) enum Phase {
    /// All rows are there.
    Live = 0,
    /// A snapshot is being installed.
    Installing = 1,
    /// The rows are being removed; after a crash the removal must be finished.
    Removing = 2,
}

/// Entries of one group, ascending without gaps, from the one after the last applied entry on.
#[derive(Clone, Debug)]
pub(crate) struct GroupEntries {
    /// The range of the group.
    pub(crate) range: RangeId,
    /// The entries.
    pub(crate) entries: Vec<(LogId, Payload)>,
}

/// The payload of an entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Payload {
    /// An empty entry, with which a new leader begins.
    Blank,
    /// The new members, encoded.
    Membership(Bytes),
    /// An encoded [`Proposal`](crate::action::Proposal).
    Command(Bytes),
}

impl Group {
    /// Returns a replica that has no data and waits for a snapshot: no request has its version.
    ///
    /// `made_under` is the index of the membership under which the replica is made, which does not name
    /// its node.
    pub(crate) fn empty(descriptor: &RangeDescriptor, made_under: u64) -> Self {
        let id = LogId { index: made_under, ..LogId::default() };
        Self {
            descriptor: RangeDescriptor { version: 0, ..descriptor.clone() },
            applied: LogId::default(),
            membership: Membership { id, bytes: Bytes::new() },
            phase: Phase::Live,
            merging: Merging::default(),
        }
    }

    /// Returns whether the replica serves requests for its keys.
    pub(crate) fn is_serving(&self) -> bool {
        self.phase == Phase::Live && !self.is_empty() && !self.merging.is_frozen
    }

    /// Marks the group for removal, without any keys: its rows are gone, or belong to another group.
    pub(super) fn disown(&mut self) {
        self.descriptor.keys.end = Some(self.descriptor.keys.start.clone());
        self.phase = Phase::Removing;
    }

    /// Returns whether the replica still has no data.
    pub(crate) const fn is_empty(&self) -> bool {
        self.descriptor.version == 0
    }

    /// Returns the index of the membership under which an empty replica was made; 0 for one that has data.
    pub(crate) const fn made_under(&self) -> u64 {
        if self.is_empty() { self.membership.id.index } else { 0 }
    }
}

impl Payload {
    /// Returns the bytes of the payload.
    pub(crate) fn len(&self) -> usize {
        match self {
            Self::Blank => 0,
            Self::Membership(bytes) | Self::Command(bytes) => bytes.len(),
        }
    }
}

/// The row of a group: the group, and about how many bytes its keys and values have.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct GroupRow {
    pub(super) group: Group,
    /// Sum of the changes by entries; a split gives half of it to each of the two ranges.
    pub(super) bytes: u64,
}

impl GroupRow {
    pub(super) fn encode(&self) -> Bytes {
        let Group { descriptor, applied, membership, phase, merging } = &self.group;
        let mut out = BytesMut::new();
        put_descriptor(&mut out, descriptor);
        put_log_id(&mut out, *applied);
        put_log_id(&mut out, membership.id);
        put_bytes(&mut out, &membership.bytes);
        out.put_u8(*phase as u8);
        out.put_u64_le(self.bytes);
        merging.put_last(&mut out);
        out.freeze()
    }

    pub(super) fn decode(bytes: &[u8]) -> Result<Self, Reason> {
        let mut rest = Bytes::copy_from_slice(bytes);
        let descriptor = take_descriptor(&mut rest)?;
        let applied = take_log_id(&mut rest)?;
        let membership = Membership { id: take_log_id(&mut rest)?, bytes: take_bytes(&mut rest)? };
        let phase = match take_u8(&mut rest)? {
            0 => Phase::Live,
            1 => Phase::Installing,
            2 => Phase::Removing,
            _ => return Err("unknown phase of a group"),
        };
        let (bytes, merging) = (take_u64(&mut rest)?, Merging::take_last(&mut rest)?);
        fields::finish(
            &rest,
            Self { group: Group { descriptor, applied, membership, phase, merging }, bytes },
        )
    }
}

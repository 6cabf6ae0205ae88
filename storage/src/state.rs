//! The state: all applied entries, in redb and blob files; the log has the entries that are newer than the last checkpoint.
//!
//! Applying commits without durability, since the log is durable already; a checkpoint commits
//! durably. The id of a group's last applied entry is written in the same transaction.

mod blobs;
mod draft;
mod due;
mod events;
mod excise;
mod execute;
mod fault;
mod free_space;
mod group;
mod header;
mod held_file;
mod install;
mod listing;
mod merge;
mod old_format;
mod overlay;
mod page_checksums;
mod page_file;
mod patched_file;
mod rewrite;
mod rows;
mod sessions;
mod snapshot;
mod state_file;
mod store;
mod tables;
#[cfg(test)]
mod tests;
mod transact;
mod two_phase;
mod values;
mod verify;
mod view;

pub(crate) use self::{
    blobs::{Effort, Method, STEP_BYTES, Survey, is_blob_file, is_plain_blob_file},
    events::{Change, Event, Events},
    excise::{Excision, Loss},
    group::{Group, GroupEntries, Membership, Merging, Payload, Phase},
    listing::Listing,
    merge::FROZEN_BYTES_MAX,
    page_file::Detachment,
    rewrite::{NEXT, Rewrite},
    snapshot::SnapshotReader,
    store::Store,
    view::{ObservedLock, Read, View},
};

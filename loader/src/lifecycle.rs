//! The life cycle of stored sources: drops, history, archives, backups, and the removal of leftovers.

pub(crate) mod archive;
pub(crate) mod backup;
pub(crate) mod drop;
pub(crate) mod erasures;
pub(crate) mod history;
pub(crate) mod keys;
pub(crate) mod leftovers;
pub(crate) mod location;
pub(crate) mod mark;
pub(crate) mod packs;
pub(crate) mod samples;

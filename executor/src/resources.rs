//! The memory, disk and threads of a query, and their limits.

pub(crate) mod begun;
pub(crate) mod bounded_functions;
pub(crate) mod cpu_time;
mod freed_memory;
pub(crate) mod memory;
pub(crate) mod phase;
pub(crate) mod reactor;
pub(crate) mod row_bytes;
pub(crate) mod sources_read;
pub(crate) mod spill;
pub(crate) mod usage;

//! The memory, disk and threads of a query, and their limits.

pub(crate) mod bounded_functions;
pub(crate) mod cpu_time;
pub(crate) mod large_values;
pub(crate) mod memory;
pub(crate) mod reactor;
pub(crate) mod spill;
pub(crate) mod usage;

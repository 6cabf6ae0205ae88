//! Threads, tasks, time and the limits of the process.

pub(crate) mod blocking;
pub(crate) mod cgroup;
pub(crate) mod heavy;
pub(crate) mod machine;
pub mod milliseconds;
pub(crate) mod owned_task;
pub mod random;

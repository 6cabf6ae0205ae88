//! The store in this process, on simulated and real disks.

mod concurrency;
mod faults;
mod format;
mod maintenance;
mod model;
mod power_cut;

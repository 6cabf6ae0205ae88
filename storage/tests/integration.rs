//! The store in this process, on simulated and real disks.

mod blob_files;
mod concurrency;
mod faults;
mod format;
mod maintenance;
mod model;
mod power_cut;

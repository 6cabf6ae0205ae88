//! arrow-ipc 60, under the version that `datafusion-distributed` asks for.

pub use current::*;

//! datafusion-proto 56, under the version that `datafusion-distributed` asks for.

pub use current::*;

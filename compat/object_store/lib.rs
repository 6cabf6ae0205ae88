//! object_store 0.14, under the version that `datafusion-distributed` asks for.

pub use current::*;

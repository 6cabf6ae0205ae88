//! Tests of the engine in this process. They need no outside tool; with `GENOMDB_ORACLES`, they also compare with those.

mod conformance;
mod direct;
mod five_nodes;
mod intervals;
mod model;
mod regions;
mod sql;

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

//! Tests of the engine in this process. They need no outside tool; with `GENOMDB_ORACLES`, they also compare with those.

mod conformance;
mod five_nodes;
mod in_place;
mod intervals;
mod model;
mod regions;
mod sql;

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

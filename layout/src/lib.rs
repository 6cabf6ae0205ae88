//! The layout of tables in keys and values; no I/O, no async: bytes in, bytes out.
//!
//! - [`key`]: bytes whose order is genomic order.
//! - [`block`]: a few thousand rows of one source and one contig, each column a page of its own.
//! - [`index`]: the blocks that may hold a record overlapping a region, and the locations of their pages.
//! - [`rows`]: blocks of rows without coordinates, whose columns are of any Arrow type.
//! - [`catalog`]: datasets, tables and sources; [`history`]: their earlier versions.
//! - [`pack`]: the values of a source in files, for backups and archives.
//!
//! `docs/internals/on-disk-format.md` describes the bytes; [`FORMAT_VERSION`] guards them. Bytes that are read are
//! hostile: each decoder checks each length and returns a [`LayoutError`] that names the damage.

pub mod access;
pub mod block;
pub mod catalog;
#[deprecated(note = "only programs of earlier releases use this")]
mod compat;
mod cursor;
mod envelope;
pub mod erasure;
mod error;
#[cfg(test)]
mod fixtures;
pub mod history;
pub mod index;
pub mod key;
pub mod pack;
mod page;
mod request;
pub mod rows;
pub mod value_index;
mod version;

pub use error::LayoutError;
pub use request::{RequestEntry, RequestState};
pub use version::FORMAT_VERSION;

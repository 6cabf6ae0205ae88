//! Tables of plain rows: columns of any Arrow type, in blocks that keep the order in which the rows came.
//!
//! [`encode_rows`] makes a block of a record batch: a page for each column, one after the other. An index page,
//! which [`index_to_bytes`] writes, has the blocks of a source, with the smallest and largest values of columns. The catalog has the names and types of the columns;
//! [`check_schema`] checks whether a table can have them.

mod array;
mod encode;
mod index;
mod schema;
mod size;
pub(crate) mod typed;
mod types;
mod zones;

pub(crate) use array::decode as decode_array;
pub use encode::{CHUNK_BYTES_MAX, CHUNK_ROWS_MAX, encode_rows, with_typed_pages};
pub use index::{index_from_bytes, index_to_bytes, index_to_bytes_of_layout_20};
pub use schema::check_schema;
pub(crate) use schema::{put_schema, read_schema};
pub use size::rows_bytes;
pub(crate) use zones::join as join_zones;
pub use zones::{ColumnZones, KeepBlocks, Zone};

#[cfg(test)]
mod tests;

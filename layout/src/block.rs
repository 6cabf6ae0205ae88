//! Column blocks: some thousand rows of one source and one contig, each column a page of its own.
//!
//! [`AlignmentBlockBuilder`] makes a block of alignment records, [`encode_rows`](crate::rows::encode_rows) one of
//! rows without coordinates. [`BlockReader`] reads the columns that are named from the pieces that
//! [`BlockEntry::pieces`] requests.

mod bounds;
mod build;
mod build_genotypes;
mod build_text_rows;
mod build_variants;
mod column;
mod coordinates;
mod decode;
mod decode_tags;
mod directory;
mod entry;
mod field_page;
mod field_strings;
pub(crate) mod gather;
mod genotypes;
mod long_fields;
mod part_rows;
pub(crate) mod pieces;
mod reader;
mod records;
mod rows;
mod selection;
mod tags;
mod typed;
mod values;

pub(crate) use bounds::Bounds;
pub use build::{AlignmentBlockBuilder, BlockConfig, EncodedBlock};
pub use build_text_rows::TextBlockBuilder;
pub use build_variants::{SampleParts, VariantBlockBuilder};
pub use column::{Column, ColumnGroup, NamedColumn, TagColumn};
pub(crate) use decode_tags::tag_column;
pub use directory::{PageDirectory, PageLocation, Piece};
pub use entry::{BlockEntry, Field};
pub use field_strings::FieldStrings;
pub use genotypes::SharedCalls;
pub use part_rows::PartRows;
pub use pieces::{PIECE_BYTES_MAX, PieceRule, cut};
pub use reader::BlockReader;
pub use rows::RowRanges;
pub use selection::Selection;
pub(crate) use tags::put_tag_column;
pub use typed::IntegerLists;

#[cfg(test)]
mod tests;

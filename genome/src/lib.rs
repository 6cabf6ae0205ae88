//! The vocabulary of GenomDB, shared by every crate above; it does no I/O and knows no storage.
//!
//! | written as | means | where |
//! |---|---|---|
//! | `POS`, [`Position`] | 1-based | SAM, VCF, what a user reads |
//! | [`Interval`] | 0-based, half-open | `start` and `end` columns, the index, every comparison |
//! | `chr1:5-8`, [`Region`] | 1-based, closed, as in samtools | region text |
//! | `chr1:[4,8)` | says it itself | region text, what EXPLAIN prints |

pub mod alignment;
mod arena;
pub mod bases;
#[deprecated(note = "only programs of earlier releases use this")]
mod compat;
mod contigs;
mod decimal;
pub mod feature;
#[doc(hidden)]
pub mod fifo;
mod header_line;
mod interval;
mod karyotype;
mod line;
mod locus;
pub mod masked;
pub mod notes;
mod other_names;
mod position;
#[doc(hidden)]
pub mod pseudonyms;
mod region;
mod region_set;
pub mod schema;
pub mod variant;

pub use arena::{Arena, Head};
pub use contigs::{Contig, ContigId, Contigs, ContigsError, alias_key, contig_spellings};
pub use decimal::{decimal_word, put_decimal, put_integer};
pub use header_line::header_lines;
pub use interval::{Interval, InvertedInterval};
pub use karyotype::{Karyotype, ParseKaryotypeError};
pub use line::{Line, LineHead, Lines};
#[doc(hidden)]
pub use locus::Locus;
pub use other_names::other_names;
pub use position::{OutOfRange, Position};
pub use region::{ParseRegionError, Region};
pub use region_set::RegionSet;

//! The binary files of PLINK 1: genotypes in a `.bed`, variants in a `.bim`, samples in a `.fam`.
//!
//! The files are read and written as the text of a VCF. A `.bed` has two bits for each call, which count the first allele
//! of the `.bim`; as in plink2, that one is ALT and the second is REF.

pub(crate) mod family;
mod read;
mod write;

pub(crate) use read::{AsVcf, is_bed};
pub use write::PlinkEncoder;

/// The first bytes of a `.bed` that has the calls of one variant after the other.
pub(crate) const MARK: [u8; 3] = [0x6c, 0x1b, 0x01];

/// The genotype of each code.
const GENOTYPES: [[u8; 3]; 4] = [*b"1/1", *b"./.", *b"0/1", *b"0/0"];

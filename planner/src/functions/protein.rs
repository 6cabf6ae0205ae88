//! The protein that bases code for.

use std::sync::Arc;

use arrow::{array::StringBuilder, datatypes::DataType};

use super::{Function, Parameter};

/// The amino acids of the standard genetic code; the bases of a codon count as T, C, A, G.
const STANDARD: &[u8; 64] = b"FFLLSSSSYY**CC*WLLLLPPPPHHQQRRRRIIIMTTTTNNKKSSRRVVVVAAAADDEEGGGG";

pub(super) const FUNCTIONS: &[Function] = &[Function {
    name: "translate_dna",
    aliases: &[],
    forms: &[&[Parameter::Seq]],
    variadic: false,
    returns: DataType::Utf8,
    purpose: "Translates DNA or RNA into protein by the standard genetic code, from the first base on: `*` \
              is a stop, `X` an ambiguous codon. (`translate` replaces characters in a string.)",
    example: ("translate_dna('ATGGCNTAAC')", "MA*"),
    evaluate: |arguments| {
        let seqs = arguments.text(0)?;
        let mut proteins = StringBuilder::new();
        let mut protein = String::new();
        for seq in &seqs {
            proteins.append_option(seq.map(|seq| {
                protein.clear();
                protein.extend(seq.as_bytes().as_chunks().0.iter().map(amino_acid));
                protein.as_str()
            }));
        }
        Ok(Arc::new(proteins.finish()))
    },
}];

/// Translates a codon; `X` where its ambiguous bases allow several amino acids.
fn amino_acid(codon: &[u8; 3]) -> char {
    let [first, second, third] = codon.map(bases);
    let mut found = None;
    for (number, acid) in STANDARD.iter().enumerate() {
        let has = |bases: u8, index: usize| bases >> (index & 3) & 1 == 1;
        if has(first, number >> 4) && has(second, number >> 2) && has(third, number) {
            if found.is_some_and(|found| found != acid) {
                return 'X';
            }
            found = Some(acid);
        }
    }
    found.map_or('X', |acid| char::from(*acid))
}

/// The bases that an IUPAC code stands for: a bit each for T, C, A, G.
const fn bases(code: u8) -> u8 {
    match code.to_ascii_uppercase() {
        b'T' | b'U' => 0b0001,
        b'C' => 0b0010,
        b'A' => 0b0100,
        b'G' => 0b1000,
        b'Y' => 0b0011,
        b'W' => 0b0101,
        b'M' => 0b0110,
        b'K' => 0b1001,
        b'S' => 0b1010,
        b'R' => 0b1100,
        b'H' => 0b0111,
        b'B' => 0b1011,
        b'D' => 0b1101,
        b'V' => 0b1110,
        b'N' => 0b1111,
        _ => 0,
    }
}

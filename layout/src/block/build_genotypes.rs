//! Collects the field GT of a block's variants as packed genotypes.

use genomdb_genome::variant::{Calls, CallsBuilder, GenotypeDictionary};

use super::{
    Column,
    genotypes::{CODES, COUNTS},
};
use crate::page::{
    self, Encoding,
    genotypes::{encode_codes, encode_counts},
    strings::{Scratch, Strings},
};

/// The genotypes of a block.
#[derive(Debug, Default)]
pub(super) struct GenotypesBuilder {
    /// The calls of the last variant.
    pub(super) last: CallsBuilder,
    /// The packed genotypes of those before it.
    pub(super) rows: Strings,
}

impl GenotypesBuilder {
    /// Ends the last variant, unless `rows` have ended.
    pub(super) fn end_rows(&mut self, rows: usize, samples: usize) {
        if self.rows.len() < rows {
            self.last.finish(samples, &mut self.rows.bytes);
            self.rows.ends.push(self.rows.bytes.len());
        }
    }

    /// Returns the distinct genotypes and the pages, of which there are none without a genotype.
    pub(super) fn finish(
        self,
        samples: usize,
        is_small: bool,
        scratch: &mut Scratch,
    ) -> (Strings, Vec<(Column, Vec<u8>)>) {
        let mut distinct = Strings::default();
        let used = self.rows.iter().flat_map(|row| Calls::of(row).genotypes());
        let mut dictionary = GenotypeDictionary::default();
        used.for_each(|(text, _)| _ = dictionary.number(text));
        dictionary.genotypes().for_each(|text| distinct.push(text));
        if distinct.bytes.is_empty() {
            return (distinct, Vec::new());
        }
        let (mut counts, mut codes, mut has_codes) = (Vec::new(), Vec::new(), false);
        let rows = self.rows.len();
        page::write(&mut counts, Encoding::GenotypeCounts, rows, |out| {
            encode_counts(&self.rows, samples, scratch, out)
        });
        page::write(&mut codes, Encoding::GenotypeCodes, rows, |out| {
            has_codes = encode_codes(&self.rows, is_small, out)
        });
        (distinct, std::iter::once((COUNTS, counts)).chain(has_codes.then_some((CODES, codes))).collect())
    }
}

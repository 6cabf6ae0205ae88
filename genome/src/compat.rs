//! Released names and entry points that the product no longer uses.

use arrow_schema::Schema;

use crate::{
    Arena, ContigId, Head,
    feature::{self, FeatureColumns},
    masked, schema,
    variant::{self, Allele, Calls, GenotypeDictionary, Number},
};

/// See [`FeatureColumns`].
#[deprecated(note = "renamed to `FeatureColumns`")]
pub type FeatureTexts<'a> = FeatureColumns<'a>;

/// See [`feature::STRING_COLUMNS`].
#[deprecated(note = "renamed to `STRING_COLUMNS`")]
pub const FEATURE_TEXTS: usize = feature::STRING_COLUMNS;

/// See [`variant::STRING_COLUMNS`].
#[deprecated(note = "renamed to `STRING_COLUMNS`")]
pub const VARIANT_TEXTS: usize = variant::STRING_COLUMNS;

/// See [`masked::decode`].
#[deprecated(note = "renamed to `decode`")]
pub fn letters(kept: &str) -> Option<String> {
    masked::decode(kept)
}

/// See [`schema::with_export_columns`].
#[deprecated(note = "renamed to `with_export_columns`")]
pub fn with_places(schema: &Schema, has_lines: bool) -> Schema {
    schema::with_export_columns(schema, has_lines)
}

impl<H: Head> Arena<H> {
    /// See [`Self::position`].
    #[deprecated(note = "renamed to `position`")]
    pub fn place(&self, index: usize) -> (Option<ContigId>, i64) {
        self.position(index)
    }
}

impl Allele<'_> {
    /// See [`Self::for_reference`].
    #[deprecated(note = "renamed to `for_reference`")]
    pub fn beside(&self, reference: &str) -> String {
        self.for_reference(reference)
    }
}

impl Calls<'_> {
    /// See [`Self::palette_genotypes`].
    #[deprecated(note = "renamed to `palette_genotypes`")]
    pub fn texts_of(palette: &[u8]) -> impl Iterator<Item = &[u8]> {
        Self::palette_genotypes(palette)
    }
}

impl GenotypeDictionary {
    /// See [`Self::genotypes`].
    #[deprecated(note = "renamed to `genotypes`")]
    pub fn texts(&self) -> impl ExactSizeIterator<Item = &[u8]> {
        self.genotypes()
    }
}

impl Number {
    /// See [`Self::value_indexes`].
    #[deprecated(note = "renamed to `value_indexes`")]
    pub fn places(self, allele: usize, alleles: usize, count: usize) -> Option<Vec<usize>> {
        self.value_indexes(allele, alleles, count)
    }
}

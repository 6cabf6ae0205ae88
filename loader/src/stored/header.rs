//! The stored header of a source of records, with the names that its file gave to the samples.

use std::collections::HashSet;

use genomdb_formats::{has_word, is_distinctive};
use genomdb_genome::{header_lines, pseudonyms::samples_of_vcf};
use genomdb_layout::catalog::{SourceSummary, TableEntry, TableKind};

use crate::{LoadError, TieredStorage};

/// The header of a source as its file had it, with the names that its samples had before they were renamed.
#[derive(Debug)]
pub struct StoredHeader {
    pub(crate) text: Vec<u8>,
    /// In the order of the source's samples.
    pub(crate) samples: Vec<String>,
}

impl StoredHeader {
    /// Reads the header of a source of records. Blocks.
    ///
    /// # Errors
    ///
    /// If it cannot be read.
    #[doc(hidden)]
    pub fn read(
        storage: &TieredStorage,
        table: &TableEntry,
        source: &SourceSummary,
    ) -> Result<Self, LoadError> {
        let text = storage.source(table.id, source.id).entry(source)?.header;
        Ok(Self::from_text(text, table.kind, source))
    }

    pub(crate) fn from_text(text: Vec<u8>, kind: TableKind, source: &SourceSummary) -> Self {
        let samples = if kind == TableKind::Variants {
            samples_of_vcf(&text).map(|name| String::from_utf8_lossy(name).into_owned()).collect()
        } else {
            // Only the one sample of a file of reads can be renamed.
            let first = header_lines(&text, "@RG").find_map(|field| field("SM").map(str::to_owned));
            Vec::from_iter(first)
        };
        Self {
            samples: if samples.len() == source.samples.len() { samples } else { source.samples.clone() },
            text,
        }
    }

    /// Returns the earlier name of each sample of the source.
    pub fn samples(&self) -> &[String] {
        &self.samples
    }

    /// Whether its source has these samples, under their present or their earlier names.
    pub(crate) fn has_samples(&self, source: &SourceSummary, samples: &[String]) -> bool {
        source.samples == samples || self.samples == samples
    }

    /// Whether the header has a name that would hardly be there by chance.
    pub fn mentions(&self, name: &str) -> bool {
        is_distinctive(name) && has_word(&self.text, name.as_bytes())
    }

    /// Returns the words that leave the header when some samples of its source are `gone`, and some `names` erased.
    pub(crate) fn words_for(&self, source: &SourceSummary, gone: &[String], names: &[String]) -> Vec<String> {
        let (is_gone, is_in_file) = (HashSet::<_>::from_iter(gone), HashSet::<_>::from_iter(&self.samples));
        let in_file = source.samples.iter().zip(&self.samples).filter(|(name, _)| is_gone.contains(name));
        // The header may mean another sample by a present name.
        let mentioned = gone.iter().chain(names.iter().filter(|name| self.mentions(name)));
        in_file
            .map(|(_, name)| name)
            .chain(mentioned.filter(|name| !is_in_file.contains(name)))
            .cloned()
            .collect()
    }
}

/// Whether the sources of a table have samples with ids.
pub const fn has_samples(table: &TableEntry) -> bool {
    matches!(table.kind, TableKind::Variants | TableKind::Alignments)
}

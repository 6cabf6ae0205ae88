//! The genomic meaning of a column beyond its type: contigs, samples, and definitions of VCF fields.
//!
//! While a query is bound, the Arrow field of such a column carries a key to its [`ColumnMetadata`]
//! (`bind/annotation.rs`). The metadata therefore follows the column through views, CTEs, joins and aliases.
//! `CREATE TABLE … AS` stores it with the new table's schema (`stored.rs`).

pub(crate) mod field_keys;
pub(crate) mod field_numbers;
pub(crate) mod sample_set;
pub(crate) mod shared_samples;
mod stored;

use std::{collections::BTreeSet, sync::Arc};

use arrow::datatypes::Schema;
use datafusion::common::Result;
use genomdb_genome::variant::{Number, Section};
use genomdb_layout::catalog::TableKind;

use self::{field_numbers::FieldNumbers, sample_set::SampleSet};
use crate::{ContigNames, TableName};

pub use stored::stored_metadata;

/// The metadata of each column of a table or a result.
pub type TableMetadata = Arc<[Option<ColumnMetadata>]>;

/// The genomic meaning of one column.
#[derive(Clone, Debug, Default)]
pub struct ColumnMetadata {
    /// The contigs that the column names, with the kind of their table.
    pub(crate) contigs: Option<Arc<ContigNames>>,
    /// The samples of each source, for `sample` and `genotypes`.
    pub(crate) samples: Option<Samples>,
    /// The definitions of the fields of `info`, `format` and `genotypes`.
    pub(crate) definitions: Option<Definitions>,
    /// Whether no row has other contigs or samples than these. A copied table or a UNION may have others.
    pub(crate) is_complete: bool,
    /// Whether samples were taken out, which AC and AN still count.
    pub(crate) is_subset: bool,
}

/// The samples of each source. A table may have very many, so they are not copied.
#[derive(Clone, Debug)]
pub(crate) enum Samples {
    InCatalog(Arc<ContigNames>),
    Known(Arc<[Vec<String>]>),
}

impl FromIterator<Vec<String>> for Samples {
    fn from_iter<I: IntoIterator<Item = Vec<String>>>(sources: I) -> Self {
        Self::Known(sources.into_iter().collect())
    }
}

/// The definitions of VCF fields. Few queries need them, so headers are read on demand.
#[derive(Clone, Debug)]
pub(crate) enum Definitions {
    InHeaders(Arc<ContigNames>, Section),
    Known(FieldNumbers),
}

impl Definitions {
    /// Returns the `Number` of each field; may block on the store.
    pub(crate) fn numbers(&self) -> Result<FieldNumbers> {
        Ok(match self {
            Self::InHeaders(table, section) => {
                let sources = table.table().sources.iter().map(|source| source.name.as_str());
                FieldNumbers::from_headers(sources.zip(&table.headers()?), *section)
            }
            Self::Known(numbers) => numbers.clone(),
        })
    }
}

impl ColumnMetadata {
    /// Returns the metadata of the columns `schema` of the table that has these contigs.
    pub fn of_table(contigs: &Arc<ContigNames>, schema: &Schema) -> TableMetadata {
        let table = contigs.table();
        if table.kind == TableKind::Rows {
            return stored::parse(table);
        }
        let samples = Samples::InCatalog(Arc::clone(contigs));
        let definitions = |section| Definitions::InHeaders(Arc::clone(contigs), section);
        Self::by_name(schema, Some(contigs), Some(samples), definitions)
    }

    /// Assigns metadata to the standard columns of alignments, variants and features.
    pub(crate) fn by_name(
        schema: &Schema,
        contigs: Option<&Arc<ContigNames>>,
        samples: Option<Samples>,
        definitions: impl Fn(Section) -> Definitions,
    ) -> TableMetadata {
        let columns = schema.fields().iter().map(|field| {
            let (contigs, samples, section) = match field.name().as_str() {
                "chrom" | "mate_chrom" => (contigs.cloned(), None, None),
                "sample" => (None, samples.clone(), None),
                "genotypes" => (None, samples.clone(), Some(Section::Format)),
                "format" => (None, None, Some(Section::Format)),
                "info" => (None, None, Some(Section::Info)),
                _ => return None,
            };
            Some(Self {
                contigs,
                samples,
                definitions: section.map(&definitions),
                is_complete: true,
                is_subset: false,
            })
        });
        columns.collect()
    }

    /// Returns the metadata of a column that names these contigs.
    pub(crate) fn from_contigs(contigs: Arc<ContigNames>) -> Self {
        Self { is_complete: !contigs.is_copy(), contigs: Some(contigs), ..Self::default() }
    }

    /// Returns the metadata of a UNION of columns with VCF fields; may block on the store.
    pub(crate) fn from_union(columns: &[&Self]) -> Result<Self> {
        let mut numbers = FieldNumbers::default();
        for definitions in columns.iter().filter_map(|column| column.definitions.as_ref()) {
            let sources = match definitions {
                Definitions::InHeaders(table, _) => {
                    table.table().sources.iter().map(|source| &*source.name).collect()
                }
                Definitions::Known(_) => Vec::new(),
            };
            numbers.merge(&definitions.numbers()?, &sources);
        }
        let samples: Option<Vec<_>> = columns.iter().map(|column| column.samples()).collect();
        Ok(Self {
            contigs: None,
            samples: samples.map(|tables| tables.into_iter().flatten().map(<[String]>::to_vec).collect()),
            definitions: Some(Definitions::Known(numbers)),
            is_complete: false,
            is_subset: columns.iter().any(|column| column.is_subset),
        })
    }

    /// Returns the metadata for the readers of a shared view, who learn neither its tables nor the samples that it hides.
    #[must_use]
    pub fn of_shared_view(self, view: &TableName) -> Self {
        // A filter of rows does not shorten the list of samples. SAMPLES does, and the genotypes of one file have all.
        let is_shown = |samples: &Samples| match samples {
            Samples::InCatalog(contigs) => contigs.table().sources.len() == 1,
            Samples::Known(_) => true,
        };
        let is_of_genotypes = self.is_complete && self.definitions.is_some();
        Self {
            contigs: self.contigs.map(|contigs| Arc::new(contigs.renamed(view.clone()))),
            samples: self.samples.filter(|samples| is_of_genotypes && is_shown(samples)),
            ..self
        }
    }

    /// Returns the contigs that the column names.
    pub const fn contigs(&self) -> Option<&Arc<ContigNames>> {
        self.contigs.as_ref()
    }

    /// Returns the samples of each source.
    pub fn samples(&self) -> Option<Vec<&[String]>> {
        self.samples.as_ref().map(|_| self.samples_by_source().collect())
    }

    /// Returns the samples of each source, as far as they are known.
    pub(crate) fn samples_by_source(&self) -> impl Iterator<Item = &[String]> {
        let (sources, known): (&[_], &[_]) = match &self.samples {
            Some(Samples::InCatalog(contigs)) => (&contigs.table().sources, &[]),
            Some(Samples::Known(known)) => (&[], known),
            None => (&[], &[]),
        };
        sources.iter().map(|source| &*source.samples).chain(known.iter().map(Vec::as_slice))
    }

    /// Returns a function that gives the `Number` of a field, if that depends on the alleles; may block on the store.
    ///
    /// # Errors
    ///
    /// If a header cannot be read.
    pub fn numbers(&self) -> Result<impl Fn(&str) -> Option<Number> + use<>> {
        let numbers = self.definitions.as_ref().map(Definitions::numbers).transpose()?.unwrap_or_default();
        Ok(move |field: &str| numbers.get(field)?.in_source(Some("")).number())
    }

    /// Returns the header lines that define the fields, filters and reference of the column; may block on the store.
    ///
    /// # Errors
    ///
    /// If a header cannot be read.
    #[doc(hidden)]
    pub fn header_lines(&self) -> Result<Vec<String>> {
        let numbers = self.definitions.as_ref().map(Definitions::numbers).transpose()?;
        Ok(numbers.map(|own| own.lines().map(str::to_owned).collect()).unwrap_or_default())
    }

    /// Returns the names of the samples, each once.
    pub(crate) fn sample_names(&self) -> Option<BTreeSet<&str>> {
        Some(self.samples()?.into_iter().flatten().map(String::as_str).collect())
    }

    /// Returns the names of the samples in the order of the sources, each once.
    pub(crate) fn distinct_samples(&self) -> Option<Vec<String>> {
        let all: SampleSet = self.samples()?.into_iter().flatten().map(String::as_str).collect();
        Some(all.names().map(str::to_owned).collect())
    }

    /// Returns the metadata of the same column with only some samples.
    pub(crate) fn with_samples(self, wanted: &SampleSet) -> Self {
        let kept = |names: &[String]| -> Vec<String> {
            names.iter().filter(|name| wanted.has(name)).cloned().collect()
        };
        let samples = self
            .samples()
            .map(|sources| sources.into_iter().map(kept).filter(|names| !names.is_empty()).collect());
        Self { samples, is_subset: true, ..self }
    }

    /// Returns the metadata of the same column when every row has all samples.
    pub(crate) fn merged(self) -> Self {
        Self {
            samples: self.distinct_samples().map(|all| Samples::from_iter([all])),
            is_subset: false,
            ..self
        }
    }
}

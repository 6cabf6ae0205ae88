//! The genes of all rows of a file, which a conversion between GFF3 and GTF must know before its first line.

use std::collections::HashMap;

use arrow_array::RecordBatch;
use genomdb_genome::feature::{FeatureFormat, GeneModel, attribute};

use super::{Feature, FeatureEncoder, Rows, row_error};
use crate::{Fault, FormatError};

/// The gene model of some rows.
#[derive(Debug, Default)]
pub struct Genes {
    model: GeneModel,
    rows: u64,
    /// If missing parents are added: the first row and the interval of each, by its contig, gene and transcript.
    extents: Option<HashMap<[String; 3], (u64, Bounds)>>,
}

type Bounds = (i64, i64);
type Features = Vec<(Feature, Bounds)>;

fn key(contig: &str, attributes: &[(String, String)]) -> [String; 3] {
    [Some(contig), attribute(attributes, "gene_id"), attribute(attributes, "transcript_id")]
        .map(|own| own.unwrap_or_default().to_owned())
}

/// GTF has no escapes, so the characters that would end a value keep those of GFF3.
const ESCAPES: [[&str; 2]; 4] = [["\"", "%22"], ["\t", "%09"], ["\n", "%0A"], ["\r", "%0D"]];

/// Returns attributes with these escapes for a GTF, and without them for a GFF3.
fn escaped_for(format: FeatureFormat, mut attributes: Vec<(String, String)>) -> Vec<(String, String)> {
    for (_, value) in &mut attributes {
        for [plain, escape] in ESCAPES {
            let (from, to) = if format == FeatureFormat::Gtf { (plain, escape) } else { (escape, plain) };
            if value.contains(from) {
                *value = value.replace(from, to);
            }
        }
    }
    attributes
}

impl Genes {
    /// Begins the model of rows that are whole files. A GFF3 of them gets the genes and transcripts
    /// that a GTF only names.
    pub fn of_whole_files() -> Self {
        Self { extents: Some(HashMap::new()), ..Self::default() }
    }

    /// Adds the next rows, as an encoder reads them.
    ///
    /// # Errors
    ///
    /// If the format cannot hold a value.
    pub fn add(&mut self, encoder: &FeatureEncoder, batch: &RecordBatch) -> Result<(), FormatError> {
        let rows = Rows::new(encoder, batch).map_err(|fault| row_error(self.rows + 1, None, fault))?;
        for (row, (start, end)) in rows.interval[0].values().iter().zip(rows.interval[1].values()).enumerate()
        {
            self.rows += 1;
            let Feature { fields, attributes, .. } =
                rows.feature(row, encoder.format).map_err(|fault| row_error(self.rows, None, fault))?;
            self.model.add(&String::from_utf8_lossy(&fields[3]), &attributes);
            let Some(extents) = self.extents.as_mut().filter(|_| encoder.format == FeatureFormat::Gff3)
            else {
                continue;
            };
            let [contig, gene, transcript] = key(rows.contigs.get(row).unwrap_or_default(), &attributes);
            for key in [[contig.clone(), gene.clone(), String::new()], [contig, gene, transcript]] {
                let (_, known) = extents.entry(key).or_insert((self.rows, (*start, *end)));
                *known = (known.0.min(*start), known.1.max(*end));
            }
        }
        Ok(())
    }

    /// Returns the lines in a format of the row with a `number`, which was `loaded` from another one.
    pub(super) fn converted(
        &self,
        own: Feature,
        (loaded, format, number): (Option<FeatureFormat>, FeatureFormat, u64),
        (contig, interval): (&str, (i64, i64)),
    ) -> Result<Features, Fault> {
        let [_, _, strand, kind, source, _] = &own.fields;
        let is_via_gtf = [loaded, Some(format)].contains(&Some(FeatureFormat::Gtf));
        let (kind, feature) = (String::from_utf8_lossy(kind), |fields, attributes| Feature {
            fields,
            attributes: if is_via_gtf { escaped_for(format, attributes) } else { attributes },
            spelled: Default::default(),
        });
        if format == FeatureFormat::Gtf {
            let all = self
                .model
                .in_gtf(&kind, &own.attributes)
                .map_err(|reason| Fault::new("attributes", reason))?;
            return Ok(all
                .into_iter()
                .map(|attributes| (feature(own.fields.clone(), attributes), interval))
                .collect());
        }
        let parents = self.extents.iter().flat_map(|_| self.model.missing_parents(&own.attributes));
        let parents = parents.filter_map(|(kind, attributes)| {
            let (_, extent) = self
                .extents
                .as_ref()?
                .get(&key(contig, &attributes))
                .filter(|(first, _)| *first == number)?;
            Some((
                feature(
                    [b".", b".", &strand[..], kind.as_bytes(), source, b"."].map(<[u8]>::to_vec),
                    attributes,
                ),
                *extent,
            ))
        });
        Ok(parents
            .chain([(feature(own.fields.clone(), self.model.in_gff3(&kind, &own.attributes)), interval)])
            .collect())
    }
}

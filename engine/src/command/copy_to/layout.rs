//! The header and the encoder of a file of records.

mod reads;
mod variants;

use std::sync::Arc;

use arrow::{array::RecordBatch, datatypes::Schema};
use genomdb_formats::{
    AlignmentEncoder, FeatureEncoder, Genes, RecordFormat, RowLayout, VariantEncoder, interval_list_header,
    merged_feature_header,
};
use genomdb_genome::{Contig, ContigId, Contigs, feature::FeatureFormat, notes::without_notes};
use genomdb_planner::RecordPlan;

pub(super) use self::variants::AlleleCounts;
use super::{
    Options,
    file::Piece,
    origins::{Origin, Origins},
    refused,
    seen::{BED_COLUMNS, Seen},
};
use crate::QueryError;

/// The columns of features that only GFF3 and GTF hold.
const GFF_COLUMNS: [&str; 3] = ["type", "feature_source", "phase"];

/// The records that the rows of a query become.
pub(super) struct Records {
    pub(super) format: RecordFormat,
    pub(super) plan: RecordPlan,
    /// The columns that are added to each record.
    pub(super) added: Vec<String>,
    /// The header lines of those that are INFO fields of a table.
    pub(super) definitions: Vec<String>,
    pub(super) origins: Origins,
    pub(super) is_sorted: bool,
    pub(super) allele_counts: AlleleCounts,
    /// Whether the file is a BED, and its rows may turn out to be features of another format.
    pub(super) may_be_rows: bool,
    /// Whether the header may tell only of the samples that the rows have.
    pub(super) hides_others: bool,
    /// Whether each sample of variants gets a file.
    pub(super) is_by_call: bool,
    /// Whether each source gets a file, whose header needs nothing of the others.
    pub(super) is_by_source: bool,
    /// Whether the files become sources of a table, which keep their formats and have the rows' names of contigs.
    pub(super) is_for_table: bool,
}

/// The header, contigs, samples and encoder of one file.
pub(super) struct Layout {
    pub(super) header: Vec<u8>,
    /// The contigs by their names in the file, and those of the header in its order.
    pub(super) contigs: Contigs,
    pub(super) listed: Vec<ContigId>,
    pub(super) samples: Vec<String>,
    pub(super) encoder: Encoder,
}

pub(super) enum Encoder {
    Alignments(AlignmentEncoder),
    Variants(VariantEncoder),
    Features(FeatureEncoder, Arc<Genes>),
}

impl Encoder {
    /// Encodes a batch, whose first row has this `number` among all.
    pub(super) fn encode(&self, batch: &RecordBatch, number: u64) -> Result<Piece, QueryError> {
        let piece = match self {
            Self::Alignments(encoder) => encoder.encode(batch, number).map(Piece::Reads),
            Self::Variants(encoder) => encoder.encode(batch, number).map(Piece::Lines),
            Self::Features(encoder, genes) => encoder.encode_with(batch, number, genes).map(Piece::Lines),
        };
        piece.map_err(refused)
    }
}

impl Records {
    /// Whether the header is known without more rows than those `seen`.
    pub(super) fn is_settled(&self, seen: &Seen, is_bcf: bool) -> bool {
        let (files, changes) = (&self.origins.files, |name| self.plan.changes(name));
        // A cohort has the contigs and filters of its files, and all samples in each row.
        if self.plan.is_cohort() && !(is_bcf && self.origins.has_unloaded_file()) {
            return seen.rows > 0;
        }
        let needs_all = match self.format {
            RecordFormat::Alignments => self.hides_others || changes("read_group") || changes("sample"),
            RecordFormat::Variants => {
                changes("chrom")
                    || changes("filter")
                    || self.plan.is_of_calls && changes("genotypes")
                    || (seen.samples_by_source.is_some()
                        && changes("genotypes")
                        && !self.plan.is_selection_of_calls())
                    || (is_bcf && self.origins.has_unloaded_file())
            }
            RecordFormat::Features(FeatureFormat::Bed) => {
                changes("chrom") || changes("type") || BED_COLUMNS.into_iter().any(changes)
            }
            RecordFormat::Features(_) if self.is_for_table => {
                ["chrom", "attributes"].into_iter().chain(BED_COLUMNS).chain(GFF_COLUMNS).any(changes)
            }
            RecordFormat::Features(_) => changes("chrom") || self.converted_format().is_some(),
        };
        !needs_all
            && (self.is_by_source
                || files.len() <= 1
                || files.iter().all(|file| seen.sources.has(&file.summary.name)))
            && (seen.rows > 0 || !changes("genotypes") && !self.is_copy_of_view())
    }

    /// Whether this is a copy of a view, which must not tell of a file or sample of its tables that no row has.
    const fn is_copy_of_view(&self) -> bool {
        self.hides_others && self.is_for_table
    }

    /// Returns the format of the file, if it is GFF3 or GTF and rows may have the links of the other.
    fn converted_format(&self) -> Option<FeatureFormat> {
        let (RecordFormat::Features(format), files) = (self.format, &self.origins.files) else { return None };
        let is_other = |file: &Origin| file.feature_format().is_some_and(|own| own.is_gff() && own != format);
        (format.is_gff() && !self.is_for_table && (self.plan.tables.is_empty() || files.iter().any(is_other)))
            .then_some(format)
    }

    /// Returns an encoder that reads the links between genes and their parts, if the file needs those of all rows.
    pub(super) fn reader_of_genes(&self) -> Option<FeatureEncoder> {
        let format = self.converted_format()?;
        let layout = RowLayout {
            unchanged: self.plan.unchanged.clone(),
            added: self.added.clone(),
            ..RowLayout::default()
        };
        let sources = self
            .origins
            .files
            .iter()
            .filter_map(|file| Some((file.summary.name.clone(), file.feature_format()?)));
        Some(FeatureEncoder { layout, format, sources: sources.collect(), bed_columns: 0 })
    }

    /// Keeps the files of which rows were seen, and learns the contigs that none of them has.
    pub(super) fn settle(&mut self, seen: &Seen) -> Result<(), QueryError> {
        if seen.rows == 0 && self.is_copy_of_view() {
            self.origins.keep_only_definitions();
        }
        let is_known = self.is_by_source || self.origins.narrow(|source| seen.sources.has(&source.name));
        let are_foreign = !is_known && self.plan.tables.is_empty() && !seen.sources.in_order.is_empty();
        // Features of a plain table do not get the format of a table that they are joined with.
        if are_foreign && matches!(self.format, RecordFormat::Features(_)) {
            self.origins.files.clear();
        }
        if self.format == RecordFormat::Variants {
            self.origins.rename_contigs(seen, self.is_for_table)?;
        }
        let new = seen.contigs.in_order.iter().filter(|_| self.format != RecordFormat::Alignments);
        for name in new {
            if name.is_empty() || name.contains(['\t', '\n', '\r']) {
                return Err(refused(format!("`{}` is not a valid name of a contig", name.escape_debug())));
            }
            self.origins.add_contig(&Contig { name: name.as_str().into(), length: None, md5: None })?;
        }
        Ok(())
    }

    /// Whether the rows of a BED are not all from BED, so that each of their columns is one of the file.
    pub(super) fn are_rows(&self, seen: &Seen) -> bool {
        self.may_be_rows && (seen.filled.contains("type") || !self.origins.files.iter().all(Origin::is_bed))
    }

    /// Returns the layout of the file for a `value` of the column that divides the rows.
    pub(super) fn layout(
        &self,
        (schema, seen): (&Schema, &Seen),
        options: &Options,
        value: Option<&str>,
    ) -> Result<Layout, QueryError> {
        let column = options.partition.as_deref();
        let own = self
            .origins
            .files
            .iter()
            .find(|file| column == Some("source") && Some(&*file.summary.name) == value);
        let files: Vec<_> = own.map_or_else(|| self.origins.files.iter().collect(), |own| vec![own]);
        let all = &self.origins.contigs;
        // The records of one file have its names of contigs, and its order of them.
        let (contigs, listed, known) = match files[..] {
            [only] if self.format != RecordFormat::Alignments && !self.is_for_table => {
                let new = all.iter().skip(only.contigs.len());
                let contigs =
                    Contigs::new(only.contigs.iter().chain(new).cloned()).unwrap_or_else(|_| all.clone());
                (contigs, only.listed.clone(), only.contigs.len())
            }
            _ => (all.clone(), all.ids().collect(), 0),
        };
        let (unchanged, added) = (self.plan.unchanged.clone(), self.added.clone());
        let rows = RowLayout { unchanged, added, contigs: all.clone(), written_contigs: contigs.clone() };
        let is_variants = self.format == RecordFormat::Variants;
        let samples = if is_variants { self.samples(&files, seen, value) } else { Vec::new() };
        let (header, encoder) = match self.format {
            RecordFormat::Alignments => self.of_reads((&files, seen), (options, value), rows)?,
            RecordFormat::Variants => {
                let listed = listed.iter().filter_map(|id| contigs.get(*id)).filter(|_| known > 0);
                let named = Vec::from_iter(listed.chain(contigs.iter().skip(known)).cloned());
                self.of_variants((&files, &named, &samples), seen, (schema, rows))?
            }
            // The lines of a bigWig have a position and a score, whatever their sources had.
            RecordFormat::Features(FeatureFormat::BedGraph) => {
                features(FeatureFormat::BedGraph, &[], rows, seen)?
            }
            RecordFormat::Features(format) => {
                let format = if self.is_for_table { self.stored_format(&files, seen) } else { format };
                let (header, encoder) = features(format, &files, rows, seen)?;
                // The notes describe columns that these rows do not have.
                let has_attributes = self.plan.schema().index_of("attributes").is_ok();
                (
                    if has_attributes || !format.is_bed() { header } else { without_notes(&header).into() },
                    encoder,
                )
            }
        };
        Ok(Layout { header, contigs, listed, samples, encoder })
    }

    /// Returns the format in which a table keeps features: that of their files if it holds the rows, or else GFF3.
    fn stored_format(&self, files: &[&Origin], seen: &Seen) -> FeatureFormat {
        let mut formats = files.iter().map(|file| file.feature_format());
        let common = formats.next().unwrap_or(Some(FeatureFormat::Bed));
        let own = match common.filter(|first| formats.all(|other| other == Some(*first))) {
            // A wiggle line has a position only in the context of its whole file.
            Some(FeatureFormat::Wiggle) => FeatureFormat::BedGraph,
            Some(FeatureFormat::ChromSizes) if self.plan.changes("start") || self.plan.changes("end") => {
                FeatureFormat::Bed
            }
            own => own.unwrap_or(FeatureFormat::Gff3),
        };
        let lacked: &[&str] = match own {
            FeatureFormat::BedGraph => &["name", "strand"],
            FeatureFormat::IntervalList => &["score"],
            FeatureFormat::ChromSizes => &BED_COLUMNS,
            _ => &[],
        };
        let is_new = |name: &&str| self.plan.changes(name) && seen.filled.contains(*name);
        // Outside GFF, the key of an attribute follows from its column.
        let (keys, mut own_keys) = (&seen.attributes.in_order, Vec::new());
        own.attributes(&vec!["."; keys.len()].join("\t"), |key, _| own_keys.push(key.to_owned()));
        let fits =
            self.added.is_empty() && !GFF_COLUMNS.iter().chain(lacked).any(is_new) && *keys == own_keys;
        if fits || own.is_gff() { own } else { FeatureFormat::Gff3 }
    }

    /// Whether a table keeps features that may have a `name` in a format that has none.
    pub(super) fn moves_names(&self, layout: &Layout, seen: &Seen) -> bool {
        let Encoder::Features(FeatureEncoder { format, sources, .. }, _) = &layout.encoder else {
            return false;
        };
        let has_loaded_names =
            self.plan.unchanged.contains("name") && sources.values().any(|own| !own.is_gff());
        self.is_for_table && format.is_gff() && (has_loaded_names || seen.filled.contains("name"))
    }
}

fn features(
    format: FeatureFormat,
    files: &[&Origin],
    layout: RowLayout,
    seen: &Seen,
) -> Result<(Vec<u8>, Encoder), QueryError> {
    let sources = files.iter().filter_map(|file| Some((*file, file.feature_format()?)));
    let headers: Vec<_> = sources.clone().map(|(file, format)| (format, file.header.as_slice())).collect();
    let header = match format {
        FeatureFormat::IntervalList
            if !matches!(headers[..], [(FeatureFormat::IntervalList, _)])
                || !layout.unchanged.contains("chrom") =>
        {
            interval_list_header(&layout.written_contigs).map_err(|contig| {
                QueryError::invalid(format!("an interval list needs the length of contig `{contig}`"))
                    .with_hint("a table with a reference has the lengths of its contigs")
            })?
        }
        _ => merged_feature_header(format, &headers),
    };
    // Rows whose source is not known are of the format that all sources have.
    let common = headers
        .first()
        .map(|(first, _)| *first)
        .filter(|first| headers.iter().all(|(other, _)| other == first));
    let common =
        common.or((headers.is_empty() && seen.attributes.has("chrom2")).then_some(FeatureFormat::Bedpe));
    let format = common.filter(|common| common.is_bed() && format.is_bed()).unwrap_or(format);
    let sources = sources.map(|(file, format)| (file.summary.name.clone(), format)).collect();
    Ok((
        header,
        Encoder::Features(
            FeatureEncoder { layout, format, sources, bed_columns: seen.bed_columns() },
            Arc::clone(&seen.genes),
        ),
    ))
}

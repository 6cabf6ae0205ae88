//! The header of a file whose records come from one or several others.

mod alignments;
mod variants;

use std::collections::HashSet;

pub use alignments::{AlignmentHeader, Renames, with_read_groups, with_sample_of_reads};
use genomdb_genome::{Contigs, feature::FeatureFormat};
pub use variants::{
    VariantHeader, missing_definitions, renamed_info_line, with_allele_numbers, with_contig_names,
    with_definitions, with_sample_of_calls,
};

fn lines(text: &[u8]) -> impl Iterator<Item = &[u8]> {
    text.split_inclusive(|byte| *byte == b'\n')
}

/// Returns the lines before the features of a file in a `format`; `sources` have their formats and stored headers.
pub fn merged_feature_header(format: FeatureFormat, sources: &[(FeatureFormat, &[u8])]) -> Vec<u8> {
    let is_alike = |source: FeatureFormat| source == format || (source.is_bed() && format.is_bed());
    // A NUL appears between the lines before the first feature and those after the last.
    let alike = sources.iter().filter(|(source, _)| is_alike(*source));
    let headers: Vec<_> = alike.filter_map(|(_, header)| header.split(|byte| *byte == 0).next()).collect();
    match headers[..] {
        [] if format == FeatureFormat::Gff3 => b"##gff-version 3\n".to_vec(),
        [only] if sources.len() == 1 => only.to_vec(),
        _ => {
            // The settings of one track would hold for the features of all files.
            let is_of_track = |line: &[u8]| line.starts_with(b"track") || line.starts_with(b"browser");
            let (all, mut seen) = (headers.into_iter().flat_map(lines), HashSet::new());
            all.filter(|line| !is_of_track(line) && seen.insert(*line)).flatten().copied().collect()
        }
    }
}

/// Returns the header of an interval list, which is the sequence dictionary of its contigs.
///
/// # Errors
///
/// With the name of a contig whose length is not known.
pub fn interval_list_header(contigs: &Contigs) -> Result<Vec<u8>, &str> {
    let mut header = "@HD\tVN:1.6\n".to_owned();
    for contig in contigs.iter() {
        let length = contig.length.ok_or(&*contig.name)?;
        header.push_str(&format!("@SQ\tSN:{}\tLN:{length}\n", contig.name));
    }
    Ok(header.into_bytes())
}

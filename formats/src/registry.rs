//! The registry of file types: their names, file extensions, media types and indexes.

use genomdb_genome::feature::FeatureFormat;

use crate::{BigFormat, Format, IndexedFormat};

/// A type of files.
#[derive(Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct FileType {
    /// The name in options, and in the table function `read_NAME`.
    pub name: &'static str,
    /// The file extensions in lower case, without that of a compression.
    pub extensions: &'static [&'static str],
    /// The media type of HTTP.
    pub media_type: &'static str,
    /// The format of the records.
    pub format: Format,
    /// Whether files of this type are written, too.
    pub is_written: bool,
    /// The binary format that holds the records, if they are read as lines of another.
    pub big: Option<BigFormat>,
}

const fn written(
    name: &'static str,
    extensions: &'static [&'static str],
    media_type: &'static str,
    format: Format,
) -> FileType {
    FileType { name, extensions, media_type, format, is_written: true, big: None }
}

const fn read_only(name: &'static str, extensions: &'static [&'static str], format: Format) -> FileType {
    FileType {
        name,
        extensions,
        media_type: "application/octet-stream",
        format,
        is_written: false,
        big: None,
    }
}

const fn big(name: &'static str, extensions: &'static [&'static str], big: BigFormat) -> FileType {
    let (media_type, format) = match big {
        BigFormat::Wig => ("application/x-bigwig", FeatureFormat::BedGraph),
        BigFormat::Bed => ("application/x-bigbed", FeatureFormat::Bed),
    };
    FileType { big: Some(big), ..written(name, extensions, media_type, Format::Features(format)) }
}

#[rustfmt::skip]
static FILE_TYPES: [FileType; 27] = {
    use FeatureFormat::{
        Bed, BedGraph, BedMethyl, Bedpe, BroadPeak, ChromSizes, Gff3, Gtf, IntervalList, NarrowPeak, Paf, Wiggle,
    };
    use Format::Features;
    [
        written("sam", &["sam"], "text/x-sam; charset=utf-8", Format::Sam),
        written("bam", &["bam"], "application/x-bam", Format::Bam),
        written("cram", &["cram"], "application/x-cram", Format::Cram),
        written("vcf", &["vcf"], "text/x-vcf; charset=utf-8", Format::Vcf),
        written("bcf", &["bcf"], "application/x-bcf", Format::Bcf),
        written("bed", &["bed"], "text/x-bed; charset=utf-8", Features(Bed)),
        written("bedgraph", &["bedgraph", "bdg", "bg"], "text/x-bedgraph; charset=utf-8", Features(BedGraph)),
        written("narrowpeak", &["narrowpeak"], "text/x-narrowpeak; charset=utf-8", Features(NarrowPeak)),
        written("broadpeak", &["broadpeak"], "text/x-broadpeak; charset=utf-8", Features(BroadPeak)),
        written("bedpe", &["bedpe"], "text/x-bedpe; charset=utf-8", Features(Bedpe)),
        written("bedmethyl", &["bedmethyl"], "text/x-bedmethyl; charset=utf-8", Features(BedMethyl)),
        written("gff3", &["gff3", "gff"], "text/x-gff3; charset=utf-8", Features(Gff3)),
        written("gtf", &["gtf"], "text/x-gtf; charset=utf-8", Features(Gtf)),
        written("wig", &["wig"], "text/x-wiggle; charset=utf-8", Features(Wiggle)),
        written("interval_list", &["interval_list"], "text/x-interval-list; charset=utf-8", Features(IntervalList)),
        written("paf", &["paf"], "text/x-paf; charset=utf-8", Features(Paf)),
        big("bigwig", &["bw", "bigwig"], BigFormat::Wig),
        big("bigbed", &["bb", "bigbed"], BigFormat::Bed),
        // Unless this type is requested, such a file is tabular.
        read_only("chrom_sizes", &[], Features(ChromSizes)),
        written("fasta", &["fasta", "fa", "fna", "faa"], "text/x-fasta; charset=utf-8", Format::Fasta),
        written("fastq", &["fastq", "fq"], "text/x-fastq; charset=utf-8", Format::Fastq),
        written("csv", &["csv"], "text/csv; charset=utf-8; header=present", Format::Csv),
        written("tsv", &["tsv", "txt"], "text/tab-separated-values; charset=utf-8", Format::Tsv),
        written("xlsx", &["xlsx"], "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet", Format::Xlsx),
        written("parquet", &["parquet"], "application/vnd.apache.parquet", Format::Parquet),
        written("json", &["ndjson", "jsonl"], "application/x-ndjson", Format::Json),
        written("arrow", &["arrow", "arrows", "feather"], "application/vnd.apache.arrow.stream", Format::Arrow),
    ]
};

impl FileType {
    /// Returns all types.
    pub fn all() -> &'static [Self] {
        &FILE_TYPES
    }

    /// Finds a type by its name or one of its file extensions, in any case.
    pub fn named(name: &str) -> Option<&'static Self> {
        let by_name = FILE_TYPES.iter().find(|known| known.name.eq_ignore_ascii_case(name));
        by_name.or_else(|| Self::of_extension(&name.to_lowercase()))
    }

    /// Finds a type by a file extension in lower case.
    pub fn of_extension(extension: &str) -> Option<&'static Self> {
        FILE_TYPES.iter().find(|known| known.extensions.contains(&extension))
    }
}

impl Format {
    /// Returns the format of the features, if the file has such.
    pub const fn features(self) -> Option<FeatureFormat> {
        match self {
            Self::Features(format) => Some(format),
            _ => None,
        }
    }

    /// Whether the records have coordinates and a header: alignments, variants or features.
    pub const fn has_coordinates(self) -> bool {
        matches!(self, Self::Sam | Self::Bam | Self::Cram | Self::Vcf | Self::Bcf | Self::Features(_))
    }

    /// Whether a loaded file of this format is written in the `other` one without a conversion of its fields.
    pub fn has_records_of(self, other: Self) -> bool {
        match (self, other) {
            (Self::Sam | Self::Bam | Self::Cram, Self::Sam | Self::Bam | Self::Cram)
            | (Self::Vcf | Self::Bcf, Self::Vcf | Self::Bcf) => true,
            (Self::Features(own), Self::Features(other)) if own.is_bed() => other.is_bed(),
            _ => self == other,
        }
    }

    /// Returns the format of the BAI, TBI or CSI index that a compressed file can have.
    pub const fn indexed(self) -> Option<IndexedFormat> {
        match self {
            Self::Bam => Some(IndexedFormat::Bam),
            Self::Vcf => Some(IndexedFormat::Vcf),
            Self::Bcf => Some(IndexedFormat::Bcf),
            Self::Features(format) if format.is_gff() => Some(IndexedFormat::Gff),
            Self::Features(format) if format.is_bed() => Some(IndexedFormat::Bed),
            _ => None,
        }
    }

    /// Returns the file extensions of the indexes that a file can have, the usual one first.
    pub const fn index_extensions(self) -> &'static [&'static str] {
        match (self, self.indexed()) {
            (Self::Cram, _) => &["crai"],
            (_, Some(IndexedFormat::Bam)) => &["bai", "csi"],
            (_, Some(IndexedFormat::Bcf)) => &["csi"],
            (_, Some(_)) => &["tbi", "csi"],
            (_, None) => &[],
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_and_extensions_find_their_own_type() {
        for known in FileType::all() {
            for name in known.extensions.iter().chain([&known.name]) {
                assert_eq!(FileType::named(&name.to_uppercase()), Some(known), "{name}");
            }
        }
    }
}

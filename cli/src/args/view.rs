//! Arguments of `genomdb view`.

use clap::Args;

use crate::connection::ConnectionArgs;

/// The table and the regions of `genomdb view`.
#[derive(Args, Clone, Debug)]
pub struct View {
    /// A table of alignments, variants or features, written as in a statement.
    #[arg(value_name = "TABLE")]
    pub table: String,
    /// Regions such as chr1:1,000-2,000; a record that overlaps several is written once.
    #[arg(value_name = "REGION")]
    pub regions: Vec<String>,
    /// The file format, such as bam, vcf.gz or gff3; by default the text format of the loaded files.
    #[arg(long, short = 'O', value_name = "FORMAT")]
    pub format: Option<String>,
    /// The location of the data.
    #[command(flatten)]
    pub reach: ConnectionArgs,
}

/// All arguments of `genomdb view`.
#[derive(Args, Debug)]
pub(crate) struct ViewArgs {
    #[command(flatten)]
    pub(crate) view: View,
    /// Write BAM, as --format bam does.
    #[arg(long, short, conflicts_with_all = ["count", "format"])]
    pub(crate) bam: bool,
    /// Print only the number of records.
    #[arg(long, short, conflicts_with_all = ["header_only", "format"])]
    pub(crate) count: bool,
    /// Print only the header, as `samtools view -H` does. In bcftools, -H means --no-header.
    #[arg(long, short = 'H', conflicts_with = "no_header")]
    pub(crate) header_only: bool,
    /// Only reads with at least this mapping quality.
    #[arg(long = "min-MQ", short = 'q', value_name = "INT")]
    pub(crate) min_mapq: Option<u8>,
    /// Only reads with all of these flags: a number, or names such as paired,proper_pair.
    #[arg(long, short = 'f', value_name = "FLAGS")]
    pub(crate) require_flags: Vec<String>,
    /// Only reads with none of these flags.
    #[arg(long, short = 'F', value_name = "FLAGS", alias = "excl-flags")]
    pub(crate) exclude_flags: Vec<String>,
    /// Only records that overlap an interval of this BED file; with --host, it is a file of the server.
    #[arg(long, short = 'L', value_name = "FILE", alias = "targets-file")]
    pub(crate) target_file: Option<String>,
    #[command(flatten)]
    pub(crate) header: super::HeaderFlag,
    #[command(flatten)]
    pub(crate) read_only: super::ReadOnlyFlag,
}

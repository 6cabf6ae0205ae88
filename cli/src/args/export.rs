//! Arguments of `genomdb export`.

use std::path::PathBuf;

use clap::Args;

use crate::connection::ConnectionArgs;

/// All arguments of `genomdb export`.
#[derive(Args, Debug)]
pub(crate) struct ExportArgs {
    #[command(flatten)]
    pub(crate) export: Export,
    #[command(flatten)]
    pub(crate) read_only: super::ReadOnlyFlag,
}

/// The table and the file of `genomdb export`.
#[derive(Args, Clone, Debug)]
pub struct Export {
    /// The table, written as in a statement.
    #[arg(value_name = "TABLE")]
    pub table: String,
    /// The file; its extension determines the format, and `.gz` compresses.
    #[arg(value_name = "FILE")]
    pub file: PathBuf,
    /// The source (loaded file) to write; by default, the records of all sources are merged.
    #[arg(long, value_name = "NAME")]
    pub source: Option<String>,
    /// The samples of a VCF, comma-separated; by default all.
    #[arg(long, value_name = "NAME,NAME")]
    pub samples: Option<String>,
    /// The tags of reads, comma-separated; by default all.
    #[arg(long, value_name = "NM,MD")]
    pub tags: Option<String>,
    /// A FASTA with the reference of a CRAM.
    #[arg(short = 'T', long, value_name = "FASTA")]
    pub reference: Option<String>,
    /// The version of a CRAM: 3.0 or 3.1.
    #[arg(long, value_name = "VERSION")]
    pub cram_version: Option<String>,
    /// Write one file per value of a column such as `sample`, e.g. reads.NA12878.bam.
    #[arg(long, value_name = "COLUMN")]
    pub partition_by: Option<String>,
    /// Do not add a header line that names this program.
    #[arg(long)]
    pub no_program: bool,
    /// Do not write a sidecar index.
    #[arg(long)]
    pub no_index: bool,
    /// The location of the data.
    #[command(flatten)]
    pub reach: ConnectionArgs,
}

pub(crate) const EXAMPLES: &str = "\
Examples:
  genomdb export reads NA12878.bam                with its index, NA12878.bam.bai
  genomdb export variants trio.vcf.gz --samples NA12878,NA12891,NA12892
  genomdb export cohort peaks.bed --source peaks_1.bed
  genomdb export reads reads.bam --partition-by sample     reads.NA12878.bam and others
  genomdb query --output small.bam \"SELECT * FROM reads WHERE interval INTERSECTS 'chr20:1-10,000'\"

The file appears under its name only when it is complete.";

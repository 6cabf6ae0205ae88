//! The command lines of `genomdb publish`, `genomdb pack` and `genomdb adopt`.

use std::path::PathBuf;

use clap::Args;

use super::Data;

/// `genomdb publish`.
#[derive(Args, Clone, Debug)]
pub(crate) struct Publish {
    /// A directory, or an `s3://`, `gs://` or `az://` URL. A publication that is there is replaced.
    pub(crate) target: String,
    /// The tables, views and references to publish. If a view's tables are not published, the view's rows are.
    #[arg(long = "table", value_name = "[DATASET.]NAME", required = true, num_args = 1..)]
    pub(crate) tables: Vec<String>,
    #[command(flatten)]
    pub(crate) data: Data,
}

/// `genomdb pack`.
#[derive(Args, Clone, Debug)]
pub(crate) struct Pack {
    /// A file that `genomdb load` reads; `-` is standard input.
    pub(crate) file: PathBuf,
    /// The source file to write, such as `S1.gdb`. It appears when it is complete.
    pub(crate) output: PathBuf,
    /// The reference sequences (FASTA) of a CRAM that does not carry its own.
    #[arg(long, short = 'T', value_name = "FASTA")]
    pub(crate) reference: Option<PathBuf>,
    /// The name of the source, instead of the name of the file.
    #[arg(long, value_name = "NAME")]
    pub(crate) name: Option<String>,
    /// The sample of every read, instead of the sample of its read group.
    #[arg(long, value_name = "SAMPLE")]
    pub(crate) sample: Option<String>,
    /// Refuse a file that violates its format's specification, even if no data would be lost.
    #[arg(long)]
    pub(crate) strict: bool,
    /// Number of threads that read and encode, at most 64; by default one for each processor.
    #[arg(long, short = '@', value_name = "N")]
    pub(crate) threads: Option<usize>,
    /// Print only errors.
    #[arg(long, short)]
    pub(crate) quiet: bool,
}

/// `genomdb adopt`.
#[derive(Args, Clone, Debug)]
pub(crate) struct Adopt {
    /// The files that `genomdb pack` has written. Files that are already in the table are skipped.
    #[arg(required = true, value_name = "FILE")]
    pub(crate) files: Vec<PathBuf>,
    /// The table, created if it does not exist; by default the one that `genomdb load` would use for the first file.
    #[arg(long, value_name = "TABLE")]
    pub(crate) into: Option<String>,
    /// The dataset of the table.
    #[arg(long, value_name = "NAME", default_value = "main")]
    pub(crate) dataset: String,
    #[command(flatten)]
    pub(crate) data: Data,
}

pub(super) const PUBLISH_EXAMPLES: &str = "\
Examples:
  genomdb publish /shared/cohort --table variants samples
  genomdb publish s3://lab/cohort --table consented_variants
  genomdb query \"ATTACH '/shared/cohort' AS cohort; FROM cohort.samples\"      in another database";

pub(super) const PACK_EXAMPLES: &str = "\
Examples:
  genomdb pack S1.bam packed/S1.gdb           in each job, on any host
  genomdb adopt packed/*.gdb --into reads     once, where the database is";

//! Arguments of `genomdb view`.

use clap::Args;

use crate::connection::Reach;

/// `genomdb view`.
#[derive(Args, Debug)]
pub struct View {
    /// A table of alignments, variants or features, as statements name it.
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
    pub reach: Reach,
}

//! Arguments of `genomdb load`.

use std::path::PathBuf;

use clap::{
    Args,
    builder::{PossibleValue, PossibleValuesParser, TypedValueParser},
    parser::ValueSource,
};
use genomdb_formats::{FileType, OnBadRecord};

use super::Data;

/// `genomdb load`.
#[derive(Args, Debug)]
pub(crate) struct LoadArgs {
    /// SAM, BAM, CRAM, VCF, BCF, BED, bigWig, GFF3, GTF, PAF, FASTA, FASTQ, CSV, TSV, XLSX, JSON lines, Parquet or Arrow files;
    /// `-` is standard input.
    #[arg(required_unless_present = "file_list", value_name = "FILE")]
    pub(crate) files: Vec<PathBuf>,
    /// The table, created if it does not exist; by default `reads`, `variants`, `features`, or the name of a
    /// tabular file.
    #[arg(long, value_name = "TABLE")]
    pub(crate) into: Option<String>,
    /// The dataset of the table; by default `main`.
    #[arg(long, value_name = "NAME")]
    pub(crate) dataset: Option<String>,
    /// Keep loading: the files that appear in a directory, or the records of a pipe in batches.
    #[arg(long, requires = "into", conflicts_with_all = ["name", "replace", "force"])]
    pub(crate) follow: bool,
    /// The file extensions that --follow loads; by default those of FASTQ, SAM, BAM, CRAM, VCF and BCF.
    #[arg(long, value_name = "SUFFIX", requires = "follow", value_delimiter = ',')]
    pub(crate) suffix: Vec<String>,
    /// The reference sequences (FASTA) of a CRAM that does not carry its own.
    #[arg(long, short = 'T', value_name = "FASTA")]
    pub(crate) reference: Option<PathBuf>,
    /// The name of the source, instead of the name of the file; only with a single file.
    #[arg(long, value_name = "NAME")]
    pub(crate) name: Option<String>,
    /// The sample of every read, instead of the sample of its read group.
    #[arg(long, value_name = "SAMPLE")]
    pub(crate) sample: Option<String>,
    /// Whether the first row of a tabular file names its columns; detected by default.
    #[arg(long, value_name = "yes|no", value_parser = clap::builder::BoolishValueParser::new())]
    pub(crate) header: Option<bool>,
    /// The format of a text file, such as `bed` or `tsv`; detected by default.
    #[arg(long, value_name = "FORMAT", value_parser = format_parser(), ignore_case = true, hide_possible_values = true)]
    pub(crate) format: Option<String>,
    /// The character between the cells of a tabular file; detected by default.
    #[arg(long, value_name = "CHARACTER")]
    pub(crate) delimiter: Option<String>,
    /// The worksheet of a workbook; by default the first one with values.
    #[arg(long, value_name = "NAME")]
    pub(crate) sheet: Option<String>,
    /// Load the file in place of the table's source with the same name.
    #[arg(long)]
    pub(crate) replace: bool,
    /// Load even if the table holds the same content already.
    #[arg(long)]
    pub(crate) force: bool,
    /// Refuse a file that violates its format's specification, even if no data would be lost.
    #[arg(long)]
    pub(crate) strict: bool,
    /// The handling of unreadable records and truncated files.
    #[arg(long, value_name = "WHAT", value_parser = on_bad_record_parser(), default_value = "fail")]
    pub(crate) on_bad_record: OnBadRecord,
    /// Number of threads that read and encode, at most 64; by default one for each processor.
    #[arg(long, short = '@', value_name = "N")]
    pub(crate) threads: Option<usize>,
    /// Print only errors.
    #[arg(long, short)]
    pub(crate) quiet: bool,
    /// The data directory.
    #[command(flatten)]
    pub(crate) data: Data,
    /// The origin of `--data` or `--connect`, whichever is more explicit.
    #[arg(skip)]
    pub(crate) data_source: Option<ValueSource>,
    /// HTTP address of a server to send the files to, instead of using a data directory. [env: GENOMDB_HOST]
    #[arg(long, value_name = "URL")]
    pub(crate) host: Option<String>,
    /// PEM file with the certificates to trust for https, instead of those of the machine. [env: GENOMDB_CA_FILE]
    #[arg(long, value_name = "FILE")]
    pub(crate) ca_file: Option<PathBuf>,
    /// Token for the server; other users of the machine can see it in the list of processes. [env: GENOMDB_TOKEN]
    #[arg(long, value_name = "TOKEN", conflicts_with = "token_file")]
    pub(crate) token: Option<String>,
    /// A file with the token. [env: GENOMDB_TOKEN_FILE]
    #[arg(long, value_name = "FILE")]
    pub(crate) token_file: Option<PathBuf>,
    /// Register indexed BAM, CRAM, VCF or BCF files, which queries then read in place, instead of copying them.
    #[arg(long, conflicts_with_all = ["follow", "name", "header", "format", "delimiter", "sheet", "strict", "on_bad_record", "host"])]
    pub(crate) link: bool,
    /// With --link: a file with one path or URL in each line.
    #[arg(long, value_name = "FILE", requires = "link")]
    pub(crate) file_list: Option<PathBuf>,
}

pub(crate) fn format_parser() -> PossibleValuesParser {
    let value = |known: &FileType| PossibleValue::new(known.name).aliases(known.extensions);
    PossibleValuesParser::new(FileType::all().iter().map(value))
}

pub(crate) fn on_bad_record_parser() -> impl TypedValueParser<Value = OnBadRecord> {
    let help = [
        "Load nothing from the file",
        "Reject unreadable records into the table TABLE_set_aside, and load the rest",
    ];
    let names = OnBadRecord::NAMES.into_iter().zip(help);
    let values = names.map(|(name, help)| PossibleValue::new(name).help(help));
    PossibleValuesParser::new(values).map(|name| OnBadRecord::of_name(&name).unwrap_or_default())
}

pub(crate) const EXAMPLES: &str = "\
Examples:
  genomdb load *.bam --into wgs
  genomdb load tumour.cram --reference GRCh38.fa
  genomdb load samples.csv
  zcat reads.sam.gz | genomdb load - --name reads.sam
  genomdb load --connect node1:7400,node2:7400 *.bam
  genomdb load --host http://127.0.0.1:7480 NA12878.bam
  genomdb load --link --file-list crams.txt --reference GRCh38.fa
  genomdb load damaged.bam --on-bad-record skip
  genomdb load --follow run7/fastq_pass --into run7

Each file becomes one source of the table and appears atomically.
Unsorted input is sorted on the way in.
Files that samtools reads are loaded; their violations of the specification are warnings.";

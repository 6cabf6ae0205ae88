//! The released command lines of `genomdb` and `gql`, which lack the newer commands and flags.

use std::path::PathBuf;

use clap::{Args, Parser, Subcommand, builder::TypedValueParser, parser::ValueSource};
use genomdb_engine::output::Format;
use genomdb_formats::OnBadRecord;

use super::{Cluster, Token};
use crate::{
    args::{
        Data, Export, GENOMDB_EXAMPLES, GQL_EXAMPLES, GqlArgs, LoadArgs, QUERY_EXAMPLES, StatementArgs, View,
        backup, cluster,
        encryption::{self},
        export, kv, load, serve, token,
    },
    connection::ConnectionArgs,
};

/// Loads genomic files into tables, and queries them in GQL (SQL plus genomics).
#[derive(Debug, Parser)]
#[command(name = "genomdb", version = genomdb_engine::VERSION, propagate_version = true, after_help = GENOMDB_EXAMPLES)]
pub struct Genomdb {
    /// The command to run.
    #[command(subcommand)]
    pub command: Command,
}

/// The commands of `genomdb`.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Loads files into a table: SAM, BAM, CRAM, VCF, BCF, BED, GFF3, GTF, FASTA, FASTQ, CSV, TSV, XLSX, JSON
    /// lines, Parquet or Arrow; the format is detected from the content.
    #[command(after_help = load::EXAMPLES)]
    Load(Load),
    /// Writes a table as a file: SAM, BAM, VCF, BED, GFF3, FASTA, CSV, Parquet and others.
    #[command(after_help = export::EXAMPLES)]
    Export(Export),
    /// Runs GQL statements and prints their results.
    #[command(after_help = QUERY_EXAMPLES)]
    Query(Query),
    /// Runs a node of a cluster on a data directory.
    #[command(after_help = serve::EXAMPLES)]
    Serve(serve::Serve),
    /// Reads and changes keys and values, which are stored separately from the tables.
    #[command(after_help = kv::EXAMPLES)]
    Kv(kv::Kv),
    /// Shows and changes the state of a cluster.
    #[command(after_help = cluster::EXAMPLES)]
    Cluster(Cluster),
    /// Creates, lists and revokes tokens, which identify the users of a server.
    #[command(after_help = token::EXAMPLES)]
    Token(Token),
    /// Copies tables, views, tokens and keys to a directory or an object store; only new data is sent.
    #[command(after_help = backup::EXAMPLES)]
    Backup(backup::Backup),
    /// Restores a backup, or one table of it, into a data directory or a cluster.
    #[command(after_help = backup::EXAMPLES)]
    Restore(backup::Restore),
    /// Prints the records of a table or of regions with their header, as `samtools view -h` and `bcftools view` do.
    View(View),
    /// Encrypts an existing data directory that no process has open, also that of a stopped node.
    Encrypt(encryption::Encrypt),
}

/// `genomdb load`.
#[derive(Args, Clone, Debug)]
pub struct Load {
    /// SAM, BAM, CRAM, VCF, BCF, BED, bigWig, GFF3, GTF, PAF, FASTA, FASTQ, CSV, TSV, XLSX, JSON lines, Parquet or Arrow files;
    /// `-` is standard input.
    #[arg(required = true, value_name = "FILE")]
    pub files: Vec<PathBuf>,
    /// The table, created if it does not exist; by default `reads`, `variants`, `features`, or the name of a
    /// tabular file.
    #[arg(long, value_name = "TABLE")]
    pub into: Option<String>,
    /// The dataset of the table; by default `main`.
    #[arg(long, value_name = "NAME")]
    pub dataset: Option<String>,
    /// Keep loading: the files that appear in a directory, or the records of a pipe in batches.
    #[arg(long, requires = "into", conflicts_with_all = ["name", "replace", "force"])]
    pub follow: bool,
    /// The files of a followed directory, by the ends of their names; by default FASTQ, SAM, BAM, CRAM, VCF and BCF.
    #[arg(long, value_name = "SUFFIX", requires = "follow", value_delimiter = ',')]
    pub suffix: Vec<String>,
    /// The reference sequences (FASTA) of a CRAM that does not carry its own.
    #[arg(long, short = 'T', value_name = "FASTA")]
    pub reference: Option<PathBuf>,
    /// The name of the source, instead of the name of the file; only with a single file.
    #[arg(long, value_name = "NAME")]
    pub name: Option<String>,
    /// The sample of every read, instead of the sample of its read group.
    #[arg(long, value_name = "SAMPLE")]
    pub sample: Option<String>,
    /// Whether the first row of a tabular file names its columns; detected by default.
    #[arg(long, value_name = "yes|no", value_parser = clap::builder::BoolishValueParser::new())]
    pub header: Option<bool>,
    /// The format of a text with columns, such as `bed` or `tsv`; detected by default.
    #[arg(long, value_name = "FORMAT", value_parser = load::format_parser(), ignore_case = true, hide_possible_values = true)]
    pub format: Option<String>,
    /// The character between the cells of a tabular file; detected by default.
    #[arg(long, value_name = "CHARACTER")]
    pub delimiter: Option<String>,
    /// The worksheet of a workbook; by default the first one with values.
    #[arg(long, value_name = "NAME")]
    pub sheet: Option<String>,
    /// Load the file in place of the table's source with the same name.
    #[arg(long)]
    pub replace: bool,
    /// Load even if the table holds the same content already.
    #[arg(long)]
    pub force: bool,
    /// Refuse what the specification of the format forbids, also where nothing would be lost.
    #[arg(long)]
    pub strict: bool,
    /// Treatment of unreadable records, and of truncated files.
    #[arg(long, value_name = "WHAT", value_parser = load::on_bad_record_parser(), default_value = "fail")]
    pub on_bad_record: OnBadRecord,
    /// Number of threads that read and encode, at most 64; by default one for each processor.
    #[arg(long, short = '@', value_name = "N")]
    pub threads: Option<usize>,
    /// Print only errors.
    #[arg(long, short)]
    pub quiet: bool,
    /// The data directory.
    #[command(flatten)]
    pub data: Data,
}

impl From<Load> for LoadArgs {
    fn from(load: Load) -> Self {
        let Load {
            files,
            into,
            dataset,
            follow,
            suffix,
            reference,
            name,
            sample,
            header,
            format,
            delimiter,
            sheet,
            replace,
            force,
            strict,
            on_bad_record,
            threads,
            quiet,
            data,
        } = load;
        Self {
            files,
            into,
            dataset,
            follow,
            suffix,
            reference,
            name,
            sample,
            header,
            format,
            delimiter,
            sheet,
            replace,
            force,
            strict,
            on_bad_record,
            threads,
            quiet,
            data,
            // An explicit directory or cluster overrides the server of GENOMDB_HOST.
            data_source: Some(ValueSource::CommandLine),
            ..super::defaults(&["file"])
        }
    }
}

fn format_parser() -> impl TypedValueParser<Value = Format> {
    crate::args::format_parser().try_map(|format| format.name().parse())
}

/// The statements of `genomdb query`, and their output.
#[derive(Args, Clone, Debug)]
pub struct Query {
    /// One or more GQL statements, separated by `;`.
    #[arg(value_name = "GQL")]
    pub text: String,
    /// Format of the result; by default a table on a terminal, and TSV in a pipe.
    #[arg(long, short = 'F', value_name = "FORMAT", value_parser = format_parser(), ignore_case = true)]
    pub format: Option<Format>,
    /// Write the result into a file instead of standard output.
    #[arg(long, short, value_name = "FILE")]
    pub output: Option<PathBuf>,
    /// The parameters and the time limit of statements.
    #[command(flatten)]
    pub asking: StatementArgs,
    /// The location of the data.
    #[command(flatten)]
    pub reach: ConnectionArgs,
}

/// Runs GQL statements from a prompt, a file or a pipe.
#[derive(Clone, Debug, Parser)]
#[command(name = "gql", version = genomdb_engine::VERSION, after_help = GQL_EXAMPLES)]
pub struct Gql {
    /// Run these statements and commands, then exit; may be given several times.
    #[arg(long, short, value_name = "GQL", allow_hyphen_values = true)]
    pub command: Vec<String>,
    /// Run the statements and commands of a file (`-` is standard input), then exit; all of `-c` and `-f` run in their order.
    #[arg(long, short, value_name = "FILE")]
    pub file: Vec<PathBuf>,
    /// Format of the results.
    #[arg(long, short = 'F', value_name = "FORMAT", value_parser = format_parser(), ignore_case = true)]
    pub format: Option<Format>,
    /// Write results into a file instead of standard output.
    #[arg(long, short, value_name = "FILE")]
    pub output: Option<PathBuf>,
    /// The parameters and the time limit of statements.
    #[command(flatten)]
    pub asking: StatementArgs,
    /// Stop a script at its first error; with `--bail=false`, the script continues and exits with the code of
    /// its first error. A script with a syntax error does not run at all.
    #[arg(
        long,
        value_name = "BOOL",
        num_args = 0..=1,
        require_equals = true,
        default_value = "true",
        default_missing_value = "true"
    )]
    pub bail: bool,
    /// Print no colours; NO_COLOR in the environment does the same.
    #[arg(long)]
    pub no_color: bool,
    /// Print only results, warnings and errors.
    #[arg(long, short)]
    pub quiet: bool,
    /// Settings file to read instead of ~/.config/genomdb/gql.toml; `none` reads no file.
    #[arg(long, value_name = "FILE", env = "GQL_CONFIG")]
    pub config: Option<PathBuf>,
    /// The location of the data.
    #[command(flatten)]
    pub reach: ConnectionArgs,
}

impl Gql {
    /// Reads the arguments of the process, which may be written as for DuckDB: `gql DIR -csv`.
    pub fn of_process() -> Self {
        let GqlArgs {
            command,
            file,
            format,
            output,
            bail,
            no_color,
            quiet,
            config,
            statement,
            connection,
            read_only,
            ..
        } = GqlArgs::from_command_line(std::env::args_os());
        super::entry_points::set_read_only(read_only);
        Self {
            command,
            file,
            format: format.and_then(Format::released),
            output,
            bail,
            no_color,
            quiet,
            config,
            asking: statement,
            reach: connection,
        }
    }
}

impl From<Gql> for GqlArgs {
    fn from(gql: Gql) -> Self {
        let Gql { command, file, format, output, bail, no_color, quiet, config, asking, reach } = gql;
        Self {
            command,
            file,
            format: format.map(Format::current),
            output,
            bail,
            no_color,
            quiet,
            config,
            statement: asking,
            connection: reach,
            read_only: super::entry_points::read_only(),
            ..super::defaults(&[])
        }
    }
}

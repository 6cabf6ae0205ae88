//! The command lines of `genomdb` and `gql`, as types for clap.

pub mod backup;
pub mod cluster;
mod duckdb;
pub mod encryption;
mod export;
pub mod kv;
mod load;
mod node_address;
mod parameter;
pub(crate) mod publication;
pub(crate) mod read_only;
pub mod serve;
pub mod token;
mod view;

use std::{path::PathBuf, time::Duration};

use clap::{
    Args, Parser, Subcommand,
    builder::{PossibleValue, PossibleValuesParser, TypedValueParser},
};
use genomdb_engine::output::Format;

pub use export::Export;
pub use load::Load;
pub(crate) use load::{LinkOptions, ServerOptions};
pub use node_address::node_address;
pub use parameter::{Parameter, parse_duration};
pub use view::View;
pub(crate) use view::ViewOptions;

use crate::connection::Reach;

/// Loads genomic files into tables, and queries them in GQL (SQL plus genomics).
#[derive(Debug, Parser)]
#[command(name = "genomdb", version = genomdb_engine::VERSION, propagate_version = true, after_help = GENOMDB_EXAMPLES)]
pub struct Genomdb {
    /// The command to run.
    #[command(subcommand)]
    pub command: Command,
}

const GENOMDB_EXAMPLES: &str = "\
Examples:
  genomdb load NA12878.bam                        into the table `reads` of ./genomdb-data
  samtools view -u x.cram | genomdb load - --name x
  genomdb query \"SELECT count(*) FROM reads WHERE interval INTERSECTS 'chr20:1,000,000-2,000,000'\"
  genomdb query --format tsv 'SELECT chrom, count(*) FROM reads GROUP BY 1' | head
  gql                                             a prompt on the same directory
  genomdb serve --data genomdb-data               makes the directory a cluster that other nodes can join
  genomdb query --connect 127.0.0.1:7400 'SHOW TABLES'";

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
    Cluster(cluster::Cluster),
    /// Creates, lists and revokes tokens, which identify the users of a server.
    #[command(after_help = token::EXAMPLES)]
    Token(token::Token),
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

const QUERY_EXAMPLES: &str = "\
Examples:
  genomdb query 'SHOW TABLES'
  genomdb query \"SELECT qname, pos, cigar FROM reads WHERE interval INTERSECTS 'chr1:10,000-20,000'\"
  genomdb query --format parquet 'SELECT * FROM reads' > reads.parquet
  genomdb query --host http://127.0.0.1:7480 'SHOW TABLES'
  genomdb query \"EXPLAIN SELECT pos, mapq FROM reads WHERE interval INTERSECTS 'chr1:1-1000'\"

Exit codes: 0 done, 1 the query failed, 2 wrong usage, 3 the data directory cannot be opened or the cluster
or server does not respond, 130 interrupted.";

/// The location of the data: a directory or a cluster.
#[derive(Args, Clone, Debug)]
pub struct Data {
    /// The data directory; created by the first load.
    #[arg(long, value_name = "DIR", env = "GENOMDB_DATA", default_value = "./genomdb-data", global = true)]
    pub data: PathBuf,
    /// Addresses of one or more nodes of a cluster, to use instead of a data directory.
    #[arg(
        long,
        value_name = "HOST:PORT",
        env = "GENOMDB_CONNECT",
        value_delimiter = ',',
        value_parser = node_address,
        global = true
    )]
    pub connect: Vec<String>,
    /// Directory with the certificate that the nodes require; `genomdb cluster certs` creates it.
    #[arg(long, value_name = "DIR", env = "GENOMDB_CLUSTER_TLS", global = true)]
    pub cluster_tls: Option<PathBuf>,
}

/// Returns a parser of format names.
fn format_parser() -> impl TypedValueParser<Value = Format> {
    let names = Format::ALL.map(|format| PossibleValue::new(format.name()).help(format.description()));
    PossibleValuesParser::new(names).try_map(|name| name.parse())
}

/// The parameters and the time limit of statements.
#[derive(Args, Clone, Debug, Default)]
pub struct Asking {
    /// Value of `$NAME` in the statements: a number, true, false, null, or a string; it never becomes part of
    /// the statement's text.
    #[arg(long = "param", value_name = "NAME=VALUE")]
    pub parameters: Vec<Parameter>,
    /// Time limit of each statement: `30`, `30s`, `500ms`, `5m`.
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    pub timeout: Option<Duration>,
}

// No doc comment: clap would make it the description of the command.
#[derive(Args, Clone, Copy, Debug, Default)]
pub(crate) struct HeaderOption {
    /// Leave out the line with the names of the columns, or the header of a SAM or VCF.
    #[arg(long)]
    pub(crate) no_header: bool,
}

/// `genomdb query`.
#[derive(Args, Debug)]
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
    pub asking: Asking,
    /// The location of the data.
    #[command(flatten)]
    pub reach: Reach,
}

/// Runs GQL statements from a prompt, a file or a pipe.
#[derive(Debug, Parser)]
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
    pub asking: Asking,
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
    pub reach: Reach,
}

impl Gql {
    /// Reads the arguments of the process, which may be written as for DuckDB: `gql DIR -csv`.
    pub fn of_process() -> Self {
        encryption::from_matches(&Self::matches(std::env::args_os()))
    }

    pub(crate) fn matches(arguments: impl IntoIterator<Item = std::ffi::OsString>) -> clap::ArgMatches {
        let command =
            read_only::extend(HeaderOption::augment_args(<Self as clap::CommandFactory>::command()));
        let matches = encryption::matches(command, duckdb::translated(arguments));
        read_only::note(&matches);
        matches
    }
}

const GQL_EXAMPLES: &str = "\
Examples:
  gql                                   a prompt; statements end in `;`, \\? lists its commands
  gql -c 'SHOW TABLES'
  gql DIR -csv -c 'FROM samples'        as in DuckDB: a data directory, and a format
  gql -f queries.gql --format csv
  gql --host http://127.0.0.1:7480      the same on a server
  gql --connect 127.0.0.1:7400
  gql --param n=30 -c 'SELECT count(*) FROM reads WHERE mapq >= $n'
  echo 'SELECT count(*) FROM reads' | gql

Exit codes: 0 done, 1 a statement failed, 2 wrong usage, 3 the data directory cannot be opened or the server does
not respond, 130 interrupted, 141 the output was closed before the last statement.";
